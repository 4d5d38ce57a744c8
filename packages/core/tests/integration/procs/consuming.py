"""Run a `Consumer` that inserts each payload in the transaction that saves its offset.

consuming.py PATH
"""

import asyncio
import sys

from sqlalchemy import text
from wire import say

from alkstore_core.sql import SqlTxHandle
from alkstore_core.worker import Consumer, run
from alkstore_sqlite import SqliteStore


async def main(path) -> None:
    """Consume the stream `news`, and print each event as its handler begins."""

    async def handler(number: int, tx: SqlTxHandle) -> None:
        say("began", number)
        await tx.connection.execute(text("INSERT INTO effects VALUES (:n)"), {"n": number})

    async with SqliteStore(path) as store:
        say("ready")
        await run(Consumer(store, "news", "notes", handler, lease=3))
    say("over")


asyncio.run(main(*sys.argv[1:]))
