"""A worker's claims are bounded by bytes, on Postgres and SQLite."""

import asyncio
import random

import pytest

from alkstore_core import EnqueueOpts, StopToken, open_store
from alkstore_core._worker.jobs import slots as _slots
from alkstore_core.spi import Share
from alkstore_core.worker import Worker
from alkstore_postgres._ops import claims


@pytest.fixture(params=["sqlite", "postgres", "postgres with a claim cursor"])
async def store(request, tmp_path, postgres_url, monkeypatch):
    """Open an empty store."""
    if "cursor" in request.param:
        monkeypatch.setattr(claims, "SLOW_SECONDS", -1.0)
    url = f"sqlite:///{tmp_path}/app.db" if request.param == "sqlite" else postgres_url
    async with open_store(url) as opened:
        yield opened


async def test_a_claim_stops_at_the_first_limit(store):
    """`claim_many` takes jobs in queue order. It stops as soon as it has the requested number of
    jobs, or their payloads together reach the size limit `max_bytes`.
    """
    rng, queue = random.Random(1), store.queue("q")
    for priority in (0, 2, 1):
        payloads = ["é" * rng.choice([4, 49, 4999]) for _ in range(20)]
        await queue.enqueue_many(payloads, EnqueueOpts(priority=priority))
    waiting = sorted(await queue.jobs(), key=lambda job: (-job.priority, job.id))
    while waiting:
        count, max_bytes = rng.randint(1, 6), rng.choice([1, 100, 101, 10_000, 20_000])
        expected, size = [], 0
        while waiting and len(expected) < count and size < max_bytes:
            size += len(waiting[0].payload)
            expected.append((waiting.pop(0).id, 1))
        share = Share({"q": count}, count)
        claimed = await store._runtime.engine.auto.claim_many([share], "w", max_bytes=max_bytes)
        assert [(job.id, job.attempts) for job in claimed.jobs] == expected


async def test_a_worker_holds_a_bounded_number_of_bytes(store, monkeypatch):
    """A worker has 100 slots, but may hold only 500 bytes of payloads at a time (`CLAIMED_BYTES`).
    Twenty jobs of 100 bytes each are waiting. The worker runs at most five at once, and eventually
    finishes all twenty.
    """
    monkeypatch.setattr(_slots, "BATCH_BYTES", 200)
    monkeypatch.setattr(_slots, "CLAIMED_BYTES", 500)
    await store.queue("q").enqueue_many(["x" * 98] * 20)
    stop, full, running = StopToken(), asyncio.Event(), []

    async def handler(_):
        running.append(worker.running)
        if len(running) == 5:
            asyncio.get_running_loop().call_later(0.05, full.set)
        if len(running) == 20:
            stop.stop()
        await full.wait()

    worker = Worker(store, "q", handler, concurrency=100)
    await asyncio.wait_for(worker.run(stop), 30)
    assert (max(running), await store.queue("q").jobs()) == (5, [])
