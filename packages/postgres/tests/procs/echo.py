"""Print a line once listening, then notify `pong` for each notification of `ping`."""

import asyncio
import sys

from alkstore_postgres import PostgresStore


async def main():
    """Answer until the parent terminates the process."""
    async with PostgresStore(sys.argv[1]) as store, store.listen("ping") as receiver:
        sys.stdout.write("listening\n")
        sys.stdout.flush()
        async for _ in receiver:
            await store.notify("pong", None)


asyncio.run(main())
