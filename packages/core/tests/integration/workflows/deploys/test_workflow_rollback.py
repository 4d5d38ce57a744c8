"""A bad deploy of a workflow, and its rollback, with worker processes."""

import asyncio

import pytest
from sqlalchemy import text
from task_rig import url_for
from waiting import until

from alkstore_core import open_store
from alkstore_core.prometheus import metrics_text
from alkstore_core.worker import App

pytestmark = [pytest.mark.slow, pytest.mark.preloaded]

ORDERS = 100


async def test_renamed_step_holds_every_job_until_the_rollback(request, spawn, monkeypatch):
    """100 order workflows have charged their customers and wait for approval. A deploy renames the
    charge step, so all 100 are held, as the metric `alkstore_queue_held_jobs` shows. After a
    rollback they finish, and each order has been charged once and shipped once.
    """
    monkeypatch.setenv("ALKSTORE_URL", url := url_for("postgres", request))
    workers = []

    async def deploy(step):
        new = await asyncio.gather(*(spawn("orders_app.py", step) for _ in range(2)))
        for worker in workers:
            worker.terminate()
            await worker.wait()
        workers[:] = new

    async def execute(statement):
        async with store.transaction() as tx:
            result = await tx.connection.execute(text(statement))
            return sorted(map(tuple, result)) if result.returns_rows else None

    async def has_entries(count):
        return await execute("SELECT count(*) FROM ledger") == [(count,)]

    async def are_waiting():
        return (await store.queue("order").stats()).delayed == ORDERS

    async def are_held():
        return f'alkstore_queue_held_jobs{{queue="order"}} {ORDERS}' in await metrics_text(store)

    async with open_store(url) as store:
        await execute("CREATE TABLE ledger (number INTEGER, entry TEXT)")
        app = App(store)
        order = app.task(lambda order: order, name="order")
        refs = await app.enqueue_many(map(order.bind, range(ORDERS)))
        await deploy("charge")
        await until(are_waiting)

        await deploy("pay")
        # Half of the approvals meet the bad code, and the others come while their job is held.
        for ref in refs[::2]:
            await ref.signal("approval", value=True)
        await until(are_held)
        for ref in refs[1::2]:
            await ref.signal("approval", value=True)
        assert await has_entries(ORDERS)

        await deploy("charge")
        await until(lambda: has_entries(2 * ORDERS))
        entries = [(n, entry) for n in range(ORDERS) for entry in ("charge", "ship")]
        assert await execute("SELECT * FROM ledger") == entries
        assert "alkstore_queue_held_jobs{" not in await metrics_text(store)
