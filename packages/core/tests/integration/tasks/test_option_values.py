"""The spellings and sizes that task options accept."""

import pytest
from task_rig import url_for

from alkstore_core import App, InvalidArgument, InvalidName, ManualClock
from alkstore_core._state.timetable import Timetable
from alkstore_core._store.records import Records, record
from alkstore_core.tasks._definition import signature
from alkstore_core.tasks._schedules.stored import key_of, read_schedules
from alkstore_mem.testing import drain

LONG = "start" + "x" * 10**6 + "end"


@pytest.fixture
def url(request):
    """The memory engine."""
    return url_for("mem", request)


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(1_800_000_000)


@pytest.mark.parametrize(
    ("given", "standard"),
    [
        ("@DAILY", "@daily"),
        ("0 9 ? * monday", "0 9 * * MON"),
        ("0 9 1 January,sept ?", "0 9 1 JAN,SEP *"),
        ("0 9 * * SAT-SUN", "0 9 * * 6,0"),
        ("0 9 * * wed,Friday-Monday", "0 9 * * wed,5,6,0,1"),
        ("0 9 * NOV-FEB MON-SUN/2", "0 9 * 11,12,1,2 1,3,5,0"),
        ("0, 30 9 * * mon, wed ,fri", "0,30 9 * * mon,wed,fri"),
        ("* / 5 9 - 17 * * Monday - Friday", "*/5 9-17 * * MON-FRI"),
        ("0  9 * jan mon-fri,0L", "0  9 * jan mon-fri,0L"),
    ],
)
def test_cron_spellings(given, standard):
    """They are stored as release 0.3 can read them, and text that it accepted does not change."""
    assert Timetable(given, "europe/berlin", 1).spec == f"{standard} (Europe/Berlin)"


@pytest.mark.parametrize(
    "cron", ["? 9 * * *", "0 9 * * mondays", "0 9 * * SAT-SUN/0", "0 5-2 * * *", "0 9 * mon, wed"]
)
def test_unclear_cron_is_refused(cron):
    """The error quotes what the user wrote."""
    with pytest.raises(ValueError, match="invalid cron expression") as caught:
        Timetable(cron, "UTC", 1)
    assert repr(cron) in str(caught.value)


async def test_options_take_duration_text(store, clock):
    """A name that looks like a duration stays a name."""
    app = App(store, queues=["5m"], timeout="1h")
    task = app.task(lambda: None, name="t", backoff="1m", visibility_timeout="2m", keep_dead="1w")
    call = task.using(queue="5m", delay="90s", expires="1h", timeout="1.5s").bind()
    await call.enqueue()
    assert (await call.schedule("n", every="5m")).every == 300
    jobs = [each.job for each in await drain(app, advance=420)]
    assert [(j.queue, j.run_at - j.created_at, j.backoff_base_s) for j in jobs] == [
        ("t@5m", 90, 60)
    ] * 2


async def test_run_at_in_milliseconds_is_logged(store, clock, caplog):
    """The job is still enqueued."""
    task = App(store).task(lambda: None, name="takes milliseconds")
    await task.using(run_at=clock.now()).enqueue()
    assert not caplog.records
    await task.using(run_at=clock.now() * 1000).enqueue()
    assert "run_at is thousands of years away" in caplog.text


@pytest.mark.parametrize("option", ["unique_key", "lock", "group", "delay", "timeout"])
async def test_long_call_options(option):
    """The error names the option and quotes only the start, before the store is opened."""
    app = App()
    task = app.task(lambda: None, name="t")
    with pytest.raises((InvalidArgument, TypeError), match=f"^{option} .*'startx") as caught:
        task.using(**{option: LONG})
    assert len(str(caught.value)) < 250
    with pytest.raises(caught.type, match=f"^{option} "):
        await app.send("elsewhere", **{option: LONG})


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"cron": "0," * 10**6 + "0 * * * *"}, "cron '0,0,.* limit is 1,000"),
        ({"cron": "@daily", "timezone": LONG}, "time zone 'startx"),
        ({"every": LONG}, "every .*'startx"),
        ({"every": 1, "catch_up": 10**12}, "catch_up must be at most 1,000,000"),
    ],
    ids=["cron", "timezone", "every", "catch_up"],
)
async def test_long_schedule_options(options, text):
    """A decorator and `schedule` refuse the same values."""
    with pytest.raises(ValueError, match=text) as declared:
        App().task(lambda: None, name="t", **options)
    with pytest.raises(ValueError, match=text) as saved:
        await App().task(lambda: None, name="t").bind().schedule("n", **options)
    assert max(len(str(declared.value)), len(str(saved.value))) < 250


async def test_schedules_that_cannot_work():
    """They are refused before the store is opened."""
    task = App().task(lambda text: text, name="t")
    with pytest.raises(InvalidArgument, match=r"arguments are 2,000,0.. bytes .* 1,048,576"):
        await task.bind(LONG * 2).schedule("n", every=1)
    with pytest.raises(InvalidName, match=r"'startx+\.\.\. is"):
        await task.bind("").schedule(LONG)
    with pytest.raises(InvalidArgument, match="overlap=False and unique_until"):
        await task.using(unique_until="started").bind("").schedule("n", every=1, overlap=False)
    with pytest.raises(ValueError, match="overlap=False has no effect"):
        App().task(lambda: None, name="t", overlap=False)


async def test_values_at_the_limits_work(store):
    """A lock and a group of the greatest length fit into one job's headers."""
    app = App(store)
    task = app.task(lambda: 1, name="t")
    await task.using(lock="l" * 2000, group="é" * 1000).enqueue()
    await task.using(unique_key="k" * 65_536).enqueue()
    assert [each.result for each in await drain(app)] == [1, 1]


async def test_a_stored_schedule_is_not_held_to_the_limits(store):
    """Release 0.3 could save one that exceeds them."""
    app, records = App(store), Records(store)
    await app.task(lambda: 1, name="t").bind().schedule("n", every=60)
    (old,) = await read_schedules(records, [key_of("n")])
    state = {**old.state, "catch_up": 10**12, "options": {"unique_key": LONG}}
    await records.replace(old.stored, record(old.key, state)._replace(version=old.stored.version))
    assert [each.result for each in await drain(app, advance=60)] == [1]


async def test_an_overlong_result_fails_the_job(store, monkeypatch):
    """The limit counts bytes, and the function does not run again."""
    monkeypatch.setattr(signature, "MAX_RESULT_BYTES", 100)
    app, calls = App(store), []
    await app.task(lambda: calls.append(1) or "é" * 60, name="t", keep_result=60).enqueue()
    await drain(app, advance=600, collect_errors=True)
    (dead,) = await store.queue("t").dead_jobs()
    assert "limit of keep_result is 100" in dead.last_error
    assert calls == [1]
