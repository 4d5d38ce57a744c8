"""The files of the production guide agree with each other, and their commands work."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from wheelhouse import ROOT

FOLDER = ROOT / "docs/examples/production"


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


def test_included_files_are_linked():
    """The production guide also links to each file that it embeds with `literalinclude`, since
    embedded files do not show in plain Markdown.
    """
    page = (ROOT / "docs/operations/going-to-production.md").read_text(encoding="utf-8")
    for path in re.findall(r"\{literalinclude\} (\S+)", page):
        assert f"]({path})" in page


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
