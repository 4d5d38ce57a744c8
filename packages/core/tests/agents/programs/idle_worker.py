"""Run a worker that waits for a delayed job, which makes a query of its own."""

import asyncio
import contextlib
import runpy
import sqlite3
import sys
from pathlib import Path

import asyncpg

from alkstore_core import App, StopToken

url, stop = sys.argv[1], StopToken()
app = App(url)
if "filter" in sys.argv:
    runpy.run_path(Path(__file__).parents[5] / "docs/examples/production/datadog_filter.py")
    # A worker stores its schedules in a transaction, which on SQLite is traced.
    app.task(name="yearly", cron="0 0 1 1 *")(lambda: None)


@app.task(name="work", max_attempts=1)
async def work() -> None:
    """Make one query, and stop the worker."""
    stop.stop()
    if url.startswith("sqlite"):
        with contextlib.closing(sqlite3.connect("shop.db")) as connection:
            connection.execute("SELECT 'driver'")
    else:
        connection = await asyncpg.connect(url)
        await connection.execute("SELECT 'driver'")
        await connection.close()
    if "transaction" in sys.argv:
        async with app.async_store.open() as store, store.transaction() as tx:
            await tx.connection.exec_driver_sql("SELECT 'transaction'")


async def main():
    """Run the job."""
    await work.using(delay=2).enqueue()
    await app.run(stop=stop, signals=False)


asyncio.run(main())
