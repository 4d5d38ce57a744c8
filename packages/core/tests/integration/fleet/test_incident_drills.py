"""Each common incident has a finding with its cause in every tool, and healthy work has none.

The Celery package has the drills of its own tasks.
"""

import re
import shlex
from pathlib import Path

import click
import pytest
from fleet_rig import START
from incident_site import Site
from incidents import COMMON, HEALTHY, VARIANTS, Incident, consume
from sqlalchemy import text
from waiting import until

from alkstore_core import ManualClock
from alkstore_core._worker.reporting import reporter
from alkstore_core.cli._root import root
from alkstore_postgres import _diagnosis

RULES = Path(__file__).parents[5] / "docs/examples/production/alerts.yml"

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(START)


@pytest.fixture
async def site(store, clock, monkeypatch):
    """An application whose workers report without delay."""
    monkeypatch.setattr(reporter, "REPORT_S", 0.05)
    site = Site(store, clock)
    yield site
    await site.stop()


def labels(found):
    """Return the labels that the gauge should give a finding."""
    subject = found.subject
    return found.code, found.severity, subject.kind, subject.label, subject.consumer


def parse(line):
    """Raise an error unless the command line accepts these arguments."""
    command, words = root, shlex.split(line)
    while isinstance(command, click.Group):
        command = command.get_command(click.Context(command), words.pop(0))
    command.make_context("alkstore", ["--url", "sqlite:///app.db", *words])


async def check_is_reported(site, incident, cause):
    """Check that `Fleet`, the page and the gauge report an incident, and agree on all findings."""
    findings = await site.findings()
    assert incident[1:] in map(labels, findings), findings
    (found,) = [each for each in findings if labels(each) == incident[1:]]
    assert re.search(cause, found.text), found.text
    assert found.advice or found.commands or found.subject.kind == "database"
    for line in found.commands:
        parse(line)
    assert await site.gauge() == {labels(each): max(each.count, 1) for each in findings}
    heading, rows = await site.page()
    assert heading == "Needs attention"
    assert sorted(code for code, _ in rows) == sorted(each.code for each in findings)
    (row,) = [row for code, row in rows if code == found.code and incident.subject in row]
    assert re.search(cause, row, re.IGNORECASE), row


async def check_is_clear(site):
    """Check that no tool reports anything."""
    await site.settle()
    assert await site.fleet.findings() == []
    assert await site.gauge() == {}
    assert await site.page() == ("Nothing needs attention", [])


@pytest.mark.slow
@in_memory
@pytest.mark.parametrize("name", [*COMMON, *VARIANTS])
async def test_an_incident_is_reported_until_it_ends(site, name):
    """Every tool names the incident's subject and cause, and stops doing so after recovery."""
    incident = (COMMON | VARIANTS)[name]
    async with incident.stage(site) as cause:
        await check_is_reported(site, incident, cause)
    await check_is_clear(site)


@pytest.mark.slow
@pytest.mark.parametrize("url", ["postgres"], indirect=True)
async def test_a_transaction_that_hides_events_is_reported_until_it_ends(site, monkeypatch):
    """Every tool names the stream and the backend whose open transaction holds back its readers."""

    async def ledger(_: int) -> None:
        site.call()

    # The server measures the transaction's age, so drop that condition instead of waiting.
    at_once = _diagnosis.NOTES._generate()
    at_once._where_criteria = at_once._where_criteria[:-1]
    monkeypatch.setattr(_diagnosis, "NOTES", at_once)
    await consume(site, ledger)
    await site.called(5)
    async with site.store.transaction() as tx:
        await tx.publish_tx("orders", 5)
        await site.store.stream("orders").publish(6)
        backend = await tx.connection.scalar(text("SELECT pg_backend_pid()"))
        incident = Incident(None, "postgres.stream.held", "warning", "database", "database")
        await check_is_reported(site, incident, rf"'orders'.* backend {backend}\b")
    await until(lambda: site.calls["all"] == 7)
    await check_is_clear(site)


@in_memory
@pytest.mark.parametrize("name", HEALTHY)
async def test_healthy_work_is_never_reported(site, name):
    """Work that is slow, idle, limited or now and then retried has no finding at any time."""
    async for _ in HEALTHY[name](site):
        assert await site.fleet.findings() == []
    await check_is_clear(site)


@in_memory
async def test_a_pause_gets_jobs_through_an_outage(site):
    """Raising `max_attempts` does not reach a waiting job, but a pause keeps its attempts."""

    async def call() -> None:
        site.call(ConnectionError("down"))

    async def deploy(max_attempts):
        await site.stop()
        app = site.new_release()
        tasks = [app.task(call, name=name, max_attempts=max_attempts) for name in ("a", "b")]
        await site.start()
        return tasks

    for task in await deploy(3):
        await task.enqueue()
    await site.called(2)
    await site.stop()
    await site.fleet.pause("b")
    await deploy(500)
    await site.wait("a")
    assert [(await site.fleet.stats(name)).dead for name in "ab"] == [1, 0]
    site.is_fixed.set()
    await site.fleet.resume("b")
    await site.settle("b")
    assert [(each.code, each.subject.name) for each in await site.findings()] == [
        ("queue.dead", "a")
    ]


def test_most_incidents_fire_an_alert():
    """The two example rules on findings alone select at least 18 of the common incidents."""
    selectors = re.findall(r'alkstore_findings\{\s*(\w+)=~"([^"]+)"\}', RULES.read_text("utf-8"))
    alerting = {
        name
        for name, incident in COMMON.items()
        if any(re.fullmatch(values, getattr(incident, label)) for label, values in selectors)
    }
    assert len(alerting) >= 18
    assert set(COMMON) - alerting == {"crash_loop", "forgotten_pause"}  # JobDied and JobsWaiting.
