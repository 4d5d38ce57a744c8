"""The production example's alert rules, run by promtool on the series of a real scrape."""

import asyncio
import json
import os
import re
import shutil
import subprocess
import textwrap

import pytest
from click.testing import CliRunner
from prometheus_client import CollectorRegistry
from walks import fences

from alkstore_core import StopToken
from alkstore_core.cli._root import root
from alkstore_core.prometheus import WorkerMetrics, metrics_text
from alkstore_core.support.shards import in_shard
from alkstore_core.worker import App
from alkstore_mem import MemStore
from wheelhouse import ROOT

GIVEN = "ALKSTORE_TEST_PROMTOOL"
FILE = ROOT / "docs/examples/production/alerts.yml"
RULES = FILE.read_text(encoding="utf-8")
BY_NAME = dict(rule.split("\n", 1) for rule in RULES.split("- alert: ")[1:])

JOB = {"shard": "eu", "queue": "charge"}
QUEUE = {**JOB, "kind": "queue"}
BLOCKED = {**JOB, "behind": "group"}
HELD = {"shard": "eu", "queue": "order"}
PERIODIC = {"shard": "eu", "task": "nightly", "kind": "periodic"}
SCHEDULED = {"shard": "eu", "task": "charge", "kind": "task_schedule"}
SCHEDULE = {"shard": "eu", "schedule": "hourly"}
CONSUMER = {"shard": "eu", "stream": "orders", "consumer": "billing"}
DEAD, LOST = ({**QUEUE, "outcome": outcome} for outcome in ("dead", "lost"))
HANDLED, NEXT_RUN = "alkstore_jobs_handled_total", "alkstore_task_next_run_timestamp_seconds"
ON_TIME = "60+60x30"
FINDINGS = "alkstore_findings"
WARNING = {"shard": "eu", "code": "queue.held", "severity": "warning", "kind": "queue"}
WARNING["subject"] = "order"
STALLED = ["job.slow", "job.snoozing", "job.unread", "consumer.stuck"]
STALLED += ["schedule.blocked", "schedule.paused"]

# The alert and its labels, a series, and its values for 30 minutes if it fires and if it does not.
# fmt: off
CASES = [
    ("AlkstoreDown", {"job": "alkstore"}, "up", {"job": "alkstore"}, "1x25 0x4", "1x29 0"),
    ("AlkstoreDown", {"shard": "eu"}, "alkstore_database_up", {"shard": "eu"}, "0x30", "1x30"),
    ("AlkstoreMissing", {"job": "alkstore"}, "up", {"job": "alkstore"}, "1x25 stale", "1x29 stale"),
    ("AlkstoreFinding", WARNING, FINDINGS, WARNING, "_x27 1x3", "_x29 1x1"),
    ("AlkstoreFinding", WARNING, FINDINGS, WARNING, "1+1x30", "5x28 stale"),
    ("JobsWaiting", JOB, "alkstore_queue_oldest_ready_age_seconds", QUEUE, "0+60x30", "20x30"),
    ("JobsBlocked", BLOCKED, "alkstore_queue_oldest_blocked_age_seconds", BLOCKED,
     "0+60x30", "0+60x25 stale"),
    ("JobsHeld", HELD, "alkstore_queue_held_jobs", HELD, "_x30 1", "3x25 stale"),
    ("JobDied", JOB, "alkstore_queue_recent_deaths", QUEUE, "_x30 1", "1x14 0x15"),
    ("JobDied", JOB, HANDLED, DEAD, "0x25 1x4", "0x5 1x24"),
    ("ClaimLost", JOB, HANDLED, LOST, "0x25 1x4", "0x5 1x24"),
    # A new series fires, but an old one after failed scrapes does not.
    ("ClaimLost", JOB, HANDLED, LOST, "_x28 1x2", "1x5 stale _x12 1x11"),
    ("TaskScheduleLate", PERIODIC, NEXT_RUN, PERIODIC, "600x30", ON_TIME),
    ("TaskScheduleLate", SCHEDULED, NEXT_RUN, SCHEDULED, "600x30", "600x25 stale"),
    ("QueueScheduleLate", SCHEDULE, "alkstore_schedule_next_fire_timestamp_seconds", SCHEDULE,
     "600x30", ON_TIME),
    ("ConsumerBlocked", CONSUMER, "alkstore_consumer_state", {**CONSUMER, "state": "stopped"},
     "0x20 1x9", "0x27 1x2"),
    ("ConsumerBehind", CONSUMER, "alkstore_consumer_lag_events", CONSUMER, "0+500x30", "50x30"),
]
# fmt: on


def series(name, labels):
    """Write a series as the text format does."""
    return name + "{" + ",".join(f'{key}="{labels[key]}"' for key in sorted(labels)) + "}"


@pytest.fixture
def promtool():
    """A function that runs promtool, and fails if it does."""
    given = os.environ.get(GIVEN)
    if given == "off":
        pytest.skip(f"promtool: to include it, run .ci/tools require and leave {GIVEN} unset")
    path = os.pathsep.join([os.environ["PATH"], str(ROOT / ".tox/.tools/usr/bin")])
    program = given or shutil.which("promtool", path=path)
    assert program, f"run .ci/tools require, name promtool in {GIVEN}, or set {GIVEN}=off"

    def run(*arguments, text=""):
        command = [program, *arguments]
        done = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr

    return run


@pytest.fixture
async def scrape():
    """The metrics of a shard that has one of everything."""
    registry, stop = CollectorRegistry(), StopToken()
    async with MemStore() as store:
        metrics = WorkerMetrics(registry=registry)

        async def in_eu(handle, call_next):
            with in_shard("eu"):
                return await metrics.jobs(handle, call_next)

        app = App(store, middlewares=[in_eu])
        app.task(lambda: None, name="nightly", cron="0 3 1 1 *")

        @app.task(name="charge")
        async def charge() -> None:
            await stop.wait()

        @app.workflow(name="order")
        async def order() -> None:
            await asyncio.sleep(1)  # This is no checkpoint, so the job is held.

        await order.enqueue()
        await charge.bind().schedule("yearly", cron="0 3 1 1 *")
        await charge.enqueue()
        await (await store.queue("charge").claim_one("another worker")).fail()
        await app.enqueue_many([charge.using(group="acme").bind() for _ in range(2)])
        await store.schedule("hourly", "@every 1h", "plain", None)
        await store.stream("orders").save_offset("billing", 1)
        worker = asyncio.create_task(app.run(store, stop=stop, signals=False))
        async with asyncio.timeout(60):
            while True:
                text = await metrics_text(store, registry=registry, shard="eu")
                words = ('"nightly"', 'behind="group"', "outcome=", "held_jobs{")
                if all(word in text for word in words):
                    break
                await asyncio.sleep(0.01)
        stop.stop()
        await worker
    return text


def expecting(alert, firing, samples, at="30m"):
    """Return a promtool test that an alert fires exactly once for each of these sets of labels.

    Its summary must use only labels that the alert has.
    """
    expected, rule = [], BY_NAME[alert]
    for each in firing:
        labels = each | dict(re.findall(r"labels: \{(severity): (\w+)\}", rule))
        assert labels["severity"] in {"error", "warning", "info"}
        summary = re.search(r'summary: "(.*Run: alkstore .*)"', rule)[1]
        summary = re.sub(r"\{\{ \$labels\.(\w+) \}\}", r"{\1}", summary).format(**labels)
        expected.append({"exp_labels": labels, "exp_annotations": {"summary": summary}})
    return {
        "interval": "1m",
        "input_series": [{"series": name, "values": values} for name, values in samples.items()],
        "alert_rule_test": [{"eval_time": at, "alertname": alert, "exp_alerts": expected}],
    }


@pytest.fixture
def check(promtool, tmp_path):
    """A function that runs promtool tests against the rules."""

    def run(tests, file=FILE):
        (tmp_path / "tests.yml").write_text(json.dumps({"rule_files": [str(file)], "tests": tests}))
        promtool("test", "rules", tmp_path / "tests.yml")

    return run


def test_each_rule_fires_and_stays_quiet(check):
    """Under `promtool test rules`, each alert fires on sample data that shows its problem, with a
    severity and a summary, and stays quiet on healthy data.
    """
    assert {"WorkStalled", *(case[0] for case in CASES)} == set(BY_NAME)
    check(
        [
            expecting(alert, expected, {series(name, labels): values})
            for alert, grouped, name, labels, firing, quiet in CASES
            for values, expected in ((firing, [grouped]), (quiet, []))
        ]
    )


def test_any_warning_or_error_fires_one_alert(check):
    """A finding with a code that no rule names fires one alert, however many workers export it,
    unless it is only information.
    """
    tests = []
    for severity in ("error", "warning", "info"):
        labels = WARNING | {"code": "some.future.check", "severity": severity, "consumer": "c"}
        samples = {series(FINDINGS, labels | {"instance": host}): "1x30" for host in "ab"}
        tests.append(expecting("AlkstoreFinding", [] if severity == "info" else [labels], samples))
    check(tests)


def test_the_documented_exclusion_silences_only_its_finding(check, tmp_path):
    """With the guide's expressions, a waiting newsletter fires no rule, in any named queue. Its
    other warnings still fire, and so do other tasks that wait.
    """
    *_, (_, _, example) = fences(ROOT / "docs/operations/metrics.md", "yaml")
    rules = RULES
    for change in example.split("- alert: ")[1:]:
        old = re.search(rf"(?s){change.split()[0]}\n.*?\n(?= +(for|labels):)", rules)[0]
        rules = rules.replace(old, textwrap.indent(change, " " * 6).strip() + "\n")
    (tmp_path / "rules.yml").write_text(rules)
    names = ("newsletter", "newsletter@mail", "newsletters")
    age = "alkstore_queue_oldest_ready_age_seconds"
    found = [WARNING | {"code": "queue.waiting", "subject": name} for name in names]
    found += [
        WARNING | {"code": code, "kind": code.split(".")[0], "subject": "newsletter"}
        for code in ("queue.dying", "schedule.failing", "worker.failing")
    ]
    samples = {series(FINDINGS, labels): "5x70" for labels in found}
    samples |= {series(age, QUEUE | {"queue": name}): "0+60x70" for name in names}
    samples['up{job="alkstore"}'] = "1x70"
    firing = {"AlkstoreFinding": found, "JobsWaiting": [JOB | {"queue": name} for name in names]}
    for file, silent in ((FILE, 0), (tmp_path / "rules.yml", 2)):
        check([expecting(a, firing.get(a, [])[silent:], samples, "65m") for a in BY_NAME], file)


def test_the_guides_rules_are_those_of_the_file(promtool, tmp_path):
    """The two rules that the guide shows are valid, and are quoted from the tested file."""
    page = ROOT / "docs/operations/metrics.md"
    (shown,) = [body for *_, body in fences(page, "yaml") if body.startswith("groups:")]
    rules = dict(rule.split("\n", 1) for rule in shown.split("- alert: ")[1:])
    assert list(rules) == ["JobDied", "JobsWaiting"]
    for name, rule in rules.items():
        assert rule.rstrip() in BY_NAME[name]
    (tmp_path / "shown.yml").write_text(shown)
    promtool("check", "rules", str(tmp_path / "shown.yml"))


def test_stalled_work_fires_after_an_hour(check):
    """Findings about work that may be stalled fire after an hour, and other information never."""
    codes = (*STALLED, "queue.dead", "queue.paused", "queue.retrying")
    found = [WARNING | {"code": code, "severity": "info"} for code in codes]
    samples = {series(FINDINGS, labels): "1x70" for labels in found}
    early = expecting("WorkStalled", [], samples, "59m")
    check([early, expecting("WorkStalled", found[: len(STALLED)], samples, "61m")])


def test_the_summaries_name_real_commands():
    """The command in each alert's summary is one that the command line accepts."""
    for line in set(re.findall(r'Run: alkstore (.*)"', RULES)):
        result = CliRunner().invoke(root, [*line.split(), "--help"])
        assert result.exit_code == 0, result.output


def test_the_alert_rules_use_real_metrics(scrape):
    """Each metric that the documented alert rules use appears in alkstore's real metrics output,
    with the same labels as in the sample data that the rules are tested on.
    """
    used = {series(name, labels) for _, _, name, labels, *_ in CASES if name != "up"}
    assert used <= {line.rpartition(" ")[0] for line in scrape.splitlines()}
    assert set(re.findall(r"alkstore_\w+", RULES)) == {each.partition("{")[0] for each in used}


def test_a_scrape_follows_the_conventions(promtool, scrape):
    """Prometheus's linter, `promtool check metrics`, finds no problem in alkstore's real
    metrics output.
    """
    promtool("check", "metrics", text=scrape)
