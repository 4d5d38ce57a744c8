"""`doctor --ignore`, and the findings that `status` and `top` have room for."""

import json

import pytest
from cli_invocation import run

from alkstore_core.cli._commands import doctor
from alkstore_core.cli._commands.doctor_checks import Result
from alkstore_core.cli._render.findings import SHOWN, attention_section
from alkstore_core.cli._render.output import show
from alkstore_core.fleet._findings import FleetFinding, Subject

FOUND = [
    FleetFinding(text=text, code=code, subject=subject, count=count)
    for text, code, subject, count in (
        ("own", "queue.waiting", Subject("queue", "news", "news"), 5),
        ("routed", "queue.waiting", Subject("queue", "news@mail", "news", "mail"), 5),
        ("colons", "queue.waiting", Subject("queue", "eu:a:b"), 5),
        ("celery", "queue.dying", Subject("queue", "celery", "news", "celery"), 5),
        ("audit", "consumer.failing", Subject("stream", "s:1", consumer="audit"), 5),
        ("bill", "consumer.failing", Subject("stream", "s:1", consumer="bill"), 5),
        ("host", "worker.failing", Subject("worker", "web-2"), 5),
        ("one", "schedule.late", Subject("schedule", "nightly"), 1),
        ("several", "schedule.late", Subject("schedule", "nightly"), 2),
        ("engine", "rowstore.full", Subject("database", "database"), 1),
    )
]


@pytest.fixture
def examine(monkeypatch):
    """A function that runs `doctor --strict` on the findings above, and ignores some."""

    async def results(*_):
        own = [Result("notify", "ok", ""), Result("clock", "warning", "skew")]
        return own + [Result(each.code, each.severity, each.text, each) for each in FOUND]

    def invoke(ignored, *more):
        options = [f"--ignore={each}" for each in ignored.split(" ")]
        return run("doctor", "--strict", "--url=mem://", *options, *more)

    monkeypatch.setattr(doctor, "_examine", results)
    return invoke


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("queue.waiting", "own routed colons"),
        ("queue.waiting:news", "own routed"),
        ("queue.waiting:news@mail", "routed"),
        ("queue.waiting:mail", "routed"),
        ("queue.waiting:eu:a:b", "colons"),
        ("queue.dying:news worker.failing:web-2", "celery host"),
        ("consumer.failing:s:1", "audit bill"),
        ("consumer.failing:s:1:bill", "bill"),
        ("schedule.late:nightly", "one"),
        ("clock rowstore.full", "skew engine"),
        ("notify queue.held:news", ""),
    ],
)
def test_ignore_covers_only_what_it_names(examine, options, expected):
    """Ignored findings keep their severity in JSON, and the other warnings still fail."""
    result = examine(options, "--json")
    ignored = [each for each in json.loads(result.stdout)["findings"] if each.get("ignored")]
    assert [each["message"] for each in ignored] == expected.split()
    assert all(each["severity"] == "warning" for each in ignored)
    assert (result.exit_code, result.stderr) == (1, "")


def test_ignored_findings_pass_and_stay_visible(examine):
    """With every warning ignored, `--strict` succeeds and still lists them."""
    result = examine(" ".join(["clock", *(each.code for each in FOUND)]))
    assert result.exit_code == 0
    assert "ignored  worker.failing: host" in result.stdout.splitlines()


@pytest.mark.parametrize(
    ("option", "status", "message"),
    [
        ("queue.wating:news", 1, "did you mean 'queue.waiting'?"),
        ("xyz", 1, "'xyz' is not a built-in code"),
        ("worker.failing:web", 1, "the subjects now are 'web-2'"),
        ("clock:web", 1, "no clock finding"),
        ("queue.waiting:", 2, "expected CODE or CODE:SUBJECT"),
        ("", 2, "expected CODE or CODE:SUBJECT"),
        ("open", 2, "cannot be ignored"),
    ],
)
def test_a_mistyped_option_is_reported(examine, option, status, message):
    """It ignores nothing, and standard error says why."""
    result = examine(option)
    assert (result.exit_code, "ignored" in result.stdout) == (status, False)
    assert message in result.stderr


def test_information_does_not_displace_a_warning(capsys):
    """A warning is listed in `status` and `top`, however much information outweighs it."""
    dead = FleetFinding(text="", code="queue.dead", subject=Subject("queue", "q"), severity="info")
    with doctor.doctor.make_context("doctor", ["--url=mem://"]):
        show(*attention_section([*[dead] * SHOWN, FOUND[0]]))
    assert capsys.readouterr().out.splitlines()[SHOWN] == "warning  queue.waiting: own"
