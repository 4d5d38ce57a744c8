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
async def test_what_a_handler_raises_decides(engine, store, work, raised, state, error):
    """The job is retried or dead, its last error is readable, and the worker works on."""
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
    """Does not call what it overrides."""

    def __init__(self, host):
        self.host = host


class Hopeless(Fail):
    """Likewise."""

    def __init__(self, host):
        self.host = host


class NothingError(Exception):
    """Falsy, as a collection of no errors may be."""

    def __len__(self):
        return 0


class Broken(Fail):
    """What it is asked for raises."""

    @property
    def reason(self):
        raise ZeroDivisionError

    @reason.setter
    def reason(self, value):
        pass


def with_a_delay(delay):
    """A `Retry` that was changed after it had checked its delay."""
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
async def test_errors_of_any_make_end_their_claim(engine, store, work, raised, state, error):
    """Else heartbeats would keep the job, which nobody works on, as long as the process lives."""
    await store.queue("q", QueueOpts(backoff_base_s=10)).enqueue("first")

    async def handler(_):
        raise raised

    work(handler)
    await until(lambda: job(engine).attempts and job(engine).state is not JobState.PROCESSING)

    assert state == job(engine).state
    assert job(engine).last_error == error or job(engine).last_error.startswith(error)


class Unspeakable:
    """A reason without a text."""

    def __str__(self):
        raise ZeroDivisionError


@pytest.mark.parametrize("control", [Fail, Retry])
async def test_a_reason_without_a_text_is_told_all_the_same(engine, store, work, control):
    """The outcome is not lost, and the worker goes on."""
    await store.queue("q").enqueue_many([1, 2])

    async def handler(payload):
        if payload == 1:
            raise control(Unspeakable())

    work(handler)
    await until(lambda: 2 not in engine.data.jobs)

    job = engine.data.jobs[1]
    assert JobState.PROCESSING is not job.state
    assert job.last_error


async def test_what_is_raised_after_settling_is_logged(engine, store, work, caplog):
    """The answer stands, the error is not swallowed."""
    await store.queue("q").enqueue(1)

    async def handler(handle: JobHandle):
        await handle.ack()
        raise ValueError("too late")

    work(handler)
    await until(lambda: "too late" in caplog.text)

    assert {} == engine.data.jobs
    assert "raised after it was settled or lost" in caplog.text


async def test_retry_with_a_delay_waits_that_long(engine, store, work):
    """`Retry(delay=…)` makes the job due after that many seconds, whatever the backoff says."""
    await store.queue("q", QueueOpts(backoff_base_s=10)).enqueue(1)

    async def handler(_):
        raise Retry(delay=77)

    work(handler)
    await until(lambda: job(engine).state is JobState.PENDING and job(engine).attempts)

    assert 1_077 == job(engine).run_at
    assert job(engine).last_error is None


async def test_the_last_attempt_that_fails_leaves_a_dead_job(engine, store, work):
    """A job without attempts left is dead with the error of its handler."""
    await store.queue("q", QueueOpts(max_attempts=1)).enqueue(1)

    async def handler(_):
        raise ValueError("again")

    work(handler)
    await until(lambda: job(engine).state is JobState.DEAD)

    assert "ValueError: again" == job(engine).last_error


async def test_a_payload_that_does_not_fit_is_dead_at_once(engine, store, work):
    """No retry makes a payload another type: the job is dead, the handler was not called."""
    await store.queue("q").enqueue({"from": "ada"})
    called = []

    async def handler(mail: Mail):
        called.append(mail)

    work(handler)
    await until(lambda: job(engine).state is JobState.DEAD)

    assert job(engine).last_error.startswith("CodecError: cannot decode the payload as Mail")
    assert [] == called


@pytest.mark.parametrize("error", [StopIteration, KeyboardInterrupt])
async def test_a_plain_function_that_raises_is_retried(engine, store, work, error):
    """Also what no future can carry, and what would be Ctrl-C outside of a thread."""
    await store.queue("q").enqueue(1)

    def handler():
        raise error

    work(handler)
    await wait_for(lambda: job(engine).last_error)

    assert f"RuntimeError: the handler raised {error.__name__}" == job(engine).last_error


def test_a_retry_checks_its_delay():
    """A delay that no engine can store is the handler's mistake."""
    with pytest.raises(DatabaseError, match="delay must be an int, not float"):
        Retry(delay=1.5)
