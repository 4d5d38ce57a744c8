"""The files of the production guide agree with each other, and their commands work."""

import json
import os
import re
import shlex
import subprocess
import sys
import time
from pathlib import Path

import pytest
from alembic.autogenerate import compare_metadata
from alembic.config import Config
from alembic.runtime.environment import EnvironmentContext
from alembic.script import ScriptDirectory
from click.testing import CliRunner
from sqlalchemy import MetaData, create_engine
from test_examples import fences

from alkstore_core import App, EnqueueOpts, Fail
from alkstore_core.cli._root import root
from alkstore_mem.testing import drain
from wheelhouse import ROOT

FOLDER = ROOT / "docs/examples/production"
PAGE = ROOT / "docs/operations/going-to-production.md"


def find(name, pattern):
    """Return the pattern's group in one of the files."""
    return re.search(pattern, (FOLDER / name).read_text(), flags=re.MULTILINE)[1]


def test_the_deployment_examples_agree():
    """The production guide has example systemd, Docker, Compose and Kubernetes files for one
    worker. They agree on the worker's command and health port. Their shutdown timeouts are all 30
    seconds longer than the worker's `grace` period for finishing its jobs.
    """
    command = " ".join(json.loads(find("Dockerfile", r"^CMD (.+)")))
    assert command.startswith(find("shop-worker.service", r"^ExecStart=\S+/(.+)"))
    assert "--health-port " + find("deployment.yaml", r"containerPort: (\d+)") in command
    assert {
        find("shop-worker.service", r"TimeoutStopSec=(\d+)"),
        find("compose.yaml", r"stop_grace_period: (\d+)s"),
        find("deployment.yaml", r"terminationGracePeriodSeconds: (\d+)"),
    } == {str(int(find("jobs.py", r"grace=(\d+)")) + 30)}


@pytest.mark.parametrize("name", ["going-to-production.md", "logs.md", "tracing.md"])
def test_included_files_are_linked(name):
    """A guide also links to each file that it embeds with `literalinclude`, since embedded files
    do not show in plain Markdown.
    """
    page = PAGE.with_name(name).read_text(encoding="utf-8")
    for path in re.findall(r"\{literalinclude\} (\S+)", page):
        assert f"]({path})" in page


def test_the_alembic_filter_keeps_the_tables(tmp_path):
    """With the guide's `env.py`, an Alembic without plugins leaves alkstore's tables alone."""
    app = App(url := f"sqlite:///{tmp_path}/app.db")
    app.open_sync()
    app.close_sync()
    (code,) = [body for *_, body in fences(PAGE, "python") if "leave_out" in body]
    engine, metadata = create_engine(url), MetaData()

    def proposed(code):
        exec(code, names := {"target_metadata": metadata})
        environment = EnvironmentContext(Config(), ScriptDirectory(tmp_path), fn=lambda *_: [])
        with engine.connect() as connection, environment:
            names["do_run_migrations"](connection)
            plugins = ["alembic.autogenerate.*", "~alembic.autogenerate.alkstore"]
            environment.get_context().opts["autogenerate_plugins"] = plugins
            return compare_metadata(environment.get_context(), metadata)

    assert proposed(code) == []
    assert proposed(code.replace("leave_out()", "None"))
    engine.dispose()


def test_the_clean_up_commands_delete_what_workers_leave(tmp_path):
    """The guide's commands delete the jobs of a removed task, a queue's expired job and a stream's
    events, once the last two are old enough.
    """
    app = App(url := f"sqlite:///{tmp_path}/app.db")

    @app.task(name="shop.old_report")
    def old_report() -> None:
        raise Fail("no data")

    old_report.enqueue_sync()
    drain(app)
    old_report.enqueue_sync()
    app.store.queue("thumbnails").enqueue({}, EnqueueOpts(expires=0))
    app.store.stream("orders").publish({})
    app.close_sync()

    def run(line):
        arguments = [*shlex.split(line, comments=True)[1:], "--url", url]
        result = CliRunner().invoke(root, arguments, input="y\n", catch_exceptions=False)
        assert result.exit_code == 0, result.output
        return result.stdout.strip()

    assert run("alkstore search --count") == "3"
    section = PAGE.read_text(encoding="utf-8").split("## Clean up old data")[1].split("\n## ")[0]
    for line in re.findall(r"^alkstore .+", section, flags=re.MULTILINE):
        run(re.sub(r"\d+d", "0s", line))
        if "sweep" in line:
            time.sleep(1.1)  # Times are stored in whole seconds.
    assert run("alkstore search --count") == "0"
    assert run("alkstore stream read orders --json") == ""


@pytest.mark.slow
def test_the_dockerfiles_worker_passes_its_health_check(tmp_path):
    """A worker started with the example Dockerfile's `CMD` passes that file's `HEALTHCHECK`, logs
    only JSON, and exits with 0 on SIGTERM.
    """
    text = find("Dockerfile", r"^CMD (.+)").replace("8081", "0")
    program, *arguments = json.loads(re.sub(r"0(\.0){3}", "127.0.0.1", text))
    with subprocess.Popen(
        [Path(sys.executable).with_name(program), *arguments],
        cwd=FOLDER,
        env=os.environ | {"ALKSTORE_URL": f"sqlite:///{tmp_path}/app.db"},
        stderr=subprocess.PIPE,
        text=True,
    ) as worker:
        try:
            records = map(json.loads, worker.stderr)
            serving = next(r for r in records if r.get("event_name") == "alkstore.health.serving")
            port = re.findall(r"\d{4,5}", serving["message"])[-1]
            check = find("Dockerfile", r"^HEALTHCHECK .* CMD (.+)").replace("8081", port)
            subprocess.run([sys.executable, *json.loads(check)[1:]], check=True)
        finally:
            worker.terminate()
        assert "alkstore.supervisor.stopping" in [each.get("event_name") for each in records]
    assert worker.returncode == 0
