"""A task's job starts no sooner, and expires no later, than its call asks."""

import contextlib
import time
from datetime import UTC, datetime, timedelta

import pytest
from join_clients import KINDS, connect
from task_probes import LONG_CLAIM, echo
from task_rig import OnEveryEngine, running, url_for

from alkstore_core import EnqueueOpts, InvalidArgument, SystemClock, open_store
from alkstore_core.sync import SyncStore
from alkstore_core.worker import App
from alkstore_mem import MemStore

HOUR, DAY = 3600, 86_400

SECOND = 1_800_000_000
DURATIONS = [(1, 10), (0.01, 10.5), (timedelta(seconds=2.5), timedelta(seconds=10.01))]


def task_on(store):
    """Declare the task `t`."""
    return App(store).task(lambda: None, name="t")


def seconds(value):
    """Return a duration as a number."""
    return value.total_seconds() if isinstance(value, timedelta) else value


def check(job, before, delay, expires):
    """Compare a job's stored times with the call that began at `before`."""
    assert before + seconds(delay) <= job.run_at < time.time() + seconds(delay) + 2
    assert job.expires_at - job.created_at == int(seconds(expires))


@pytest.mark.parametrize("clock", [None, SystemClock()], ids=["own clock", "SystemClock"])
async def test_rounding_never_shortens_a_delay_or_extends_an_expiry(store):
    """Job times are stored in whole seconds. A task is enqueued on the real clock with `delay` and
    `expires`, both inside and outside a transaction. After rounding, the job is due no earlier and
    expires no later than requested.
    """
    task = task_on(store)
    for block in (contextlib.nullcontext, store.transaction):
        for delay, expires in DURATIONS:
            before = time.time()
            async with block() as tx:
                await task.using(tx=tx, delay=delay, expires=expires).enqueue()
            check((await store.queue("t").jobs())[-1], before, delay, expires)


def test_enqueue_sync_rounds_times_like_enqueue(url):
    """Job times are stored in whole seconds. A task is enqueued with `enqueue_sync`, `delay=1` and
    `expires=10.5`. As with `enqueue`, the stored job is due no earlier and expires no later than
    requested.
    """
    with SyncStore(open_store(url)) as store:
        task, queue = task_on(store), store.queue("t")
        for block in (contextlib.nullcontext, store.transaction):
            before = time.time()
            with block() as tx:
                task.using(tx=tx, delay=1, expires=10.5).enqueue_sync()
            check(queue.jobs()[-1], before, 1, 10.5)
        job = queue.get_job(queue.enqueue(0, EnqueueOpts(delay=1, expires=1)))
    assert job.run_at == job.expires_at == job.created_at + 1


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.slow
@pytest.mark.repeat_on("scoped")
async def test_joined_transactions_round_times_like_enqueue(kind, request, monkeypatch):
    """A task is enqueued with `delay=1` and `expires=10.5` in an application's own transaction, for
    each supported database library. Although job times are rounded to whole seconds, the job is due
    no earlier and expires no later than requested.
    """
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    url = url_for(next((name for name in ("mem", "sqlite") if name in kind), "postgres"), request)
    async with open_store(url) as store, connect(kind, url.removeprefix("sqlite:///")) as client:
        before = time.time()
        async with client.transaction():
            await task_on(store).using(tx=client.subject, delay=1, expires=10.5).enqueue()
        check((await store.queue("t").jobs())[0], before, 1, 10.5)


async def test_manual_clock_needs_exactly_the_delay(store, clock):
    """With a `ManualClock`, a job with `delay=5` can be claimed after exactly
    five seconds, and not after four.
    """
    await task_on(store).using(delay=5, expires=6).enqueue()
    await clock.advance(4)
    assert await store.queue("t").claim_one("w") is None
    await clock.advance(1)
    job = (await store.queue("t").claim_one("w")).job
    assert job.expires_at == clock.now() + 1


@pytest.mark.parametrize(
    ("fraction", "options", "run_at", "expires_at"),
    [
        (0.5, {"delay": 0}, 0, None),
        (0.5, {"delay": -3}, -3, None),
        (0.5, {"run_at": SECOND + 5.1}, 6, None),
        (0.5, {"run_at": datetime.fromtimestamp(SECOND + 5.1, UTC)}, 6, None),
        (0.5, {"expires": 1}, 0, 1),
        (0.9, {"expires": 2}, 0, 2),
        (0.9, {"delay": 1, "expires": 3}, 2, 3),
        # Rounding down would leave no time to start.
        (0.9, {"expires": 1}, 0, 2),
        (0.1, {"expires": 0.5}, 0, 1),
        (0.5, {"delay": 1, "expires": 2}, 2, 3),
        (0.5, {"run_at": SECOND + 5.1, "expires": 5.5}, 6, 7),
        # The caller left none.
        (0.5, {"expires": 0}, 0, 0),
        (0.5, {"delay": 5, "expires": 5}, 6, 5),
        (0.5, {"run_at": SECOND + 9, "expires": 5}, 9, 5),
        (0.5, {"delay": 2**63 - 1, "expires": 2**63 - 1}, 2**63 - 1 - SECOND, 2**63 - 1 - SECOND),
    ],
)
async def test_run_at_rounds_up_and_expiry_rounds_down(
    monkeypatch, fraction, options, run_at, expires_at
):
    """A job is enqueued partway through a second. A future start time is rounded up to a whole
    second, and an expiry is rounded down. If rounding would leave the job no time to start, it
    expires one second after its start time instead.
    """
    monkeypatch.setattr(time, "time", lambda: SECOND + fraction)
    async with MemStore() as store:
        await task_on(store).using(**options).enqueue()
        job = await store.queue("t").get_job(1)
    assert job.run_at - SECOND == run_at
    assert (job.expires_at and job.expires_at - SECOND) == expires_at


@pytest.mark.parametrize("name", ["delay", "run_at", "expires"])
@pytest.mark.parametrize("value", [float("nan"), float("inf"), "1M", True, 2**63])
async def test_invalid_time_is_rejected(name, value):
    """An invalid `delay`, `run_at` or `expires` raises an `InvalidArgument` that names the option,
    and no job is stored.
    """
    async with MemStore() as store:
        with pytest.raises(InvalidArgument, match=name):
            await task_on(store).using(**{name: value}).enqueue()
        assert await store.queues() == []


class TestInWorkers(OnEveryEngine):
    """A worker runs a delayed job when it is due."""

    async def test_job_waits_until_its_run_at(self, app, clock):
        """A job is enqueued with a `run_at` that is 100 seconds away. After 99 seconds it is still
        pending, although a worker is running other jobs. After 100 seconds, the worker runs it.
        """
        task = app.task(echo, keep_result=HOUR, **LONG_CLAIM)
        ref = await task.using(run_at=clock.now() + 100).enqueue(1)
        async with running(app):
            await clock.advance(99)
            await (await task.enqueue()).result()
            assert (await ref.status()).state == "pending"
            await clock.advance(1)
            assert await ref.result() == 1
