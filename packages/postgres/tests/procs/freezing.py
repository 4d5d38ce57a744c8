# ruff: noqa: T201 - the test reads what this prints.
"""Stop with SIGSTOP while holding row locks: `freezing.py URL scheduler|consumer|call`."""

import asyncio
import os
import signal
import sys

import asyncpg
from sqlalchemy import text

from alkstore_core import LeadershipLost, StopToken, TxHandle
from alkstore_core.worker import Consumer
from alkstore_postgres import PostgresOpts, PostgresStore

url, role = sys.argv[1:]
stop = StopToken()
execute = asyncpg.Connection.execute


async def freeze_before_commit(self, query, *args, **kwargs):
    """Freeze before the first COMMIT of a transaction that has written."""
    if query == "COMMIT" and await self.fetchval("SELECT txid_current_if_assigned()"):
        asyncpg.Connection.execute = execute
        if role != "call":
            # Leaves the session in the middle of a statement, where no idle timeout applies.
            await self.prepare("SELECT 1")
        print("frozen", flush=True)
        os.kill(os.getpid(), signal.SIGSTOP)
        stop.stop()
    return await execute(self, query, *args, **kwargs)


async def count(tx: TxHandle):
    """Lock a row of the application's."""
    await tx.connection.execute(text("UPDATE counter SET n = n + 1"))


async def main():
    """Play the role until the process is resumed."""
    async with PostgresStore(url, opts=PostgresOpts(pgbouncer=role == "call")) as store:
        asyncpg.Connection.execute = freeze_before_commit
        if role == "call":
            await store.try_lock("frozen", "child", 1)
        elif role == "consumer":
            await Consumer(store, "s", "c", count, lease=600).run(stop)
        else:
            try:
                await store.run_schedules(stop)
            except LeadershipLost:
                print("lost", flush=True)


asyncio.run(main())
