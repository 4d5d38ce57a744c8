"""An application's wrapper that forwards attributes works like the object that it wraps."""

import contextlib
import sqlite3
from unittest import mock

import pytest

from alkstore_core import App, Finding, InvalidArgument, Store, current_job
from alkstore_core._blocking.bridge import direct_writer
from alkstore_core.cli._commands.doctor_checks import examine
from alkstore_core.sql import SqlStore
from alkstore_core.sync import SyncStore
from alkstore_mem import MemStore
from alkstore_mem.testing import assert_enqueued, drain
from alkstore_sqlite import SqliteStore


class Forwarding:
    """A hand-written wrapper, which `isinstance` does not see through."""

    def __init__(self, target):
        self._target = target

    def __getattr__(self, name):
        return getattr(self._target, name)


class ForwardingStore(Forwarding, Store):
    """A third-party store that gets `join` from the store that it wraps."""

    def __init__(self, path):
        Forwarding.__init__(self, SqliteStore(path))
        self._runtime = self._target._runtime


def with_forwarding_engine(path):
    """Return a third-party store whose engine wraps the SQLite engine."""
    return SqlStore(Forwarding(SqliteStore(path)._runtime.engine))


class PartlyForwarding(Forwarding):
    """A wrapper of an engine that leaves out optional methods, and also wraps its adapters."""

    def adapt_connection(self, raw, managed):
        """Wrap the engine's adapter, if it has one."""
        adapter = self._target.adapt_connection(raw, managed)
        return adapter and Forwarding(adapter)

    def __getattr__(self, name):
        if name == "identify":
            raise AttributeError(name)
        return super().__getattr__(name)


def with_partly_forwarding_engine(path):
    """Return a third-party store whose engine has only some methods of the SQLite engine."""
    return SqlStore(PartlyForwarding(SqliteStore(path)._runtime.engine))


def charge():
    """Do nothing."""


@pytest.fixture
def store(path):
    """An open synchronous store on the SQLite file."""
    with SyncStore(SqliteStore(path)) as store:
        yield store


@pytest.fixture
def connection(path):
    """The application's connection to that file, in autocommit mode."""
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection:
        yield connection


def task_on(store, *, is_shard=False):
    """Return the task `charge` of an App that has `store` as its main store or as a shard."""
    app = App(MemStore(), shards={"a": store}) if is_shard else App(store)
    return app.task(name="charge")(charge)


@pytest.mark.parametrize(
    ("wrap", "is_shard"),
    [(Forwarding, False), (Forwarding, True), (lambda tx: mock.Mock(wraps=tx), False)],
)
def test_enqueue_follows_a_wrapped_transaction(store, connection, wrap, is_shard):
    """A transaction is wrapped in a proxy object that forwards attribute access, and the proxy is
    passed as `tx` to an enqueue. The job is stored if the transaction commits, and not if it rolls
    back.
    """
    task = task_on(store, is_shard=is_shard)
    for end, expected in (("rollback", 0), ("commit", 2)):
        task.using(tx=wrap(own := store.begin_tx())).enqueue_sync()
        getattr(own, end)()
        connection.execute("BEGIN IMMEDIATE")
        task.using(tx=wrap(store.join(connection))).enqueue_sync()
        connection.execute(end)
        assert len(store.queue("charge").jobs()) == expected


def test_once_rejects_a_wrapped_connection_in_autocommit_mode(store, connection):
    """A job calls `once_sync`, which guards against a repeated write and so needs an open
    transaction. It passes a proxy around `store.join(connection)`, for a connection in autocommit
    mode. The call detects this through the proxy, and raises `InvalidArgument`.
    """
    app, ran = App(store), []

    @app.task
    def pay():
        with pytest.raises(InvalidArgument, match="autocommit"):
            current_job().once_sync(Forwarding(store.join(connection)), "pay")
        ran.append(True)

    pay.enqueue_sync()
    drain(app)
    assert ran == [True]


def test_enqueue_works_through_a_proxy_of_a_sync_store_or_queue(store):
    """A `SyncStore` and a `SyncQueue` are each wrapped in a proxy object that forwards attribute
    access. One job is enqueued by an App that uses the store's proxy, and another by passing the
    queue's proxy to `enqueue_tx`. Both jobs are stored.
    """
    task_on(Forwarding(store)).enqueue_sync()
    with store.transaction() as tx:
        tx.enqueue_tx(Forwarding(store.queue("charge")), {})
    assert len(store.queue("charge").jobs()) == 2


def test_app_on_a_proxy_of_a_joined_transaction_writes_in_it(store, connection):
    """An application opens a transaction, and wraps `store.join(connection)` in a proxy object that
    forwards attribute access. An App uses that proxy as its store, and enqueues a job. The job is
    visible in the transaction, and is gone after a rollback.
    """
    connection.execute("BEGIN IMMEDIATE")
    task_on(Forwarding(joined := store.join(connection))).enqueue_sync()
    assert_enqueued(joined, "charge")
    connection.rollback()
    assert store.queue("charge").jobs() == []


@pytest.mark.parametrize(
    "build", [ForwardingStore, with_forwarding_engine, with_partly_forwarding_engine]
)
def test_shard_that_wraps_a_sql_store_or_engine_joins(path, connection, build):
    """An App's shard is a third-party store that forwards its calls to alkstore's SQLite store or
    engine. A job is enqueued with `tx` set to a `sqlite3` connection to the shard's file. The job
    is stored in that shard if the connection commits, and not if it rolls back.
    """
    with SyncStore(build(path)) as store:
        task = task_on(store, is_shard=True)
        for end, expected in (("rollback", 0), ("commit", 1)):
            connection.execute("BEGIN IMMEDIATE")
            task.using(tx=connection).enqueue_sync()
            connection.execute(end)
            assert len(store.queue("charge").jobs()) == expected


async def test_a_wrapped_engine_keeps_the_connection(path):
    """`tx.connection` works through a wrapper that forwards `connection_of`."""
    async with with_forwarding_engine(path) as store, store.transaction() as tx:
        assert (await tx.connection.exec_driver_sql("SELECT 1")).scalar() == 1


def test_a_wrapped_engine_keeps_direct_writes(path):
    """Synchronous code may write in its own thread through a wrapper of the SQLite engine."""
    with SyncStore(with_forwarding_engine(path)) as store:
        store.queue("q").enqueue(1)
        runtime = store.wrapped._runtime
        assert direct_writer(runtime) is runtime.engine.direct_writer is not None


async def test_doctor_shows_the_advisories_of_a_wrapped_store(path, monkeypatch):
    """A store that wraps a SQLite store keeps its warnings about the installed software."""
    risk = Finding(code="sqlite.risk", severity="warning", message="upgrade SQLite")
    monkeypatch.setattr(SqliteStore, "advisories", lambda _: [risk])
    async with ForwardingStore(path) as store:
        codes = [result.code async for result in examine(store, max_age=1, max_lag=1)]
    assert risk.code in codes
