"""Use each kind of traced connection for `join` and in a step, and print what became of it."""

import asyncio
import contextlib
import json
import logging
import os
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).parents[4] / "postgres/tests"))

from join_clients import KINDS, connect, done

from alkstore_core import App, current_job, open_store
from alkstore_mem.testing import drain

os.environ["DJANGO_ALLOW_ASYNC_UNSAFE"] = "1"
ADDRESSES = {True: "app.db", False: sys.argv[1]}


async def join(kind, store, address):
    """Return the payloads that are left after one commit and one rollback."""
    async with connect(kind, address) as client:
        async with client.transaction():
            await done(store.join(client.subject).enqueue_tx(kind, "committed"))
        with contextlib.suppress(KeyError):
            async with client.transaction():
                await done(store.join(client.subject).enqueue_tx(kind, "rolled back"))
                raise KeyError
    return [job.payload_as(str) for job in await store.queue(kind).jobs()]


async def leave_open(kind, address):
    """Return the state and warnings of a job whose step writes and does not commit."""
    warnings = []
    handler = logging.Handler(logging.WARNING)
    handler.emit = lambda record: warnings.append(record.event_name)
    logging.getLogger("alkstore_core").handlers = [handler]
    async with open_store("mem:") as store, connect(kind, address) as client:
        app = App(store)

        async def write(_connection) -> None:
            if kind == "raw-asyncpg":
                await client.execute("BEGIN")
            await client.execute("INSERT INTO orders VALUES (1)")

        async def commit() -> None:
            await client.execute("COMMIT")

        @app.workflow(name="order", keep_result=60)
        async def order() -> None:
            await current_job().step("write", write, client.subject)
            await current_job().step("commit", commit)

        ref = await order.enqueue()
        await drain(app, collect_errors=True)
        return [(await ref.status()).state, *warnings]


async def main():
    """Print a JSON object with the result of each kind."""
    results = {}
    async with open_store("sqlite:///app.db") as sqlite, open_store(sys.argv[1]) as postgres:
        for store in (sqlite, postgres):
            async with store.transaction() as tx:
                await tx.connection.exec_driver_sql("CREATE TABLE orders (n int)")
        for kind in sys.argv[3:] or KINDS:
            address = ADDRESSES["sqlite" in kind]
            if sys.argv[2] == "join":
                results[kind] = await join(kind, sqlite if "sqlite" in kind else postgres, address)
            else:
                results[kind] = await leave_open(kind, address)
    sys.stdout.write(json.dumps(results))


asyncio.run(main())
