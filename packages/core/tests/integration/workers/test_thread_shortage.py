"""When the system refuses another thread, a plain function waits for one that exists."""

import asyncio
import logging
import threading
from functools import partial

import pytest
from task_rig import counts, reaches, running
from waiting import until

from alkstore_core import App, JobInterrupted, current_job
from alkstore_core.worker._loop import threads as threads_module
from alkstore_core.worker._loop.threads import Threads
from alkstore_core.worker._tasks.execution import interruption
from alkstore_mem import MemStore


@pytest.fixture
def allowed(monkeypatch):
    """The names of the threads of pools that may start: at first, one for each pool."""
    names, start = {"test-1", "alkstore-task-1", "alkstore-q-1"}, threading.Thread.start

    def limited(thread):
        is_limited = thread.name.startswith(
            ("test-", "alkstore-task", "alkstore-q", "alkstore-int")
        )
        if is_limited and thread.name not in names:
            raise RuntimeError("can't start new thread")
        start(thread)

    monkeypatch.setattr(threading.Thread, "start", limited)
    return names


@pytest.fixture
def gate():
    """An event that blocks threads until the test sets it, or ends."""
    event = threading.Event()
    yield event
    event.set()


@pytest.fixture
async def full(allowed, gate):
    """A pool whose only thread waits for `gate`."""
    threads = Threads("test")
    first = asyncio.create_task(threads.run(gate.wait))
    await until(lambda: threads.busy)
    yield threads
    gate.set()
    await first
    threads.close()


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


async def test_calls_wait_in_order_with_one_warning(full, gate, caplog):
    """Five calls find no thread."""
    ran = []
    calls = [asyncio.create_task(full.run(ran.append, n)) for n in range(5)]
    await until(lambda: len(full.waiting) == 5)
    gate.set()
    await asyncio.gather(*calls)

    assert (ran, len(refusals(caplog)), full.waiting) == ([0, 1, 2, 3, 4], 1, {})


async def test_a_call_fails_if_no_thread_exists(allowed):
    """There is nothing to wait for."""
    allowed.clear()
    threads = Threads("test")

    with pytest.raises(RuntimeError, match=r"can't start new thread$"):
        await threads.run(int)
    assert not threads.busy


async def test_a_cancelled_call_never_runs(full, gate):
    """It also stops counting as busy, which would hold up a consumer."""
    ran = []
    call = asyncio.create_task(full.run(ran.append, 1))
    await until(lambda: full.waiting)
    call.cancel()
    await asyncio.wait([call])
    busy = full.busy
    gate.set()
    await full.run(int)

    assert (ran, busy) == ([], 1)


async def test_a_call_gives_up_when_the_threads_are_hung(full, monkeypatch):
    """No thread becomes free within the limit."""
    monkeypatch.setattr(threads_module, "STALL_S", 0)

    with pytest.raises(RuntimeError, match="none was free"):
        await full.run(int)


async def test_a_call_keeps_waiting_while_earlier_ones_get_threads(full, gate, monkeypatch):
    """The limit passes for the second waiting call, but the first has started meanwhile."""
    began, last_gate, wait = threading.Event(), threading.Event(), threads_module.wait_for_future
    first = asyncio.create_task(full.run(lambda: began.set() or last_gate.wait()))
    await until(lambda: full.waiting)

    async def time_passes(turn, seconds):
        if began.is_set():
            last_gate.set()
            await wait(turn, seconds)
        gate.set()
        await until(began.is_set)

    monkeypatch.setattr(threads_module, "wait_for_future", time_passes)
    try:
        assert await full.run(abs, -1) == 1
    finally:
        last_gate.set()
        await first


async def test_a_new_thread_goes_to_the_oldest_call(full, allowed, gate, monkeypatch):
    """A later call can start a thread again. It then waits in its turn, and so can give up."""
    first = asyncio.create_task(full.run(gate.wait))
    await until(lambda: full.waiting)
    allowed.add("test-2")
    monkeypatch.setattr(threads_module, "STALL_S", 0)

    with pytest.raises(RuntimeError, match="none was free"):
        await asyncio.wait_for(full.run(int), 10)
    gate.set()
    await first


async def test_a_call_fails_at_once_if_every_thread_waits_for_another(allowed):
    """Two functions each need a second thread. One fails, which frees a thread for the other."""
    allowed.add("test-2")
    threads, both = Threads("test"), threading.Barrier(2)

    def outer(is_second):
        both.wait()
        if is_second:
            asyncio.run(until(lambda: threads.waiting))
        return asyncio.run(threads.run(abs, -1))

    calls = [threads.run(outer, is_second) for is_second in (False, True)]
    first, second = await asyncio.wait_for(asyncio.gather(*calls, return_exceptions=True), 10)
    threads.close()

    assert (first, type(second)) == (1, RuntimeError)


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


class Line:
    """Jobs of two plain tasks: one holds the only thread, and the other waits for it."""

    def __init__(self, app, gate, caplog):
        self.caplog, self.ran, self.began = caplog, threading.Event(), threading.Event()
        self.end = threading.Event()
        self.blocker = app.task(lambda: self.began.set() or gate.wait(), name="blocker")
        options = {"timeout": 10, "max_attempts": 1, "keep_result": 600}
        self.waiter = app.task(lambda: self.ran.set() or self.end.wait(), name="w", **options)

    async def form(self):
        """Return the ref of the waiting job, once it waits."""
        await self.blocker.enqueue()
        await until(self.began.is_set)
        ref = await self.waiter.enqueue()
        await until(lambda: refusals(self.caplog))
        return ref


@pytest.fixture
def line(app, gate, caplog):
    """A `Line` whose threads end with the test."""
    line = Line(app, gate, caplog)
    yield line
    line.end.set()


def timeouts(caplog):
    """Return the warnings about jobs that have timed out."""
    return [message for message in caplog.messages if "timed out" in message]


async def test_a_waiting_job_keeps_its_claim_and_does_not_time_out(app, mem, line, gate, clock):
    """It waits for longer than its timeout and its first claim, and then succeeds."""
    async with running(app):
        ref = await line.form()
        queue = mem.queue("w")
        for _ in range(4):
            await clock.advance(25)

            async def is_renewed():
                return (await queue.jobs())[0].claim_expires_at >= clock.now() + 60

            await until(is_renewed)
        line.end.set()
        gate.set()

        assert await ref.result() is True


async def test_the_timeout_begins_with_the_function(app, mem, line, gate, clock, caplog):
    """The job waits for 9 of its 10 seconds, and times out only 10 seconds after its start."""
    async with running(app):
        await line.form()
        await clock.advance(9)
        gate.set()
        await until(line.ran.is_set)
        await counts(mem.queue("blocker"), processing=0)
        await clock.advance(9)
        await counts(mem.queue("w"), processing=1)
        assert not timeouts(caplog)
        await clock.advance(2)
        await until(partial(timeouts, caplog))


async def test_a_waiting_job_can_be_cancelled(app, line):
    """It ends while the thread is still busy, and its function never starts."""
    async with running(app):
        ref = await line.form()
        await ref.cancel()

        await reaches(ref, state="cancelled")
    assert not line.ran.is_set()


async def test_a_shutdown_releases_a_waiting_job(app, mem, line):
    """Unlike a running function, it can go back to its queue at once, with its attempt."""
    async with running(app):
        await line.form()

    (job,) = await mem.queue("w").jobs()
    assert (job.state, job.attempts, line.ran.is_set()) == ("pending", 0, False)


async def test_a_plain_handler_waits(app, mem, gate, caplog):
    """Three jobs of a queue share one thread, and none fails."""
    app.handler("q", concurrency=3)(lambda _: gate.wait())
    queue = mem.queue("q")
    for number in range(3):
        await queue.enqueue(number)
    async with running(app):
        await until(lambda: refusals(caplog))
        gate.set()

        await counts(queue, ready=0, processing=0, delayed=0, dead=0)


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


async def test_withdrawing_a_call_cancels_its_task(full):
    """The task must not get the error of a call that has given up."""
    call = asyncio.create_task(full.run(int))
    await until(lambda: full.waiting)

    assert full.withdraw(call)
    await asyncio.wait([call])
    assert call.cancelled()


async def test_the_error_of_a_call_cancelled_as_it_starts_is_logged(full, gate, caplog):
    """The thread takes the call, but its task is cancelled before it learns of that."""
    began = threading.Event()
    call = asyncio.create_task(full.run(lambda: began.set() or 1 / 0))
    await until(lambda: full.waiting)
    call.cancel()
    gate.set()
    began.wait(10)  # This blocks the event loop, so the task has not seen its cancellation.

    await until(lambda: "raised after its thread was abandoned" in caplog.text)


async def test_an_async_task_times_out_while_its_step_waits(app, line, clock, caplog):
    """Only the timeout of a plain function begins with its thread."""

    async def flow():
        await current_job().step("s", int)

    line.waiter = app.task(flow, name="flow", timeout=10)
    async with running(app):
        await line.form()
        await clock.advance(11)

        await until(partial(timeouts, caplog))
