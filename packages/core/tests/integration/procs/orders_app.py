"""The App of test_workflow_rollback.py. Its argument names the step that charges."""

import asyncio
import logging
import os
import sys

from sqlalchemy import text

from alkstore_core.worker import App, current_job

STEP = sys.argv[1]

app = App()


async def _book(tx, order: int, entry: str) -> None:
    statement = text("INSERT INTO ledger VALUES (:order, :entry)")
    await tx.connection.execute(statement, {"order": order, "entry": entry})


async def _order(order: int) -> None:
    job = current_job()
    await job.transaction(STEP, job.store.transaction, _book, order, "charge")
    await job.wait_for("approval")
    await job.transaction("ship", job.store.transaction, _book, order, "ship")


# Each name stands for another version of this file.
_order.__qualname__ += STEP
app.workflow(_order, name="order")


async def _main():
    await app.open()
    os.write(1, b"ready\n")
    await app.run()


if __name__ == "__main__":
    logging.basicConfig(level="CRITICAL")
    asyncio.run(_main())
