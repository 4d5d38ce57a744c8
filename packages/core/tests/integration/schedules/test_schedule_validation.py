"""The cron spellings that schedules accept, and the errors for invalid schedule options."""

import pytest
from task_probes import LONG

from alkstore_core import App, InvalidArgument, InvalidName, validate_cron
from alkstore_core._state.timetable import Timetable


@pytest.mark.parametrize(
    ("given", "standard"),
    [
        ("@DAILY", "@daily"),
        ("0 9 ? * monday", "0 9 * * MON"),
        ("0 9 1 January,sept ?", "0 9 1 JAN,SEP *"),
        ("0 9 * * SAT-SUN", "0 9 * * 6,0"),
        ("0 9 * 9-FEB 5-0", "0 9 * 9,10,11,12,1,2 5,6,0"),
        ("0 9 * * MON-MON,0-0", "0 9 * * MON-MON,0-0"),
        ("0 9 * * wed,Friday-Monday", "0 9 * * wed,5,6,0,1"),
        ("0 9 * NOV-FEB MON-SUN/2", "0 9 * 11,12,1,2 1,3,5,0"),
        ("0, 30 9 * * mon, wed ,fri", "0,30 9 * * mon,wed,fri"),
        ("* / 5 9 - 17 * * Monday - Friday", "*/5 9-17 * * MON-FRI"),
        ("0  9 * jan mon-fri,0L", "0  9 * jan mon-fri,0L"),
    ],
)
def test_cron_spellings_are_normalized(given, standard):
    """Alternative cron spellings, such as "monday", `?` or "SAT-SUN", are rewritten to a standard
    form that release 0.3 can read too. An expression that 0.3 already accepted stays as it is.
    """
    assert Timetable(given, "europe/berlin", 1).spec == f"{standard} (Europe/Berlin)"


@pytest.mark.parametrize(
    "cron", ["? 9 * * *", "0 9 * * mondays", "0 9 * * SAT-SUN/0", "0 5-2 * * *", "0 9 * mon, wed"]
)
def test_invalid_cron_expression_is_rejected(cron):
    """An invalid or ambiguous cron expression raises a `ValueError` that quotes it."""
    with pytest.raises(ValueError, match="invalid cron expression") as caught:
        Timetable(cron, "UTC", 1)
    assert repr(cron) in str(caught.value)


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
async def test_oversized_schedule_option_is_rejected(options, text):
    """`App.task` and `schedule` reject an oversized `cron`, `timezone`, `every` or `catch_up` with
    a short error.
    """
    with pytest.raises(ValueError, match=text) as declared:
        App().task(lambda: None, name="t", **options)
    with pytest.raises(ValueError, match=text) as saved:
        await App().task(lambda: None, name="t").bind().schedule("n", **options)
    assert max(len(str(declared.value)), len(str(saved.value))) < 250


async def test_oversized_or_contradictory_schedule_is_rejected():
    """Saving a schedule raises an error if its arguments exceed 1 MiB or its name is too long. Two
    misuses of `overlap=False` are rejected too: combining it with `unique_until`, and setting it on
    a task that has no schedule.
    """
    task = App().task(lambda text: text, name="t")
    with pytest.raises(InvalidArgument, match=r"arguments are 2,000,0.. bytes .* 1,048,576"):
        await task.bind(LONG * 2).schedule("n", every=1)
    with pytest.raises(InvalidName, match=r"'startx+\.\.\. is"):
        await task.bind("").schedule(LONG)
    with pytest.raises(InvalidArgument, match="overlap=False and unique_until"):
        await task.using(unique_until="started").bind("").schedule("n", every=1, overlap=False)
    with pytest.raises(ValueError, match="overlap=False has no effect"):
        App().task(lambda: None, name="t", overlap=False)


@pytest.mark.parametrize(
    ("name", "using", "times", "error", "text"),
    [
        ("n", {}, {}, ValueError, "'n' has no run times"),
        ("n", {}, {"cron": "61 * * * *"}, ValueError, r"'n': invalid cron expression '61 \*"),
        ("n", {}, {"cron": "@daily", "timezone": "Mars"}, ValueError, "time zone 'Mars'"),
        ("n", {}, {"cron": "@daily", "every": 5}, ValueError, "mutually exclusive"),
        ("n", {}, {"every": -5}, ValueError, "every .*-5"),
        ("n", {}, {"every": 5, "catch_up": -1}, ValueError, "catch_up .* -1"),
        ("n", {"run_at": 5}, {"every": 5}, InvalidArgument, "run_at=5"),
        ("n", {"priority": "high"}, {"every": 5}, InvalidArgument, "priority"),
        (" ", {}, {"every": 5}, InvalidName, "' '"),
    ],
)
async def test_schedule_rejects_invalid_names_times_and_options(name, using, times, error, text):
    """`schedule` is given an invalid value, such as a blank name, an unknown time zone or a
    negative interval. It raises an error that names the problem.
    """
    call = App().task(name="t")(lambda: None).using(**using).bind()
    with pytest.raises(error, match=text):
        await call.schedule(name, **times)


@pytest.mark.parametrize(
    ("cron", "zone"),
    [
        *((cron, "UTC") for cron in ("", None, "61 * * * *", "0 0 30 2 *", "* * * * * *")),
        pytest.param("0," * 500 + "0 * * * *", "UTC", id="long"),
        ("@daily", "Europe"),
    ],
)
def test_validate_cron_follows_the_rules_of_schedules(cron, zone):
    """`validate_cron` accepts a schedule's spellings, and raises ValueError for anything else."""
    validate_cron("0 9 ? * monday", "europe/berlin")
    with pytest.raises(ValueError, match=r"cron|time zone"):
        validate_cron(cron, zone)
