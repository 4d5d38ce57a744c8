"""A command acts on the shard that its options or job ids name, and never guesses."""

import contextlib
import json
import socket
import sys
import types

import psycopg
import pytest
from click.testing import CliRunner

from alkstore_core.cli._root import root
from alkstore_core.sync import SyncStore
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain
from alkstore_sqlite import SqliteStore

NAMES = (None, "eu", "us")


@pytest.fixture
def urls(request, tmp_path):
    """The URLs of a main store and two shards, by default on SQLite."""
    if getattr(request, "param", "sqlite") == "sqlite":
        yield {name: f"sqlite:///{tmp_path}/{name}.db" for name in NAMES}
        return
    with contextlib.ExitStack() as stack:
        databases = request.getfixturevalue("databases")
        yield {name: stack.enter_context(databases.empty()) for name in NAMES}


@pytest.fixture
def shop(urls, monkeypatch):
    """The module `shop`, with a sharded App and its tasks."""
    monkeypatch.delenv("ALKSTORE_URL", raising=False)
    monkeypatch.setenv("ALKSTORE_APP", "shop:app")
    monkeypatch.setenv("COLUMNS", "200")
    monkeypatch.setattr(sys, "path", [*sys.path])
    app = App(urls[None], shards={"eu": urls["eu"], "us": urls["us"]})

    @app.task(name="where", keep_result=60)
    def where() -> str | None:
        return current_job().shard

    module = types.SimpleNamespace(app=app, where=where, __spec__=None)
    monkeypatch.setitem(sys.modules, "shop", module)
    app.open_sync()
    yield module
    app.close_sync()


def cli(line, status=0):
    """Run a command, check its exit status and return its output."""
    result = CliRunner().invoke(root, line, catch_exceptions=False)
    assert result.exit_code == status, result.output
    return json.loads(result.stdout) if "--json" in line else result.output


def ready(app, queue="q"):
    """Count the ready jobs of the main store and of each shard."""
    counts = []
    for name in NAMES:
        with app.use_shard(name):
            counts.append(app.store.queue(queue).stats().ready)
    return counts


@pytest.mark.parametrize(
    "urls", ["sqlite", pytest.param("postgres", marks=pytest.mark.slow)], indirect=True
)
def test_options_select_the_shard(shop, urls, monkeypatch):
    """`alkstore enqueue` puts its job into the shard that `--shard` names, whether that option
    comes before or after the word `enqueue`. The option takes precedence over the `ALKSTORE_URL`
    environment variable.
    """
    cli("enqueue q 1")
    cli("--shard eu enqueue q 1")
    cli("--shard us enqueue q 1 --shard eu")
    assert ready(shop.app) == [1, 2, 0]
    cli(["enqueue", "q", "1", "--url", urls["us"]])
    monkeypatch.setenv("ALKSTORE_URL", urls["us"])
    cli("enqueue q 1 --shard main")
    monkeypatch.delenv("ALKSTORE_APP")
    cli("--app shop:app enqueue q 1")
    cli("--app shop:app enqueue q 1 --shard eu")
    assert ready(shop.app) == [3, 3, 1]


def test_conflicting_shard_options_are_usage_errors(shop, urls, monkeypatch):
    """A command is given options that do not identify one database, such as `--shard main` with the
    id of a job in the shard "eu". It exits with status 2, explains the problem and changes no job.
    """
    eu = shop.where.using(shard="eu").enqueue_sync().id
    for line, message in {
        "enqueue q 1 --shard asia": "no shard 'asia'; use one of 'main', 'eu', 'us'",
        "enqueue q 1 --shard ''": "no shard ''",
        "enqueue q 1 --shard eu --shard us": "pass it once",
        f"--url {urls['us']} enqueue q 1 --shard eu": "--url and --shard",
        f"--app shop:app enqueue q 1 --url {urls['us']}": "--url and --app",
        f"cancel where {eu} --shard main": "is in shard 'eu', not 'main'",
        f"cancel where {eu} --url {urls['us']}": "instead of --url",
        f"dead redrive where {eu} 1": "job 1 names no shard",
        f"dead redrive where {eu} us{eu[2:]}": "is in shard 'us', not 'eu'",
        "--shard eu copy a b": "copy takes no --shard",
        "--app shop:app worker shop:app": "worker takes no --app",
    }.items():
        assert message in cli(line, 2)
    monkeypatch.setenv("ALKSTORE_URL", urls["us"])
    assert "ALKSTORE_URL is not the store of ALKSTORE_APP" in cli("enqueue q 1", 2)
    monkeypatch.delenv("ALKSTORE_APP")
    assert "pass --app" in cli("enqueue q 1 --shard eu", 2)
    assert "pass --app" in cli(f"cancel where {eu}", 2)
    assert (ready(shop.app), ready(shop.app, "where")) == ([0, 0, 0], [0, 1, 0])


def test_an_id_selects_its_shard(shop):
    """The main store and two shards each have a job with the number 1. The commands `jobs`,
    `run-now` and `cancel` are given a ref id, which includes the name of the job's shard. Each acts
    only on the job in that shard.
    """
    main, eu, us = (shop.where.using(shard=name, delay=999).enqueue_sync() for name in NAMES)
    assert cli(f"jobs where --id {eu.id} --json")["ref"] == eu.id
    assert cli("jobs where --json")["jobs"][0]["ref"] == main.id
    assert us.id in cli("jobs where --id 1 --shard us")
    cli(f"run-now where {eu.id}")
    assert ready(shop.app, "where") == [0, 1, 0]
    cli(f"cancel where {us.id}")
    assert [ref.status_sync().state == "cancelled" for ref in (main, eu, us)] == [0, 0, 1]


def test_commands_use_ref_ids_for_a_workflow_in_a_shard(shop):
    """A workflow in the shard "eu" runs a child job and then waits for a signal. `alkstore jobs`
    prints an id for the child, and `app.ref` finds the child by that id. `alkstore signal`, given
    the workflow's id, delivers the signal, and the workflow finishes.
    """

    @shop.app.task(name="flow", keep_result=60)
    async def flow() -> list[object]:
        job = current_job()
        return [await job.call("child", shop.where.bind()), await job.wait_for("go")]

    ref = flow.using(shard="eu").enqueue_sync()
    drain(shop.app)
    [child] = cli(f"jobs flow --id {ref.id} --json")["workflow"]["children"]
    assert shop.app.ref(child["ref"]).status_sync().finished
    assert child["ref"] in cli(f"jobs flow --id {ref.id}")
    assert cli(f"signal {ref.id} go 7 --json")["ref"] == ref.id
    drain(shop.app)
    assert ref.result_sync(0) == ["eu", 7]


def test_a_task_is_enqueued_and_run_in_a_shard(shop):
    """`alkstore enqueue --shard` puts one job of a task into the shard "eu" and one into "us".
    `alkstore --shard eu worker` then runs only the job in "eu".
    """
    for name in ("eu", "us"):
        cli(f"enqueue where {{}} --shard {name}")
    cli("--shard eu worker shop:app --burst")
    assert ready(shop.app, "where") == [0, 0, 1]
    assert cli("dead list where --shard eu --json")["jobs"] == []


def test_suggested_commands_include_the_shard_option(shop):
    """A queue is paused in the shard "eu". `alkstore doctor --shard eu` suggests a `resume` command
    that includes `--shard eu`. When `status` or `doctor` runs without `--shard`, its output lists
    the App's shards.
    """
    cli("enqueue q 1 --shard eu")
    cli("pause q --shard eu")
    assert "alkstore --app shop:app --shard eu resume q" in cli("doctor --app shop:app --shard eu")
    for command in ("status", "doctor"):
        assert "use --shard for eu, us" in cli(command)


def test_shards_given_as_store_objects_work_like_urls(shop, tmp_path):
    """An App's shards are given as store objects instead of URLs. A command with `--shard` still
    reaches the chosen shard. If that shard's SQLite file does not exist, the command fails and says
    so.
    """
    main, eu, missing = (SqliteStore(tmp_path / f"{name}.db") for name in (None, "eu", "missing"))
    shop.other = App(main, shards={"eu": SyncStore(eu), "us": missing})
    cli("enqueue q 1 --app shop:other --shard eu")
    assert ready(shop.app) == [0, 1, 0]
    assert "there is no file" in cli("status --app shop:other --shard us", 3)


def test_doctor_names_an_unreachable_shard(shop, urls):
    """A check of the main store still passes. With `--shard`, the others are not opened."""
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        down = f"postgresql://shop@127.0.0.1:{closed.getsockname()[1]}/us"
        shop.app = App(urls[None], shards={"eu": urls["eu"], "us": down, "t": "mem://"})
        (found,) = [each for each in cli("doctor --json")["findings"] if "shard" in each["code"]]
        assert found["message"].startswith("shard 'us' is unreachable")
        assert "shard 'us' is unreachable" in cli("doctor --strict")
        assert "unreachable" not in cli("doctor --shard main")


@pytest.mark.slow
def test_doctor_changes_no_shard_that_it_does_not_check(shop, urls, databases, tmp_path):
    """It creates neither tables nor a file."""
    with databases.empty() as empty, psycopg.connect(empty) as connection:
        shop.app = App(urls[None], shards={"eu": empty, "us": f"sqlite:///{tmp_path}/gone.db"})
        (found,) = [each for each in cli("doctor --json")["findings"] if "shard" in each["code"]]
        assert connection.execute("SELECT to_regnamespace('alkstore')").fetchone() == (None,)
    assert found["message"].startswith("shard 'us' is unreachable: there is no file")
    assert not (tmp_path / "gone.db").exists()
