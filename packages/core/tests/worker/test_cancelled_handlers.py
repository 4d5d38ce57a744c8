"""Handlers that cancel their own task, under a worker and under a consumer."""

import asyncio
import contextlib

import pytest
from dict_engine import until

from alkstore_core import Job, JobState, QueueOpts, StreamEvent, TxHandle
from alkstore_core.worker import Consumer, Outcome, PoisonedEvent, Worker, ending

TOLD = "the handler was cancelled, not by its worker"


def cancel():
    """Cancel the current task, which notices only at its next suspension."""
    asyncio.current_task().cancel()


async def returning(_):
    """Cancel this task and return before the cancellation is delivered."""
    cancel()


async def calling(_):
    """Await a coroutine that cancels this task and returns without suspending."""

    async def inner():
        cancel()
        return 1

    await inner()


async def waiting(_):
    """Cancel this task and suspend, which raises `CancelledError`."""
    cancel()
    await asyncio.sleep(0)


def two(first):
    """Wrap `first` in a job handler and an event handler that each take two arguments."""

    async def by_job(payload, job: Job):
        await first(payload)

    async def by_event(payload, event: StreamEvent):
        await first(payload)

    return by_job, by_event


CANCELLED = [returning, calling, waiting]


async def noticing(_):
    """Cancel this task and swallow the `CancelledError`."""
    cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await asyncio.sleep(0)


async def timing_out(_):
    """Handle an `asyncio.timeout`, which cancels this task internally."""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(0):
            await asyncio.Event().wait()


async def grouping(_):
    """Handle the failure of a `TaskGroup`, which cancels this task internally."""

    async def fail():
        raise ValueError

    with contextlib.suppress(ExceptionGroup):
        async with asyncio.TaskGroup() as group:
            group.create_task(fail())
            await asyncio.Event().wait()


DONE = [noticing, timing_out, grouping]


class First:
    """A handler that records its payloads, and runs `first` on its first call only."""

    def __init__(self, first):
        self.first = first
        self.seen = []
        self.heard = []

    async def __call__(self, payload):
        self.seen.append(payload)
        if self.seen == [payload]:
            await self.first(payload)

    async def hear(self, _, call_next):
        """Record the outcome of each call, as a middleware."""
        error = None
        try:
            await call_next()
        except BaseException as raised:
            error = raised
            raise
        finally:
            self.heard.append(ending(error).outcome)


@pytest.mark.parametrize("first", CANCELLED)
async def test_a_job_whose_handler_cancelled_itself_is_retried(engine, store, runs, first):
    """A job's handler cancels the asyncio task that it runs in. The attempt counts as failed, and
    the job is left pending for a retry. This holds even if the handler returns before asyncio has
    raised `CancelledError`.
    """
    queue = store.queue("q", QueueOpts(backoff_base_s=10))
    await queue.enqueue_many([1, 2])
    handler = First(first)

    runs(Worker(store, "q", handler, concurrency=1, middlewares=[handler.hear]))
    await until(lambda: handler.heard == [Outcome.RETRIED, Outcome.ACKED])
    await until(lambda: [1] == list(engine.data.jobs))

    job = engine.data.jobs[1]
    assert (JobState.PENDING, 1, TOLD) == (job.state, job.attempts, job.last_error)


@pytest.mark.parametrize("first", CANCELLED)
async def test_an_event_whose_handler_cancelled_itself_is_retried(
    engine, store, runs, clock, first
):
    """A stream consumer's handler cancels its own asyncio task while handling the first of two
    events. The consumer retries that event a second later, and then handles the second event.
    """
    await store.stream("s").publish_many([1, 2])
    handler = First(first)

    running = runs(Consumer(store, "s", "c", handler, middlewares=[handler.hear]))
    await until(lambda: 1_001 in {sleeper.due for sleeper in clock._sleepers})
    assert [1] == handler.seen
    await clock.advance(1)
    await until(lambda: [1, 1, 2] == handler.seen)
    await running.end()

    assert [Outcome.RETRIED, Outcome.ACKED, Outcome.ACKED] == handler.heard
    assert 2 == engine.data.offsets["s", "c"]


@pytest.mark.parametrize("first", CANCELLED)
async def test_a_transaction_whose_handler_cancelled_itself_is_rolled_back(
    engine, store, runs, clock, first
):
    """A stream consumer's handler enqueues a job in the transaction that it is given, and then
    cancels its own asyncio task. The transaction is rolled back. When the event is retried
    successfully, exactly one job is stored.
    """
    await store.stream("s").publish(1)
    calls = First(first)

    async def handler(payload, tx: TxHandle):
        await tx.enqueue_tx("out", payload)
        await calls(payload)

    running = runs(Consumer(store, "s", "c", handler))
    await until(lambda: 1_001 in {sleeper.due for sleeper in clock._sleepers})
    assert ({}, set()) == (engine.data.jobs, engine.open_transactions)
    await clock.advance(1)
    await until(lambda: [1, 1] == calls.seen)
    await running.end()

    assert (1, 1) == (len(engine.data.jobs), engine.data.offsets["s", "c"])


@pytest.mark.parametrize("first", CANCELLED)
async def test_a_handler_with_extra_parameters_that_cancels_itself_is_retried(
    engine, store, runs, clock, first
):
    """A job's handler takes two parameters, the payload and the `Job`, and cancels its own asyncio
    task. The attempt counts as failed and is scheduled for a retry. The same holds for a stream
    handler that takes the payload and the `StreamEvent`.
    """
    by_job, by_event = two(first)
    await store.queue("q", QueueOpts(backoff_base_s=10)).enqueue(1)
    await store.stream("s").publish(1)

    runs(Worker(store, "q", by_job))
    runs(Consumer(store, "s", "c", by_event))
    await until(lambda: engine.data.jobs[1].last_error)
    await until(lambda: 1_001 in {sleeper.due for sleeper in clock._sleepers})

    assert TOLD == engine.data.jobs[1].last_error


@pytest.mark.parametrize("first", DONE)
async def test_a_handler_that_handles_its_own_cancellation_succeeds(engine, store, runs, first):
    """A handler's code is cancelled from within, for example by its own `asyncio.timeout`. The
    handler catches the resulting exception and returns normally. That call counts as a success and
    is not retried, whether it handled a job or a stream event.
    """
    await store.queue("q").enqueue_many([1, 2])
    await store.stream("s").publish_many([1, 2])
    jobs, events = First(first), First(first)

    runs(Worker(store, "q", jobs, concurrency=1))
    running = runs(Consumer(store, "s", "c", events))
    await until(lambda: not engine.data.jobs and [1, 2] == events.seen)
    await running.end()

    assert ([1, 2], 2) == (jobs.seen, engine.data.offsets["s", "c"])


@pytest.mark.parametrize("first", [*CANCELLED, noticing])
async def test_a_self_cancellation_does_not_leak_into_later_events(store, runs, clock, first):
    """A stream consumer's handler cancels its own asyncio task. Later calls of the handler do not
    inherit that cancellation request: each starts with `Task.cancelling()` at 0.
    """
    await store.stream("s").publish_many([1, 2])
    calls, requested = First(first), []

    async def handler(payload):
        requested.append(asyncio.current_task().cancelling())
        await calls(payload)

    runs(Consumer(store, "s", "c", handler))
    await until(lambda: 1_001 in {sleeper.due for sleeper in clock._sleepers})
    await clock.advance(1)
    await until(lambda: 2 in calls.seen)

    assert {0} == set(requested)


async def test_a_handler_that_cancels_itself_and_raises_fails_with_its_own_error(
    engine, store, runs, clock
):
    """A handler cancels its own asyncio task and then raises `ValueError`. Whether it runs in a
    worker or in a stream consumer, the reported error is the `ValueError`, not the cancellation.
    """

    async def handler(_):
        cancel()
        raise ValueError("bad")

    await store.queue("q", QueueOpts(backoff_base_s=10)).enqueue(1)
    await store.stream("s").publish(1)

    runs(Worker(store, "q", handler))
    consumer = runs(Consumer(store, "s", "c", handler, max_attempts=2))
    await until(lambda: engine.data.jobs[1].last_error)
    await until(lambda: 1_001 in {sleeper.due for sleeper in clock._sleepers})
    await clock.advance(1)
    with pytest.raises(PoisonedEvent) as caught:
        await asyncio.wait_for(consumer.task, 10)

    assert "ValueError: bad" == engine.data.jobs[1].last_error
    assert "bad" == str(caught.value.__cause__)


async def test_a_middleware_that_cancels_its_task_fails_the_attempt(engine, store, runs):
    """A job's handler returns normally, and a middleware around it then cancels the asyncio task
    that both run in. The attempt is recorded as failed, with an error that says the handler was
    cancelled.
    """

    async def middleware(_, call_next):
        await call_next()
        cancel()

    async def handler(_):
        pass

    await store.queue("q", QueueOpts(backoff_base_s=10)).enqueue(1)
    runs(Worker(store, "q", handler, middlewares=[middleware]))
    await until(lambda: engine.data.jobs[1].last_error)

    assert TOLD == engine.data.jobs[1].last_error
