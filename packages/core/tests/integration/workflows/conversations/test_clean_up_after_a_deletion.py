"""A clean-up waits for the claim that `Queue.cancel` has deleted, whichever claim that is."""

import asyncio
import json
import time
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import pytest
from attrs import evolve
from flow_rig import on_memory
from task_rig import running
from waiting import until

from alkstore_core import App, current_job, open_store
from alkstore_core._store.job_records.cancellation import Cancellation
from alkstore_core._store.job_records.clean_ups import claim_leases, clean_up_jobs, clean_up_key
from alkstore_core._store.job_records.watches import delete
from alkstore_core._store.records import Records
from alkstore_core.support.stored_names import INBOX_HEADER, UNDOES_HEADER
from alkstore_mem.testing import drain


def trip_of(store, body, **options):
    """Return an App and its workflow, which sets a clean-up and awaits `body(job)`."""
    app = App(store)
    release = app.task(lambda: None, name="release")

    @app.workflow(name="trip", **options)
    async def trip() -> None:
        current_job().on_cancel(release.bind())
        await body(current_job())

    return app, trip


async def busy(store):
    """Return the keys of the leases."""
    return [each.key async for each in Records(store).scan("busy/")]


@pytest.mark.parametrize("was_claimed", [False, True])
async def test_the_lease_is_that_of_the_deleted_claim(store, clock, was_claimed):
    """A worker claims the job after `cancel` has read it. The run of an earlier claim cannot
    delete that lease, because it has another name.
    """
    app, trip = trip_of(store, lambda job: job.sleep("nap", 5), visibility_timeout=30)
    await trip.enqueue()
    await drain(app)
    await clock.advance(10)
    queue = store.queue("trip")
    seen = (await queue.claim_one("first")).job if was_claimed else (await queue.jobs())[0]
    await clock.advance(40)
    claimed = (await queue.claim_one("second")).job
    async with Records(store).transaction() as session:
        assert await delete(session, seen, Cancellation({}), clock.now())
    assert await busy(store) == [each.key for each in claim_leases(claimed, 1)]
    assert claim_leases(seen, 1)[0].key not in await busy(store)


@on_memory
async def test_a_claim_between_the_read_and_the_deletion_gets_a_lease(store, clock):
    """On Postgres, a claim can commit while the cancel's transaction is open."""
    app, trip = trip_of(store, lambda job: job.sleep("nap", 5))
    await trip.enqueue()
    await drain(app)
    await clock.advance(10)
    (seen,) = await store.queue("trip").jobs()
    reads = [(await store.queue("trip").claim_one("worker")).job, seen]
    async with Records(store).transaction() as session:
        stale = mock.Mock(wraps=session, preview_job=mock.AsyncMock(side_effect=reads[::-1]))
        assert await delete(stale, seen, Cancellation({}), clock.now())
    assert await busy(store) == [each.key for each in claim_leases(reads[0], 1)]


@on_memory
async def test_the_clean_up_of_a_successor_waits_for_the_leases_of_its_chain(store):
    """Leases are stored under the chain's first ref, which is not the successor's own."""
    app, trip = trip_of(store, lambda job: job.sleep("nap", 5))
    ref = await trip.enqueue()
    await drain(app)
    (job,) = await store.queue("trip").jobs()
    successor = evolve(job, headers={**job.headers, INBOX_HEADER: (first := "1" * 32)})
    stored = await Records(store).get(clean_up_key(ref.id))
    (clean_up,) = clean_up_jobs(successor, [stored])
    assert json.loads(clean_up.spec.headers)[UNDOES_HEADER].split(",") == [ref.id, first]


@pytest.mark.slow
@pytest.mark.parametrize("clock", [None])
@pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True)
async def test_the_lease_outlasts_a_blocked_event_loop(store, url):
    """A step blocks the loop for longer than its deleted claim would have lasted."""
    found = []

    async def cancel_and_look(job_id):
        async with open_store(url) as other:
            assert await other.queue("trip").cancel(job_id)
            time.sleep(4.5)  # noqa: ASYNC251 - longer than the claim.
            return await busy(other)

    async def block() -> None:
        with ThreadPoolExecutor(1) as thread:
            found.append(thread.submit(asyncio.run, cancel_and_look(1)).result())

    app, trip = trip_of(store, lambda job: job.step("block", block), visibility_timeout=3)
    await trip.enqueue()
    async with running(app):
        await until(lambda: found)
    assert len(found[0]) == 1
