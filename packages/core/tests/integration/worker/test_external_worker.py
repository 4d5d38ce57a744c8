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
    """An `ExternalWorker` records the jobs that another framework's worker runs. A started job is
    listed as running for as long as the `ExternalWorker` keeps writing status reports. Once the
    reports stop, the job is no longer listed.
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


async def test_failed_job_is_stored_after_a_database_outage(store, clock, monkeypatch):
    """An `ExternalWorker` records jobs that another framework runs. It is told that a job has
    failed, but cannot save that because the database is down. After the outage, the
    `ExternalWorker` tries again, and stores the job with its error.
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
    """An `ExternalWorker`, which records the jobs of another framework, is stopped just after a job
    has succeeded. It still adds that success to the statistics, and removes itself from the list of
    workers. The job itself is not stored, since `keep_finished` is not set.
    """
    monkeypatch.setattr("alkstore_core._worker.reporting.reporter.LEAVE_S", 60)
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
    """An `ExternalWorker` is given `keep_finished="soon"`, which is not a duration. It raises an
    `InvalidArgument` that names the option.
    """
    with pytest.raises(InvalidArgument, match="keep_finished"):
        await start(store, keep_finished="soon")
