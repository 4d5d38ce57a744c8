"""`run` runs workers, consumers and schedules together until a stop, a signal or an error."""

import asyncio
import itertools
import os
import signal
import threading

import pytest
from dict_engine import DictEngine, asleep, until

from alkstore_core import Closed, DatabaseError, JobState, LeadershipLost, StopToken, Store
from alkstore_core.worker import App, Consumer, Fail, PoisonedEvent, Worker, run

pytestmark = pytest.mark.usefixtures("every_signal_counts")


class Handler:
    """A handler that records its payloads, and blocks while `go` is cleared."""

    def __init__(self):
        self.seen = []
        self.go = asyncio.Event()
        self.go.set()

    async def __call__(self, payload):
        self.seen.append(payload)
        await self.go.wait()


@pytest.fixture
def handler():
    """A handler that records its payloads."""
    return Handler()


async def test_run_runs_a_worker_a_consumer_and_schedules_until_stopped(
    engine, store, start, handler, clock
):
    """`run` is given a worker, a stream consumer and a store's schedules. An enqueued job, a
    published event and a scheduled job are all handled. When `run` is told to stop, it returns and
    leaves no alkstore lock held.
    """
    await store.schedule("tick", "@every 10s", "q", "tick")
    stop = StopToken()

    running = start(
        run(
            Worker(store, "q", handler),
            Consumer(store, "s", "c", handler),
            schedules=store,
            stop=stop,
            signals=False,
        )
    )
    await store.queue("q").enqueue("job")
    await store.stream("s").publish("event")
    await until(lambda: {"job", "event"} == set(handler.seen))
    await until(lambda: 1_010 in {sleeper.due for sleeper in clock._sleepers})
    await clock.advance(10)
    await until(lambda: "tick" in handler.seen)
    stop.stop()
    await running

    assert {} == engine.data.leases


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
async def test_a_first_signal_waits_for_a_running_job_and_a_second_cancels_it(
    engine, store, start, handler, number
):
    """`run` gets SIGTERM or SIGINT while a job is running, and waits for the job to finish. On a
    second signal, it puts the job back to pending and returns. The process then has the signal
    handler that it had before `run`.
    """
    before = signal.getsignal(number)
    handler.go.clear()
    await store.queue("q").enqueue_many([1, 2])
    worker = Worker(store, "q", handler, concurrency=1)

    running = start(run(worker))
    await until(lambda: handler.seen)
    os.kill(os.getpid(), number)
    await until(lambda: worker._stopping)
    between = running.done(), worker.running
    os.kill(os.getpid(), number)
    await running

    assert (False, 1) == between
    assert [1] == handler.seen
    assert [JobState.PENDING] * 2 == [job.state for job in engine.data.jobs.values()]
    assert before is signal.getsignal(number)


@pytest.mark.parametrize("order", list(itertools.permutations(range(3))), ids=str)
async def test_overlapping_runs_restore_the_original_signal_handlers(store, start, handler, order):
    """Three `run` calls are active at once in one process, and each handles SIGTERM and SIGINT. Two
    of them are stopped, in any order, and a SIGTERM then stops the remaining one. Afterwards the
    process has its original signal handlers again.
    """
    original = signal.signal(signal.SIGTERM, ignore := lambda *_: None)
    interrupting = signal.getsignal(signal.SIGINT)
    stops = [StopToken() for _ in range(3)]
    workers = [Worker(store, f"q{number}", handler) for number in range(3)]
    runs = []
    for worker, stop in zip(workers, stops, strict=True):
        runs.append(start(run(worker, stop=stop)))
        await until(lambda worker=worker: worker._working)
    begun = set(range(3))
    for number in order[:2]:
        stops[number].stop()
        await runs[number]
        begun.remove(number)
    (last,) = begun
    os.kill(os.getpid(), signal.SIGTERM)
    try:
        await until(runs[last].done)
    finally:
        after = signal.signal(signal.SIGTERM, original)

    assert ignore is after
    assert interrupting is signal.getsignal(signal.SIGINT)


async def test_a_signal_handler_installed_during_the_run_is_kept(store, start, handler):
    """If the application installs its own SIGTERM handler while `run` is running, `run` leaves it
    in place when it ends.
    """
    stop = StopToken()
    worker = Worker(store, "q", handler)
    before = {number: signal.getsignal(number) for number in (signal.SIGTERM, signal.SIGINT)}
    running = start(run(worker, stop=stop))
    await until(lambda: worker._working)
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    stop.stop()
    await running
    after = {number: signal.getsignal(number) for number in before}
    signal.signal(signal.SIGTERM, before[signal.SIGTERM])

    assert {**before, signal.SIGTERM: signal.SIG_IGN} == after


async def test_signals_are_logged_with_their_effect(store, start, handler, caplog):
    """`run` gets SIGINT twice while a job is running. After the first signal, it logs that it is
    shutting down and gives running jobs 7 seconds to finish. After the second, it logs that it is
    cancelling them.
    """
    caplog.set_level("WARNING", "alkstore_core.worker.jobs")
    caplog.set_level("INFO", "alkstore_core.worker")
    handler.go.clear()
    await store.queue("q").enqueue(1)
    workers = Worker(store, "q", handler, grace=7), Worker(store, "other", handler, grace=2.5)

    running = start(run(*workers))
    await until(lambda: handler.seen)
    os.kill(os.getpid(), signal.SIGINT)
    await until(lambda: caplog.records)
    os.kill(os.getpid(), signal.SIGINT)
    await running

    assert [
        "SIGINT: shutting down; running jobs have 7 s; send the signal again to force shutdown",
        "SIGINT again: cancelling and releasing running jobs",
        "ended",
    ] == caplog.messages
    assert ["alkstore.run.ending", "alkstore.run.aborting", "alkstore.run.ended"] == [
        record.event_name for record in caplog.records
    ]


async def test_a_signal_after_a_stop_ends_the_grace_period(store, start, handler, caplog):
    """`run` has been stopped through its `StopToken`, and is waiting for a running job. A single
    SIGTERM then makes it cancel that job and return.
    """
    caplog.set_level("WARNING", "alkstore_core.worker.jobs")
    caplog.set_level("INFO", "alkstore_core.worker")
    handler.go.clear()
    await store.queue("q").enqueue(1)
    stop = StopToken()
    worker = Worker(store, "q", handler)

    running = start(run(worker, stop=stop))
    await until(lambda: handler.seen)
    stop.stop()
    await until(lambda: worker._stopping)
    os.kill(os.getpid(), signal.SIGTERM)
    await running

    assert ["SIGTERM: cancelling and releasing running jobs", "ended"] == caplog.messages


async def test_run_works_outside_the_main_thread(engine, handler):
    """In a thread that cannot install signal handlers, `run` starts and stops without an error."""

    async def main():
        stop = StopToken()
        stop.stop()
        async with Store(DictEngine(engine.clock)) as store:
            await run(Worker(store, "q", handler), stop=stop)
        ended.append(1)

    ended = []
    thread = threading.Thread(target=asyncio.run, args=(main(),))
    thread.start()
    await asyncio.to_thread(thread.join, 30)

    assert [1] == ended


async def test_a_failing_consumer_stops_a_worker_gracefully(engine, store, start, handler):
    """`run` is running a worker and a stream consumer, and the consumer fails while the worker is
    in the middle of a job. `run` lets that job finish, and then raises the consumer's error.
    """
    handler.go.clear()

    async def failing(_):
        raise Fail("no")

    worker = Worker(store, "q", handler)
    await store.queue("q").enqueue(1)
    running = start(run(worker, Consumer(store, "s", "c", failing), signals=False))
    await until(lambda: handler.seen)
    await store.stream("s").publish(1)
    await until(lambda: worker._stopping)
    handler.go.set()

    with pytest.raises(PoisonedEvent):
        await running
    assert {} == engine.data.jobs


async def test_closing_the_store_raises_one_closed_error(store, start, handler):
    """`run` is running two workers, a consumer and a scheduler on one store. Closing that store
    makes them all fail, but `run` raises a single `Closed` instead of an exception group.
    """
    workers = [Worker(store, name, handler) for name in "ab"]
    consumer = Consumer(store, "s", "c", handler)
    running = start(run(*workers, consumer, schedules=store, signals=False))
    await until(lambda: len(store._runtime.receivers) > 2)
    await store.close()

    with pytest.raises(Closed):
        await running


async def test_closing_two_stores_raises_an_exception_group(clock, store, start, handler):
    """When the stores of two workers are both closed, `run` raises an exception group with one
    `Closed` for each.
    """
    async with Store(DictEngine(clock)) as other:
        runners = Worker(store, "a", handler), Worker(other, "b", handler)
        running = start(run(*runners, signals=False))
        await until(lambda: store._runtime.receivers and other._runtime.receivers)
        await asyncio.gather(store.close(), other.close())

    with pytest.raises(BaseExceptionGroup) as caught:
        await running
    assert [Closed, Closed] == [type(error) for error in caught.value.exceptions]


async def test_two_failing_consumers_raise_an_exception_group(store, start):
    """`run` is running two stream consumers, and both stop with a `PoisonedEvent` error because
    their handlers raise `Fail`. `run` raises an exception group that contains both errors.
    """
    both = asyncio.Event()

    async def failing(_):
        await both.wait()
        raise Fail("no")

    await store.stream("s").publish(1)
    consumers = [Consumer(store, "s", name, failing) for name in "ab"]
    running = start(run(*consumers, signals=False))
    await until(lambda: all(consumer.live for consumer in consumers))
    both.set()

    with pytest.raises(BaseExceptionGroup) as caught:
        await running
    assert [PoisonedEvent] * 2 == [type(error) for error in caught.value.exceptions]


async def test_cancelling_run_releases_jobs_at_once(engine, store, start, handler):
    """The asyncio task that executes `run` is cancelled while a job is running. `run` puts the job
    back to pending without waiting for it to finish, and raises `CancelledError`.
    """
    handler.go.clear()
    await store.queue("q").enqueue(1)

    running = start(run(Worker(store, "q", handler), schedules=store, signals=False))
    await until(lambda: handler.seen and engine.data.leases)
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running

    assert (JobState.PENDING, 0) == (engine.data.jobs[1].state, engine.data.jobs[1].attempts)
    assert {} == engine.data.leases


async def test_a_second_cancellation_still_waits_for_a_job_to_be_released(
    engine, store, start, handler
):
    """The asyncio task that executes `run` is cancelled, so the worker starts a database call to
    put its running job back to pending. The task is cancelled again during that call. `run` still
    waits for the call, and the job becomes pending.
    """
    handler.go.clear()
    await store.queue("q").enqueue(1)
    release = engine.hold("before", "release")

    running = start(run(Worker(store, "q", handler), signals=False))
    await until(lambda: handler.seen)
    running.cancel()
    await release.reached.wait()
    running.cancel()
    for _ in range(10):
        await asyncio.sleep(0)
    early = running.done()
    release.open()
    with pytest.raises(asyncio.CancelledError):
        await running

    assert not early
    assert JobState.PENDING is engine.data.jobs[1].state


@pytest.fixture
async def unanswered(store, monkeypatch):
    """Make `run_schedules` hang and ignore cancellation. The event is set once it has started."""
    begun, go = asyncio.Event(), asyncio.Event()

    async def run_schedules(_):
        begun.set()
        while not go.is_set():
            try:
                await go.wait()
            except asyncio.CancelledError:
                continue

    monkeypatch.setattr(store, "run_schedules", run_schedules)
    yield begun
    go.set()


async def test_a_hanging_scheduler_is_abandoned_after_six_seconds(
    store, start, handler, clock, caplog, unanswered
):
    """`run` is told to stop while its scheduler hangs in a database call. It waits six seconds,
    logs that the database is not responding, and returns.
    """
    stop = StopToken()
    running = start(run(Worker(store, "q", handler), schedules=store, stop=stop, signals=False))
    await unanswered.wait()
    stop.stop()
    await asleep(clock, 1_006)
    await clock.advance(5)
    between = running.done()
    await clock.advance(1)
    await until(running.done)

    assert not between
    assert "schedules: the database is not responding" in caplog.text


async def test_a_hanging_scheduler_and_worker_time_out_concurrently(
    engine, store, start, handler, clock, caplog, unanswered
):
    """`run` is stopped while its scheduler and its worker both hang in database calls. It waits for
    the two at the same time, not one after the other. It then returns, having logged for each that
    the database is not responding.
    """
    gate = engine.hold("before", "claim")
    stop = StopToken()
    worker = Worker(store, "q", handler, grace=1)
    running = start(run(worker, schedules=store, stop=stop, signals=False))
    await unanswered.wait()
    await gate.reached.wait()
    stop.stop()
    for now in (1_001, 1_006, 1_007):
        await asleep(clock, now)
        await clock.advance(now - clock.now())
    await until(running.done)
    gate.open()

    assert "schedules: the database is not responding" in caplog.text
    assert "a Worker shut down while the database was not responding" in caplog.text


@pytest.mark.parametrize("error", [LeadershipLost("gone"), DatabaseError("away")])
async def test_the_scheduler_restarts_after_lost_leadership_or_an_outage(
    store, start, monkeypatch, caplog, error
):
    """`run` runs a store's schedules by calling `run_schedules`. If that call raises
    `LeadershipLost` or `DatabaseError`, `run` logs the error and calls `run_schedules` again.
    """
    errors = [error]
    again = asyncio.Event()

    async def run_schedules(stop):
        if errors:
            raise errors.pop()
        again.set()
        await stop.wait()

    monkeypatch.setattr(store, "run_schedules", run_schedules)
    stop = StopToken()
    running = start(run(schedules=store, stop=stop, signals=False))
    await asyncio.wait_for(again.wait(), 30)
    stop.stop()
    await running

    assert "schedules: " in caplog.text
    assert str(error) in caplog.text


async def test_run_without_anything_to_run_is_rejected():
    """`run()` is given nothing to run: no worker, no consumer and no schedules. It raises
    `ValueError`.
    """
    with pytest.raises(ValueError, match="nothing to run"):
        await run()


@pytest.mark.parametrize(
    ("wrong", "advice"),
    [
        (print, "give a handler to a worker"),
        (App(), "await app.run"),
        ("store", "schedules="),
        ("work", "objects of Worker, OutboxWorker and Consumer"),
    ],
)
async def test_run_rejects_arguments_that_are_not_runners(store, handler, wrong, advice):
    """`run` takes runners, which are workers and consumers. Given a function, an `App`, a store or
    a string instead, it raises a `TypeError` that says what to do.
    """
    wrong = store if wrong == "store" else wrong
    with pytest.raises(TypeError, match=advice):
        await run(Worker(store, "q", handler), wrong)
