"""An outside engine, the example `rowstore`, joins transactions, serves Django and has outages.

`test_reference.py` checks that it imports only public names.
"""

import asyncio
import contextlib
import importlib
import inspect
import os
import sqlite3
import subprocess
import sys
import tomllib
from concurrent.futures import ThreadPoolExecutor

import aiosqlite
import attrs
import pytest
from sqlalchemy import NullPool, create_engine
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

from alkstore_contract._runner.execute import run
from alkstore_contract.properties import manifest
from alkstore_core import App, DatabaseError, InvalidArgument, StopToken, open_store
from alkstore_core.sync import SyncStore
from wheelhouse import ROOT

EXAMPLE = ROOT / "docs/examples/joining-engine"
SOURCES = [str(EXAMPLE / "src"), str(ROOT / "docs/examples/custom-engine/src")]
JOINS = [prop for prop in manifest().values() if prop.mechanism == "joins"]


@pytest.fixture(autouse=True)
def site(tmp_path, monkeypatch):
    """Make the example and its entry points available, as installing it would."""
    groups = tomllib.loads((EXAMPLE / "pyproject.toml").read_text())["project"]["entry-points"]
    (info := tmp_path / "site/rowstore-0.1.0.dist-info").mkdir(parents=True)
    (info / "METADATA").write_text("Name: rowstore\nVersion: 0.1.0\n")
    (info / "entry_points.txt").write_text(
        "".join(f"[{g}]\n{k} = {v}\n" for g, entries in groups.items() for k, v in entries.items())
    )
    paths = [str(info.parent), *SOURCES]
    monkeypatch.setattr(sys, "path", [*paths, *sys.path])
    monkeypatch.setenv("PYTHONPATH", os.pathsep.join([*paths, str(ROOT / "docs/tests")]))
    return info


@pytest.fixture
def path(tmp_path):
    """The database file."""
    return tmp_path / "app.db"


@pytest.fixture
async def store(path):
    """An open store on that file."""
    async with open_store(f"row:///{path}") as opened:
        yield opened


def connect(path, **options):
    """Connect with sqlite3 for the length of a block."""
    return contextlib.closing(sqlite3.connect(path, **options))


async def done(result):
    """Return the result of a blocking or asynchronous call."""
    return await result if inspect.isawaitable(result) else result


def echoing(app):
    """Give an App a task that returns its argument."""

    @app.task(name="echo", keep_result=60)
    async def echo(number: int) -> int:
        return number

    return echo


@pytest.mark.parametrize("cases", ["one", pytest.param("all", marks=pytest.mark.repeat)])
@pytest.mark.parametrize("prop", JOINS, ids=lambda prop: prop.id)
def test_the_joins_properties_hold(prop, cases):
    """The example passes each `joins` property. To save time, they share out the cases."""
    if cases == "one":
        prop = attrs.evolve(prop, cases=prop.cases[JOINS.index(prop) % prop.runs :][:1])
    outcome = run(importlib.import_module("rowstore.harness").RowHarness(), prop)
    assert outcome.error is None, outcome.error


@pytest.mark.parametrize("driver", [sqlite3, aiosqlite], ids=lambda driver: driver.__name__)
async def test_a_task_ends_with_the_drivers_transaction(store, path, driver):
    """A job with `tx=` and its unique key commit or roll back on a driver's own connection."""
    echo = echoing(app := App(store))
    raw = await done(driver.connect(path))
    try:
        for number, end in enumerate([raw.rollback, raw.commit]):
            ref = await echo.using(tx=raw, unique_key="key").enqueue(number)
            assert raw.in_transaction
            await done(end())
    finally:
        await done(raw.close())
    await app.run(burst=True, signals=False)
    assert await ref.result() == 1


def test_calls_commit_on_a_shared_autocommit_connection(path):
    """Without a transaction each call commits on its own, even if threads share the connection."""
    with (
        SyncStore(open_store(f"row:///{path}")) as store,
        connect(path, isolation_level=None, check_same_thread=False) as raw,
        ThreadPoolExecutor(4) as threads,
    ):
        ids = list(threads.map(lambda n: store.join(raw).enqueue_tx("work", n), range(20)))
        assert not raw.in_transaction
        assert [job.id for job in store.queue("work").jobs()] == sorted(ids)


async def test_a_failed_autocommit_call_writes_nothing(store, path):
    """If the last statement of a call fails outside a transaction, the others are undone."""
    with connect(path, isolation_level=None) as raw:
        raw.execute(
            "CREATE TRIGGER fail BEFORE INSERT ON rowstore WHEN new.key = 'wakes' "
            "BEGIN SELECT raise(ABORT, 'no wakes'); END"
        )
        with pytest.raises(DatabaseError, match="no wakes"):
            store.join(raw).enqueue_tx("work", 1)
        assert not raw.in_transaction
    assert await store.queue("work").jobs() == []


async def test_a_cancelled_call_finishes(store, path):
    """Cancelling a joined call does not stop it between two statements."""
    async with aiosqlite.connect(path) as raw:
        call = asyncio.create_task(store.join(raw).enqueue_tx("work", 1))
        await asyncio.sleep(0)
        call.cancel()
        with pytest.raises(asyncio.CancelledError):
            await call
        await raw.commit()
    assert len(await store.queue("work").jobs()) == 1


async def test_run_sync_can_join(store, path):
    """Synchronous code inside SQLAlchemy's `run_sync` joins on the asynchronous driver."""
    engine = create_async_engine(f"sqlite+aiosqlite:///{path}", poolclass=NullPool)
    async with AsyncSession(engine) as session, session.begin():
        await session.run_sync(lambda own: store.join(own).enqueue_tx("work", 1))
    assert len(await store.queue("work").jobs()) == 1


@pytest.mark.parametrize("converts", [True, False])
async def test_sqlalchemy_sees_the_drivers_error(store, path, converts, monkeypatch):
    """The cause of a failure is SQLAlchemy's exception, whether or not the engine converts it."""
    if not converts:
        monkeypatch.setattr("rowstore.session.converting_errors", contextlib.nullcontext)
    with create_engine(f"sqlite:///{path}", poolclass=NullPool).connect() as connection:
        connection.exec_driver_sql("PRAGMA query_only = 1")
        with pytest.raises(DatabaseError, match="readonly") as raised:
            store.join(connection).enqueue_tx("work", 1)
    assert isinstance(raised.value.__cause__, DBAPIError)


async def test_foreign_connections_are_rejected(store, path, monkeypatch):
    """Another database, or a driver that the engine does not adapt, raises `InvalidArgument`."""
    with connect(":memory:") as raw, pytest.raises(InvalidArgument, match="not on"):
        store.join(raw).enqueue_tx("work", 1)
    monkeypatch.setattr("rowstore.engine.RowEngine.adapt_connection", lambda *_: None)
    with (
        create_engine(f"sqlite:///{path}", poolclass=NullPool).connect() as connection,
        pytest.raises(InvalidArgument, match="this SQLAlchemy driver"),
    ):
        store.join(connection).enqueue_tx("work", 1)


@pytest.mark.parametrize("scheme", ["row", "sqlite"])
async def test_a_transaction_finds_its_shard(scheme, path):
    """A connection, or another store's handle on it, selects the shard that it is on."""
    url = f"{scheme}:///{path}"
    async with (
        open_store(f"row:///{path}2") as main,
        open_store(url) as east,
        open_store(url) as store,
    ):
        echo = echoing(App(main, shards={"east": east}))
        with connect(path) as raw:
            for tx in raw, store.join(raw):
                assert "east" in (await echo.using(tx=tx).enqueue(1)).id


async def test_a_worker_lives_through_outages(tmp_path, caplog):
    """A worker waits for a database whose engine reports an outage, at its start and later."""

    async def logged(text):
        while not worker.done() and not any(text in line for line in caplog.messages):  # noqa: ASYNC110
            await asyncio.sleep(0.01)
        assert not worker.done()

    link, stop = tmp_path / "mount", StopToken()
    app = App(f"row:///{link}/app.db")
    echoing(app)
    async with (
        asyncio.timeout(60),
        open_store(f"row:///{tmp_path}/app.db") as direct,
        asyncio.TaskGroup() as group,
    ):
        echo = echoing(App(direct))
        worker = group.create_task(app.run(stop=stop, signals=False))
        for number in 1, 2:
            link.unlink(missing_ok=True)
            caplog.clear()
            ref = await echo.enqueue(number)
            await logged("the database is unavailable")
            link.symlink_to(tmp_path)
            assert await ref.result() == number
        stop.stop()


async def test_a_worker_does_not_wait_for_other_errors(path, monkeypatch):
    """An engine's `is_outage = False` overrides what core would conclude from the cause."""
    attempts = []

    async def refuse(_):
        attempts.append(error := DatabaseError("wrong password"))
        error.is_outage = False
        raise error from ConnectionResetError()

    monkeypatch.setattr("rowstore.engine.RowEngine.open", refuse)
    echoing(app := App(f"row:///{path}"))
    with pytest.raises(DatabaseError, match="wrong password"):
        await app.run(signals=False, wait_for_database=5)
    assert len(attempts) == 1


def manage(folder, *arguments):
    """Run a command of the Django project, and return its exit code and output."""
    command = [sys.executable, "-m", "django", *arguments]
    env = {**os.environ, "DJANGO_SETTINGS_MODULE": "vendor_project.settings"}
    ran = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, check=False)
    return ran.returncode, ran.stdout + ran.stderr


def test_a_django_project_runs_on_the_vendor(tmp_path):
    """On a registered vendor, `migrate` works and a worker runs just the jobs that committed."""
    code, output = manage(tmp_path, "shell", "-c", "import vendor_project.orders")
    assert code == 0, output
    code, output = manage(tmp_path, "alkstore", "worker", "--burst")
    assert code == 0, output
    sent = [line for line in output.splitlines() if line.startswith("sent")]
    assert sorted(sent) == ["sent alone", "sent kept"]


def test_django_tests_run_on_the_vendor(tmp_path):
    """Django's test cases on a registered vendor can drain jobs, and each starts without any."""
    code, output = manage(tmp_path, "test", "vendor_project.cases")
    assert code == 0, output
    assert "Ran 5 tests" in output


@pytest.mark.parametrize(
    ("entries", "message"),
    [
        ("", "install an alkstore engine for the vendor 'rowdb'"),
        pytest.param("rowdb = json", "no attribute 'store_url'", marks=pytest.mark.repeat),
        pytest.param("rowdb = a\nrowdb = b", "uninstall all but one", marks=pytest.mark.repeat),
    ],
)
def test_django_reports_an_unusable_vendor(tmp_path, site, entries, message):
    """The system check names a vendor that has no engine, an incomplete one or several."""
    (site / "entry_points.txt").write_text(f"[alkstore.django_vendors]\n{entries}\n")
    code, output = manage(tmp_path, "check")
    assert code == 1
    assert "alkstore.E001" in output
    assert message in output
