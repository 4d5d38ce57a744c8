"""`drain`, `assert_enqueued` and the manual clock with tasks."""

import contextlib
import threading
from datetime import UTC, datetime, timedelta
from uuid import UUID, uuid4

import pytest

from alkstore_core.worker import App, Snooze, TaskFailed, current_job
from alkstore_mem.testing import ANYTHING, assert_enqueued, drain


@pytest.fixture
def app(alk_store):
    """An App whose own store must never be opened."""
    app = App("unknown://")
    with app.use_store(alk_store):
        yield app


async def test_a_task_is_found_by_its_arguments_and_drain_stores_its_result(app, alk_store):
    """A task is enqueued with positional arguments. `assert_enqueued` finds its job when given
    those arguments as a dict by parameter name. After `drain` has run the job, `ref.result()` gives
    the task's return value.
    """

    @app.task(keep_result=60)
    async def pair(key: UUID, numbers: tuple[int, int]) -> UUID:
        await current_job().progress(1, str(sum(numbers)))
        return key

    key = uuid4()
    ref = await pair.using(priority=3).enqueue(key, (1, 2))
    await assert_enqueued(pair, {"key": key, "numbers": (1, 2)}, priority=3, headers=None)
    await assert_enqueued(alk_store, pair, {"key": ANYTHING, "numbers": (1, 2)}, count=1)
    with pytest.raises(AssertionError, match=r"no job in task 'test_tasks\.pair'"):
        await assert_enqueued(pair, {"key": uuid4(), "numbers": ANYTHING})
    with pytest.raises(TypeError, match="no parameter 'kye'"):
        await assert_enqueued(pair, {"kye": key}, count=0)
    assert [key] == [each.result for each in await drain(app)]
    assert (key, "3") == (await ref.result(), (await ref.status()).message)
    with pytest.raises(RuntimeError, match="only available"):
        current_job()


def test_sync_drain_runs_an_apps_jobs_with_its_lifespan_and_middleware(alk_sync_store):
    """An App has a lifespan (startup and shutdown code), a middleware, and a task that enqueues an
    outbox message. `drain` runs this App on a `SyncStore`. Between startup and shutdown, it runs
    the task and then the message's handler, each through the middleware.
    """
    log = []

    @contextlib.asynccontextmanager
    async def lifespan(_):
        log.append("up")
        yield
        log.append("down")

    async def middleware(_, call_next):
        log.append("around")
        return await call_next()

    app = App("unknown://", lifespan=lifespan, middlewares=[middleware])
    app.outbox("hooks")(lambda text: log.append((text, threading.current_thread())))

    @app.task
    def second(text: str):
        alk_sync_store.outbox("hooks").enqueue(text)

    @app.task
    async def first():
        await second.enqueue("hi")

    alk_sync_store.queue(first.name).enqueue({})
    assert 1 == len(drain(alk_sync_store, first))
    assert_enqueued(alk_sync_store, second, {"text": "hi"})
    log.clear()
    assert 2 == len(drain(alk_sync_store, app))
    assert ["up", "around", "around", ("hi", threading.current_thread()), "down"] == log


async def test_a_snooze_under_drain_uses_no_attempt(app, alk_clock):
    """A task that is allowed two attempts is run with `drain`. It first raises `Snooze` to postpone
    itself, which does not count as an attempt. It then fails twice before the job is dead, and the
    job's status lists those failures as attempts 1 and 2.
    """
    start = alk_clock.now()

    @app.task(max_attempts=2, keep_result=60)
    def flaky():
        raise Snooze(600) if alk_clock.now() == start else KeyError("broken")

    ref = await flaky.enqueue()
    assert ["released"] == [each.outcome for each in await drain(app)]
    with pytest.raises(KeyError, match="broken"):
        await drain(app, advance=True)
    assert start + 600 == alk_clock.now()
    assert ["dead"] == [h.outcome for h in await drain(app, advance=True, collect_errors=True)]
    assert [1, 2] == [error.attempt for error in (await ref.status()).errors]
    with pytest.raises(TaskFailed, match="broken"):
        await ref.result()


async def test_drain_runs_a_cron_task_once_per_scheduled_time(app, alk_clock):
    """A task is scheduled daily with `cron`. Three days pass on a manual clock, over several calls
    of `drain`. The task runs exactly three times, once for each day's scheduled time.
    """
    start = alk_clock.now()

    @app.task(cron="0 3 * * *", timezone="Europe/Berlin")
    def nightly():
        return current_job().scheduled_at

    await alk_clock.advance(timedelta(days=1))
    handled = [*await drain(app), *await drain(app, advance=True)]
    handled += await drain(app, advance=timedelta(days=2))
    days = [datetime(2023, 11, day, 2, tzinfo=UTC) for day in (15, 16, 17)]
    assert days == [each.result for each in handled]
    assert start + 3 * 86_400 == alk_clock.now()


def test_helpers_default_to_the_apps_store():
    """`assert_enqueued` is given only a task and its arguments, and `drain` only an App. Neither is
    given a store, so both use the store that the App was configured with.
    """
    app = App("mem:")
    double = app.task(lambda n: 2 * n, name="double", keep_result=9)
    ref = double.enqueue_sync(4)
    assert_enqueued(double, {"n": 4})
    drain(app)
    assert 8 == ref.result_sync()
    app.close_sync()


async def test_assert_enqueued_matches_the_latest_times_of_a_replaced_job(app, alk_clock):
    """A task is enqueued three times with the same `unique_key` and `replace=True`, so each call
    replaces the pending job. After each call, `assert_enqueued` finds one job, with the `delay` and
    `expires` of that call.
    """
    task = app.task(lambda: None, name="index").using(unique_key=1, replace=True)
    for options in {"delay": 30}, {"delay": 30, "expires": timedelta(minutes=1)}, {}:
        await task.using(**options).enqueue()
        await alk_clock.advance(10)
        await assert_enqueued(task, count=1, **{"delay": 0, "expires": None} | options)
