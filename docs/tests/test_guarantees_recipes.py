"""The code under "Locks and lost claims" rejects the write of a frozen worker that wakes up late.

The cases that remove a guard show that the write would otherwise come last.
"""

import contextlib
import runpy
from types import SimpleNamespace

import pytest
from guarantees.databases import Postgres, Sqlite
from guarantees.hosts import Host, wait_until_empty
from guarantees.journal import Journal
from guarantees.table import PAGE
from test_examples import fences

pytestmark = [pytest.mark.slow, pytest.mark.preloaded("django", "celery")]

SOURCE = "\n".join(
    line
    for _, _, body in fences(PAGE, "python")
    for line in body.splitlines()
    if not line.startswith("await ")
)
SHORT_LEASES = {"@app.task\n": "@app.task(visibility_timeout=3)\n", "ttl=60": "ttl=3"}


@pytest.fixture(params=["sqlite", pytest.param("postgres", marks=pytest.mark.repeat)])
def database(request, tmp_path):
    """A database with the tables of the examples."""
    if request.param == "sqlite":
        database = Sqlite(tmp_path / "app.db")
    else:
        database = Postgres(request.getfixturevalue("postgres_url"))
    database.query("CREATE TABLE customers AS SELECT 7 AS id, 'unknown' AS address")
    database.query("CREATE TABLE ledger AS SELECT 100 AS cents")
    database.query("CREATE TABLE report AS SELECT 0 AS total, 0 AS token")
    return database


@contextlib.contextmanager
def examples(database, folder, changes):
    """Save the page's code with some text replaced, and yield its names."""
    engine_url = database.url.replace("postgresql:", "postgresql+psycopg:")
    urls = {
        'App("sqlite:///app.db")': f"App({database.url!r})",
        'create_engine("sqlite:///app.db")': f"create_engine({engine_url!r})",
    }
    source = SOURCE
    for old, new in (urls | SHORT_LEASES | changes).items():
        assert old in source
        source = source.replace(old, new)
    (folder / "page.py").write_text(source, encoding="utf-8")
    page = SimpleNamespace(**runpy.run_path(str(folder / "page.py"), run_name="page"))
    try:
        yield page
    finally:
        page.app.close_sync()


@contextlib.contextmanager
def frozen_worker(database, folder, *, connection):
    """Freeze a worker before one of its connections, and wake it up after the block.

    Before it wakes up, a second worker finishes all jobs.
    """
    journal = Journal(folder)
    with Host("first", folder) as first, Host("second", folder) as second:
        first.start("worker", "-m", "guarantees.late_worker", str(connection))
        wait_until_empty("the pause", lambda: not journal.has_signal("paused"))
        database.freeze(first)
        yield
        second.start("worker", "-m", "guarantees.late_worker", "0")
        wait_until_empty("the jobs", lambda: database.query(f"SELECT queue FROM {database.jobs}"))
        journal.signal("continue")
        first.thaw()
        wait_until_empty("the late write", lambda: not journal.has_signal("done"))


@pytest.mark.parametrize(
    ("changes", "max_attempts", "expected"),
    [
        pytest.param({}, 3, "new", id="as_shown"),
        pytest.param(
            {"current_job().once_sync(tx)": "True"},
            3,
            "old",
            id="no_once",
            marks=pytest.mark.repeat,
        ),
        pytest.param({}, 1, "old", id="dead_job", marks=pytest.mark.repeat),
    ],
)
def test_once_keeps_the_order_of_a_group(database, tmp_path, changes, max_attempts, expected):
    """A worker freezes before it writes the old address, and wakes up after the next job of the
    group has written the new one. The new address stays, unless the first job has died, as the page
    warns.
    """
    with examples(database, tmp_path, changes) as page:
        call = page.set_address.using(group="customer-7", max_attempts=max_attempts)
        call.enqueue_sync(7, "old")
        with frozen_worker(database, tmp_path, connection=1):
            call.enqueue_sync(7, "new")
    assert [(expected,)] == database.query("SELECT address FROM customers")


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        pytest.param({}, 150, id="as_shown"),
        pytest.param({" WHERE token <= :token": ""}, 100, id="no_check", marks=pytest.mark.repeat),
    ],
)
def test_fencing_token_rejects_a_stale_report(database, tmp_path, changes, expected):
    """A worker freezes after it has read a total of 100, and wakes up after the next holder of the
    lock has written 150. The newer total stays.
    """
    with examples(database, tmp_path, changes) as page:
        page.update_report.enqueue_sync()
        with frozen_worker(database, tmp_path, connection=2):
            database.query("INSERT INTO ledger VALUES (50)")
    assert [(expected,)] == database.query("SELECT total FROM report")
