"""The records of a failure have the context variables that the failed code's own records have."""

import asyncio
import contextlib
import gc
import logging
import weakref
from contextvars import ContextVar

import pytest

from alkstore_core import App, EnqueueOpts, StopToken
from alkstore_core.support.context_variables import set_to
from alkstore_core.worker import Consumer, OutboxWorker, Worker

request_id = ContextVar("request_id", default=None)


@pytest.fixture
def records(caplog):
    """Give each log record the request id, as a handler's filter would."""

    def note(record):
        record.request_id = request_id.get()
        return True

    caplog.handler.addFilter(note)
    yield
    caplog.handler.removeFilter(note)


def told(caplog):
    """Return each failure's event, its request id, and whether it has a traceback."""
    failures = (each for each in caplog.records if each.levelno >= logging.WARNING)
    return [(r.event_name.partition(".")[2], r.request_id, bool(r.exc_info)) for r in failures]


@contextlib.asynccontextmanager
async def async_hook(_):
    """Set the request id in an async context manager."""
    with set_to(request_id, "req"):
        yield


async def middleware(_, call_next):
    """Set the request id in a middleware."""
    with set_to(request_id, "req"):
        await call_next()


def function(kind, *, sets):
    """Return a function that fails, and that may first set the request id itself."""

    def plain(value: int) -> None:
        if sets:
            request_id.set("req")
        raise ValueError(value)

    async def coroutine(value: int) -> None:
        plain(value)

    return plain if kind == "def" else coroutine


KINDS = pytest.mark.parametrize("kind", ["def", "async def"])
SETTERS = {
    "hook": {"around": [lambda _: set_to(request_id, "req")]},
    "async hook": {"around": [async_hook]},
    "middleware": {"middlewares": [middleware]},
    "function": {},
}


async def run_task(task, app_options, **options):
    """Run one job of a task until it has ended."""
    app = App("mem:", **app_options)
    await app.task(name="charge", **options)(task).enqueue(1)
    await app.run(burst=True)
    await app.close()


@KINDS
@pytest.mark.parametrize("setter", SETTERS)
@pytest.mark.usefixtures("records")
async def test_a_tasks_failures_and_death(caplog, kind, setter):
    """Each record has the request id, and each failure's traceback is logged once."""
    task = function(kind, sets=setter == "function")
    await run_task(task, SETTERS[setter], max_attempts=2, backoff=0)
    assert told(caplog) == [
        ("job.failed", "req", True),
        ("job.failed", "req", False),
        ("job.dead", "req", True),
    ]


@KINDS
@pytest.mark.usefixtures("records")
async def test_a_hook_that_fails_inside_another(caplog, kind):
    """An inner hook cannot be entered. The records have what the outer hook has set."""
    hooks = {"around": [async_hook, lambda _: 1 / 0]}
    await run_task(function(kind, sets=False), hooks, max_attempts=1)
    assert told(caplog) == [("job.failed", "req", False), ("job.dead", "req", True)]


@pytest.mark.usefixtures("records")
async def test_a_middleware_that_calls_again(caplog):
    """A middleware calls the function twice. The records have the context of the second call."""

    async def twice(job, call_next):
        with contextlib.suppress(ValueError):
            await call_next()
        await middleware(job, call_next)

    await run_task(function("def", sets=False), {"middlewares": [twice]}, max_attempts=1)
    assert told(caplog)[-1] == ("job.dead", "req", True)


@KINDS
@pytest.mark.parametrize("sets", [True, False])
@pytest.mark.parametrize("source", ["queue", "outbox", "stream"])
@pytest.mark.parametrize("url", ["mem"], indirect=True)
@pytest.mark.usefixtures("records")
async def test_handlers_and_consumers(store, caplog, source, kind, sets):
    """The error for a dead job, a dead message or a skipped event has the request id."""
    handler, options = function(kind, sets=sets), {"middlewares": [] if sets else [middleware]}
    if source == "stream":
        await store.stream("s").publish(1)
        runner = Consumer(store, "s", "c", handler, max_attempts=1, on_poison="skip", **options)
    else:
        jobs = getattr(store, source)("q")
        await jobs.enqueue(1, EnqueueOpts(max_attempts=1))
        runner = (Worker if source == "queue" else OutboxWorker)(store, jobs, handler, **options)
    stop = StopToken()
    caplog.handler.addFilter(stopper := lambda r: r.levelno < logging.ERROR or stop.stop() or True)
    async with asyncio.timeout(30):
        await runner.run(stop)
    caplog.handler.removeFilter(stopper)
    *warnings, error = told(caplog)
    assert error[1:] == ("req", True)
    assert warnings == ([] if source == "stream" else [("job.failed", "req", False)])


async def test_a_finished_job_frees_its_context():
    """What a hook has set is freed after a success, without waiting for a garbage collection."""
    values = weakref.WeakSet()

    def hook(_):
        values.add(value := asyncio.Event())
        return set_to(request_id, value)

    async def succeed(_: int) -> None: ...

    gc.disable()
    try:
        await run_task(succeed, {"around": [hook]})
        assert not values
    finally:
        gc.enable()
