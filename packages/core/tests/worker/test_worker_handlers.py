"""How a `Worker` calls handlers and middlewares, and which handlers it rejects."""

import asyncio
import concurrent.futures
import functools
import threading
from typing import Annotated

import pytest
from dict_engine import until, wait_for
from worker_rig import Mail, job, returned_coroutine, until_quiet

from alkstore_core import (
    Job,
    JobHandle,
    JobState,
    Store,
    StreamEvent,
)
from alkstore_core.worker import Worker


def settled(engine):
    """Return whether no job is claimed."""
    return not any(j.state is JobState.PROCESSING for j in engine.data.jobs.values())


async def idle(engine):
    """Wait until everything that was claimable has been claimed and settled."""
    await until(
        lambda: (
            "claim" in engine.calls
            and settled(engine)
            and not any(
                j.state is JobState.PENDING and j.run_at <= engine.clock.now()
                for j in engine.data.jobs.values()
            )
        )
    )


async def test_a_handler_gets_its_arguments_by_annotation(store, engine, work):
    """A handler has parameters annotated as `JobHandle`, as its payload's class and as `Job`. The
    worker passes each parameter the matching object, whatever its position, even if it is
    keyword-only.
    """
    await store.queue("q").enqueue(Mail("ada"))
    seen = []

    async def handler(handle: JobHandle, mail: Mail, times: int = 3, *, job: Job):
        seen.append((handle.job is job, mail, times, job.id))

    work(handler)
    await until(lambda: seen)

    assert [(True, Mail("ada"), 3, 1)] == seen


class Sender:
    """A callable object whose methods are handlers with various signatures."""

    def __init__(self, seen):
        self.seen = seen

    async def __call__(self, mail: Mail, **extra):
        self.seen.append((mail, extra))

    async def send(self, how, /, mail: Mail, times=1, other: int = 5):
        """Take a first parameter that `partial` fills."""
        self.seen.append((how, mail, times, other))

    async def by_gap(self, mail: Mail, other: int = 5, job: Job | None = None, *rest):
        """Take an optional job after a parameter with a default, and `*rest`."""
        self.seen.append((mail, other, job.id, rest))

    async def behind_gap(self, mail: Mail, other: int = 5, job: Job = None):
        """Take the job after a parameter with a default."""
        self.seen.append((mail, other, job.id))

    async def only_by_position(self, mail: Mail, other: int = 5, job: Job = None, /):
        """Take the job after a parameter with a default, by position only."""
        self.seen.append((mail, other, job.id))

    async def in_disguise(
        self, job: Job | None, mail: Mail | None, *, handle: Annotated[JobHandle, "mine"] = None
    ):
        """Take parameters with union and `Annotated` annotations."""
        self.seen.append((job.id, handle.job.id, mail))

    async def whatever(self, *payload, other=5):
        """Take the payload in `*payload`."""
        self.seen.append((payload, other))

    async def of_tenant(self, tenant, job: Job):
        """Take a first parameter that `partial` binds by keyword."""
        self.seen.append((tenant, job.id))

    async def with_job(self, mail: Mail, job: Job):
        """Take a `Job` parameter that `partial` binds to another value."""
        self.seen.append((mail, job))

    async def of_the_loop(self, job: Job, tenant="acme"):
        """Take a default value, like a handler defined in a loop with `tenant=tenant`."""
        self.seen.append((job.id, tenant))


@pytest.mark.parametrize(
    ("handler", "expected"),
    [
        (lambda sender: sender, (Mail("ada"), {})),
        (lambda sender: functools.partial(sender.send, "fast"), ("fast", Mail("ada"), 1, 5)),
        (lambda sender: sender.by_gap, (Mail("ada"), 5, 1, ())),
        (lambda sender: sender.behind_gap, (Mail("ada"), 5, 1)),
        (lambda sender: sender.only_by_position, (Mail("ada"), 5, 1)),
        (lambda sender: sender.in_disguise, (1, 1, Mail("ada"))),
        (lambda sender: sender.whatever, (({"to": "ada"},), 5)),
        (lambda sender: functools.partial(sender.of_tenant, tenant="acme"), ("acme", 1)),
        (lambda sender: functools.partial(sender.with_job, job=5), (Mail("ada"), 5)),
        (lambda sender: sender.of_the_loop, (1, "acme")),
    ],
    ids=[
        *("object", "partial", "defaults", "behind", "positional", "disguise", "rest", "bound"),
        *("bound job", "loop"),
    ],
)
async def test_any_callable_can_be_a_handler(store, engine, work, handler, expected):
    """A worker's handler is a callable object, a method or a `functools.partial`. The worker calls
    that handler for a job, and arguments that are already bound or have defaults keep their values.
    """
    await store.queue("q").enqueue(Mail("ada"))
    seen = []

    work(handler(Sender(seen)))
    await until(lambda: seen)

    assert [expected] == seen


async def test_a_handler_gets_the_store(store, engine, work):
    """A handler parameter annotated `Store` receives the worker's store, through which the handler
    can enqueue.
    """
    await store.queue("q").enqueue("x")
    seen = []

    async def handler(payload: str, mine: Store):
        seen.append(mine)
        await mine.queue("next").enqueue(payload)

    work(handler)
    await until(lambda: [j.queue for j in engine.data.jobs.values()] == ["next"])

    assert [store] == seen


async def test_a_handler_without_parameters_is_called(store, engine, work):
    """A worker calls a handler that takes no parameters, and acks the job."""
    await store.queue("q").enqueue(None)
    done = asyncio.Event()

    async def handler():
        done.set()

    work(handler)
    await done.wait()
    await until(lambda: not engine.data.jobs)


async def test_a_job_that_its_handler_failed_explicitly_is_not_acked(engine, store, work):
    """A handler marks its own job as failed with `handle.fail(message)`, and then returns normally.
    The worker does not ack the job as successful, and the job keeps that message as its error.
    """
    await store.queue("q").enqueue(1)
    done = asyncio.Event()

    async def handler(handle: JobHandle):
        await handle.fail("by hand")
        done.set()

    work(handler)
    await done.wait()
    await until_quiet(engine)

    assert "by hand" == job(engine).last_error
    assert "ack" not in engine.calls


async def test_a_synchronous_handler_runs_in_a_thread(engine, store, work):
    """A worker runs a synchronous handler off the event loop's thread, and acks the job when it
    returns.
    """
    await store.queue("q").enqueue("x")
    seen = []
    gate = threading.Event()

    def handler(payload: str):
        gate.wait(30)
        seen.append((payload, threading.current_thread() is threading.main_thread()))

    work(handler)
    await until(lambda: "claim" in engine.calls and not settled(engine))
    gate.set()
    await wait_for(lambda: not engine.data.jobs)

    assert [("x", False)] == seen


PROMISES = {
    "coroutine": (returned_coroutine, "a coroutine, which would never be awaited"),
    "generator": (lambda: generator(1), "a generator, whose body would never run"),
    "async generator": (lambda: async_generator(1), "a async_generator, whose body"),
    "future": (concurrent.futures.Future, "a Future, whose outcome would be lost"),
}


@pytest.mark.parametrize("promise", PROMISES)
@pytest.mark.parametrize("kind", ["plain", "async", "async without parameters"])
async def test_a_handler_that_returns_a_coroutine_generator_or_future_fails(
    engine, store, work, promise, kind
):
    """A handler returns a coroutine, a generator or a future, which nothing would run or wait for.
    Its job is not acked as successful, but fails with an error that says what the handler returned.
    """
    await store.queue("q").enqueue(1)
    make, told = PROMISES[promise]

    async def asynchronous(_):
        return make()

    async def without_parameters():
        return make()

    work({"plain": lambda _: make(), "async": asynchronous}.get(kind, without_parameters))
    await wait_for(lambda: job(engine).last_error)

    assert f"the handler returned {told}" in job(engine).last_error


async def returns_a_coroutine(_, call_next):
    """A middleware that forgets to await."""
    return call_next()


async def returns_a_task(_, call_next):
    """A middleware that starts the handler in a task and does not await it."""
    return asyncio.create_task(call_next())


@pytest.mark.parametrize("middleware", [returns_a_coroutine, returns_a_task])
async def test_a_middleware_that_does_not_await_call_next_fails_the_job(
    engine, store, work, middleware
):
    """A middleware returns `call_next()`, the call that runs a job's handler, without awaiting it.
    The job fails with an error that tells the developer to add the `await`.
    """
    await store.queue("q").enqueue(1)

    async def handler():
        return "what nobody waits for"

    work(handler, middlewares=[middleware])
    await until(lambda: job(engine) is None or job(engine).last_error)

    assert "the middleware returned a " in job(engine).last_error
    assert "await it in the middleware" in job(engine).last_error


async def test_middlewares_run_in_list_order_before_the_handler(engine, store, work):
    """A worker has a list of two middlewares. For each job, it calls the first, then the second,
    and then the handler. Both middlewares run even for a job whose payload cannot be decoded.
    """
    await store.queue("q").enqueue_many([{"to": "ada"}, 5])
    seen = []

    async def outer(handle, call_next):
        seen.append(("outer", handle.job.id))
        try:
            await call_next()
        except Exception as error:
            seen.append(type(error).__name__)
            raise

    async def inner(handle, call_next):
        seen.append(("inner", handle.job.id))
        await call_next()

    async def handler(mail: Mail):
        seen.append(mail.to)

    work(handler, middlewares=[outer, inner], concurrency=1)
    await idle(engine)

    expected = [("outer", 1), ("inner", 1), "ada", ("outer", 2), ("inner", 2), "CodecError"]
    assert expected == seen
    assert JobState.DEAD == job(engine, 2).state


async def takes_two(one, two):
    """Take two payload parameters."""


async def takes_unknown(mail: "Nowhere"):  # noqa: F821 - the point.
    """A handler whose annotation does not exist."""


async def takes_default(mail: Mail = None):
    """Take a parameter with a default, which may or may not be the payload."""


async def takes_default_beside(job: Job, mail: Mail | None = None):
    """Take the job, and a parameter with a default that may be the payload."""


async def takes_bound(tenant="acme"):
    """Take only a default value, like a handler defined in a loop."""


async def takes_either(job: Job | dict):
    """Take a union of `Job` and a payload type."""


async def takes_event(payload, event: StreamEvent | None = None):
    """Take a `StreamEvent`, which only a consumer can provide."""


def plain_with_handle(handle: JobHandle):
    """Ask for a `JobHandle`, which a synchronous handler cannot use."""


def plain_with_store(store: Store):
    """Ask for a `Store`, which a synchronous handler cannot use."""


def generator(payload):
    """A handler with a `yield` in it."""
    yield payload


async def async_generator(payload):
    """An async handler with a `yield` in it."""
    yield payload


class Generator:
    """A callable object whose call is a generator."""

    def __call__(self, payload):
        """Do nothing."""
        yield payload


class AsyncGenerator:
    """A callable object whose call is an async generator."""

    async def __call__(self, payload):
        """Do nothing."""
        yield payload


class OtherStore(Store):
    """A store of another engine."""


async def of_another_store(store: OtherStore):
    """Ask for a subclass of `Store` that the worker does not have."""


@pytest.mark.parametrize(
    ("handler", "message"),
    [
        (5, "must be callable, not int"),
        (generator, "is a generator"),
        (async_generator, "is a generator"),
        (functools.partial(generator), "is a generator"),
        (Generator(), "is a generator"),
        (AsyncGenerator(), "is a generator"),
        (dict, "dict has no signature that can be read; wrap it in a function"),
        (takes_two, "a second payload parameter 'two'; combine them"),
        (takes_default, "whether 'mail' is the payload, because it has a default"),
        (takes_default_beside, "whether 'mail' is the payload, because it has a default"),
        (takes_bound, r"functools.partial\(..., tenant=...\)"),
        (takes_either, "'job' is a union of Job and another type"),
        (takes_event, "cannot inject StreamEvent into parameter 'event'"),
        (takes_unknown, "takes_unknown cannot be resolved"),
        (plain_with_handle, "runs in a thread, where a JobHandle cannot"),
        (
            plain_with_store,
            "where a Store cannot be used: make it an `async def`, or use a SyncStore",
        ),
        (of_another_store, "asks for OtherStore, but its store is of class Store"),
    ],
)
def test_an_unusable_handler_is_rejected_by_the_constructor(store, handler, message):
    """`Worker(...)` is given a handler that it cannot use, such as a number, a generator function
    or a function with two payload parameters. It raises a `TypeError` that explains the problem.
    """
    with pytest.raises(TypeError, match=message):
        Worker(store, "q", handler)
