"""Enqueueing with plain SQL through the `__alkstore_enqueue` view on SQLite."""

import contextlib
import os
import sqlite3
import subprocess

import pytest

from alkstore_core.sync import SyncStore
from alkstore_sqlite import SqliteStore, _schema
from alkstore_sqlite.in_memory import create_tables

SHELL = os.environ.get("ALKSTORE_TEST_SQLITE3", "sqlite3")

ORDERS = """
    CREATE TABLE orders (id INTEGER PRIMARY KEY, note);
    CREATE TRIGGER invoice AFTER INSERT ON orders BEGIN
        INSERT INTO __alkstore_enqueue (task, arguments) VALUES ('t', json_object('order', new.id));
    END;
"""


@pytest.fixture
def client():
    """A connection to a database like that of Django's test runner."""
    with contextlib.closing(sqlite3.connect(":memory:", isolation_level=None)) as connection:
        create_tables(connection)
        yield connection


def stored(client, column):
    """Return a column of every job."""
    return [value for (value,) in client.execute(f"SELECT {column} FROM __alkstore_jobs")]


@pytest.mark.skipif(SHELL == "off", reason="ALKSTORE_TEST_SQLITE3 is off")
def test_the_sqlite3_shell_enqueues_through_the_view(tmp_path):
    """The sqlite3 command-line shell creates jobs by inserting into the `__alkstore_enqueue` view.
    This works when a trigger on an application's table does the insert. It also works when the
    shell opens another database and attaches the store's file.
    """
    attached = "ATTACH 'a.db' AS jobs; INSERT INTO jobs.__alkstore_enqueue (task) VALUES ('t')"
    # The shell needs its own library, also when Python runs on the oldest one.
    environment = os.environ | {"LD_PRELOAD": ""}
    with SyncStore(SqliteStore(tmp_path / "a.db")) as store:
        for arguments in ("a.db", f"{ORDERS} INSERT INTO orders VALUES (7, 0)"), ("b.db", attached):
            command = [SHELL, "-cmd", ".timeout 60000", *arguments]
            subprocess.run(command, cwd=tmp_path, env=environment, check=True)
        assert [b'{"order":7}', b"{}"] == [job.payload for job in store.queue("t").jobs()]


@pytest.mark.parametrize(
    ("column", "value", "expected"),
    [
        *(("priority", value, 5) for value in (5, 5.0, "5")),
        *(("run_at", value, 4102444800) for value in (4102444799.5, "4102444800", "2100-01-01")),
        ("run_at", "1970-01-01", 0),
        ("run_at", "2100-01-0100:01", 4102444860),
        ("arguments", b'{"a": 1}', b'{"a":1}'),
    ],
)
def test_the_enqueue_view_converts_values_to_their_stored_types(client, column, value, expected):
    """A SQL client inserts into the `__alkstore_enqueue` view with a value of a loose type, such as
    a priority as text, a run time as a date string, or JSON arguments as bytes. The job is stored
    with the equivalent integer or compact JSON.
    """
    client.execute(f"INSERT INTO __alkstore_enqueue (task, {column}) VALUES ('t', ?)", [value])
    assert [expected] == stored(client, column.replace("arguments", "payload"))


@pytest.mark.parametrize("conflict", ["ABORT", "IGNORE", "REPLACE", "FAIL"])
def test_an_invalid_value_fails_the_whole_insert(client, conflict):
    """One INSERT adds two rows to the `__alkstore_enqueue` view, and the second row has an invalid
    value. The statement raises and creates no job for either row, even with OR IGNORE, OR REPLACE
    or OR FAIL.
    """
    not_text = [f"CAST(x'{each}' AS TEXT)" for each in ("61e9", "80", "c080", "eda080", "610062")]
    client.execute("BEGIN")
    for column, values in {
        "priority": ["'high'", "''", "1.5", "1e19", "x'31'"],
        "run_at": [
            *("'tomorrow'", "''", "'12:00'", "'2030-13-01'", "1800000000000", "-1"),
            *("30", "'30'", "julianday('now')", "datetime('now') + 30", "20300101"),
        ],
        "queue": ["1", "x'61'", *not_text],
        "headers": [f"""'{{"a": "' || {each} || '"}}'""" for each in not_text],
    }.items():
        for value in values:
            with pytest.raises(sqlite3.IntegrityError, match=f"alkstore: .*{column}"):
                client.execute(
                    f"INSERT OR {conflict} INTO __alkstore_enqueue (task, {column}) "
                    f"VALUES ('t', NULL), ('t', {value})"
                )
    client.execute(f"INSERT OR {conflict} INTO __alkstore_enqueue (task) VALUES ('a'), ('a')")
    assert ["a", "a"] == stored(client, "queue")


@pytest.mark.parametrize("dropped", [False, True])
def test_an_applications_trigger_still_enqueues_after_a_schema_upgrade(
    tmp_path, monkeypatch, dropped
):
    """An application has a trigger that enqueues jobs by inserting into the `__alkstore_enqueue`
    view of an older alkstore schema. A store opens the database and upgrades the schema. The
    trigger still enqueues jobs, even if the view was dropped before the upgrade.
    """
    with monkeypatch.context() as patch:
        patch.setattr(_schema, "REVISION", 4)
        with SyncStore(SqliteStore(tmp_path / "a.db")):
            pass
    with contextlib.closing(sqlite3.connect(tmp_path / "a.db", isolation_level=None)) as client:
        client.executescript(ORDERS + "DROP VIEW __alkstore_enqueue" * dropped)
        with SyncStore(SqliteStore(tmp_path / "a.db")):
            assert [] == stored(client, "id")  # This also reloads the connection's schema.
            client.execute("INSERT INTO orders VALUES (7, 0)")
            client.execute("INSERT INTO __alkstore_enqueue (task, run_at) VALUES ('t', '2100/1/1')")
        assert [b'{"order":7}', b"{}"] == stored(client, "payload")


def test_a_table_with_an_enqueuing_trigger_can_be_altered(client):
    """An application's table has a trigger that inserts into the `__alkstore_enqueue` view. The
    application alters the table's columns, renames the table and runs VACUUM. All of that succeeds,
    and inserting a row into the table still enqueues a job.
    """
    client.executescript(f"""{ORDERS}
        PRAGMA trusted_schema = OFF;
        ALTER TABLE orders RENAME note TO text;
        ALTER TABLE orders DROP text;
        ALTER TABLE orders RENAME TO sales;
        VACUUM;
    """)
    # These versions do not mark their JSON functions as harmless.
    if (3, 38) <= sqlite3.sqlite_version_info < (3, 42):
        client.execute("PRAGMA trusted_schema = ON")
    assert 7 == client.execute("INSERT INTO sales VALUES (7)").lastrowid
    assert [b'{"order":7}'] == stored(client, "payload")


def test_an_upgrade_keeps_the_order_of_the_views_triggers(tmp_path, monkeypatch):
    """An application adds its own trigger to the `__alkstore_enqueue` view to discard certain rows.
    After a schema upgrade, that trigger still runs before alkstore's trigger that creates jobs, so
    the discarded rows create no job.
    """
    guard = """CREATE TRIGGER "my guard" INSTEAD OF INSERT ON __alkstore_enqueue
        WHEN new.task = 'skip' BEGIN SELECT RAISE(IGNORE); END"""
    with monkeypatch.context() as patch:
        patch.setattr(_schema, "REVISION", 4)
        with SyncStore(SqliteStore(tmp_path / "a.db")):
            pass
    with contextlib.closing(sqlite3.connect(tmp_path / "a.db", isolation_level=None)) as client:
        client.execute(guard)
        with SyncStore(SqliteStore(tmp_path / "a.db")):
            client.execute("INSERT INTO __alkstore_enqueue (task) VALUES ('skip'), ('t')")
        assert stored(client, "queue") == ["t"]
