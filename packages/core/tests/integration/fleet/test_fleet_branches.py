"""What `Fleet`, the commands, the status page and traces show of a workflow's branches."""

import asyncio
import html
import re

import httpx
import pytest
from click.testing import CliRunner
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace import StatusCode

from alkstore_core import ManualClock, otel
from alkstore_core._store.records import Records
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._checks.attention import needs_attention
from alkstore_core.overview import overview
from alkstore_core.support.stored_names import FAILED_BRANCH_PREFIX
from alkstore_core.web import status_app
from alkstore_core.worker import App, Fail, Retry, current_job
from alkstore_mem.testing import drain

TOKEN = "a-token-of-sixteen-characters"
DAY = 86_400

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)
on_sqlite = pytest.mark.parametrize("url", ["sqlite"], indirect=True)


@pytest.fixture
def clock():
    """A clock in the past, so that its deadlines are over for commands, which use the real one."""
    return ManualClock(1_700_000_000)


@pytest.fixture
def app(store):
    """An App that keeps finished jobs for a week."""
    return App(store, keep_finished=7 * DAY, grace=0)


async def started(app, function):
    """Run `function(job)` as a workflow until it waits or ends."""

    @app.task(name="flow")
    async def flow() -> None:
        await function(current_job())

    ref = await flow.enqueue()
    await drain(app, collect_errors=True)
    return ref


async def throw(error):
    """Raise `error`."""
    raise error


async def states(store, ref):
    """Return the state of each checkpoint."""
    return {step.name: step.state for step in (await Fleet(store).workflow(ref.id)).steps}


async def page(store, address, **form):
    """Return the text of a page, or of the answer to a form."""
    async with httpx.AsyncClient(
        transport=httpx.ASGITransport(status_app(store, token=TOKEN, actions=True)),
        base_url="http://page.test",
        headers={"Authorization": f"Bearer {TOKEN}"},
        follow_redirects=True,
    ) as client:
        response = await (client.post(address, data=form) if form else client.get(address))
    text = re.sub("<[^>]+>", " ", response.raise_for_status().text)
    return " ".join(html.unescape(text).split())


async def cli(url, line):
    """Return the output of a command."""
    env = {"ALKSTORE_URL": url, "COLUMNS": "200"}
    result = await asyncio.to_thread(CliRunner().invoke, root, line, None, env, False)
    return result.output


@in_memory
async def test_race_losers_stay_stopped_and_the_winner_is_kept(app, store, clock):
    """A workflow runs four branches with `job.race`, which keeps the first to finish. One branch
    receives a signal and wins. `Fleet.workflow` shows the other three as stopped, and
    `Fleet.timeline` names the winner. Both still do so two days after the job has finished.
    """

    async def flow(job):
        await job.race(
            "r",
            yes=lambda: job.wait_for("approval", bool),
            no=lambda: job.parallel("p", lambda: job.wait_for("veto", bool)),
            late=lambda: job.sleep("nap", 60),
            poll=lambda: job.step("ask", throw, Retry("busy", 60)),
        )
        await job.sleep("rest", 100)

    ref, fleet = await started(app, flow), Fleet(store)
    assert set((await states(store, ref)).values()) == {"waiting"}
    assert len((await fleet.workflow(ref.id)).waiting_for) == 4
    await ref.signal("approval", True)
    losers = dict.fromkeys(["r/no/p", "r/no/p/0/veto", "r/late/nap", "r/poll/ask"], "stopped")
    for rest, seconds in (("waiting", 70), ("done", 30), ("done", 2 * DAY)):
        await drain(app)
        await clock.advance(seconds)
        await Records(store).prune()
        others = {"r": "done", "r/yes/approval": "received", "rest": rest}
        assert await states(store, ref) == losers | others
        assert [e.winner for e in await fleet.timeline(ref.id) if e.kind == "race"] == ["yes"]
    assert (await page(store, f"/job?ref={ref.id}")).count("done won by yes") == 1


@in_memory
async def test_race_of_a_dead_job_is_shown_as_failed(app, store):
    """A workflow runs two branches with `job.race`. One sleeps, and the other runs a step that
    fails for good, so the workflow's job dies. `Fleet.workflow` shows the race and that step as
    failed, and the sleep as stopped.
    """
    ref = await started(
        app,
        lambda job: job.race(
            "r", late=lambda: job.sleep("nap", 9), bad=lambda: job.step("s", throw, Fail("no"))
        ),
    )
    assert await states(store, ref) == {"r": "failed", "r/late/nap": "stopped", "r/bad/s": "failed"}
    assert (await Fleet(store).workflow(ref.id)).dead_end is None


@in_memory
async def test_dead_workflow_shows_the_attempts_of_its_failed_step(app, store):
    """A workflow runs a step inside `job.parallel`. The step fails on all three of its attempts, so
    the workflow's job dies. `Fleet.workflow` shows that step as failed, with three attempts.
    """
    ref = await started(
        app, lambda job: job.parallel("p", lambda: job.step("s", throw, Retry("busy", 1)))
    )
    await drain(app, advance=True, collect_errors=True)
    step = (await Fleet(store).workflow(ref.id)).steps[-1]
    assert (step.name, step.state, step.attempts) == ("p/0/s", "failed", 3)


@in_memory
async def test_page_shows_the_end_of_a_sleep_in_a_race(app, store):
    """When `job.race` has one branch that sleeps and one that waits for a signal, the job's status
    page shows the time at which the sleep ends.
    """
    ref = await started(
        app, lambda job: job.race("r", a=lambda: job.wait_for("go"), b=lambda: job.sleep("nap", 60))
    )
    assert "sleep waiting until 2023-11-14 22:14:20 UTC" in await page(store, f"/job?ref={ref.id}")


@in_memory
async def test_long_branch_path_is_returned_in_full(app, store, clock):
    """A workflow nests `job.map` inside `job.race`, and gives each a 200-character name. The inner
    branch is identified by a path that contains both names. `Fleet.workflow` returns that path
    without shortening it.
    """
    name = "😀" * 200

    async def one(item):
        return await current_job().step("s", str, item)

    ref = await started(app, lambda job: job.race(name, a=lambda: job.map(name, one, [name * 99])))
    for _ in range(2):
        steps = (await Fleet(store).workflow(ref.id)).steps
        assert [(s.kind, s.state, s.branch_count) for s in steps] == [
            ("race", "done", 1),
            ("map", "done", 1),
            ("step", "done", None),
        ]
        assert steps[-1].branch == f"{name}/a/{name}/0"
        await clock.advance(2 * DAY)


@in_memory
async def test_page_abridges_many_waiting_branches(app, store):
    """A workflow has 30 waiting branches: 25 sleep, and five wait for the same signal. The job's
    status page names only the signal and two sleeps, followed by "and 23 more". Its tables are
    shortened too, and show every branch only if the URL has `rows=all`.
    """

    async def one(n):
        await (current_job().sleep("nap", 9) if n < 25 else current_job().wait_for("go", int))

    ref = await started(app, lambda job: job.map("m", one, range(30), concurrency=None))
    text = await page(store, f"/job?ref={ref.id}")
    assert re.search(r"waiting for signal 'go'(, the end of sleep '\S+'){2} and 23 more", text)
    assert text.count("Not shown in branches: 10 waiting") == 1
    assert "m/29/go wait_for waiting for go" in await page(store, f"/job?ref={ref.id}&rows=all")


@in_memory
async def test_run_now_ends_a_retry_delay_but_not_a_sleep(app, store):
    """A workflow races two branches with `job.race`. One waits to retry a failed step, and the
    other sleeps. An operator presses "Run now" on the status page. The step is retried immediately,
    while the sleep goes on, so the branch with the step wins.
    """
    errors = [Retry("busy", 600)]

    async def ask() -> None:
        if errors:
            raise errors.pop()

    ref = await started(
        app, lambda job: job.race("r", a=lambda: job.step("s", ask), b=lambda: job.sleep("z", 60))
    )
    assert "is ready to run" in await page(store, "/run-now?queue=flow&id=1", x="")
    await drain(app)
    assert await states(store, ref) == {"r": "done", "r/a/s": "done", "r/b/z": "stopped"}


@pytest.mark.parametrize("ending", ["goes on", "succeeds", "dies", "is cancelled"])
async def test_a_failed_branch_is_reported_while_its_sibling_waits(
    app, store, clock, caplog, ending
):
    """A workflow runs two branches with `job.parallel`. One fails, while the other goes on waiting
    for a signal for days. The failure is logged once, and the status page lists the job as needing
    attention. The job leaves that list when the wait ends.
    """

    async def flow(job):
        async def bad():
            await job.step("fine", int)
            raise Fail("<b>declined")

        async def slow():
            await job.sleep("nap", 5)
            await job.wait_for("go", int)

        await job.parallel("p", bad, slow, return_exceptions=ending != "dies")
        if ending == "goes on":
            await job.sleep("rest", DAY)

    async def reported():
        return [
            each.job for each in await needs_attention(store, await overview(store)) if each.job
        ]

    ref, fleet = await started(app, flow), Fleet(store)
    await clock.advance(5)
    await Records(store).prune()
    assert await reported() == []  # The job is about to run.
    await drain(app)
    await clock.advance(2 * DAY)
    await Records(store).prune()
    assert caplog.text.count("branch 'p/0' has failed") == 1
    assert await reported() == [ref.id]
    assert [e.name for e in await fleet.timeline(ref.id) if e.state == "failed"] == ["p/0"]
    for address in ("/", f"/job?ref={ref.id}") if ending == "dies" else ():
        assert re.search(r"p/0'? has failed: \S* ?<b>declined", await page(store, address))
    await (ref.cancel() if ending == "is cancelled" else ref.signal("go", 1))
    await drain(app, collect_errors=True)
    assert ref.id not in await reported()
    assert (await fleet.workflow(ref.id)).failed_branches == {}
    await clock.advance(2)
    await Records(store).prune()
    assert [each async for each in Records(store).scan(FAILED_BRANCH_PREFIX)] == []


@pytest.mark.slow
@on_sqlite
async def test_signal_command_corrects_a_checkpoint_path_to_the_signal_name(app, url):
    """A workflow's branch waits for the signal `go-1`, and that wait is saved under the checkpoint
    path `m/1/go-1`. A user passes the path to `alkstore signal` by mistake. The command replies
    that the job waits for the signal `go-1`.
    """

    async def flow(job):
        await job.parallel(
            "p", lambda: job.wait_for("go", int), lambda: job.wait_for("soon", int, timeout=5)
        )

    @app.task(name="alone")
    async def alone() -> None:
        await current_job().wait_for("soon", int, timeout=5)

    @app.task(name="patient")
    async def patient() -> None:
        await current_job().map("m", lambda n: current_job().wait_for(f"go-{n}", int), [0, 1])

    first, second = await alone.enqueue(), await patient.enqueue()
    ref = await started(app, flow)
    assert "too late" in await cli(url, f"signal {first.id} soon 1")
    assert "waits for signal 'go-1'" in await cli(url, f"signal {second.id} m/1/go-1 1")
    assert "has already ended" in await cli(url, f"signal {ref.id} soon 1")
    assert "for later" not in await cli(url, f"signal {ref.id} go 1")
    assert "already sent" in await cli(url, f"signal {ref.id} go 1")


@pytest.mark.slow
@on_sqlite
async def test_a_rerun_is_suggested_when_a_redrive_cannot_help(app, store, url):
    """A workflow's step fails, and the workflow runs a clean-up step and dies. A redrive does not
    retry a failed step once a later step has run. The status page and the `alkstore dead` commands
    therefore suggest a rerun, which starts afresh as a new job. The rerun succeeds.
    """
    errors = [Fail("declined")]

    async def charge() -> None:
        if errors:
            raise errors.pop()

    async def flow(job):
        try:
            await job.step("charge", charge)
        finally:
            await job.step("clean", int)

    ref, fleet = await started(app, flow), Fleet(store)
    text = await page(store, f"/job?ref={ref.id}")
    assert "A redrive does not retry charge" in text
    assert "Rerun job 1" in text
    assert "expect 1 to die again" in await page(store, "/redrive?queue=flow", one=1)
    assert (await fleet.workflow(ref.id)).dead_end is None
    await drain(app, collect_errors=True)
    again = await fleet.rerun(ref.id)
    await drain(app)
    assert (await fleet.task_job(again)).status.state == "succeeded"
    for line in (f"dead show flow {ref.id}", "dead redrive flow --all"):
        assert f"rerun {ref.id}" in await cli(url, line)


@in_memory
async def test_spans_in_branches_are_children_of_the_run(store):
    """A workflow opens OpenTelemetry spans inside its concurrent branches. Each of these spans is a
    child of the span for the job's run. No span is marked as an error, even if its branch was
    interrupted to wait for a signal or because it lost a `job.race`.
    """
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    span = provider.get_tracer("test").start_as_current_span
    app = App(store, middlewares=[otel.trace_jobs(tracer_provider=provider)])

    async def flow(job):
        async def wait():
            with span("wait"):
                await job.wait_for("go", int)

        async def hang():
            with span("hang"):
                await job.sleep("hang", DAY)

        def work() -> None:
            with span("work"):
                pass

        await job.race("r", wait=wait, hang=hang, work=lambda: job.step("s", work))
        await job.parallel("p", wait, lambda: job.step("s", work))

    await started(app, flow)
    *inner, run = spans = exporter.get_finished_spans()
    assert sorted(each.name for each in inner) == ["hang", "wait", "wait", "work", "work"]
    assert {each.parent.span_id for each in inner} == {run.context.span_id}
    assert {(each.status.status_code, each.events) for each in spans} == {(StatusCode.UNSET, ())}
