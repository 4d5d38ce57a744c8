"""The task state that a killed worker of an earlier release left is read and continued."""

import asyncio

import pytest
from releases import each_recording
from sample_data import NOW, known_fields
from sample_tasks import INVOICE, KEY, LEASE, Sample, until

from alkstore_core.fleet import Fleet
from alkstore_core.worker import TaskCancelled, TaskFailed

each_release = each_recording("store", since="0.2")
# From 0.3, a result commits with the acknowledgement.
only_0_2 = pytest.mark.parametrize("release", ["0.2"], indirect=True)


class Recorded(Sample):
    """The sample tasks on the recorded database."""

    def __init__(self, store, expected):
        super().__init__(store)
        self.refs, self.expected = expected.pop("refs"), expected

    def ref(self, label):
        """Return the ref of a recorded job."""
        task, ref = self.refs[label]
        return self.tasks[task].ref(ref)

    async def results(self, *labels):
        """Wait for recorded jobs, and return their distinct results."""
        return {await self.ref(label).result(30) for label in labels}


@pytest.fixture
async def sample(release, engine, store):
    """Return the sample tasks on an open copy of the recorded database."""
    async with store:
        yield Recorded(store, release.recorded(f"{engine}_tasks"))


@each_release
async def test_old_task_state_reads_the_same(sample):
    """A worker of an earlier release was killed with jobs in various states. The current code reads
    the same states, errors, results and other task data as that release did.
    """
    assert sample.expected == known_fields(await sample.read(sample.refs), sample.expected)
    assert [INVOICE, INVOICE] == await sample.ref("typed result").result(30)
    with pytest.raises(TaskFailed, match="déclined"):
        await sample.ref("dead").result(30)
    with pytest.raises(TaskCancelled):
        await sample.ref("cancelled").result(30)


@each_release
async def test_unique_keys_of_old_jobs_still_apply(sample):
    """In a database from an earlier release, enqueuing with a unique key that an old job still
    holds returns that job as a duplicate. A key that an old job has freed can be used again.
    """
    task = sample.tasks["plain"]
    for label, key, until_ in (
        ("retrying", KEY, "finished"),
        ("unique until started", "s", "started"),
    ):
        ref = await task.using(unique_key=key, unique_until=until_).enqueue("again")
        assert (sample.ref(label).id, True) == (ref.id, ref.duplicate)
    for key in ("freed", "dead", "started"):
        assert not (await task.using(unique_key=key).enqueue("again")).duplicate


@each_release
async def test_a_redriven_old_job_keeps_its_once_guard_and_unique_key(sample):
    """Under an earlier release, a job with a unique key made a write that `once` guards against
    repeats, and then died. When the current code redrives the job, it dies again without repeating
    the write. A new job then takes the unique key. Redriven once more, the old job dies without
    running, because its key is taken.
    """
    queue = sample.store.queue("plain")
    (dead,) = await queue.dead_jobs()
    await queue.redrive(dead.id)
    sample.recording = True
    async with sample.working():
        await until(lambda: _failed(sample.ref("dead")))
        assert ["dead"] == sample.calls
        assert [] == sample.effects
        rival = await sample.tasks["plain"].using(unique_key="dead", delay=LEASE).enqueue("rival")
        (dead,) = await queue.dead_jobs()
        await queue.redrive(dead.id)
        await until(lambda: _failed(sample.ref("dead")))
    assert rival.id in (await sample.ref("dead").status()).last_error
    assert ["dead"] == sample.calls


async def _failed(ref):
    return (await ref.status()).state == "failed"


@pytest.mark.slow
@each_release
async def test_old_locks_limits_and_pauses_still_block_jobs(sample):
    """An earlier release left a database with jobs that are blocked by held locks, used-up limits
    and paused tasks. A current worker starts none of those jobs. It runs only a new job that
    nothing blocks.
    """
    async with sample.working():
        await sample.tasks["plain"].using(lock=KEY).enqueue("new lock waiter")
        free = await sample.tasks["plain"].using(lock="another").enqueue("free")
        await free.result(30)
        # Time for a job that was wrongly admitted to start.
        await asyncio.sleep(0.5)
    assert ["free"] == sample.calls


@each_release
async def test_interrupted_and_waiting_old_jobs_run_once(sample, clock):
    """A worker of an earlier release was killed while some jobs were running and others were
    waiting. After its claims have expired, a current worker runs each of those jobs exactly once. A
    periodic task also continues, with no run missed or repeated.
    """
    await clock.advance(LEASE + 1)
    interrupted = ["retrying", "started", "lock holder", "at the limit"]
    waiting = ["unique until started", "over the limit"]
    waiting += ["lock waiter", "lock waiter of another task"]
    occurrences = list(range(NOW + 60, NOW + LEASE + 1, 60))

    async def caught_up():
        return len(_times(sample)) >= len(occurrences)

    async with sample.working():
        assert {"continued"} == await sample.results(*interrupted, *waiting)
        assert [INVOICE, INVOICE] == await sample.ref("typed arguments").result(30)
        with pytest.raises(TaskCancelled):
            await sample.ref("cancelled while running").result(30)
        with pytest.raises(TaskFailed, match="expired"):
            await sample.ref("expiring").result(30)
        await until(caught_up)
    labels = [call for call in sample.calls if isinstance(call, str) and call != "unacknowledged"]
    assert sorted(interrupted + waiting) == sorted(labels)
    assert occurrences == _times(sample)
    assert sorted(waiting) == sorted(label for label, name in sample.effects if name == "first")
    assert set(labels) <= {label for label, name in sample.effects if name == "second"}
    assert ["Retry: trÿ later"] == [e.error for e in (await sample.ref("retrying").status()).errors]


def _times(sample):
    return sorted(int(call.timestamp()) for call in sample.calls if not isinstance(call, str))


@pytest.mark.slow
@only_0_2
async def test_an_old_job_with_a_stored_result_counts_as_succeeded(sample, clock):
    """A worker of release 0.2 stored a job's result, and was killed before it removed the job from
    its queue. After a current worker has taken the job over, the queue is empty, and the job has
    succeeded with the stored result.
    """
    await clock.advance(LEASE + 1)
    async with sample.working():
        assert {"recorded"} == await sample.results("unacknowledged")
    queue = sample.store.queue("unacknowledged")
    assert [] == await queue.jobs() + await queue.dead_jobs()
    assert "succeeded" == (await sample.ref("unacknowledged").status()).state


@only_0_2
async def test_an_old_job_with_a_stored_result_succeeds_even_if_marked_dead(sample, clock):
    """A worker of release 0.2 stored a job's result, and was killed before it removed the job from
    its queue. The current code later marks the job as dead. Because the result exists, the job's
    status is still "succeeded", and `result()` returns the stored value.
    """
    await clock.advance(LEASE + 1)
    await (await sample.store.queue("unacknowledged").claim_one("worker")).fail("out of attempts")
    assert {"recorded"} == await sample.results("unacknowledged")
    assert "succeeded" == (await sample.ref("unacknowledged").status()).state


@each_release
async def test_jobs_run_once_an_old_pause_or_rate_limit_ends(sample, clock):
    """An earlier release paused one task and used up the hourly rate limit of another. Each task
    has a job waiting. An hour later, a current worker runs the rate-limited job. It runs the other
    job only after the paused task is resumed.
    """
    await clock.advance(3601)
    async with sample.working():
        assert {"continued"} == await sample.results("over the rate")
        assert "paused" not in sample.calls
        assert await Fleet(sample.store).resume("paused")
        assert {"continued"} == await sample.results("paused")
