"""`ExternalWorker` reports the jobs that another framework's worker runs."""

import asyncio

import pytest

from alkstore_core import DatabaseError, InvalidArgument
from alkstore_core._state.started import read_started
from alkstore_core._store.records import Records
from alkstore_core.extensions import prune_expired
from alkstore_core.fleet import Fleet
from alkstore_core.worker import ExternalWorker

REF = "a" * 32


async def start(store, **options):
    """Return a worker, and a job that it has acknowledged and started."""
    worker = ExternalWorker(
        store, "w", status=lambda: (["q"], 1, False), describe=lambda job: (job, "t", {}), **options
    )
    await store.queue("q").enqueue("é")
    handle = await store.queue("q").claim_one(worker.worker_id)
    await handle.ack()
    worker.started(job := handle.job)
    return worker, job


async def test_a_job_is_running_while_its_worker_reports(store, clock):
    """A job that an `ExternalWorker` has started is listed as running while the worker keeps
    reporting, and disappears once the reports stop.
    """
    worker, job = await start(store)
    for _ in range(3):
        await worker._write()
        await clock.advance(20)
        listed = (await read_started(Records(store)))[job.id]
        assert (job.payload, job.claimed_at) == (listed.payload, listed.claimed_at)
        assert "processing" == listed.standing(await store.now())
    await clock.advance(5)
    assert {} == await read_started(Records(store))


async def test_an_outcome_outlasts_an_outage(store, clock, monkeypatch):
    """If the database is down when an `ExternalWorker` tries to store a failed job, its next write
    stores the job and the error. `prune_expired` deletes the job once `keep_finished` has passed.
    """
    (worker, job), records = await start(store, keep_finished="1m"), Records(store)
    await worker._write()
    await clock.advance(2)
    worker.ended(job, "failed", ref=REF, error=ValueError("\0"), traceback="\0\udc80")

    def fail():
        raise DatabaseError("down")

    with monkeypatch.context() as patch:
        patch.setattr(worker._records, "writer", fail)
        with pytest.raises(DatabaseError):
            await worker._write()
    await worker._write()
    (row,) = await records.reader().get_finished([REF])
    assert ("ValueError: \\x00", 2) == (row.error, row.finished_at - row.started_at)
    assert {} == await read_started(records)
    await clock.advance(60)
    await prune_expired(store)
    assert 0 == await records.reader().forget_finished([REF])


async def test_stopping_saves_the_counts(store, monkeypatch):
    """An `ExternalWorker` that stops saves its job counts and leaves the list of workers. Without
    `keep_finished`, it stores no finished job.
    """
    monkeypatch.setattr("alkstore_core.worker._loop.reporting.reporter.LEAVE_S", 60)
    (worker, job), fleet = await start(store), Fleet(store)
    task = asyncio.create_task(worker.run())
    while not await fleet.workers():  # noqa: ASYNC110
        await asyncio.sleep(0.01)
    worker.ended(job, "succeeded", ref=REF)
    task.cancel()
    await asyncio.wait([task])
    assert 1 == sum(point.succeeded for point in await fleet.history())
    assert not await fleet.workers()
    assert not await Records(store).reader().get_finished([REF])


async def test_a_bad_retention_is_rejected(store):
    """`ExternalWorker` raises `InvalidArgument`, naming the option, for a `keep_finished` that is
    not a duration.
    """
    with pytest.raises(InvalidArgument, match="keep_finished"):
        await start(store, keep_finished="soon")
