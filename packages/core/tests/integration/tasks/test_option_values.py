"""The spellings and sizes that task options accept."""

from datetime import UTC, date, datetime, time
from decimal import Decimal
from http import HTTPMethod
from uuid import UUID

import pytest
from task_probes import LONG
from task_rig import url_for

from alkstore_core import App, EnqueueOpts, InvalidArgument, ManualClock
from alkstore_core._store.records import Records, record
from alkstore_core._tasks.definition import signature
from alkstore_core._tasks.schedules.stored import key_of, read_schedules
from alkstore_mem.testing import drain


@pytest.fixture
def url(request):
    """The memory engine."""
    return url_for("mem", request)


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(1_800_000_000)


async def coroutine(_):
    """Stand in for a hook that would never be awaited."""


async def test_options_take_duration_text(store, clock):
    """Time options such as `delay`, `backoff` and `every` accept text like "90s" or "5m", and
    convert it to seconds. The `queue` option is not a duration, so `queue="5m"` selects the queue
    of that name.
    """
    app = App(store, queues=["5m"], timeout="1h")
    task = app.task(lambda: None, name="t", backoff="1m", visibility_timeout="2m", keep_dead="1w")
    call = task.using(queue="5m", delay="90s", expires="1h", timeout="1.5s").bind()
    await call.enqueue()
    assert (await call.schedule("n", every="5m")).every == 300
    jobs = [each.job for each in await drain(app, advance=420)]
    assert [(j.queue, j.run_at - j.created_at, j.backoff_base_s) for j in jobs] == [
        ("t@5m", 90, 60)
    ] * 2


async def test_run_at_in_milliseconds_is_rejected(store, clock):
    """The job would never run. A queue still takes any integer, as the contract requires."""
    app, late = App(store), clock.now() * 1000
    await app.task(lambda: None, name="t").using(run_at=clock.now()).enqueue()
    with pytest.raises(InvalidArgument, match="looks like milliseconds"):
        await app.send("t", run_at=late)
    await store.queue("q").enqueue(1, EnqueueOpts(run_at=late))


@pytest.mark.parametrize("key", [object(), "", " ", True, 1.5, b"a", [1], (), (1, ""), (1, None)])
async def test_unique_key_that_calls_could_share_is_rejected(store, key):
    """`find` and `send` reject it too."""
    task = (app := App(store)).task(lambda: None, name="t")
    for call in task.find, lambda key: app.send("t", unique_key=key):
        with pytest.raises(InvalidArgument, match="unique_key cannot be"):
            await call(key)


def test_lock_that_is_no_id_is_rejected():
    """Two objects for one account would have different names, and so would not take turns."""
    task = App().task(lambda: None, name="t")
    task.using(lock=("account", 7))
    with pytest.raises(InvalidArgument, match="lock cannot be this object"):
        task.using(lock=object())


async def test_unique_key_is_compared_as_text(store):
    """Each kind of id names the same job as its text does, so stored keys stay valid."""
    task = App(store).task(lambda: None, name="t")
    times = date(2027, 1, 1), datetime(2027, 1, 1, tzinfo=UTC), time(9)
    for key in 0, UUID(int=1), Decimal("1.50"), *times, HTTPMethod.GET, ("a", (1, True)):
        assert await task.using(unique_key=key).enqueue() == await task.find(str(key))


@pytest.mark.parametrize("option", ["unique_key", "lock", "group", "delay", "timeout"])
async def test_overlong_call_option_is_rejected(option):
    """A call option such as `unique_key` or `lock` is given a huge string. `Task.using` and
    `App.send` both raise an error that names the option. The message from `using` stays under 250
    characters.
    """
    app = App()
    task = app.task(lambda: None, name="t")
    with pytest.raises((InvalidArgument, TypeError), match=f"^{option} .*'startx") as caught:
        task.using(**{option: LONG})
    assert len(str(caught.value)) < 250
    with pytest.raises(caught.type, match=f"^{option} "):
        await app.send("elsewhere", **{option: LONG})


async def test_longest_lock_group_and_unique_key_work(store):
    """One job has both a lock name and a group key of the greatest allowed length. A second job has
    a unique key of the greatest allowed length. Both jobs run.
    """
    app = App(store)
    task = app.task(lambda: 1, name="t")
    await task.using(lock="l" * 2000, group="é" * 1000).enqueue()
    await task.using(unique_key="k" * 65_536).enqueue()
    assert [each.result for each in await drain(app)] == [1, 1]


async def test_stored_schedule_with_oversized_options_still_fires(store):
    """Release 0.3 could save a schedule with a huge `catch_up` value and unique key, which are now
    rejected. The database holds such a schedule. When it is due, its job is still enqueued and
    runs.
    """
    app, records = App(store), Records(store)
    await app.task(lambda: 1, name="t").bind().schedule("n", every=60)
    (old,) = await read_schedules(records, [key_of("n")])
    state = {**old.state, "catch_up": 10**12, "options": {"unique_key": LONG}}
    await records.replace(old.stored, record(old.key, state)._replace(version=old.stored.version))
    assert [each.result for each in await drain(app, advance=60)] == [1]


async def test_an_overlong_result_fails_the_job(store, monkeypatch):
    """A task with `keep_result` returns a value that is too large to store. The job becomes dead
    with an error that gives the size limit, and the function is not run a second time.
    """
    monkeypatch.setattr(signature, "MAX_RESULT_BYTES", 100)
    app, calls = App(store), []
    await app.task(lambda: calls.append(1) or "é" * 60, name="t", keep_result=60).enqueue()
    await drain(app, advance=600, collect_errors=True)
    (dead,) = await store.queue("t").dead_jobs()
    assert "limit of keep_result is 100" in dead.last_error
    assert calls == [1]


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"retry_on": "OSError"}, "'OSError'"),
        ({"retry_on": (OSError, 5)}, "5"),
        ({"retry_on": int}, "int"),
        ({"retry_on": OSError()}, "OSError"),
        ({"retry_on": coroutine}, "coroutine"),
        ({"max_backoff": -1}, "-1"),
        ({"max_backoff": "1M"}, "max_backoff"),
        ({"around": print}, "print"),
        ({"around": [7]}, "7"),
        ({"around": [coroutine]}, "contextlib"),
        ({"interrupt": "yes"}, "'yes'"),
    ],
)
def test_invalid_task_option_is_rejected(options, text):
    """A task is declared with an invalid option value, such as `retry_on="OSError"` or
    `max_backoff=-1`. `App.task` raises an error whose message points to the mistake.
    """
    with pytest.raises((TypeError, ValueError), match=text):
        App("mem:").task(lambda: None, name="t", **options)


@pytest.mark.parametrize("option", ["around", "on_enqueue"])
@pytest.mark.parametrize("value", [print, "abc", [7], [coroutine]])
def test_app_rejects_invalid_hooks(option, value):
    """`App` raises `TypeError` unless `around` and `on_enqueue` are lists of
    synchronous functions.
    """
    with pytest.raises(TypeError, match=option):
        App("mem:", **{option: value})
