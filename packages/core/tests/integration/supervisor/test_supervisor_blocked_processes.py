"""The supervisor keeps the claims of a silent process, and kills it only once it counts as hung."""

import asyncio
import contextlib
import sqlite3
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from attrs import evolve

from alkstore_core import QueueOpts, open_store
from alkstore_core._app.supervisor import blocked, renewals
from alkstore_core._app.supervisor.debuggers import is_debugged
from alkstore_core._app.supervisor.process import Report
from alkstore_core._app.supervisor.recovery import recover
from alkstore_core.errors import DatabaseError


@pytest.fixture(autouse=True)
def _hurry(monkeypatch):
    """Make the supervisor check almost without pausing."""
    for module in (blocked, renewals):
        monkeypatch.setattr(module, "CHECK_S", 0.005)


def silent(seconds=100, **report):
    """Return a process that has claimed as "worker", and has been silent for `seconds`."""
    return SimpleNamespace(
        pid=1,
        silent_s=seconds,
        is_stopping=False,
        report=Report(pid=1, worker_ids=["worker"], **report),
        send_signal=Mock(),
        ask_about_debugger=Mock(),
    )


@contextlib.asynccontextmanager
async def watched(process, *databases):
    """Watch a process, and yield a function that waits for some more checks of each database.

    Each database is a list of the stores that its checks get. `None` fails, and the last repeats.
    """
    checks = [0] * len(databases)

    def opener(index):
        async def open_store():
            store = databases[index][min(checks[index], len(databases[index]) - 1)]
            checks[index] += 1
            if store is None:
                raise DatabaseError("down")
            return store

        return open_store

    async def checked():
        goal = max(checks) + 8
        while min(checks) < goal:
            assert not task.done(), task.exception()
            await asyncio.sleep(0.005)

    shards = [None, "eu"][: len(databases)]
    task = asyncio.create_task(blocked.watch(process, {s: opener(i) for i, s in enumerate(shards)}))
    try:
        yield checked
    finally:
        task.cancel()
        await asyncio.wait([task])


async def is_killed(process, *databases):
    """Return whether the supervisor begins to kill a process."""
    async with watched(process, *databases) as checked:
        await checked()
    return process.send_signal.called


async def claim(store, seconds=60, **options):
    """Claim a new job as "worker"."""
    queue = store.queue("pay", QueueOpts(visibility_timeout_s=seconds, **options))
    await queue.enqueue(1)
    return await queue.claim_one("worker")


async def deadlines(store):
    """Return when each claim and lease ends."""
    claims = [job.claim_expires_at for job in await store.queue("pay").jobs()]
    return claims + [lock.expires_at for lock in await store.locks()]


@pytest.mark.parametrize(
    ("seconds", "claim_s", "limit"), [(None, 60, 600), (5, 30, 60), (90, 30, 90), (5, 120, 120)]
)
async def test_a_job_may_block_for_its_timeout_or_claim(sqlite_store, seconds, claim_s, limit):
    """It may always block for a minute, and for ten if it has no timeout."""
    await claim(sqlite_store, claim_s)
    timeouts = {"pay": seconds} if seconds else {}
    assert not await is_killed(silent(limit - 1, timeouts=timeouts), [sqlite_store])
    assert await is_killed(silent(limit, timeouts=timeouts), [sqlite_store])


@pytest.mark.parametrize(
    ("seconds", "lease", "killed"), [(None, 30, False), (5, 30, True), (5, 3600, False)]
)
async def test_a_consumer_may_block_for_its_timeout_or_lease(sqlite_store, seconds, lease, killed):
    """The process has been silent for 100 seconds."""
    process = silent(leases=[(None, "audit", "worker", 1, lease, seconds)])
    assert await is_killed(process, [sqlite_store]) is killed


async def test_a_blocked_process_with_a_claim_survives_an_outage(sqlite_store):
    """It is not killed while no database answers, and a shard's last answer stands."""
    await claim(sqlite_store)
    assert not await is_killed(silent(), [None])
    async with open_store("mem:") as other:
        assert not await is_killed(silent(), [sqlite_store, None], [None] * 4 + [other])


async def test_a_shard_that_is_down_does_not_protect_a_process(sqlite_store):
    """The supervisor kills a process that has no claim in the databases that answer."""
    assert await is_killed(silent(), [None], [sqlite_store])


async def test_a_process_in_a_debugger_is_not_killed(sqlite_store):
    """The supervisor asks before it kills, and the process looks for the frames of `pdb`."""
    process = silent()

    def answer():
        debugged = eval("check()", {"__name__": "pdb", "check": is_debugged})
        process.report = evolve(process.report, debugged=debugged)

    process.ask_about_debugger = answer
    assert not is_debugged()
    assert not await is_killed(process, [sqlite_store])


async def test_claims_and_leases_are_renewed_and_never_shortened(store):
    """That includes a process that is stopping, and spares a claim that a job has extended."""
    await (await claim(store)).heartbeat(20)
    await (await claim(store)).heartbeat(3600)
    lock = await store.try_lock("audit", "worker", 10)
    process = silent(1, leases=[(None, "audit", "worker", lock.token, 60, None)])
    process.is_stopping, now, before = True, await store.now(), await deadlines(store)
    async with watched(process, [store]) as checked, asyncio.timeout(30):
        while min(after := await deadlines(store)) < now + 60:
            await checked()
    assert after[1] == before[1]


@pytest.mark.slow
@pytest.mark.realtime
async def test_claims_and_leases_outlast_a_long_write_transaction(path):
    """Another connection holds SQLite's write lock for over twice as long as they last."""
    async with open_store(f"sqlite:///{path}") as store:
        await claim(store, 2)
        lock = await store.try_lock("audit", "worker", 2)
        process = silent(1, leases=[(None, "audit", "worker", lock.token, 2, None)])
        with contextlib.closing(sqlite3.connect(path)) as other:
            other.execute("BEGIN IMMEDIATE")
            async with watched(process, [store]):
                await asyncio.sleep(6.1)
                assert len(list(path.parent.glob("*-renewals/*"))) < 16
                other.rollback()
        assert await store.queue("pay").claim_one("other") is None
        assert await store.try_lock("audit", "other", 2) is None


async def test_the_leases_of_a_dead_process_are_released(store):
    """Another consumer then takes over at once."""
    lock = await store.try_lock("audit", "worker", 60)
    await recover(store, silent(leases=[(None, "audit", "worker", lock.token, 60, 1)]).report, "")
    assert await store.locks() == []


@pytest.mark.parametrize("stuck", [(), [("pay", 1, 0, 0)]], ids=["running", "hung step"])
@pytest.mark.parametrize(("workflows", "state"), [((), "dead"), (("pay",), "pending")])
async def test_only_a_workflow_with_one_attempt_resumes(store, workflows, stuck, state):
    """The process was killed at its deadline, and so could not give the attempt back itself."""
    await claim(store, max_attempts=1)
    report = silent(workflows=workflows, stuck=stuck).report
    await recover(store, report, "shut down", was_stopped=True)
    assert len(await store.queue("pay").jobs(state)) == 1
