"""Run a transactional `Consumer` with a dead-letter queue, which inserts a row for each event.

controlled_consumer.py URL LEASE
"""

import asyncio
import sys

from sqlalchemy import text
from wire import say

from alkstore_core import StreamEvent, open_store
from alkstore_core.sql import SqlTxHandle
from alkstore_core.worker import Consumer, Fail, Retry, run

INSERT = text("INSERT INTO effects SELECT count(*), :event FROM effects")


async def book(kind: str, event: StreamEvent, tx: SqlTxHandle) -> None:
    """Insert the event's offset, and then fail unless the event is `good`."""
    await tx.connection.execute(INSERT, {"event": event.offset})
    await asyncio.sleep(0.005)  # So that most signals arrive during a transaction.
    if kind == "poisoned":
        raise Fail("poisoned")
    if kind == "blocking":
        raise Retry("blocking", delay=1)


async def main(url, lease) -> None:
    """Consume the stream `orders`."""
    async with open_store(url) as store:
        say("ready")
        await run(Consumer(store, "orders", "ledger", book, lease=int(lease), dead_letter="failed"))


asyncio.run(main(*sys.argv[1:]))
