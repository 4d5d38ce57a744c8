"""`drain` runs a queue's jobs as a worker would, and returns their outcomes."""

import asyncio
import threading
from dataclasses import dataclass

import pytest

from alkstore_core import CodecError, DatabaseError, EnqueueOpts, Job, JobHandle, QueueOpts, Store
from alkstore_core.sql.session import SqlSession
from alkstore_core.sync import SyncStore
from alkstore_core.worker import App, Fail, Outcome, Retry
from alkstore_mem import MemStore
from alkstore_mem.testing import Handled, drain


@dataclass
class Mail:
    """A typed payload."""

    to: str


async def test_drain_runs_all_ready_jobs(store):
    """`drain` runs the ready jobs in priority order, acknowledges them, and returns
    their results.
    """
    queue = store.queue("q")
    await queue.enqueue(1)
    await queue.enqueue(2, EnqueueOpts(priority=5))

    handled = await drain(store, "q", lambda n: n * 10)

    assert [(20, "acked"), (10, "acked")] == [(h.result, h.outcome) for h in handled]
    assert [] == await store.queues()


async def test_drain_runs_jobs_that_the_handler_enqueues(store):
    """`drain` continues until the queue is empty, including jobs that its handler adds."""
    queue = store.queue("q")
    await queue.enqueue(3)

    async def count_down(n: int, store: MemStore) -> None:
        if n:
            await store.queue("q").enqueue(n - 1)

    assert 4 == len(await drain(store, "q", count_down))


async def test_handlers_get_arguments_by_annotation(store):
    """`drain` fills a handler's parameters by their type annotations: the decoded payload, the
    `Job`, its `JobHandle`, and the `Store` that is being drained.
    """
    await store.queue("q").enqueue(Mail("ada"))

    async def handler(mail: Mail, job: Job, handle: JobHandle, given: Store) -> None:
        seen.extend([mail, job.id == handle.job.id, given is store])

    seen = []
    await drain(store, "q", handler)
    assert [Mail("ada"), True, True] == seen


class ShopStore(MemStore):
    """A store of the application's own class."""


async def test_handlers_may_ask_for_a_store_of_their_own_class(clock):
    """A handler has a parameter that is annotated with a subclass of `MemStore`, and `drain` runs
    on a store of that subclass. The handler receives that store. If the store is wrapped in a
    `SyncStore`, the handler receives it unwrapped.
    """

    async def handler(_: int, given: ShopStore) -> ShopStore:
        return given

    async with ShopStore(clock=clock) as store:
        await store.queue("q").enqueue(1)
        [handled] = await drain(store, "q", handler)
        assert store is handled.result
    with SyncStore(ShopStore(clock=clock)) as blocking:
        blocking.queue("q").enqueue(1)
        [handled] = drain(blocking, "q", handler)
        assert blocking.wrapped is handled.result


async def test_a_handler_that_needs_another_store_class_is_rejected(store):
    """A handler has a parameter that is annotated with a subclass of `MemStore`, but `drain` is
    given a plain `MemStore`. `drain` raises a `TypeError` that names both classes.
    """

    async def handler(_: int, given: ShopStore) -> None:
        raise AssertionError("never called")

    with pytest.raises(TypeError, match="asks for ShopStore, but its store is of class MemStore"):
        await drain(store, "q", handler)


@pytest.mark.parametrize("where", [{}, {"queue": "q", "outbox": "o"}, {"queue": "q"}])
async def test_drain_needs_one_source_and_a_handler(store, where):
    """`drain` raises `TypeError` unless it gets a handler and exactly one queue or outbox."""
    handler = {} if where == {"queue": "q"} else {"handler": print}

    with pytest.raises(TypeError, match="name of a queue, or outbox="):
        await drain(store, **where, **handler)


async def test_an_invalid_handler_signature_is_rejected(store):
    """A handler has two unannotated parameters, so both would have to receive the job's payload.
    `drain` rejects the handler with `TypeError`, even though the queue is empty.
    """

    def handler(one, another):
        raise AssertionError("never called")

    with pytest.raises(TypeError, match="second payload"):
        await drain(store, "q", handler)


async def test_sync_handlers_run_in_a_thread(store):
    """`drain` runs a synchronous handler in another thread, where it may call `asyncio.run`."""
    await store.queue("q").enqueue(1)

    def handler(_: int) -> threading.Thread:
        asyncio.run(asyncio.sleep(0))
        return threading.current_thread()

    [handled] = await drain(store, "q", handler)
    assert threading.current_thread() is not handled.result


async def test_a_handler_error_is_raised_after_the_retry_is_saved(store):
    """When a handler raises, `drain` schedules the job's retry and re-raises the error. It adds an
    exception note that names the job and the attempt.
    """
    queue = store.queue("q")
    job_id, _ = await queue.enqueue_many([1, 2])

    async def handler(n: int) -> None:
        raise ZeroDivisionError("mine")

    with pytest.raises(ZeroDivisionError, match="mine") as caught:
        await drain(store, "q", handler)
    assert ["raised by the handler of job 1 of queue 'q', attempt 1 of 3; the job is retried"] == (
        caught.value.__notes__
    )
    job = await queue.get_job(job_id)
    assert ("pending", 1, "ZeroDivisionError: mine") == (job.state, job.attempts, job.last_error)
    assert (1, 1) == ((await queue.stats()).ready, (await queue.stats()).delayed)


async def test_collect_errors_continues_after_a_failure(store):
    """A queue has two jobs, and the handler raises on the first. `drain(collect_errors=True)` does
    not raise, and goes on to run the second. It returns one result for each job, and the first
    job's result holds the exception.
    """
    queue = store.queue("q", QueueOpts(max_attempts=1))
    await queue.enqueue_many([0, 1])

    handled = await drain(store, "q", lambda n: 1 // n, collect_errors=True)

    assert ["dead", "acked"] == [h.outcome for h in handled]
    assert isinstance(handled[0].error, ZeroDivisionError)
    assert handled[1].error is None


async def test_retry_and_fail_are_outcomes_not_errors(store):
    """A handler raises `Retry` for one job and `Fail` for another. `drain` raises neither
    exception, and reports the outcomes "retried" and "dead" for the two jobs.
    """
    queue = store.queue("q")
    later, never = await queue.enqueue_many(["later", "never"])

    def handler(what: str) -> None:
        raise Retry("busy", delay=60) if what == "later" else Fail("hopeless")

    handled = await drain(store, "q", handler)

    assert ["retried", "dead"] == [h.outcome for h in handled]
    assert ("busy", 1_060) == (
        (await queue.get_job(later)).last_error,
        (await queue.get_job(later)).run_at,
    )
    assert "hopeless" == (await queue.get_job(never)).last_error


async def test_an_undecodable_payload_is_dead_lettered_and_raised(store):
    """If a payload does not fit the handler's type, the job is dead and `drain` raises
    `CodecError`.
    """
    queue = store.queue("q")
    job_id = await queue.enqueue({"from": "ada"})

    async def handler(mail: Mail) -> None:
        raise AssertionError("never called")

    with pytest.raises(CodecError):
        await drain(store, "q", handler)
    assert "dead" == (await queue.get_job(job_id)).state


async def test_a_job_that_the_handler_settled_is_left_alone(store):
    """A handler ends its job itself, by calling `fail` on its `JobHandle`, and then returns.
    `drain` reports the outcome "settled", which means that the handler has already decided the
    job's state.
    """
    queue = store.queue("q")
    await queue.enqueue(1)

    async def handler(handle: JobHandle) -> None:
        await handle.fail("by hand")

    assert ["settled"] == [h.outcome for h in await drain(store, "q", handler)]


async def test_an_expired_claim_is_reported_as_lost(store, clock):
    """If a job's claim expires while its handler runs, `drain` reports the outcome "lost"."""
    await store.queue("q", QueueOpts(visibility_timeout_s=10, max_attempts=1)).enqueue(1)

    async def handler(_: int) -> None:
        await clock.advance(11)

    assert ["lost"] == [h.outcome for h in await drain(store, "q", handler)]


async def test_delayed_jobs_wait_unless_time_is_moved(store, clock):
    """By default, `drain` does not run jobs whose delay has not ended. With `advance=True`, it
    moves the store's manual clock forward to the time of each delayed job or retry, and runs that
    job.
    """
    queue = store.queue("q")
    await queue.enqueue("a", EnqueueOpts(delay=60))
    await queue.enqueue("b", EnqueueOpts(delay=3600))
    assert [] == await drain(store, "q", lambda _: None)

    seen = []

    def handler(what: str, job: Job) -> None:
        seen.append((what, clock.now() - 1_000))
        if what == "a" and job.attempts == 1:
            raise Retry(delay=30)

    await drain(store, "q", handler, advance=True)
    assert [("a", 60), ("a", 90), ("b", 3600)] == seen


async def test_advance_skips_a_job_that_expires_before_it_is_due(store):
    """`drain(advance=True)` returns without running a job that expires before its delay ends."""
    await store.queue("q").enqueue(1, EnqueueOpts(delay=60, expires=30))

    assert [] == await drain(store, "q", lambda _: None, advance=True)


async def test_advance_needs_a_manual_clock():
    """`drain(advance=True)` raises `ValueError` if the store has no `ManualClock`."""
    async with MemStore() as store:
        with pytest.raises(ValueError, match="ManualClock"):
            await drain(store, "q", lambda _: None, advance=True)


async def test_endless_enqueueing_stops_at_the_limit(store):
    """A handler enqueues a new job every time it runs, so its queue never empties. `drain(limit=5)`
    raises `AssertionError` after five handler calls.
    """
    queue = store.queue("q")
    await queue.enqueue(1)

    async def handler(n: int) -> None:
        await queue.enqueue(n)

    with pytest.raises(AssertionError, match="called 5 times and queue 'q' still has work"):
        await drain(store, "q", handler, limit=5)
    assert 1 == (await queue.claim_one("w")).job.attempts


async def test_endless_releasing_stops_at_the_limit(store):
    """A handler always calls `release`, which puts its job back in the queue, so the queue never
    empties. `drain(limit=5)` raises `AssertionError` instead of running that job forever.
    """
    await store.queue("q").enqueue(1)

    async def handler(handle: JobHandle) -> None:
        await handle.release()

    with pytest.raises(AssertionError, match="enqueues or releases itself"):
        await drain(store, "q", handler, limit=5)


@pytest.mark.parametrize(("limit", "error"), [(-1, ValueError), (True, TypeError)])
def test_an_invalid_limit_is_rejected(store, limit, error):
    """`drain` raises if `limit` is negative or a bool."""
    with pytest.raises(error, match=f"limit takes an int, 0 or more, not {limit}"):
        drain(store, "q", print, limit=limit)


async def test_work_that_ends_at_the_limit_is_no_error(store):
    """`drain(limit=5)` succeeds if the queue has exactly five jobs."""
    await store.queue("q").enqueue_many(range(5))

    assert 5 == len(await drain(store, "q", lambda _: None, limit=5))


async def test_the_limit_applies_with_advance(store):
    """A handler enqueues a new delayed job every time it runs. `drain(advance=True, limit=5)` skips
    each delay, so the work would never end. It raises `AssertionError` after five handler calls.
    """
    queue = store.queue("q")
    await queue.enqueue(1)

    async def handler(n: int) -> None:
        await queue.enqueue(n, EnqueueOpts(delay=60))

    with pytest.raises(AssertionError, match="called 5 times"):
        await drain(store, "q", handler, advance=True, limit=5)


async def test_a_retry_without_delay_is_made_at_once(store):
    """One `drain` reruns a job that raises `Retry(delay=0)` until the job is out of attempts."""
    await store.queue("q").enqueue(1)

    async def handler(_: int) -> None:
        raise Retry("busy", delay=0)

    assert ["retried", "retried", "dead"] == [h.outcome for h in await drain(store, "q", handler)]


async def test_a_job_that_expires_during_drain_is_not_run(store, clock):
    """Two jobs both expire in 60 seconds. `drain` starts the first, whose handler takes 61 seconds
    on a manual clock. `drain` does not run the second, which has expired by then.
    """
    queue = store.queue("q")
    slow, late = await queue.enqueue_many(["slow", "late"], EnqueueOpts(expires=60))

    async def handler(what: str) -> None:
        await clock.advance(61)

    assert [slow] == [h.job.id for h in await drain(store, "q", handler)]
    await queue.sweep_expired()
    assert [(late, "expired")] == [(job.id, job.last_error) for job in await queue.dead_jobs()]


async def test_other_queues_are_left_alone(store):
    """`drain` runs only the named queue, not other queues or an outbox with the same name."""
    await store.queue("a").enqueue(1)
    await store.queue("b").enqueue(2)
    await store.outbox("a").enqueue(3)

    async def handler(n: int, given: Store) -> int:
        await given.queue("b").enqueue(n)
        return n

    assert [1] == [h.result for h in await drain(store, "a", handler)]
    assert [2, 1] == [h.result for h in await drain(store, "b", lambda n: n)]
    assert [3] == [h.result for h in await drain(store, outbox="a", handler=lambda n: n)]


async def test_drain_inside_a_transaction_is_rejected(store):
    """`drain` is called inside an open transaction on the store that it should drain. It could
    claim no job until that transaction ended, so it raises `DatabaseError` instead of hanging.
    """
    await store.queue("q").enqueue(1)

    async with store.transaction() as tx:
        await tx.enqueue_tx("q", 2)
        with pytest.raises(DatabaseError, match="claim would deadlock"):
            await drain(store, "q", print)

    assert [1, 2] == [h.result for h in await drain(store, "q", lambda n: n)]


@pytest.mark.parametrize("handler", [lambda n: n, pytest.param("async", id="async")])
def test_drain_inside_a_sync_transaction_is_rejected(clock, handler):
    """`drain` is called on a `SyncStore` inside one of that store's open transactions. It could
    claim no job until the transaction ended, so it raises `DatabaseError` instead of hanging,
    whether the handler is synchronous or async.
    """

    async def asynchronous(n: int) -> int:
        return n

    with SyncStore(MemStore(clock=clock)) as store, store.transaction() as tx:
        tx.enqueue_tx("q", 2)
        with pytest.raises(DatabaseError, match="claim would deadlock"):
            drain(store, "q", asynchronous if handler == "async" else handler)


async def test_cancelling_drain_raises_cancelled_error(store):
    """If `drain` is cancelled while a handler runs, it raises `CancelledError` and the job stays
    claimed.
    """
    queue = store.queue("q")
    job_id = await queue.enqueue(1)
    begun = asyncio.Event()

    async def handler(_: int) -> None:
        begun.set()
        await asyncio.Event().wait()

    draining = asyncio.create_task(drain(store, "q", handler, collect_errors=True))
    await begun.wait()
    draining.cancel()
    with pytest.raises(asyncio.CancelledError):
        await draining
    assert "processing" == (await queue.get_job(job_id)).state


async def test_an_outbox_is_drained(store):
    """`drain(outbox=...)` passes the outbox's messages to the handler, and empties the outbox."""
    await store.outbox("hooks").enqueue({"url": "/"})

    [handled] = await drain(store, outbox="hooks", handler=lambda hook: hook["url"])

    assert "/" == handled.result
    assert [] == await store.outboxes()


def test_drain_is_synchronous_on_a_sync_store(clock):
    """`drain` is called on a `SyncStore` without `await`. It runs the ready jobs and returns their
    results. A synchronous handler runs in the thread that called `drain`.
    """
    with SyncStore(MemStore(clock=clock)) as store:
        store.queue("q").enqueue(1)
        store.outbox("o").enqueue(2)

        def handler(n: int) -> threading.Thread:
            store.queue("later").enqueue(n, EnqueueOpts(delay=60))
            return threading.current_thread()

        async def deliver(message: int, store: MemStore) -> list[str]:
            return await store.queues()

        assert [threading.current_thread()] == [h.result for h in drain(store, "q", handler)]
        assert [["later"]] == [h.result for h in drain(store, outbox="o", handler=deliver)]
        [handled] = drain(store, "later", lambda n: n, advance=True)
        assert isinstance(handled, Handled)
        assert handled.outcome is Outcome.ACKED


def test_sync_drain_raises_a_handler_error(clock):
    """A handler raises `ZeroDivisionError` while `drain` runs it on a `SyncStore`. `drain`
    schedules a retry of the job, and raises the same error to its caller.
    """
    with SyncStore(MemStore(clock=clock)) as store:
        store.queue("q").enqueue(0)
        with pytest.raises(ZeroDivisionError):
            drain(store, "q", lambda n: 1 // n)
        assert 1 == store.queue("q").stats().delayed


@pytest.mark.parametrize("raised", [asyncio.CancelledError, SystemExit])
def test_sync_drain_raises_a_handlers_base_exception(clock, raised):
    """An async handler raises `CancelledError` or `SystemExit` while `drain` runs it on a
    `SyncStore`. `drain` raises that exception to its caller, and the store can still be used
    afterwards.
    """

    async def handler(_: int) -> None:
        raise raised("mine")

    with SyncStore(MemStore(clock=clock)) as store:
        store.queue("q").enqueue(0)
        with pytest.raises(raised, match="mine"):
            drain(store, "q", handler)
        assert 1 == store.queue("q").stats().delayed


def test_sync_drain_stops_at_the_limit(clock):
    """A handler enqueues a new job every time it runs, so its queue never empties. On a
    `SyncStore`, `drain(limit=5)` raises `AssertionError` after five handler calls.
    """
    with SyncStore(MemStore(clock=clock)) as store:
        store.queue("q").enqueue(1)
        with pytest.raises(AssertionError, match="called 5 times"):
            drain(store, "q", lambda n: store.queue("q").enqueue(n), limit=5)


async def test_tasks_without_jobs_are_not_claimed_from(store, monkeypatch):
    """With 50 tasks, `drain` claims only from the current queue and from those that have jobs."""
    app, asked, claim_many = App(store), [], SqlSession.claim_many

    async def recording(session, shares, *args, **kwargs):
        asked.extend(queue for share in shares for queue in share.queues)
        return await claim_many(session, shares, *args, **kwargs)

    monkeypatch.setattr(SqlSession, "claim_many", recording)
    tasks = [app.task(lambda: None, name=f"task{number}") for number in range(50)]

    @app.task(name="last")
    async def last() -> None:
        await tasks[10].enqueue()

    for task in (last, tasks[20], last):
        await task.enqueue()
    order = ["task20", "last", "last", "task10", "task10"]
    assert [each.job.queue for each in await drain(app)] == order
    assert set(asked) == {"task0", *order}
