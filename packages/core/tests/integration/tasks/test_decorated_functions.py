"""Any function that can be called works as a task, whatever wraps it."""

import asyncio
import functools
import inspect
import json
from contextlib import contextmanager
from datetime import date
from decimal import Decimal

import pytest
from asgiref.sync import async_to_sync, sync_to_async
from task_rig import OnEveryEngine, reaches, running

from alkstore_core.worker import App, current_job
from alkstore_mem import MemStore

DAY = date(2026, 4, 3)


class Session:
    """A resource that cannot be stored."""


@contextmanager
def transaction():
    """A context manager that is also a decorator."""
    yield


def logged(function):
    """Pass all arguments on unchanged."""

    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        repr(kwargs)
        result = function(*args, **kwargs)
        assert args is not None
        return result

    return wrapper


def adds_keyword(function):
    """Supply a session by name."""
    return functools.wraps(function)(lambda *a, **k: function(*a, session=Session(), **k))


def adds_first(function):
    """Supply a session by position."""
    return functools.wraps(function)(lambda *a, **k: function(Session(), *a, **k))


def edits_kwargs(function):
    """Take one keyword and supply another."""

    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        kwargs.pop("tenant", None)
        kwargs["session"] = Session()
        return function(*args, **kwargs)

    return wrapper


def edits_args(function):
    """Supply a session by changing the tuple."""

    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        args = (Session(),) + args  # noqa: RUF005
        return function(*args, **kwargs)

    return wrapper


def takes_fee(function):
    """Take an annotated argument of its own, and replace the result."""

    @functools.wraps(function)
    def wrapper(fee: Decimal, *args, **kwargs):
        return {"fee": repr(fee), "of": repr(function(*args, **kwargs))}

    return wrapper


def parses(function):
    """Build the function's argument from text."""

    @functools.wraps(function)
    def wrapper(text):
        return function(date(*map(int, reversed(text.split("/")))))

    return wrapper


def reads_first(function):
    """Depend on the first argument being positional."""

    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        assert args[0] == DAY
        return function(*args, **kwargs)

    return wrapper


def reads_by_name(function):
    """Depend on arguments being passed by name, as release 0.2 did."""

    @functools.wraps(function)
    def wrapper(*args, **kwargs):
        assert kwargs["day"] == DAY
        return function(*args, **kwargs)

    return wrapper


def without_wraps(function):
    """Wrap the function without `functools.wraps`."""
    return lambda *args, **kwargs: function(*args, **kwargs)  # noqa: PLW0108


def sometimes(function):
    """Wrap an async function in a synchronous one that returns its coroutine."""
    return functools.wraps(function)(lambda *a, **k: function(*a, **k) if a or k else None)


def blocking(function):
    """Turn an async function into a plain one."""
    return functools.wraps(function)(lambda *a, **k: asyncio.run(function(*a, **k)))


def threaded(function):
    """Turn a plain function into an async one."""

    @functools.wraps(function)
    async def wrapper(*args, **kwargs):
        return await asyncio.to_thread(function, *args, **kwargs)

    return wrapper


def declares(function):
    """Supply a session, and declare a signature without it."""
    wrapper = adds_keyword(function)
    wrapper.__signature__ = inspect.signature(plain)
    return wrapper


class Supplies:
    """A decorator that is a class."""

    def __init__(self, function):
        functools.update_wrapper(self, function)
        self.function = function

    def __call__(self, *args, **kwargs):
        """Supply a session."""
        return self.function(Session(), *args, **kwargs)


class Service:
    """Has methods, and can be called."""

    def __call__(self, day: "date") -> "date":
        """Return the day."""
        return plain(day)

    @adds_keyword
    def method(self, day: date, session: Session) -> date:
        """Return the day."""
        return last(day, session)


class AsyncService:
    """Can be called and awaited."""

    async def __call__(self, day: date) -> date:
        """Return the day."""
        return plain(day)


def plain(day: date) -> date:
    """Return the day."""
    assert type(day) is date
    return day


async def awaited(day: date) -> date:
    """Return the day."""
    assert current_job().id
    return plain(day)


def last(day: date, session: Session) -> date:
    """Return the day."""
    assert type(session) is Session
    return plain(day)


def first(session, day: date = date.min) -> date:
    """Return the day."""
    return last(day, session)


def counted(session, number=0):
    """Return the number. A call with one argument also fits this signature."""
    return number if type(session) is Session else None


def many(session, *days: date, **more: Decimal):
    """Describe the arguments."""
    return repr((type(session), days, more))


def shapes():
    """Return a function, its arguments and its result, by name."""
    task = App("mem:").task(awaited)
    same = {
        "keyword": adds_keyword(last),
        "first": adds_first(first),
        "edited kwargs": edits_kwargs(last),
        "edited args": edits_args(first),
        "reads first": reads_first(plain),
        "reads by name": reads_by_name(plain),
        "stacked": logged(transaction()(adds_keyword(logged(last)))),
        "declared": declares(last),
        "class": Supplies(first),
        "no wraps": without_wraps(plain),
        "no wraps, async": without_wraps(awaited),
        "plain around async": logged(awaited),
        "returns a coroutine": sometimes(awaited),
        "blocking": blocking(awaited),
        "threaded": threaded(plain),
        "async_to_sync": async_to_sync(awaited),
        "sync_to_async": sync_to_async(plain, thread_sensitive=False),
        "partial": functools.partial(first, Session()),
        "partial of a wrapper": functools.partial(logged(last), session=Session()),
        "async partial": functools.partial(awaited),
        "cached": functools.lru_cache(plain),
        "object": Service(),
        "async object": AsyncService(),
        "method": Service().method,
        "task": task,
        "wrapped task": logged(task),
    }
    return {name: (function, (DAY,), {}, DAY) for name, function in same.items()} | {
        "first, by name": (adds_first(first), (), {"day": DAY}, DAY),
        "first, ambiguous": (adds_first(counted), (7,), {}, 7),
        "edited, ambiguous": (edits_args(counted), (7,), {}, 7),
        "tenant": (edits_kwargs(last), (DAY,), {"tenant": "north"}, DAY),
        "parsed": (parses(plain), ("03/04/2026",), {}, DAY),
        "fee": (takes_fee(plain), (Decimal(1), DAY), {}, {"fee": "Decimal('1')", "of": repr(DAY)}),
        "variadic": (
            adds_first(many),
            (DAY, DAY),
            {"fee": Decimal(1)},
            many(Session(), DAY, DAY, fee=Decimal(1)),
        ),
        "built in": (max, (1, 2), {}, 2),
    }


class TestShapes(OnEveryEngine):
    """Decorated functions and other callables in a worker."""

    async def test_every_callable_runs(self, app):
        """Tasks are declared from many kinds of callable, such as decorated functions, partials and
        callable objects. A worker runs one job of each, and every job returns the result that is
        expected for its arguments.
        """
        refs, wanted = {}, {}
        for name, (function, args, kwargs, result) in shapes().items():
            task = app.task(function, name=name, keep_result=60, max_attempts=1)
            refs[name], wanted[name] = await task.enqueue(*args, **kwargs), result
        async with running(app):
            assert {name: await ref.result() for name, ref in refs.items()} == wanted

    @pytest.mark.parametrize("timeout", [None, 5])
    async def test_async_task_behind_a_sync_decorator_can_be_stopped(self, app, clock, timeout):  # noqa: ASYNC109
        """An async task that never ends is wrapped in a synchronous decorator, which returns the
        task's coroutine. A worker runs a job of that task. Cancelling the job still stops it, and
        so does the task's timeout.
        """
        started = asyncio.Event()

        @app.task(timeout=timeout, max_attempts=1)
        @sometimes
        async def hang(_):
            started.set()
            await asyncio.Event().wait()

        ref = await hang.enqueue(1)
        async with running(app):
            await started.wait()
            if timeout is None:
                await ref.cancel()
            else:
                await clock.advance(timeout + 1)
            await reaches(ref, state="failed" if timeout else "cancelled")

    async def test_a_payload_written_by_hand_runs(self, app, store):
        """A task takes `day: date`, and a decorator supplies its other argument. A hand-written
        JSON payload that gives `day` as text is put directly on the task's queue. A worker runs the
        job, and the task receives `day` as a `date`.
        """
        days = asyncio.Queue()

        @app.task(name="booking")
        @edits_kwargs
        async def book(day: date, session: Session):
            days.put_nowait(day)

        await store.queue("booking").enqueue({"day": "2026-04-03", "tenant": "north"})
        async with running(app):
            assert await days.get() == DAY


async def stored(function, *args, **kwargs):
    """Enqueue a call and return its payload."""
    async with MemStore() as store:
        await App(store).task(function, name="t").enqueue(*args, **kwargs)
        (job,) = await store.queue("t").jobs()
        return json.loads(job.payload)


@pytest.mark.parametrize(
    ("function", "payload"),
    [
        (logged(plain), {"day": "2026-04-03"}),
        (reads_by_name(plain), {"day": "2026-04-03"}),
        (blocking(awaited), {"day": "2026-04-03"}),
        (threaded(plain), {"day": "2026-04-03"}),
        (functools.lru_cache(plain), {"day": "2026-04-03"}),
        (adds_keyword(last), {"day": "2026-04-03", "*": {"args": ["day"]}}),
        (edits_args(first), {"day": "2026-04-03", "*": {"args": ["day"]}}),
    ],
)
async def test_payload_marks_positional_arguments_if_a_decorator_adds_others(function, payload):
    """A decorated task is enqueued with one positional argument, which the job's payload stores
    under its parameter name, `day`. If the decorator supplies a further argument to the function,
    the payload also records that `day` was passed by position. Otherwise, the payload holds only
    the value of `day`.
    """
    assert await stored(function, DAY) == payload


async def test_wrapper_without_wraps_stores_args_and_kwargs():
    """A task's decorator does not use `functools.wraps`, so only the signature `(*args, **kwargs)`
    is visible. A job's payload stores the call's arguments under the keys `args` and `kwargs`, as
    release 0.2 did.
    """
    assert await stored(without_wraps(counted), 1, number=2) == {
        "args": [1],
        "kwargs": {"number": 2},
    }


@pytest.mark.parametrize(
    "function", [logged(plain), transaction()(plain), adds_keyword(last), adds_first(first)]
)
async def test_wrong_call_of_a_decorated_task_fails_at_enqueue(function):
    """A task's function is wrapped in a decorator. Enqueuing the task with too many arguments, an
    unknown keyword or a value of the wrong type still raises `TypeError`.
    """
    with pytest.raises(TypeError, match=r"too many|multiple values"):
        await stored(function, DAY, 1, 2)
    with pytest.raises(TypeError, match="unexpected keyword argument 'tenant'"):
        await stored(function, DAY, tenant="north")
    with pytest.raises(TypeError, match="day is a str, expected a date"):
        await stored(function, "03/04/2026")


async def test_closure_is_checked_against_its_own_signature():
    """A task is a closure that takes only `*args`, and calls a helper function that has a required
    parameter. The task can be enqueued without arguments, because alkstore checks the call against
    the closure's signature and not the helper's.
    """
    helper = plain

    def run(*days):
        return helper(*days) if days else None

    assert await stored(run) == {}


def test_a_periodic_task_may_get_its_arguments_from_a_decorator():
    """A schedule passes no arguments to a periodic task. A function with a required parameter can
    still be declared with `every=60`, if its decorator supplies that parameter. If a required
    parameter is left unsupplied, the declaration raises `TypeError`.
    """
    app = App("mem:")
    assert app.task(adds_first(first), every=60).name.endswith(".first")
    with pytest.raises(TypeError, match=r"'day'.*without arguments"):
        app.task(adds_keyword(last), every=60)


def test_callables_are_named_after_their_function_or_class():
    """Tasks are declared from various callables, without an explicit name. A `functools.partial`
    gets the name of the function that it wraps, and a callable object gets the name of its class.
    """
    app = App("mem:")
    assert app.task(functools.partial(first, Session())).name == f"{__name__}.first"
    assert app.task(Service()).name == f"{__name__}.Service"
    assert app.task(async_to_sync(awaited)).name == f"{__name__}.awaited"
    for wrong in ("mail", Service):
        with pytest.raises(TypeError, match="takes a function"):
            app.task(wrong)
