"""A `Worker` retries or dead-letters a job according to what its handler raises."""

import asyncio

import pytest
from dict_engine import until, wait_for
from worker_rig import Mail, job

from alkstore_core import (
    DatabaseError,
    JobHandle,
    JobState,
    QueueOpts,
)
from alkstore_core.worker import Fail, Retry


@pytest.mark.parametrize(
    ("raised", "state", "error"),
    [
        (ValueError("no such user"), JobState.PENDING, "ValueError: no such user"),
        (Retry("later"), JobState.PENDING, "later"),
        (Retry(ValueError("later")), JobState.PENDING, "ValueError: later"),
        (Fail("never"), JobState.DEAD, "never"),
        (Fail(), JobState.DEAD, "failed"),
        (SystemExit(3), JobState.PENDING, "SystemExit: 3"),
        (GeneratorExit("mine"), JobState.PENDING, "GeneratorExit: mine"),
        (
            asyncio.CancelledError(),
            JobState.PENDING,
            "the handler was cancelled, not by its worker",
        ),
        (ExceptionGroup("two", [ValueError("a")]), JobState.PENDING, "ExceptionGroup: two"),
    ],
    ids=lambda value: type(value).__name__ if isinstance(value, BaseException) else None,
)
async def test_fail_makes_a_job_dead_and_other_exceptions_leave_it_pending(
    engine, store, work, raised, state, error
):
    """A handler raises an exception, and its job stores an error message. The job becomes dead if
    the exception is `Fail`. After any other exception, it is pending for a retry.
    """
    queue = store.queue("q", QueueOpts(backoff_base_s=10))
    await queue.enqueue("first")
    done = asyncio.Event()

    async def handler(payload):
        if payload == "first":
            raise raised
        done.set()

    work(handler)
    await until(lambda: job(engine).last_error is not None)
    await queue.enqueue("second")
    await done.wait()

    assert state == job(engine).state
    assert job(engine).last_error.startswith(error)


class Busy(Retry):
    """A `Retry` whose constructor does not call the base class's."""

    def __init__(self, host):
        self.host = host


class Hopeless(Fail):
    """A `Fail` whose constructor does not call the base class's."""

    def __init__(self, host):
        self.host = host


class NothingError(Exception):
    """Falsy, as a collection of no errors may be."""

    def __len__(self):
        return 0


class Broken(Fail):
    """A `Fail` whose `reason` raises when it is read."""

    @property
    def reason(self):
        raise ZeroDivisionError

    @reason.setter
    def reason(self, value):
        pass


def with_a_delay(delay):
    """Return a `Retry` whose delay was replaced after validation."""
    error = Retry("busy")
    error.delay = delay
    return error


@pytest.mark.parametrize(
    ("raised", "state", "error"),
    [
        (Busy("db1"), JobState.PENDING, None),
        (Hopeless("db1"), JobState.DEAD, "failed"),
        (NothingError(), JobState.PENDING, "NothingError"),
        (with_a_delay(2.5), JobState.PENDING, "TypeError: Retry cannot be taken: "),
        (with_a_delay("5"), JobState.PENDING, "TypeError: Retry cannot be taken: "),
        (Broken(), JobState.PENDING, "TypeError: Broken cannot be taken: ZeroDivisionError"),
    ],
    ids=lambda value: type(value).__name__ if isinstance(value, BaseException) else None,
)
async def test_a_malformed_exception_does_not_leave_the_job_claimed(
    engine, store, work, raised, state, error
):
    """A handler raises a malformed exception, such as a `Retry` subclass that never calls its base
    class's constructor. The worker still ends the attempt, so the job does not stay claimed.
    """
    await store.queue("q", QueueOpts(backoff_base_s=10)).enqueue("first")

    async def handler(_):
        raise raised

    work(handler)
    await until(lambda: job(engine).attempts and job(engine).state is not JobState.PROCESSING)

    assert state == job(engine).state
    assert job(engine).last_error == error or job(engine).last_error.startswith(error)


class Unspeakable:
    """A reason whose `__str__` raises."""

    def __str__(self):
        raise ZeroDivisionError


@pytest.mark.parametrize("control", [Fail, Retry])
async def test_an_unprintable_reason_does_not_leave_the_job_claimed(engine, store, work, control):
    """A handler raises `Fail(reason)` or `Retry(reason)`, where `str(reason)` itself raises. The
    job still gets an error message, and does not stay claimed.
    """
    await store.queue("q").enqueue_many([1, 2])

    async def handler(payload):
        if payload == 1:
            raise control(Unspeakable())

    work(handler)
    await until(lambda: 2 not in engine.data.jobs)

    job = engine.data.jobs[1]
    assert JobState.PROCESSING is not job.state
    assert job.last_error


async def test_an_exception_after_an_explicit_ack_is_logged(engine, store, work, caplog):
    """When a handler acks its job and then raises, the job stays deleted and the exception is
    logged.
    """
    await store.queue("q").enqueue(1)

    async def handler(handle: JobHandle):
        await handle.ack()
        raise ValueError("too late")

    work(handler)
    await until(lambda: "too late" in caplog.text)

    assert {} == engine.data.jobs
    assert "raised after it was settled or lost" in caplog.text


async def test_retry_with_a_delay_waits_that_long(engine, store, work):
    """A queue normally retries after 10 seconds, but a handler raises `Retry(delay=77)`. The job
    becomes due again 77 seconds later, and no error is stored for it.
    """
    await store.queue("q", QueueOpts(backoff_base_s=10)).enqueue(1)

    async def handler(_):
        raise Retry(delay=77)

    work(handler)
    await until(lambda: job(engine).state is JobState.PENDING and job(engine).attempts)

    assert 1_077 == job(engine).run_at
    assert job(engine).last_error is None


async def test_the_last_attempt_that_fails_leaves_a_dead_job(engine, store, work):
    """When a handler raises on a job's last attempt, the job is dead with the handler's error."""
    await store.queue("q", QueueOpts(max_attempts=1)).enqueue(1)

    async def handler(_):
        raise ValueError("again")

    work(handler)
    await until(lambda: job(engine).state is JobState.DEAD)

    assert "ValueError: again" == job(engine).last_error


async def test_a_payload_of_the_wrong_type_is_dead_lettered_at_once(engine, store, work):
    """If a payload does not match the handler's annotation, the job is dead with a `CodecError` and
    the handler is not called.
    """
    await store.queue("q").enqueue({"from": "ada"})
    called = []

    async def handler(mail: Mail):
        called.append(mail)

    work(handler)
    await until(lambda: job(engine).state is JobState.DEAD)

    assert job(engine).last_error.startswith("CodecError: cannot decode the payload as Mail")
    assert [] == called


@pytest.mark.parametrize("error", [StopIteration, KeyboardInterrupt])
async def test_stop_iteration_or_keyboard_interrupt_in_a_thread_fails_the_attempt(
    engine, store, work, error
):
    """A synchronous handler raises `StopIteration` or `KeyboardInterrupt`. The attempt fails, and
    the job's stored error is a `RuntimeError` that names the original exception.
    """
    await store.queue("q").enqueue(1)

    def handler():
        raise error

    work(handler)
    await wait_for(lambda: job(engine).last_error)

    assert f"RuntimeError: the handler raised {error.__name__}" == job(engine).last_error


def test_retry_rejects_a_fractional_delay():
    """`Retry(delay=1.5)` raises `DatabaseError` on construction, because the delay must be an
    integer.
    """
    with pytest.raises(DatabaseError, match="delay must be an int, not float"):
        Retry(delay=1.5)
