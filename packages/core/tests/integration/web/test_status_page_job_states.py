"""A job's state reads the same on the status page and the command line."""

import asyncio
import json
import re
import time

import httpx
import pytest
from click.testing import CliRunner

from alkstore_core import ManualClock
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_core.web import status_app
from alkstore_core.worker import App, Fail, Retry, current_job
from alkstore_mem.testing import drain
from alkstore_sqlite import SqliteStore

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]

HOUR, DAY = 3600, 86_400
RETIRED = re.compile(r"(?i)\b(processing|lapsed|lease|queued|(live|waiting|failed) jobs?)\b")

# What happens to the job: its words, its state in a search's JSON, and the queue filters for it.
CASES = {
    "ready": ("pending", "pending", ["pending"]),
    "retrying": ("pending", "pending", ["pending"]),
    "running": ("running", "running", ["running", "processing"]),
    "claim expired": ("pending (claim expired)", "pending", ["running", "processing"]),
    "expired": ("dead (expired)", "failed", ["pending"]),
    "dead": ("dead", "failed", ["dead", "failed"]),
    "succeeded": ("succeeded", "succeeded", []),
    "cancelled": ("cancelled", "cancelled", []),
}


@pytest.fixture
def clock():
    """A clock that is an hour behind that of the commands."""
    return ManualClock(int(time.time()) - HOUR)


@pytest.fixture
async def store(tmp_path, monkeypatch, clock):
    """The store that the commands use."""
    monkeypatch.setenv("ALKSTORE_URL", f"sqlite:///{tmp_path}/app.db")
    monkeypatch.setenv("COLUMNS", "400")
    async with SqliteStore(tmp_path / "app.db", clock=clock) as store:
        yield store


async def cli(line):
    """Return a command's output on one line."""
    result = await asyncio.to_thread(CliRunner().invoke, root, line, catch_exceptions=False)
    assert result.exit_code == 0, result.output
    assert not RETIRED.search(result.output.replace("queue.lapsed", ""))  # A code never changes.
    return " ".join(result.stdout.split())


async def page(store, path):
    """Return a page's text on one line."""
    transport = httpx.ASGITransport(status_app(store, token=None, insecure_without_token=True))
    async with httpx.AsyncClient(transport=transport, base_url="http://localhost") as client:
        text = re.sub(r"<[^>]*>", " ", (await client.get(path)).raise_for_status().text)
    assert not RETIRED.search(text)
    return " ".join(text.split())


async def prepare(store, clock, case):
    """Bring a workflow's child and a schedule's run into a state. Return the workflow's ref."""
    app, fleet = App(store, keep_finished=DAY), Fleet(store)

    @app.task(name="pay")
    async def pay() -> None:
        if case != "succeeded":
            raise Fail("declined") if case == "dead" else Retry("busy", DAY)

    call = pay.using(expires=60 if case == "expired" else DAY).bind()

    @app.task(name="order")
    async def order() -> None:
        await current_job().gather("all", [call])

    ref = await order.enqueue()
    await drain(order)
    await call.schedule("nightly", every=DAY)
    await fleet.run_task_schedule("nightly")
    if case in {"running", "claim expired"}:
        for handle in await store.queue("pay").claim_batch("w", 2):
            await handle.heartbeat(DAY if case == "running" else 30)
    elif case in {"retrying", "dead", "succeeded"}:
        await drain(pay, collect_errors=True)
    elif case == "cancelled":
        await fleet.cancel_matching(task="pay")
    await clock.advance(HOUR)
    return ref.id


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES)
async def test_state_reads_the_same_everywhere(store, clock, case):
    """For each job state, the command line and the status page use the same word. This holds
    wherever they show a job in that state, such as in its details, in search results and in counts.
    """
    label, released, filters = CASES[case]
    parent, word = await prepare(store, clock, case), label.split()[0]
    ref = (await Fleet(store).workflow(parent)).children[0].ref
    (job,) = await Fleet(store).search(ref=ref)

    assert f"state {label} attempts" in await cli(f"jobs pay --id {ref}")
    assert f"State {label} " in await page(store, f"job?ref={ref}")
    text = await cli(f"jobs order --id {parent}")
    assert all(f"{start} {label}" in text for start in ("children 1: 1", "all pay", "child pay"))
    text = await page(store, f"job?ref={parent}")
    assert re.search(rf"pay (job \d+|child 1) {re.escape(label)} .*1 child: 1 {word}", text)
    assert f"(extra): {word}" in await cli("schedules list")
    assert re.search(rf"nightly pay .* {word}\b.*ago", await page(store, "schedules"))
    for spelling in (word, released):
        assert f"{ref} pay - {word}" in await cli(f"search --state {spelling}")
        assert f"pay {job.id} {{}} {word}" in await page(store, f"jobs?state={spelling}")
    assert json.loads(await cli(f"search --ref {ref} --json"))["state"] == released
    for spelling in filters:
        assert f"{job.id} {label} 0" in await cli(f"jobs pay --state {spelling}")
        text = await page(store, f"queue?queue=pay&state={spelling}")
        assert f"{case.capitalize()} 2" in text
        assert ("declined" if case == "dead" else f"{job.id} {label}") in text
    headings = f"delayed {'retrying ' * (case == 'retrying')}running claim expired expired dead"
    assert headings in await cli("status")
    assert headings in (await page(store, "")).lower()


async def test_help_uses_the_current_names_of_states():
    """The `--help` texts of the `alkstore` commands call job states by their current names, and
    avoid former names such as "processing" and "lapsed".
    """
    for name in ("status", "search", "rerun", "dead", "tasks", "doctor"):
        await cli(f"{name} --help")
    assert "interrupt=True" in await cli("cancel --help")
