"""The targets of the buttons in "Needs attention"."""

from types import SimpleNamespace

import pytest

from alkstore_core.fleet import PeriodicTask
from alkstore_core.fleet._findings import FleetFinding, Subject
from alkstore_core.web._attention import buttons

DEAD, EXPIRED, FINE = (SimpleNamespace(state=each) for each in ("failed", "expired", "succeeded"))
CONSUMER = Subject("stream", "s", consumer="c")
RUN_HELD = "search --queue t@q --state held --run-now"


@pytest.mark.parametrize(
    ("verb", "periodic", "runs", "targets"),
    [
        ("run-now", {"name": "other", "last_run": DEAD}, {}, ["run-schedule?name=n"]),
        ("run-now", {"last_run": DEAD}, {"n": FINE}, ["run-periodic?task=n"]),
        ("run-now", {"last_run": FINE}, {"n": EXPIRED}, ["run-periodic?schedule=n"]),
        ("run-now", {"last_run": DEAD}, {"n": DEAD}, []),
        ("run-now", {}, {}, []),
        ("schedules resume", {"paused": True}, {}, ["resume-schedule?name=n&kind=periodic"]),
        ("schedules resume", {}, {}, ["resume-schedule?name=n"]),
        ("schedules remove", {}, {}, []),
    ],
)
def test_a_button_leaves_a_healthy_namesake_alone(verb, periodic, runs, targets):
    """Of the schedules with one name, a button acts on the one that has the problem."""
    task = PeriodicTask(**{"name": "n", "spec": "@daily", "next_run_at": 0, **periodic})
    found = FleetFinding(
        subject=Subject("schedule", "n"), code="", text="", commands=(f"{verb} n",)
    )
    assert [each.target for each in buttons([task], runs, found)] == targets


@pytest.mark.parametrize(
    ("code", "subject", "command", "target"),
    [
        ("consumer.stopped", CONSUMER, "", "resume-consumer?stream=s&consumer=c"),
        ("consumer.ahead", CONSUMER, "", "pause-consumer?stream=s&consumer=c"),
        ("queue.held", Subject("queue", "t", "t"), RUN_HELD, "state=held&task=t"),
        ("queue.held", Subject("queue", "t@q", "t", "q"), RUN_HELD, "state=held&queue=t%40q"),
    ],
)
def test_a_button_covers_the_subject_of_its_row(code, subject, command, target):
    """That is one consumer, a whole task, or a task in one named queue."""
    found = FleetFinding(subject=subject, code=code, text="", commands=(command,))
    (button,) = buttons([], {}, found)
    assert button.target.endswith(target)
