"""Calls raise DatabaseError, and the store recovers, when no thread can be started."""

import contextlib
import threading

import pytest
from bounded_wait import soon

from alkstore_core import DatabaseError
from alkstore_sqlite import SqliteStore


@pytest.fixture
def no_threads(monkeypatch):
    """A context manager in which threads with the given name prefixes, or all, fail to start."""

    @contextlib.contextmanager
    def forbid(*names):
        start = threading.Thread.start

        def refuse(thread):
            if not names or thread.name.startswith(names):
                raise RuntimeError("can't start new thread")
            start(thread)

        with monkeypatch.context() as patch:
            patch.setattr(threading.Thread, "start", refuse)
            yield

    return forbid


async def test_without_threads_a_store_does_not_open(path, no_threads):
    """`open` raises DatabaseError when no thread can be started, and the same store opens and
    closes normally afterwards.
    """
    store = SqliteStore(path)
    with no_threads(), pytest.raises(DatabaseError, match="can't start new thread"):
        await soon(store.open())
    await soon(store.open())
    assert 1 == await store.queue("x").enqueue(1)
    await soon(store.close())


@pytest.mark.parametrize("kind", ["listen", "subscribe", "wakes"])
async def test_without_threads_a_receiver_does_not_attach(store, no_threads, kind):
    """`listen`, `subscribe` and `wakes` need a background thread that watches the database for
    commits. When that thread cannot be started, each call raises DatabaseError. The same call
    succeeds once threads can be started again.
    """
    attach = {
        "listen": lambda: store.listen("x"),
        "subscribe": lambda: store.stream("x").subscribe("me"),
        "wakes": store.queue("x").wakes,
    }[kind]
    with no_threads("alkstore-watcher"), pytest.raises(DatabaseError, match="new thread"):
        await soon(attach())
    async with await soon(attach()):
        pass
    await soon(store.close())


async def test_without_threads_no_transaction_begins(store, no_threads):
    """`begin_tx` needs a new thread for its database connection, and raises DatabaseError when no
    thread can be started. The failed call leaves nothing locked, so writes succeed once threads can
    be started again.
    """
    with no_threads(), pytest.raises(DatabaseError):
        await soon(store.begin_tx())
    await soon(store.queue("x").enqueue(1))
    await soon(store.with_tx(lambda tx: tx.enqueue_tx("x", 2)))
    assert 2 == len(await store.queue("x").jobs())
