"""An object whose `__call__` passes its arguments to a method is called as Python would call it."""

import functools
from datetime import date

import pytest

from alkstore_core import App
from alkstore_mem.testing import drain

pytestmark = pytest.mark.parametrize("url", ["mem"], indirect=True)

DAY = date(2026, 4, 3)


class _Base:
    def __init__(self):
        self.seen = []

    def __call__(self, *args, **kwargs):
        return self.run(*args, **kwargs)


def _with_session(function):
    return functools.wraps(function)(lambda *a, **k: function(*a, session=object(), **k))


def _run(self, user: int, when: date | tuple[int, int], session=None):
    self.seen.append((user, when))


async def _run_async(self, user: int, when: date | tuple[int, int]):
    self.seen.append((user, when))


@pytest.mark.parametrize(
    "members",
    [
        {"run": _run},
        {"run": _run_async},
        {"run": _with_session(_run)},
        {"run": functools.lru_cache(maxsize=0)(_run)},
        {"__call__": _with_session(_run)},
    ],
    ids=["plain", "async", "decorated", "descriptor", "decorated call"],
)
async def test_a_job_gets_the_arguments_of_a_direct_call(store, members):
    """Positional and named arguments reach the method with their annotated types."""
    app, kind = App(store), type("Welcome", (_Base,), members)
    task = app.task(instance := kind(), name="welcome")
    for call in task.bind(1, DAY), task.bind(2, when=(9, 5)), task.bind(user=3, when=DAY):
        await app.enqueue_many([call])
        await drain(app)
    assert instance.seen == [(1, DAY), (2, (9, 5)), (3, DAY)]


async def test_a_call_that_does_not_reach_the_method_is_accepted(store):
    """An object calls its method only at times, so the method's parameters reject no call."""

    class Tidy(_Base):
        run = _run

        def __call__(self, *args):
            return self.run(*args) if args else self.seen.append("all")

    app = App(store)
    await app.task(tidy := Tidy(), name="tidy", cron="@yearly").enqueue()
    await drain(app)
    assert tidy.seen == ["all"]


async def test_a_call_that_earlier_releases_accepted_is_stored_as_before(store):
    """A method with only optional parameters keeps its task's default name and its payload."""

    class Report(_Base):
        def run(self, user: int = 0): ...

    await App(store).task(Report()).enqueue(1)
    claimed = await store.queue(f"{__name__}.run").claim_one("worker")
    assert claimed.job.payload == b'{"args":[1]}'


async def test_a_decorator_class_stores_arguments_under_their_own_names(store):
    """An object wraps a plain function, which gets no `self` even if `__call__` is decorated."""

    class Timed:
        def __init__(self, function):
            functools.update_wrapper(self, function)

        @_with_session
        def __call__(self, *args, **kwargs):
            return self.__wrapped__(*args, **kwargs)

    def remind(user: int, when: date, session=None): ...

    await App(store).task(Timed(remind), name="remind").enqueue(1, DAY)
    claimed = await store.queue("remind").claim_one("worker")
    assert claimed.job.payload == b'{"user":1,"when":"2026-04-03"}'
