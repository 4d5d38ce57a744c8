"""`ending` tells a middleware the outcome that its job or event will have."""

import asyncio

import pytest
from dict_engine import until
from outcomes import ENDINGS, Scenes

from alkstore_core import CodecError, DatabaseError
from alkstore_core._attempts.outcomes import ends_the_loop
from alkstore_core.worker import Consumer, Ending, Fail, Outcome, Retry, ending


class Hearing:
    """A middleware that records what `ending` returns after each call."""

    def __init__(self):
        self.heard = []

    async def __call__(self, _, call_next):
        error = None
        try:
            return await call_next()
        except BaseException as raised:
            error = raised
            raise
        finally:
            self.heard.append(ending(error))


@pytest.fixture
def hearing():
    """A middleware that records the outcome of each call."""
    return Hearing()


@pytest.mark.parametrize("scene", ENDINGS)
async def test_ending_tells_a_middleware_the_outcome_of_its_job(
    engine, store, runs, clock, hearing, scene
):
    """After a job's handler has ended, a middleware calls `ending()`. The result gives the job's
    outcome, such as `ACKED` after a return or `DEAD` after `Fail`, and says whether the handler
    timed out.
    """
    await Scenes(engine, store, runs, clock).play(scene, [hearing])
    outcome, timed_out, _ = ENDINGS[scene]

    assert [Ending(outcome=Outcome(outcome), timed_out=timed_out)] == hearing.heard


async def test_a_handler_that_returns_after_its_timeout_is_reported_as_retried(
    engine, store, work, clock, hearing
):
    """A handler is cancelled for exceeding its timeout, catches the cancellation and returns. A
    middleware that calls `ending()` is told that the job timed out and will be retried.
    """
    await store.queue("q").enqueue(1)
    begun = []

    async def handler(payload):
        begun.append(payload)
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            return

    work(handler, timeout=5, middlewares=[hearing])
    await until(lambda: begun and 1_005 in {s.due for s in clock._sleepers})
    await clock.advance(5)
    await until(lambda: hearing.heard)

    assert [Ending(outcome=Outcome.RETRIED, timed_out=True)] == hearing.heard


EVENTS = {
    "acked": (None, {}, Outcome.ACKED),
    "retried": (ValueError("no route"), {}, Outcome.RETRIED),
    "retried_by_retry": (Retry("busy", delay=60), {}, Outcome.RETRIED),
    "outage": (DatabaseError("away"), {"max_attempts": 1}, Outcome.RETRIED),
    "skipped": (ValueError("no route"), {"max_attempts": 1, "on_poison": "skip"}, Outcome.DEAD),
    "failed": (Fail("no such thing"), {"on_poison": "skip"}, Outcome.DEAD),
    "payload": (CodecError("no int"), {"on_poison": "skip"}, Outcome.DEAD),
    "stopped": (Fail("no such thing"), {}, Outcome.DEAD),
}


@pytest.mark.parametrize("scene", EVENTS)
async def test_ending_tells_a_middleware_the_outcome_of_its_event(store, runs, hearing, scene):
    """After a stream consumer's handler has ended, a middleware calls `ending()`. The result gives
    the event's outcome, such as `ACKED` after a return or `DEAD` after `Fail`.
    """
    error, options, outcome = EVENTS[scene]
    await store.stream("s").publish(1)

    async def handler(_):
        if error is not None:
            raise error

    runs(Consumer(store, "s", "c", handler, middlewares=[hearing], **options))
    await until(lambda: hearing.heard)

    assert outcome is hearing.heard[0].outcome


@pytest.mark.parametrize(
    ("cut", "outcome"), [("lock lost", Outcome.LOST), ("grace over", Outcome.RELEASED)]
)
@pytest.mark.parametrize("raised", [None, ValueError("broken off")])
async def test_ending_reports_a_cancelled_event_as_lost_or_released(
    engine, store, runs, clock, hearing, cut, outcome, raised
):
    """A stream consumer cancels its running handler, and a middleware then calls `ending()` to
    learn the outcome of the handler's event. The outcome is `LOST` if the consumer had lost its
    lock on the stream, and `RELEASED` if the consumer was shutting down.
    """
    await store.stream("s").publish(1)
    begun = []

    async def handler(_):
        begun.append(clock.now())
        try:
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            if raised is not None and len(begun) == 1:
                raise raised from None
            raise

    running = runs(Consumer(store, "s", "c", handler, grace=7, middlewares=[hearing]))
    await until(lambda: begun)
    if cut == "lock lost":
        await until(lambda: 1_010 in {sleeper.due for sleeper in clock._sleepers})
        del engine.data.leases["consumer/s/c"]
        await clock.advance(10)
    else:
        running.stop.stop()
        await until(lambda: 1_007 in {sleeper.due for sleeper in clock._sleepers})
        await clock.advance(7)
    await until(lambda: hearing.heard)

    assert outcome is hearing.heard[0].outcome


@pytest.mark.parametrize(
    ("error", "outcome"),
    [
        (None, Outcome.ACKED),
        (ValueError(), Outcome.RETRIED),
        (Fail(), Outcome.DEAD),
        (CodecError("no"), Outcome.DEAD),
        (asyncio.CancelledError(), Outcome.RELEASED),
    ],
)
def test_outside_a_worker_ending_depends_only_on_the_error(error, outcome):
    """Outside a worker or consumer, `ending(error)` derives a job's outcome from the error alone.
    For example, `None` gives `ACKED`, `ValueError` gives `RETRIED` and `Fail` gives `DEAD`.
    """
    assert Ending(outcome=outcome) == ending(error)


async def test_keyboard_interrupt_stops_a_worker_only_in_the_main_thread():
    """The function `ends_the_loop` decides whether an exception stops the whole worker or only
    fails one job. It returns True for a `KeyboardInterrupt` in the main thread, where Ctrl-C raises
    it. It returns False for one in another thread, where a job's own code must have raised it.
    """
    task = asyncio.current_task()
    other = asyncio.ensure_future(asyncio.sleep(0))

    def in_another_thread(error):
        return ends_the_loop(error, task)

    assert not ends_the_loop(GeneratorExit(), task)
    assert ends_the_loop(GeneratorExit(), other)
    assert await asyncio.to_thread(in_another_thread, GeneratorExit())
    assert ends_the_loop(KeyboardInterrupt(), task)
    assert not await asyncio.to_thread(in_another_thread, KeyboardInterrupt())
    assert not ends_the_loop(SystemExit(), task)
    await other
