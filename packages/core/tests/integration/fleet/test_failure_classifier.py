"""The classifier of failing work, with tables of facts and no store."""

import random

import pytest
from attrs import evolve

from alkstore_core._state.statistics.history import Totals
from alkstore_core._state.statistics.setbacks import Deaths, Failures
from alkstore_core.fleet._checks.failure_facts import Facts, total_of
from alkstore_core.fleet._checks.failure_rules import classify

END = 600_000
NOW = END - 1
"""The last second of a minute. Each list of minutes ends with that one."""

IDLE, GOOD, BAD, DEAD = [(0, 0)], [(20, 0)], [(0, 20)], [(0, 20, 20)]
"""A minute's successes, failures and deaths."""


def history(minutes):
    """Return the counts of consecutive minutes by time."""
    rows = enumerate(minutes, -len(minutes))
    return {END + 60 * n: Totals(*row, started=sum(row[:2])) for n, row in rows if any(row)}


def report(minutes, **changes):
    """Return what a worker with these counts reports, if each minute ends with its failures."""
    counts = history(minutes)
    failed = [at for at, each in counts.items() if each.failed]
    succeeded = [at for at, each in counts.items() if each.succeeded and at <= failed[-1]]
    since = next((at for at in failed if at > max(succeeded, default=0)), failed[-1] + 59)
    found = Failures(
        name="t",
        since=since,
        at=failed[-1] + 59,
        successes=sum(each.succeeded for at, each in counts.items() if at > failed[-1]),
        is_final=False,
        is_expected=False,
        pattern="",
        pattern_count=1,
        example="",
        jobs=5,
        minutes=[(at, e.succeeded, e.failed, e.dead, e.started) for at, e in counts.items()][-15:],
    )
    return evolve(found, **changes)


POLLS, FINAL = {"is_expected": True}, {"is_final": True}
FEW, MANY = {"retrying": 99}, {"retrying": 100}
MIXED = {"successes_between": 9}
BATCH = BAD * 10 + GOOD + IDLE * 30

FAILING = {
    "errors that last": (BAD * 6, {}, FEW, ("errors", True)),
    "errors that have just begun": (BAD * 5, {}, FEW, ("errors", False)),
    "a flaky service": ([(20, 20)] * 9, {}, FEW, None),
    "no report": (BAD * 9, None, MANY, ("unknown", False)),
    "an outdated report": (BAD * 9, {"at": NOW - 200}, FEW, ("unknown", False)),
    "deaths without a report": (DEAD * 9, None, {}, ("deaths", True)),
    "past deaths without a report": (DEAD * 9 + IDLE * 15, None, {}, None),
    "deaths of polls": (DEAD * 9, POLLS | FINAL, {}, ("deaths", True)),
    "deaths, then a success": (DEAD * 9 + [(1, 0)], FINAL, {}, None),
    "recovered": (BAD * 9, {"successes": 5}, FEW, None),
    "the jobs are gone": (BAD * 9, {}, {}, None),
    "the retry is due": (BAD * 9, {}, {"due": 1}, ("errors", True)),
    "an outage": (GOOD + BAD * 6, POLLS, MANY, ("outage", True)),
    "an outage whose retries are due": (GOOD + BAD * 6, POLLS, {"due": 100}, ("outage", True)),
    "an outage of hours": (GOOD + BAD * 300, POLLS, MANY, ("outage", True)),
    "an outage and a restart": (GOOD + BAD * 9, POLLS | {"since": NOW}, MANY, ("outage", True)),
    "a second outage": (GOOD * 20 + BATCH + BAD * 6, POLLS, MANY, ("outage", True)),
    "an outage that ends": (GOOD + BAD * 9, POLLS | {"successes": 1}, MANY, ("expected", False)),
    "a quiet time before it": (
        GOOD + IDLE * 9 + BAD,
        POLLS | {"since": 0},
        MANY,
        ("expected", False),
    ),
    "a short outage": (GOOD + BAD * 5, POLLS, MANY, ("expected", False)),
    "an outage with few jobs": (GOOD + BAD * 9, POLLS, FEW, ("expected", False)),
    "polls that first start": ([(4, 0)] + BAD * 9, POLLS, MANY, ("expected", False)),
    "an outage in the first minute": ([(9, 99)] + BAD * 9, POLLS, MANY, ("outage", True)),
    "some polls end at once": ([(9, 99)] + BAD * 9, POLLS | MIXED, MANY, ("expected", False)),
    "yesterday's polls are cut off": (
        BATCH + IDLE * 1400 + BAD * 60,
        POLLS,
        MANY,
        ("expected", False),
    ),
    "a day of polls, then none ends": (
        (BAD * 9 + GOOD) * 147 + BAD * 30,
        POLLS,
        MANY,
        ("outage", True),
    ),
    "polls that keep ending": ([(5, 99)] * 20, POLLS, MANY, ("expected", False)),
    "polls that end elsewhere": ([(5, 99)] * 20, POLLS | {"since": 0}, MANY, ("expected", False)),
    "polls that take as long as before": (BATCH + BAD * 19, POLLS, MANY, ("expected", False)),
    "polls that take far longer": (BATCH + BAD * 21, POLLS, MANY, ("outage", True)),
}


@pytest.mark.parametrize(("minutes", "reported", "jobs", "expected"), FAILING.values(), ids=FAILING)
def test_failing_attempts(minutes, reported, jobs, expected):
    """Each row gives the cause, and whether it is a warning."""
    reports = [] if reported is None else [report(minutes, **reported)]
    facts = Facts(now=NOW, max_age=300, history=history(minutes), reports=reports, **jobs)
    found = classify(facts).failing
    assert (found and (found.cause, found.is_warning)) == expected


def test_one_crash_does_not_turn_polls_into_errors():
    """The supervisor's report is the latest, and has the commonest error."""
    crash = report(BAD, process="supervisor", pattern="crash", pattern_count=9)
    reports = [crash, report(BAD * 9, **POLLS)]
    facts = Facts(now=NOW, max_age=300, history=history(BAD * 9), reports=reports, **FEW)
    assert classify(facts).failing.cause == "expected"


ONE = [(100, 1, 1)]

DYING = {
    "one tenant of a hundred": (ONE * 6, {}, 6),
    "not yet for max_age": (ONE * 5, {}, None),
    "a longer max_age": (ONE * 9, {"max_age": 600}, None),
    "one job in a thousand": ([(999, 1, 1)] * 60, {}, None),
    "after a busier time": ([(9999, 0)] + ONE * 6, {}, 6),
    "for longer than the history": (ONE * 200, {}, 120),
    "too few": (ONE * 4, {"max_age": 1}, None),
    "far apart": ((GOOD * 5 + ONE) * 9, {}, None),
    "far apart, but half of the jobs": (([(1, 1, 1)] + IDLE * 9) * 5, {}, 5),
    "far apart, of an unknown share": (([(1, 1, 1)] + IDLE * 9) * 5, {"history": {}}, None),
    "a burst and one more": ([(99, 20, 20)] * 2 + GOOD * 3 + ONE, {}, None),
    "just ended": (ONE * 9 + GOOD * 4, {}, 9),
    "ended": ([(9, 9, 9)] * 9 + GOOD * 5, {}, None),
    "redriven": (ONE * 9, {"dead": 0}, None),
    "already a warning": (DEAD * 9, {}, None),
}


@pytest.mark.parametrize(("minutes", "changes", "expected"), DYING.values(), ids=DYING)
def test_steady_deaths(minutes, changes, expected):
    """Each row gives the deaths that are reported. Two workers share them."""
    times = [(at, at, each.dead) for at, each in history(minutes).items() if each.dead]
    deaths = [Deaths(name="t", times=times[n::2], example="") for n in range(2)]
    facts = Facts(now=NOW, max_age=300, history=history(minutes), deaths=deaths)
    found = classify(evolve(facts, **changes)).dying
    assert (found and found.jobs) == expected


def bad_workers(workers, stopped=(), max_age=300, **changes):
    """Return whether each bad worker is a warning. The first letter of its name is its host."""
    parts = [history(each) for each in workers.values()]
    total = {at: total_of(p[at] for p in parts if at in p) for at in set().union(*parts)}
    reports = [
        report(minutes, process=name, host=name[0], serial=int(name[1:] or 0), **changes)
        for name, minutes in workers.items()
        if any(row[1] for row in minutes)
    ]
    live = workers.keys() - stopped
    facts = Facts(now=NOW, max_age=max_age, history=total, reports=reports, live=live)
    return {each.report.process: each.is_warning for each in classify(facts).bad_workers}


OTHER = {"z": GOOD * 40}

WORKERS = {
    "one bad worker": ({"a": BAD * 6} | OTHER, {}, {"a": True}),
    "two": ({"a": BAD * 40, "b": BAD * 6} | OTHER, {}, {"a": True, "b": True}),
    "old code fails some jobs": ({"a": [(12, 8)] * 7} | OTHER, {}, {"a": True}),
    "beside a flaky service": ({"a": BAD * 6, "z": [(16, 4)] * 9}, {}, {"a": True}),
    "little worse than the others": ({"a": [(700, 300)] * 9, "z": [(800, 200)] * 9}, {}, {}),
    "a rolling deploy": ({"a": BAD * 4} | OTHER, {}, {"a": False}),
    "too early to tell": ({"a": BAD * 2} | OTHER, {}, {}),
    "stopped": ({"a": BAD * 6} | OTHER, {"stopped": ["a"]}, {}),
    "the others have stopped": ({"a": BAD * 6} | OTHER, {"stopped": ["z"]}, {}),
    "the others no longer run it": ({"a": BAD * 9, "z": GOOD * 5 + IDLE * 4}, {}, {}),
    "recovered": ({"a": BAD * 9 + GOOD} | OTHER, {}, {}),
    "long ago": ({"a": BAD * 9 + IDLE * 15} | OTHER, {}, {}),
    "an outage": ({"a": BAD * 9, "b": BAD * 9, "z": GOOD + IDLE * 8}, {}, {}),
    "an outage has just begun": ({"a": BAD * 3, "z": GOOD + IDLE * 2}, {}, {}),
    "a lucky start of a minute": ({"a": BAD * 9 + GOOD} | OTHER, {"successes": 4}, {"a": True}),
    "an outage has just ended": ({"a": BAD * 9, "z": GOOD}, {}, {}),
    "only its own successes": ({"a": [(10, 10)] * 9, "z": IDLE}, {}, {}),
    "bad luck": ({"a": [(0, 1)] * 7, "z": [(1, 0)] * 7}, {}, {}),
    "the same few jobs": ({"a": BAD * 9} | OTHER, {"jobs": 4}, {}),
    "polls": ({"a": BAD * 9} | OTHER, POLLS, {"a": False}),
    "deaths of failed steps": ({"a": DEAD * 9} | OTHER, POLLS, {"a": True}),
    "a long max_age": (
        {"a": [(2, 18)] * 40} | OTHER,
        {"max_age": 1800, "began": NOW - 2400},
        {"a": True},
    ),
    "earlier stray failures": ({"a": GOOD * 20 + BAD * 4} | OTHER, {"began": 1}, {"a": False}),
    "deliberate": ({"a": BAD * 9} | OTHER, {"is_deliberate": True}, {"a": False}),
    "restarted": (
        {"a": BAD * 3 + IDLE * 3, "a2": BAD * 3} | OTHER,
        {"stopped": ["a"]},
        {"a2": True},
    ),
    "two hosts": (
        {"a": BAD * 3 + IDLE * 3, "b": BAD * 3} | OTHER,
        {"stopped": ["a"]},
        {"b": False},
    ),
    "two deploys": ({"a": BAD * 3 + IDLE * 9, "a2": BAD} | OTHER, {"stopped": ["a"]}, {}),
}


@pytest.mark.parametrize(("workers", "changes", "expected"), WORKERS.values(), ids=WORKERS)
def test_bad_workers(workers, changes, expected):
    """Each row gives the workers that are named."""
    assert bad_workers(workers, **changes) == expected


@pytest.mark.parametrize(
    ("counts", "changes", "idle", "step", "is_named"),
    [
        ((0, 4), {}, 0, 1, True),
        ((0, 4), {}, 1, 1, False),
        ((0, 4), {"supervisor": None}, 0, 1, False),
        ((0, 4), {}, 0, 2, False),
        ((4, 4), {}, 0, 1, False),
    ],
)
def test_processes_that_are_soon_replaced(counts, changes, idle, step, is_named):
    """They are named together if they have one supervisor, and none in between has succeeded."""
    short = {f"a{n * step}": [counts] + IDLE * (n + idle) for n in range(7)}
    found = bad_workers(short | OTHER, stopped=short, **{"supervisor": 7, "jobs": 4} | changes)
    assert [*found.values()] == [True] * is_named


@pytest.mark.parametrize("share", [0.05, 0.2, 0.3, 0.6])
@pytest.mark.parametrize(("count", "rate"), [(2, 3), (40, 1), (8, 30)])
def test_a_flaky_service_is_never_blamed_on_a_worker(share, count, rate):
    """Every attempt fails with the same probability, on few or many workers."""
    rng = random.Random(0)

    def minute():
        failed = sum(rng.random() < share for _ in range(rate))
        return rate - failed, failed

    for _ in range(20):
        assert bad_workers({str(n): [minute() for _ in range(15)] for n in range(count)}) == {}
