"""When the system refuses another thread, a plain function waits for one that exists."""

import asyncio
import contextlib
import itertools
import logging
import threading
from types import SimpleNamespace

import pytest
from task_rig import counts, reaches, running
from waiting import until

from alkstore_core import App, JobInterrupted, current_job
from alkstore_core._consumers import attempts
from alkstore_core._execution import coordinator, interruption
from alkstore_core._worker import threads as threads_module
from alkstore_core._worker.jobs import dispatcher
from alkstore_core._worker.jobs.slots import Slots
from alkstore_core._worker.threads import Threads
from alkstore_mem import MemStore


@pytest.fixture
def allowed(monkeypatch):
    """The names of the threads of pools that may start: at first, one for tasks."""
    names, start = {"test-1", "alkstore-task-1"}, threading.Thread.start
    limited_names = ("test-", "alkstore-task-", "alkstore-q-", "alkstore-s-", "alkstore-int")

    def limited(thread):
        if thread.name.startswith(limited_names) and thread.name not in names:
            raise RuntimeError("can't start new thread")
        start(thread)

    monkeypatch.setattr(threading.Thread, "start", limited)
    for module in dispatcher, attempts:
        monkeypatch.setattr(module, "RETRY_S", 0.01)
    return names


@pytest.fixture
def gate():
    """An event that blocks threads until the test sets it, or ends."""
    event = threading.Event()
    yield event
    event.set()


@pytest.fixture
async def mem(clock):
    """A store in memory. Threads do not depend on the engine."""
    async with MemStore(clock=clock) as store:
        yield store


@pytest.fixture
def app(allowed, mem):
    """An App that does not wait for running jobs at shutdown."""
    return App(mem, grace=0)


def refusals(caplog):
    """Return the warnings about a thread that could not start."""
    return [r for r in caplog.records if getattr(r, "event_name", "") == "alkstore.thread.refused"]


class Line:
    """A job holds the only thread, so the job of `waiter` finds none."""

    def __init__(self, app, gate, caplog):
        self.caplog, self.ran, self.began = caplog, threading.Event(), threading.Event()
        self.blocker = app.task(lambda: self.began.set() or gate.wait(), name="blocker")
        self.waiter = app.task(self.pay, name="w", timeout=10, at_most_once=True, keep_result=600)

    def pay(self) -> None:
        """Record the start."""
        self.ran.set()

    async def form(self, **options):
        """Return the ref of the waiting job, once it has found no thread."""
        await self.blocker.enqueue()
        await until(self.began.is_set)
        ref = await self.waiter.using(**options).enqueue()
        await until(lambda: refusals(self.caplog))
        return ref


@pytest.fixture
def line(app, gate, caplog):
    """A `Line` whose threads end with the test."""
    return Line(app, gate, caplog)


async def test_jobs_share_one_thread_without_using_attempts(allowed, url, store, caplog):
    """Twenty jobs with one attempt each all run, with one warning."""
    app, ran = App(store), []
    task = app.task(lambda n: ran.append(n), name="t", max_attempts=1, keep_result=60)  # noqa: PLW0108
    refs = [await task.enqueue(n) for n in range(20)]
    async with running(app):
        for ref in refs:
            await ref.result()
    assert (list(range(20)), 1) == (sorted(ran), len(refusals(caplog)))


async def test_a_waiting_job_has_not_started(app, line, gate, clock):
    """It outwaits its timeout and a shutdown, and still has its one start of `at_most_once`."""
    async with running(app):
        ref = await line.form()
        await clock.advance(30)
    assert not line.ran.is_set()
    gate.set()
    async with running(app):
        await reaches(ref, state="succeeded", attempts=1)


async def test_a_waiting_job_can_be_cancelled_or_expire(app, line, gate, clock, monkeypatch):
    """Neither job starts once the thread is free."""
    # The worker claims the job at each try, and can finish cancelling it only between two tries.
    # The tries are a hundred times as frequent here, so the checks must be too.
    monkeypatch.setattr(coordinator, "CHECK_S", coordinator.CHECK_S / 100)
    async with running(app):
        expiring = await line.form(expires=2)
        cancelled = await line.waiter.enqueue()
        await cancelled.cancel()
        await clock.advance(10)
        await reaches(cancelled, state="cancelled")
        await reaches(expiring, state="failed")
        gate.set()
    assert not line.ran.is_set()


async def test_the_worker_does_not_claim_the_job_again_at_once(app, line, monkeypatch):
    """Each refusal empties a slot, so the worker stops claiming until it tries again."""
    monkeypatch.setattr(dispatcher, "RETRY_S", 600)
    tries, has_spare = [], Threads.has_spare
    monkeypatch.setattr(Threads, "has_spare", lambda self: tries.append(1) or has_spare(self))
    async with running(app, concurrency=3):
        await line.form()
        await until(lambda: len(tries) >= 3)  # One for each slot.
        for _ in range(500):
            await asyncio.sleep(0)
        assert 3 == len(tries)


async def test_a_lifted_limit_is_noticed(app, line, allowed):
    """The job starts in a new thread while the first is still busy."""
    async with running(app, concurrency=2):
        ref = await line.form()
        await asyncio.sleep(0.05)  # Several tries, after which nothing else wakes the worker.
        allowed.add("alkstore-task-2")
        await reaches(ref, state="succeeded")


async def test_a_thread_is_kept_for_a_job_that_has_yet_to_call_its_function(allowed, mem, caplog):
    """A middleware delays the first job, and the second does not take its idle thread."""
    entered, go_on = [], asyncio.Event()

    async def delay(job, call_next):
        entered.append(job)
        await go_on.wait()
        return await call_next()

    app = App(mem, middlewares=[delay])
    task = app.task(lambda: None, name="t", max_attempts=1, keep_result=60)
    refs = [await task.enqueue() for _ in range(2)]
    async with running(app):
        await until(lambda: refusals(caplog))
        await until(lambda: entered)
        assert 1 == len(entered)
        go_on.set()
        for ref in refs:
            await ref.result()


async def test_a_reserved_thread_takes_no_calls_until_it_is_needed(mem):
    """A middleware lets one job through at a time. All use one thread, and so one connection."""
    turn, used = asyncio.Lock(), []

    async def one_by_one(_, call_next):
        async with turn:
            return await call_next()

    app = App(mem, middlewares=[one_by_one])
    task = app.task(lambda: used.append(threading.get_ident()), name="t")
    await app.enqueue_many([task.bind()] * 8)
    async with running(app):
        await until(lambda: len(used) == 8)
    assert 1 == len(set(used))


async def test_an_idle_pool_starts_no_thread(mem):
    """Its thread would count towards the system's limit, and a busy pool could not borrow it."""
    app, before = App(mem), set(threading.enumerate())
    app.handler("q")(lambda _: None)
    app.consumer("s", "c")(lambda _: None)
    app.task(lambda: None, name="idle")

    @app.task(name="t", keep_result=60)
    async def task():
        pass

    async with running(app):
        await (await task.enqueue()).result()
        names = {thread.name for thread in set(threading.enumerate()) - before}
    assert set() == names & {"alkstore-q-1", "alkstore-s-c-1", "alkstore-task-1"}


async def test_a_consumer_waits_for_its_first_thread(app, mem, allowed, caplog):
    """Its pool has no thread, and it does not skip the event."""
    seen = []
    app.consumer("s", "c", max_attempts=1, on_poison="skip")(lambda event: seen.append(event))  # noqa: PLW0108
    await mem.stream("s").publish(2)
    async with running(app):
        await until(lambda: refusals(caplog))
        await asyncio.sleep(0.05)  # Several tries.
        allowed.add("alkstore-s-c-1")
        await until(lambda: seen)
    assert 1 == len(caplog.records)


async def test_a_job_fails_if_its_pool_gets_no_thread(app, mem, caplog, monkeypatch):
    """An endless wait would keep a burst from ending."""
    seconds = itertools.count()  # Each try takes one.
    monkeypatch.setattr(dispatcher, "time", SimpleNamespace(monotonic=seconds.__next__))
    app.handler("q")(lambda _: None)
    await mem.queue("q").enqueue(1)
    async with running(app):
        await counts(mem.queue("q"), delayed=1)
    assert "RuntimeError: can't start new thread" in caplog.text
    assert 61 == next(seconds)


async def test_all_jobs_fail_after_one_wait(app, allowed, monkeypatch, caplog):
    """A job that is about to fail has no thread, so the next one does not wait for it."""
    now = [1.0]
    monkeypatch.setattr(dispatcher, "time", SimpleNamespace(monotonic=lambda: now[0]))
    monkeypatch.setattr(dispatcher, "WAIT_S", 5)
    allowed.clear()
    task = app.task(lambda: None, name="t", max_attempts=1, keep_result=60)
    refs = [await task.enqueue() for _ in range(10)]
    async with running(app):
        await until(lambda: refusals(caplog))
        now[0] += 5
        for ref in refs:
            await reaches(ref, state="failed")


async def test_an_awaited_job_waits_like_any_other(app, line, gate):
    """Its waiter holds no thread, and the only thread awaits an async job: there is no deadlock."""

    @app.task(name="child", keep_result=60)
    async def child():
        await asyncio.sleep(0.05)  # Its parent begins to wait.
        line.began.set()
        await until(gate.is_set)

    @app.task(name="awaits", max_attempts=1, keep_result=60)
    async def awaits():
        await (await line.waiter.enqueue()).result()

    line.blocker = app.task(lambda: child.enqueue_sync().result_sync(), name="parent")
    async with running(app):
        refs = [await line.form(), await awaits.enqueue()]
        await asyncio.sleep(0.1)  # Several tries.
        gate.set()
        for ref in refs:
            await reaches(ref, state="succeeded", attempts=1)


@pytest.mark.parametrize("in_step", [False, True])
async def test_a_job_fails_if_the_only_thread_waits_for_its_result(app, in_step, monkeypatch):
    """An endless wait would be a deadlock. The parent gets the child's failure."""
    monkeypatch.setattr(dispatcher, "WAIT_S", 0.05)
    child = app.task(lambda: None, name="child", max_attempts=1, keep_result=60)

    def wait():
        child.enqueue_sync().result_sync()

    async def flow():
        await current_job().step("s", wait)

    parent = app.task(flow if in_step else wait, name="parent", max_attempts=1, keep_result=60)
    async with running(app):
        await reaches(await parent.enqueue(), state="failed")


async def test_a_job_waits_while_the_only_thread_awaits_another_job(app, line, gate):
    """The awaited job is async and needs no thread, so the thread becomes free."""

    @app.task(name="child", keep_result=60)
    async def child():
        await asyncio.sleep(0.05)  # Its parent begins to wait.
        line.began.set()
        await until(gate.is_set)

    line.blocker = app.task(lambda: child.enqueue_sync().result_sync(), name="parent")
    async with running(app):
        ref = await line.form()
        await asyncio.sleep(0.05)  # Several tries.
        gate.set()
        await reaches(ref, state="succeeded", attempts=1)


@pytest.mark.parametrize("in_step", [False, True])
async def test_a_job_waits_for_a_busy_thread_without_a_limit(app, line, gate, monkeypatch, in_step):
    """Only the wait for threads that may never be free is limited."""
    monkeypatch.setattr(dispatcher, "WAIT_S", 0)

    async def flow():
        await current_job().step("s", lambda: line.began.set() or gate.wait())

    if in_step:
        line.blocker = app.task(flow, name="flow")
    async with running(app):
        ref = await line.form()
        await asyncio.sleep(0.05)  # Several tries.
        gate.set()
        await reaches(ref, state="succeeded", attempts=1)


@pytest.mark.parametrize("options", [{}, {"global_concurrency": 1}])
async def test_the_wait_behind_an_abandoned_step_is_limited(app, gate, monkeypatch, options):
    """The only thread belongs to the step of a cancelled job, and never returns."""
    monkeypatch.setattr(dispatcher, "WAIT_S", 0.05)
    task = app.task(lambda: None, name="t", max_attempts=1, keep_result=60)
    async with with_abandoned_step(app, gate, **options):
        await reaches(await task.enqueue(), state="failed")


@contextlib.asynccontextmanager
async def with_abandoned_step(app, gate, **options):
    """Run a worker in which a cancelled job has left a step's thread waiting at `gate`."""
    began = threading.Event()

    @app.task(name="abandons", **options)
    async def abandons():
        await current_job().step("s", lambda: began.set() or gate.wait())

    async with running(app):
        try:
            ref = await abandons.enqueue()
            await until(began.is_set)
            assert await ref.cancel()
            await asyncio.sleep(0.05)
            yield
        finally:
            gate.set()  # A shutdown waits for the thread.


async def test_the_wait_behind_a_hung_job_is_limited(app, gate, clock, monkeypatch):
    """The only thread has outlived its job's timeout by the length of a claim."""
    monkeypatch.setattr(dispatcher, "WAIT_S", 0)
    began = threading.Event()
    hung = app.task(lambda: began.set() or gate.wait(), name="hung", timeout=1, max_attempts=1)
    task = app.task(lambda: None, name="t", max_attempts=1, keep_result=6000)
    async with running(app):
        await hung.enqueue()
        await until(began.is_set)
        ref = await task.enqueue()
        for _ in range(8):
            await clock.advance(10)
            await asyncio.sleep(0.01)
        await reaches(ref, state="failed")


async def test_a_job_does_not_fail_while_a_step_waits(app, line, gate, monkeypatch):
    """It only gives way to the step, whose own wait is limited."""
    monkeypatch.setattr(dispatcher, "WAIT_S", 0)

    @app.task(name="flow")
    async def flow():
        await current_job().step("s", int)

    async with with_abandoned_step(app, gate):
        await flow.enqueue()
        await until(lambda: refusals(line.caplog))
        ref = await line.waiter.enqueue()
        await asyncio.sleep(0.1)  # Several tries.
        monkeypatch.setattr(dispatcher, "WAIT_S", 60)
        gate.set()
        await reaches(ref, state="succeeded", attempts=1)


@pytest.mark.parametrize("relief", ["spare thread", "busy thread", "no job"])
async def test_each_shortage_gets_the_whole_wait(app, monkeypatch, relief):
    """The time of a job's earlier wait does not count once the shortage has ended."""
    now, pool = [1.0], SimpleNamespace(has_spare=False, will_free=False, tries=0)

    def has_spare(_):
        pool.tries += 1
        return pool.has_spare

    async def several_tries():
        enough = pool.tries + 3
        await until(lambda: pool.tries >= enough)

    monkeypatch.setattr(dispatcher, "time", SimpleNamespace(monotonic=lambda: now[0]))
    monkeypatch.setattr(dispatcher, "WAIT_S", 60 if relief == "no job" else 5)
    monkeypatch.setattr(Threads, "has_spare", has_spare)
    monkeypatch.setattr(Slots, "will_free_thread", property(lambda _: pool.will_free))
    task = app.task(lambda: None, name="t", max_attempts=1, keep_result=600)
    async with running(app):
        ref = await task.enqueue()
        await several_tries()
        if relief == "spare thread":
            pool.has_spare = True
            await ref.result()
        elif relief == "no job":
            await ref.cancel()
        else:
            pool.will_free = True
            await several_tries()
        pool.has_spare = pool.will_free = False
        now[0] += dispatcher.WAIT_S
        ref = await task.enqueue()
        await several_tries()
        await reaches(ref, attempts=0)


async def test_a_consumers_wait_is_limited(app, mem, monkeypatch):
    """An endless wait would keep a burst from ending, and the consumer from showing a failure."""
    monkeypatch.setattr(attempts, "WAIT_S", 0)
    app.consumer("s", "c", max_attempts=1, dead_letter="dead")(lambda _: None)
    await mem.stream("s").publish(1)
    async with running(app):
        await counts(mem.queue("dead"), ready=1)


async def test_a_consumer_without_a_thread_stops(allowed, mem, caplog):
    """A shutdown ends its wait, and the event stays unhandled."""
    app = App(mem, grace=600)
    app.consumer("s", "c")(lambda _: None)
    await mem.stream("s").publish(1)
    async with running(app):
        await until(lambda: refusals(caplog))
    assert 0 == await mem.stream("s").get_offset("c")


async def test_branches_of_a_plain_task_share_the_other_thread(app, allowed):
    """The task holds one of two threads while it waits for its steps."""
    allowed.add("alkstore-task-2")

    @app.task(name="fan", keep_result=60, max_attempts=1)
    def fan() -> list[int]:
        async def steps():
            job = current_job()
            return await asyncio.gather(*(job.step(f"s{n}", abs, -n) for n in range(5)))

        return asyncio.run(steps())

    async with running(app):
        assert await (await fan.enqueue()).result() == [0, 1, 2, 3, 4]


async def test_a_waiting_step_gets_the_thread_before_a_new_job(app, line, gate):
    """Otherwise a backlog of plain jobs could keep the step waiting until it fails."""
    order = []

    async def flow():
        await current_job().step("s", order.append, "step")

    line.waiter = app.task(flow, name="flow")
    other = app.task(lambda: order.append("job"), name="other")
    async with running(app):
        await line.form()
        await other.enqueue()
        gate.set()
        await until(lambda: len(order) == 2)
    assert ["step", "job"] == order


async def test_an_abandoned_step_keeps_its_thread_reserved(app, allowed, gate, caplog):
    """A job is cancelled and its step runs on, so only one of two further jobs gets a thread."""
    allowed.add("alkstore-task-2")
    task = app.task(lambda: None, name="t", max_attempts=1, keep_result=60)
    async with with_abandoned_step(app, gate):
        for ref in await app.enqueue_many([task.bind()] * 4):
            await ref.result()


async def test_a_step_gives_up_when_no_thread_becomes_free(allowed, monkeypatch):
    """The thread's job may be waiting for the result of the step's job."""
    threads = Threads("test")
    await threads.reserve("first", "job")
    monkeypatch.setattr(threads_module, "WAIT_S", 0)

    with pytest.raises(RuntimeError, match="none has become free"):
        await threads.reserve("second", "job")
    threads.close()
    assert ({"first": "job"}, {}) == (threads.holders, threads.waiting)


async def test_a_step_fails_at_once_if_its_job_has_the_only_thread(app, caplog):
    """Waiting would be a deadlock."""

    @app.task(name="fan", keep_result=60, max_attempts=1)
    def fan() -> None:
        async def steps():
            await current_job().step("s", int)

        asyncio.run(steps())

    async with running(app):
        await reaches(await fan.enqueue(), state="failed")
    assert "can't start new thread, and none has become free" in caplog.text


async def test_a_waiting_step_does_not_start_after_its_claim_is_lost(
    app, line, allowed, gate, clock, mem
):
    """A plain task waits for its step's thread. Its job is deleted, and then a thread is free."""
    allowed.add("alkstore-task-2")
    ended = threading.Event()

    async def steps():
        await current_job().step("s", line.pay)

    def fan() -> None:
        try:
            asyncio.run(steps())
        finally:
            ended.set()

    line.waiter = app.task(fan, name="fan")
    async with running(app):
        await line.form()
        (job,) = await mem.queue("fan").jobs()
        await mem.queue("fan").cancel(job.id)
        await clock.advance(job.visibility_timeout_s // 2)
        await until(lambda: "the job was deleted" in line.caplog.text)
        gate.set()
        await until(ended.is_set)
    assert not line.ran.is_set()


@pytest.mark.usefixtures("allowed")
def test_an_interruption_needs_no_spare_thread(monkeypatch):
    """The function is logging when it is interrupted, so its next log record raises."""
    monkeypatch.setattr(interruption, "_is_logging", lambda _: True)
    interrupter, factory = interruption.Interrupter(), logging.getLogRecordFactory()

    def function():
        interrupter.interrupt()
        logging.getLogger(__name__).warning("working")

    try:
        with pytest.raises(JobInterrupted):
            interrupter.call(function)
    finally:
        logging.setLogRecordFactory(factory)
