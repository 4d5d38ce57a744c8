"""`SyncStore.run` and `run_schedules`: workers, signals and lifespans in synchronous code."""

import asyncio
import contextlib
import signal
import threading

import pytest

from alkstore_core import StopToken
from alkstore_core.worker import App, PoisonedEvent, Worker

pytestmark = pytest.mark.usefixtures("every_signal_counts")


@pytest.fixture(autouse=True)
def handlers_of_signals():
    """Make SIGINT raise `KeyboardInterrupt`, and restore the signal handlers after the test."""
    before = {number: signal.getsignal(number) for number in (signal.SIGTERM, signal.SIGINT)}
    signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    for number, handler in before.items():
        signal.signal(number, handler)


def tell(number):
    """Send the main thread a signal."""
    signal.pthread_kill(threading.main_thread().ident, number)


def test_an_app_runs_until_its_token_is_stopped(blocking):
    """`SyncStore.run` is given an app and a `StopToken`. One of the app's handlers enqueues a
    follow-up job, and the handler of that job calls `stop` on the token. Both jobs are completed,
    and `run` returns.
    """
    app, stop = App(), StopToken()

    @app.handler("first")
    def first(n: int) -> None:
        blocking.queue("second").enqueue(n + 1)

    @app.handler("second")
    async def second(n: int) -> None:
        seen.append(n)
        stop.stop()

    seen = []
    blocking.queue("first").enqueue(1)
    blocking.run(app, stop=stop, schedules=False)

    assert [2] == seen
    assert [] == blocking.queues()


def test_app_lifespans_enclose_their_handlers(blocking):
    """`SyncStore.run` is given two apps, each with a lifespan (a context manager for startup and
    shutdown). It enters the lifespans in order before any handler runs, and exits them in reverse
    order afterwards.
    """
    told, stop = [], StopToken()

    def app_of(name):
        @contextlib.asynccontextmanager
        async def lifespan(store):
            assert store is blocking.wrapped
            told.append(name)
            yield
            told.append(f"{name} left")

        return App(lifespan=lifespan)

    one, other = app_of("one"), app_of("other")

    @other.handler("q")
    def work(number: int) -> None:
        told.append(number)
        stop.stop()

    blocking.queue("q").enqueue(1)
    blocking.run(one, other, stop=stop, schedules=False)

    assert ["one", "other", 1, "other left", "one left"] == told


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_stops_the_run_gracefully(blocking, number):
    """SIGTERM or SIGINT arrives while `SyncStore.run` is running a job. `run` lets the job finish
    and then returns, with the process's previous signal handler restored.
    """
    before = signal.getsignal(number)
    stop = StopToken()

    async def work():
        tell(number)
        await stop.wait()

    blocking.queue("q").enqueue(1)
    blocking.run(Worker(blocking.wrapped, "q", work), schedules=False, stop=stop)

    assert [] == blocking.queues()
    assert before is signal.getsignal(number)


def test_a_second_signal_ends_the_grace_period(blocking):
    """After one SIGTERM, `SyncStore.run` waits for a running job to finish. A second SIGTERM makes
    it cancel that job at once and put the job back in its queue.
    """
    stop = StopToken()

    async def work():
        tell(signal.SIGTERM)
        await stop.wait()
        tell(signal.SIGTERM)
        await asyncio.Event().wait()

    blocking.queue("q").enqueue(1)
    blocking.run(Worker(blocking.wrapped, "q", work, grace=3600), schedules=False, stop=stop)

    assert 1 == blocking.queue("q").claim_one("w").job.attempts


def test_signals_are_logged_with_their_effect(blocking, caplog):
    """`SyncStore.run` gets SIGINT twice while a job is running. After the first signal, it logs how
    many seconds running jobs have to finish. After the second, it logs that it is cancelling those
    jobs.
    """
    caplog.set_level("INFO", "alkstore_core")
    stop = StopToken()

    async def work():
        tell(signal.SIGINT)
        await stop.wait()
        tell(signal.SIGINT)
        await asyncio.Event().wait()

    blocking.queue("q").enqueue(1)
    graces = {"q": 3600, "other": 2.5}
    workers = [Worker(blocking.wrapped, name, work, grace=graces[name]) for name in graces]
    blocking.run(*workers, schedules=False, stop=stop)

    told = [record for record in caplog.records if record.name == "alkstore_core.worker"]
    assert [
        "SIGINT: shutting down; running jobs have 3600 s; send the signal again to force shutdown",
        "SIGINT again: cancelling and releasing running jobs",
        "ended",
    ] == [record.message for record in told]
    assert ["alkstore.run.ending", "alkstore.run.aborting", "alkstore.run.ended"] == [
        record.event_name for record in told
    ]
    assert not [name for name, *_ in caplog.record_tuples if "sync" in name]


def test_a_signal_after_a_stop_ends_the_grace_period(blocking, caplog):
    """The `StopToken` that was passed to `SyncStore.run` has been stopped, so `run` is waiting for
    a running job to finish. A single SIGTERM then makes `run` cancel that job, put it back in its
    queue and return.
    """
    caplog.set_level("INFO", "alkstore_core.worker")
    stop = StopToken()

    async def work():
        stop.stop()
        tell(signal.SIGTERM)
        await asyncio.Event().wait()

    blocking.queue("q").enqueue(1)
    blocking.run(Worker(blocking.wrapped, "q", work, grace=3600), schedules=False, stop=stop)

    assert ["SIGTERM: cancelling and releasing running jobs", "ended"] == [
        record.message for record in caplog.records if record.name == "alkstore_core.worker"
    ]
    assert 1 == blocking.queue("q").claim_one("w").job.attempts


def test_with_signals_off_ctrl_c_raises_keyboard_interrupt(blocking):
    """`SyncStore.run(signals=False)` installs no signal handlers. If Ctrl-C arrives while a job is
    running, `run` puts the job back in its queue and raises `KeyboardInterrupt`.
    """

    async def work():
        tell(signal.SIGINT)
        await asyncio.Event().wait()

    blocking.queue("q").enqueue(1)
    with pytest.raises(KeyboardInterrupt):
        blocking.run(Worker(blocking.wrapped, "q", work), schedules=False, signals=False)

    assert 1 == blocking.queue("q").stats().ready


def test_run_works_outside_the_main_thread(blocking):
    """`SyncStore.run` is called outside the main thread, where Python forbids installing signal
    handlers. It still runs a job, and returns when its `StopToken` is stopped.
    """
    stop = StopToken()
    blocking.queue("q").enqueue(1)
    runner = Worker(blocking.wrapped, "q", stop.stop)
    thread = threading.Thread(target=lambda: blocking.run(runner, schedules=False, stop=stop))
    thread.start()
    thread.join(10)

    assert not thread.is_alive()


@pytest.mark.parametrize("asynchronous", [True, False])
@pytest.mark.parametrize("kind", ["job", "event"])
def test_keyboard_interrupt_from_a_handler_does_not_end_the_run(blocking, kind, asynchronous):
    """Under `SyncStore.run`, a handler's own code raises `KeyboardInterrupt` for the first of two
    jobs. That job's attempt fails with this error, and `run` goes on to the second job. The cases
    also cover stream events.
    """
    app, stop = App(concurrency=1), StopToken()

    def handle(payload):
        if payload == "last":
            stop.stop()
            return
        raise KeyboardInterrupt

    async def handle_on_the_loop(payload):
        handle(payload)

    handler = handle_on_the_loop if asynchronous else handle
    if kind == "job":
        app.handler("q")(handler)
        blocking.queue("q").enqueue_many(["first", "last"])
    else:
        app.consumer("s", "c", max_attempts=1, on_poison="skip")(handler)
        blocking.stream("s").publish_many(["first", "last"])
    blocking.run(app, stop=stop, schedules=False)

    if kind == "job":
        (failed,) = blocking.queue("q").jobs()
        assert "KeyboardInterrupt" in failed.last_error
    else:
        assert 2 == blocking.stream("s").get_offset("c")


def test_run_without_anything_to_run_is_rejected(blocking):
    """`SyncStore.run(schedules=False)` is called with neither an app nor a worker. It raises a
    `ValueError` that says there is nothing to run.
    """
    with pytest.raises(ValueError, match="nothing to run"):
        blocking.run(schedules=False)


def test_schedules_run_until_stopped(engine, blocking):
    """`SyncStore.run_schedules` runs in a thread. It enqueues a job when a schedule becomes due,
    and returns when the `StopToken` that it was given is stopped.
    """
    stop = StopToken()
    blocking.schedule("s", "@every 1m", "q", {"n": 1})
    thread = threading.Thread(target=blocking.run_schedules, args=(stop,))
    thread.start()
    while "list_schedules" not in engine.calls and "due_schedules" not in engine.calls:
        blocking.queues()
        if not thread.is_alive():
            break
    blocking.call(engine.clock.advance, 60)
    with blocking.queue("q").wakes() as wakes:
        while not blocking.queue("q").stats().ready:
            wakes.recv(timeout=10)
    stop.stop()
    thread.join(10)

    assert not thread.is_alive()
    assert blocking.unschedule("s")
    assert [] == blocking.schedules()


@pytest.mark.parametrize("where", ["entered", "left"])
def test_a_signal_cancels_a_lifespan_that_hangs(blocking, where):
    """`SyncStore.run` runs an app whose lifespan (its context manager for startup and shutdown)
    hangs. If it hangs on startup, one SIGTERM is sent, and if it hangs on shutdown, two are. In
    both cases the lifespan is cancelled, and `run` returns.
    """
    told, stop = [], StopToken()

    async def hang():
        tell(signal.SIGTERM)
        if where == "left":
            tell(signal.SIGTERM)
        try:
            await asyncio.Event().wait()
        finally:
            told.append(where)

    @contextlib.asynccontextmanager
    async def first(_):
        yield
        told.append("first left")

    @contextlib.asynccontextmanager
    async def second(_):
        if where == "entered":
            await hang()
        yield
        await hang()

    other = App(lifespan=second)

    @other.handler("q")
    def work(_: int) -> None:
        stop.stop()

    blocking.queue("q").enqueue(1)
    blocking.run(App(lifespan=first), other, stop=stop, schedules=False)

    assert where == told[0]
    waiting = [job.payload_as(int) for job in blocking.queue("q").jobs()]
    assert ([1] if where == "entered" else []) == waiting


def test_a_consumers_error_is_raised_even_if_the_lifespan_is_cancelled(blocking):
    """A stream consumer gives up on an event with a `PoisonedEvent` error, so `SyncStore.run` shuts
    down. The app's lifespan (its startup and shutdown code) then hangs until two SIGTERMs cancel
    it. `run` raises the `PoisonedEvent`, which the cancellation does not hide.
    """

    @contextlib.asynccontextmanager
    async def lifespan(_):
        try:
            yield
        finally:
            tell(signal.SIGTERM)
            tell(signal.SIGTERM)
            await asyncio.Event().wait()

    app = App(lifespan=lifespan)

    @app.consumer("s", "c", max_attempts=1)
    async def work(_: int) -> None:
        raise ValueError("no")

    blocking.stream("s").publish(1)
    with pytest.raises(PoisonedEvent):
        blocking.run(app, schedules=False)


def test_one_sigterm_cancels_running_jobs_after_a_consumer_has_failed(blocking, caplog):
    """`SyncStore.run` runs a stream consumer and a worker. The consumer fails, so `run` starts to
    shut down and waits for the worker's running job. One SIGTERM then cancels that job and puts it
    back in its queue, and `run` raises the consumer's error.
    """
    caplog.set_level("INFO", "alkstore_core.worker")
    begun = StopToken()
    failing = App()

    @failing.consumer("s", "c", max_attempts=1)
    async def fail(_: int) -> None:
        await begun.wait()
        raise ValueError("no")

    async def work():
        begun.stop()
        async with asyncio.timeout(30):
            while not worker._stopping:  # noqa: ASYNC110 - there is no event for this.
                await asyncio.sleep(0.001)
        tell(signal.SIGTERM)
        await asyncio.Event().wait()

    blocking.queue("q").enqueue(1)
    blocking.stream("s").publish(1)
    worker = Worker(blocking.wrapped, "q", work, grace=3600)
    with pytest.raises(PoisonedEvent):
        blocking.run(failing, worker, schedules=False)

    assert ["SIGTERM: cancelling and releasing running jobs", "ended"] == [
        record.message for record in caplog.records if record.name == "alkstore_core.worker"
    ]
    assert 1 == blocking.queue("q").claim_one("w").job.attempts


def test_a_signal_delivered_to_another_thread_stops_the_run(blocking):
    """`SyncStore.run` runs in the main thread, and a job's handler runs in another thread. A
    SIGTERM is delivered to the handler's thread. `run` still stops and returns.
    """
    app, stop = App(), StopToken()

    @app.handler("q")
    def work(_: int) -> None:
        signal.pthread_kill(threading.get_ident(), signal.SIGTERM)

    blocking.queue("q").enqueue(1)
    blocking.run(app, stop=stop, schedules=False)
    assert stop.stopped
