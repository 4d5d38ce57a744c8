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


async def test_helpers_match_task_arguments_and_store_results(app, alk_store):
    """`assert_enqueued` matches a task's arguments by name, and `drain` stores its result and
    progress.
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


def test_sync_drain_runs_a_whole_app(alk_sync_store):
    """Given a `SyncStore` and an App, `drain` runs the App's tasks and outbox handlers inside its
    lifespan and middlewares. Synchronous handlers run in the test's own thread.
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


async def test_retries_and_snooze(app, alk_clock):
    """Under `drain`, a task with two attempts first raises `Snooze`, which uses no attempt, and
    then fails twice. `drain` raises the task's error, and the job's status lists both failures.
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


async def test_periodic_tasks(app, alk_clock):
    """`drain` runs each occurrence of a cron task once, whether the test or `drain` moves the
    clock.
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
    """Without a store argument, `assert_enqueued` and `drain` use the App's own store."""
    app = App("mem:")
    double = app.task(lambda n: 2 * n, name="double", keep_result=9)
    ref = double.enqueue_sync(4)
    assert_enqueued(double, {"n": 4})
    drain(app)
    assert 8 == ref.result_sync()
    app.close_sync()


async def test_times_of_a_replaced_job(app, alk_clock):
    """When a job is replaced with `replace=True`, `assert_enqueued` matches the `delay` and
    `expires` that were given in the latest enqueue.
    """
    task = app.task(lambda: None, name="index").using(unique_key=1, replace=True)
    for options in {"delay": 30}, {"delay": 30, "expires": timedelta(minutes=1)}, {}:
        await task.using(**options).enqueue()
        await alk_clock.advance(10)
        await assert_enqueued(task, count=1, **{"delay": 0, "expires": None} | options)
