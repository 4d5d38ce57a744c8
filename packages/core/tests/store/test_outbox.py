"""Enqueueing outbox messages and delivering them with `Outbox.run_once`."""

import asyncio

import pytest

from alkstore_core import (
    DatabaseError,
    EnqueueOpts,
    JobHandle,
    JobSource,
    JobState,
    Outbox,
)


@pytest.fixture
def outbox(store):
    """An outbox."""
    return store.outbox("mail")


async def deliver(_):
    """A delivery that succeeds."""


async def test_messages_get_the_outbox_defaults(store, outbox):
    """Messages are added to an outbox without retry options, one directly and one in a transaction.
    Both are stored with a visibility timeout of 60 seconds, a limit of 5 attempts and a backoff
    base of 5 seconds.
    """
    numbers = [
        await outbox.enqueue({"to": "a"}, EnqueueOpts(priority=1)),
        await store.with_tx(lambda tx: tx.outbox_enqueue_tx("mail", {"to": "b"})),
    ]

    for number, priority in zip(numbers, (1, 0), strict=True):
        job = await outbox.backing.get_job(number)
        stamps = (job.visibility_timeout_s, job.max_attempts, job.backoff_base_s, job.priority)
        assert (60, 5, 5, priority) == stamps
        assert "__alkstore_outbox:mail" == job.queue


async def test_run_once_returns_false_on_an_empty_outbox(outbox):
    """When an outbox has no message, `Outbox.run_once` returns `False`, and does not call the
    delivery function that it was given.
    """

    async def forbidden(_):
        raise AssertionError

    assert False is await outbox.run_once("w", forbidden)


async def test_a_delivered_message_is_deleted(outbox):
    """`Outbox.run_once` calls the given delivery function with the `JobHandle` of a waiting
    message. When the function returns, the message is deleted and `run_once` returns `True`.
    """
    await outbox.enqueue("hello")
    seen = []

    async def see(handle):
        seen.append(handle)

    assert True is await outbox.run_once("w", see)

    assert isinstance(seen[0], JobHandle)
    assert b'"hello"' == seen[0].job.payload
    assert None is await outbox.backing.get_job(1)


async def test_failed_delivery_is_retried_with_backoff(outbox):
    """The delivery function given to `Outbox.run_once` raises for a message. The message stores
    that error, and is scheduled for a retry after a backoff delay. `run_once` returns `True`
    instead of raising.
    """
    await outbox.enqueue(1)

    async def fail(_):
        raise ValueError("mailbox full")

    assert True is await outbox.run_once("w", fail)

    job = await outbox.backing.get_job(1)
    assert (JobState.PENDING, "ValueError: mailbox full") == (job.state, job.last_error)
    assert 1_002 <= job.run_at <= 1_005


async def test_a_synchronous_delivery_function_delivers(outbox):
    """`Outbox.run_once` is given a plain function. The message is delivered once and deleted."""
    sent = []
    await outbox.enqueue("hello")

    assert await outbox.run_once("w", lambda handle: sent.append(handle.job.payload))

    assert [b'"hello"'] == sent
    assert [] == await outbox.backing.jobs()


async def test_a_generator_does_not_count_as_a_delivery(outbox):
    """The delivery function has a `yield`, so calling it runs nothing. The message is kept."""

    async def deliver(_):
        yield

    await outbox.enqueue("hello")

    with pytest.raises(DatabaseError, match="returned a generator"):
        await outbox.run_once("w", deliver)

    assert [JobState.PENDING] == [job.state for job in await outbox.backing.jobs()]


async def test_a_message_is_dead_after_five_failed_deliveries(clock, outbox):
    """After five failed deliveries an outbox message is dead. Once redriven, it is
    delivered again.
    """
    await outbox.enqueue(1)

    async def fail(_):
        raise ValueError("no")

    for _ in range(5):
        assert await outbox.run_once("w", fail)
        await clock.advance(3_600)

    assert False is await outbox.run_once("w", fail)
    assert ["ValueError: no"] == [job.last_error for job in await outbox.backing.dead_jobs()]
    assert 2 == await outbox.backing.redrive(1)
    assert True is await outbox.run_once("w", deliver)


@pytest.mark.parametrize("outcome", ["returns", "raises"])
async def test_run_once_keeps_the_outcome_that_the_delivery_function_chose(outbox, outcome):
    """The delivery function given to `Outbox.run_once` marks its message as dead by calling
    `handle.fail("refused")`. The message stays dead with that error. The cases vary whether the
    function then returns or raises.
    """
    await outbox.enqueue(1)

    async def settle(handle):
        await handle.fail("refused")
        if outcome == "raises":
            raise ValueError

    assert await outbox.run_once("w", settle)

    job = await outbox.backing.get_job(1)
    assert (JobState.DEAD, "refused") == (job.state, job.last_error)


async def test_cancelled_delivery_is_neither_acked_nor_failed(outbox):
    """`Outbox.run_once` is cancelled while its delivery function is handling a message. The message
    is neither deleted nor marked as failed: it stays claimed, with no error.
    """
    await outbox.enqueue(1)
    inside = asyncio.Event()

    async def hang(_):
        inside.set()
        await asyncio.Event().wait()

    task = asyncio.create_task(outbox.run_once("w", hang))
    await inside.wait()
    task.cancel()
    await asyncio.gather(task, return_exceptions=True)

    job = await outbox.backing.get_job(1)
    assert (JobState.PROCESSING, 1, None) == (job.state, job.attempts, job.last_error)


async def test_a_delivery_that_outlasts_its_claim_is_repeated(clock, outbox):
    """When delivering an outbox message takes so long that its claim expires, `run_once` still
    returns `True`, and the next `run_once` delivers that message again.
    """
    await outbox.enqueue(1)

    async def dawdle(_):
        await clock.advance(61)

    assert True is await outbox.run_once("w", dawdle)
    assert True is await outbox.run_once("w", deliver)


async def test_run_once_raises_database_errors(engine, outbox):
    """`Outbox.run_once` claims a message, delivers it and then acknowledges it. If the claim or the
    acknowledgement fails with a `DatabaseError`, `run_once` raises that error to its caller.
    """
    await outbox.enqueue(1)
    engine.faults["claim"].append(DatabaseError("connection lost"))
    with pytest.raises(DatabaseError):
        await outbox.run_once("w", deliver)
    engine.faults["ack"].append(DatabaseError("connection lost"))
    with pytest.raises(DatabaseError):
        await outbox.run_once("w", deliver)


def test_backing_queue_cannot_enqueue(store):
    """`Outbox.backing` gives access to the queue that stores an outbox's messages. It is a
    `JobSource`, which has no `enqueue` method, so messages cannot be added through it.
    """
    outbox = store.outbox("o")

    assert isinstance(outbox, Outbox)
    assert type(outbox.backing) is JobSource
    assert not hasattr(outbox.backing, "enqueue")


async def test_each_failed_delivery_is_logged(outbox, clock, caplog):
    """A delivery always raises. Each attempt logs the error and what becomes of the message."""
    error = OSError("no route")

    async def fail(_):
        raise error

    number = await outbox.enqueue(1)
    while await outbox.run_once("w", fail):
        await clock.advance(3600)

    first, *_, last = caplog.records
    start = f"outbox 'mail': job {number} failed"
    assert f"{start} (attempt 1 of 5), retrying later: OSError: no route" == first.message
    assert f"{start} (attempt 5 of 5), marked as dead: OSError: no route" == last.message
    assert ("retried", "dead") == (first.outcome, last.outcome)
    logged = [(r.levelname, r.event_name, r.outbox, r.exc_info[1]) for r in caplog.records]
    assert [("WARNING", "alkstore.job.failed", "mail", error)] * 4 == logged[:-1]
    assert ("ERROR", "alkstore.job.dead", "mail", error) == logged[-1]


async def test_a_logging_error_does_not_prevent_the_retry(outbox, monkeypatch):
    """A record factory or a log handler of the application raises."""

    def fail(*_, **__):
        raise OSError("no route")

    number = await outbox.enqueue(1)
    with monkeypatch.context() as patch:
        patch.setattr("logging.Logger.makeRecord", fail)
        assert await outbox.run_once("w", fail)

    job = await outbox.backing.get_job(number)
    assert (job.state, job.last_error) == ("pending", "OSError: no route")


async def test_an_error_after_settling_is_logged_without_a_retry(outbox, caplog):
    """A delivery acknowledges its message and then raises. The log does not promise a retry."""

    async def fail(handle):
        await handle.ack()
        raise OSError

    await outbox.enqueue(1)
    await outbox.run_once("w", fail)

    logged = [(record.event_name, record.exc_info[0]) for record in caplog.records]
    assert [("alkstore.job.raised_late", OSError)] == logged
