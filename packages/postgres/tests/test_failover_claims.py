"""A claim that a failover lost cannot affect the job that reuses its id and attempt."""

import asyncio

import pytest

from alkstore_core.clock import ManualClock
from alkstore_core.spi import Claim
from alkstore_postgres import PostgresStore

JOBS = "alkstore.__alkstore_jobs"


@pytest.fixture
async def reissued(postgres_url, sql):
    """A store, two lost handles, and two current handles with the same ids and attempts."""
    clock = ManualClock()
    async with PostgresStore(postgres_url, clock=clock) as store:
        queue, handles = store.queue("q"), []
        for payload in ("lost", "current"):
            await sql.execute(f"TRUNCATE {JOBS} RESTART IDENTITY")
            await clock.advance(1)
            await queue.enqueue_many([payload] * 2)
            handles.append(await queue.claim_batch("w", 2))
        lost, current = handles
        assert [handle.claim for handle in lost + current] == [(1, 1), (2, 1)] * 2
        yield store, lost, current


CALLS = {
    "ack": lambda _, handles: handles[0].ack(),
    "retry": lambda _, handles: handles[0].retry(),
    "fail": lambda _, handles: handles[0].fail(),
    "heartbeat": lambda _, handles: handles[0].heartbeat(7),
    "release": lambda _, handles: handles[0].release(),
    "snooze": lambda _, handles: handles[0].release(7),
    "ack_batch": lambda queue, handles: queue.ack_batch(handles, "w"),
    "heartbeat_batch": lambda queue, handles: queue.heartbeat_batch(handles, 7),
    "release_batch": lambda queue, handles: queue.release_batch(handles),
}


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.parametrize("call", CALLS)
async def test_the_handle_of_a_lost_job_cannot_change_a_new_job_with_its_id(reissued, call):
    """A failover loses a job that a worker had claimed. A new job is then claimed with the same id
    and attempt number. Calls such as `ack` fail with the lost job's handle, and leave the new job
    unchanged. The same calls succeed with the new job's handle.
    """
    store, lost, current = reissued
    queue = store.queue("q")
    assert not await CALLS[call](queue, lost)
    assert [await queue.get_job(n) for n in (1, 2)] == [handle.job for handle in current]
    assert await CALLS[call](queue, current)


@pytest.mark.parametrize("call", ["ack_batch", "release_batch"])
async def test_a_batch_with_lost_and_new_handles_acts_on_the_new_jobs(reissued, call):
    """A failover loses two claimed jobs, and two new jobs are then claimed with the same ids.
    `heartbeat_batch` is given the handles of all four jobs, and renews only the two new ones. Given
    the same four handles, `ack_batch` or `release_batch` reports two jobs changed, not four.
    """
    store, lost, current = reissued
    queue, mixed = store.queue("q"), [lost[0], *current, lost[1]]
    assert await queue.heartbeat_batch(mixed, 7) == current
    assert await CALLS[call](queue, mixed) == 2


async def test_merged_acks_report_to_the_right_caller(reissued):
    """A failover loses two claimed jobs, and two new jobs are then claimed with the same ids. Acks
    for all four run concurrently, so the store merges them into one batch. The acks for the lost
    jobs return False, and those for the new jobs succeed.
    """
    store, lost, current = reissued
    plain = store._runtime.engine.auto.ack("q", [Claim(2, 1)])
    acks = [handle.ack() for handle in (*lost, current[0])]
    assert await asyncio.gather(*acks, plain) == [False, False, True, 1]
