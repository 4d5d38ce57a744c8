"""The `drain` and `assert_enqueued` test helpers on a synchronous joined transaction."""

import asyncio
import contextlib
import sqlite3

import pytest

from alkstore_core import EnqueueOpts, ManualClock
from alkstore_core.sync import SyncStore
from alkstore_mem.testing import assert_enqueued, drain
from alkstore_sqlite import SqliteStore


def test_drain_runs_an_async_handler_in_a_join_of_a_sync_connection(tmp_path):
    """A delayed job is enqueued in an application's sqlite3 transaction, through `store.join`. The
    test helper `drain` is given that transaction, an async handler and `advance=True`, which skips
    the delay. `drain` runs the handler and acknowledges the job.
    """

    async def handler(number: int, store: SqliteStore):
        await asyncio.sleep(0)
        return number, store

    path = tmp_path / "app.db"
    with (
        SyncStore(SqliteStore(path, clock=ManualClock())) as store,
        contextlib.closing(sqlite3.connect(path)) as connection,
    ):
        tx = store.join(connection)
        tx.enqueue_tx("mail", 7, EnqueueOpts(delay=60))
        [handled] = drain(tx, "mail", handler, advance=True)
        assert ("acked", (7, store.wrapped)) == (handled.outcome, handled.result)
        with pytest.raises(TypeError, match=r"store\.join\(\), not Connection"):
            assert_enqueued(connection, "mail")
