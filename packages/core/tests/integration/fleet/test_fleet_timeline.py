"""The timeline of a job's attempts, steps, waits and children."""

import asyncio
import contextlib
import json

import pytest
from click.testing import CliRunner
from task_rig import counts, reaches, running
from waiting import until

from alkstore_core import ManualClock, open_store
from alkstore_core._store.records import Records, record
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, Fail, Retry, TaskFailed, current_job
from alkstore_mem.testing import drain

START = 1_800_000_000
DAY = 86_400


@pytest.fixture
def clock():
    """The store's clock."""
    return ManualClock(START)


@pytest.fixture
def app(store):
    """An App that keeps finished jobs for a week."""
    return App(store, keep_finished=7 * DAY, grace=0)


async def events(store, ref):
    """Return each event's name and state, and its start and end in seconds after `START`."""
    return [
        (e.name, e.state, *(time and time - START for time in (e.started_at, e.finished_at)))
        for e in await Fleet(store).timeline(ref.id)
    ]


async def days_later(store, clock):
    """Let every record expire that no job owns."""
    await clock.advance(2 * DAY)
    await Records(store).prune()


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_attempt_that_a_middleware_retries_is_shown_as_failed(store):
    """A worker's middleware ends a job's attempt with `handle.retry`, without calling the task's
    function. Although no exception was raised, `Fleet.timeline` shows that attempt as failed.
    """

    async def retry(handle, _):
        await handle.retry("busy", 60)

    app = App(store, middlewares=[retry])
    ref = await app.task(name="pay")(lambda: None).enqueue()
    async with running(app):
        await until(lambda: events(store, ref))
        await counts(store.queue("pay"), delayed=1)
    assert [each[:2] for each in await events(store, ref)] == [("attempt 1", "failed")]


async def test_the_timeline_keeps_earlier_attempts_after_a_redrive(app, store, clock):
    """A job's first attempt fails, its second is lost in a worker crash, and its third makes the
    job dead. A redrive then makes the job succeed. Days later, the job's timeline still lists all
    four attempts with their outcomes.
    """
    errors = [Fail("declined"), Retry("busy", 10)]

    @app.task(name="pay", max_attempts=5, visibility_timeout=30)
    async def pay() -> None:
        await clock.advance(2)
        if errors:
            raise errors.pop()

    ref, fleet = await pay.enqueue(), Fleet(store)
    assert await events(store, ref) == []
    await drain(app, collect_errors=True)
    await clock.advance(10)
    await store.queue("pay").claim_one("lost")
    first = ("attempt 1", "failed", 0, 2)
    assert await events(store, ref) == [first, ("attempt 2", "running", 12, None)]
    await clock.advance(31)
    assert await events(store, ref) == [first, ("attempt 2", "crashed", 12, None)]
    await drain(app, collect_errors=True)
    dead = [first, ("attempt 2", "crashed", None, None), ("attempt 3", "failed", 43, 45)]
    assert await events(store, ref) == dead
    await store.queue("pay").redrive((await fleet.task_job(ref.id)).job.id)
    await drain(app)
    await days_later(store, clock)
    assert await events(store, ref) == [*dead, ("attempt 1", "succeeded", 45, 47)]
    found = await fleet.timeline(ref.id)
    assert [bool(each.worker) for each in found] == [True, False, True, True]
    assert ("busy" in found[0].error, "declined" in found[2].error) == (True, True)


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_attempts_stay_in_order_after_an_immediate_redrive(app, store, clock):
    """A job dies and is redriven within the same second, and then succeeds. The redrive changes its
    number from 9 to 10, and "10" sorts before "9" as text. The job's timeline still lists the
    failed attempt before the successful one.
    """
    errors = [Fail("declined")]

    @app.task(name="pay")
    async def pay() -> None:
        if errors:
            await clock.advance(2)
            raise errors.pop()
        await current_job().step("work", clock.advance, 2)
        await current_job().sleep("pause", 5)

    for _ in range(8):
        await store.queue("other").enqueue(None)
    ref = await pay.enqueue()
    await drain(app, collect_errors=True)
    assert await store.queue("pay").redrive(9) == 10
    await drain(app, advance=True)
    attempts = [each for each in await events(store, ref) if each[0] == "attempt 1"]
    assert attempts == [("attempt 1", "failed", 0, 2), ("attempt 1", "succeeded", 2, 9)]


async def test_an_attempt_whose_error_has_expired_is_shown_as_unknown(store, clock):
    """A job's first attempt fails, and its second succeeds two days later. Later still, the stored
    error of the first attempt expires. The job's timeline then shows that attempt's outcome as
    unknown, and not as a crash.
    """
    app = App(store)

    @app.task(name="pay", keep_result=3 * DAY)
    async def pay() -> None:
        if current_job().attempt == 1:
            raise Retry("busy", 2 * DAY)

    ref = await pay.enqueue()
    await drain(app, advance=True, collect_errors=True)
    await days_later(store, clock)
    assert await events(store, ref) == [
        ("attempt 1", "unknown", None, None),
        ("attempt 2", "succeeded", 2 * DAY, 2 * DAY),
    ]


@pytest.mark.parametrize("sent", ["early", "in time", "when dead"])
async def test_timeline_keeps_the_outcome_of_each_wait_for(store, clock, sent):
    """A workflow calls `wait_for` twice: one call times out, and the other receives its signal. The
    workflow's result is kept for three days with `keep_result`. Days after the job has ended, its
    timeline still shows the outcome of both calls.
    """
    app = App(store)

    @app.task(name="order", keep_result=3 * DAY)
    async def order() -> None:
        with contextlib.suppress(TimeoutError):
            await current_job().wait_for("veto", str, timeout=0)
        await current_job().step("ask", int)
        await current_job().wait_for("go", str, timeout=10)

    ref = await order.enqueue()
    if sent != "early":
        await drain(app)
    if sent == "when dead":
        await clock.advance(10)
        await drain(app, collect_errors=True)
    assert await ref.signal("go", "yes")
    for job in await store.queue("order").dead_jobs():
        await store.queue("order").redrive(job.id)
    await drain(app)
    before = await events(store, ref)
    assert {("veto", "timed out"), ("go", "received")} <= {each[:2] for each in before}
    await days_later(store, clock)
    assert await events(store, ref) == before


@pytest.mark.parametrize("keep", ["keep_result", "keep_finished"])
async def test_a_caught_step_failure_stays_in_the_timeline(store, keep):
    """A workflow catches the failure of one of its steps, and succeeds. The job's timeline still
    shows the step as failed, and the step's traceback is among the job's errors.
    """
    app = App(store)

    async def decline() -> None:
        raise KeyError("card")

    @app.task(name="pay", max_attempts=1, **{keep: DAY})
    async def pay() -> None:
        with contextlib.suppress(TaskFailed):
            await current_job().step("charge", decline)

    ref = await pay.enqueue()
    await drain(app)
    (error,) = (await ref.status()).errors
    assert "in decline" in error.traceback
    assert await events(store, ref) == [
        ("attempt 1", "succeeded", 0, 0),
        ("charge", "failed", 0, 0),
    ]


async def test_a_finished_workflow_keeps_its_timeline_but_no_step_values(app, store, clock):
    """A workflow's job is kept after it finishes, because of `keep_finished`. Days later, its
    timeline still lists its steps, waits and children. The value that a step returned and the value
    of a signal are not stored with the kept job.
    """
    errors, fleet = [Retry("busy", 5)], Fleet(store)

    async def charge() -> str:
        await clock.advance(1)
        if errors:
            raise errors.pop()
        return "secret"

    @app.task(name="ship")
    async def ship() -> None:
        await clock.advance(3)

    @app.task(name="order")
    async def order() -> None:
        job = current_job()
        await job.step("charge", charge)
        await job.sleep("nap", 10)
        await job.wait_for("go", str)
        await job.call("parcel", ship.bind())

    ref = await order.enqueue()
    for seconds in (5, 10, 20):
        await drain(app, collect_errors=True)
        await clock.advance(seconds)
    before = [("charge", "failed", 0, 1), ("charge", "done", 6, 7), ("nap", "done", 7, 17)]
    waiting = [("attempt 1", "waiting", 0, None), *before, ("go", "waiting", 17, None)]
    assert await events(store, ref) == waiting
    await ref.signal("go", "secret")
    await drain(app)
    for _ in range(2):
        assert await events(store, ref) == [
            *(("attempt 1", "succeeded", 0, 40), *before, ("go", "received", 17, 37)),
            *(("parcel", "done", 37, 40), ("ship", "succeeded", 37, 40)),
        ]
        flow = await fleet.workflow(ref.id)
        assert [step.preview for step in flow.steps] == [None] * 4
        assert (await fleet.workflow(flow.children[0].ref)).parent == ref.id
        await days_later(store, clock)
    assert "secret" not in (await Records(store).reader().get_finished([ref.id]))[0].details
    kept = (await fleet.task_job(ref.id)).kept
    assert (kept.task, kept.state, kept.arguments) == ("order", "succeeded", {})
    assert ((await fleet.job("order", kept.id)).kept, await fleet.job("ship", kept.id)) == (
        kept,
        None,
    )


async def test_a_cancelled_workflow_keeps_its_timeline(app, store, clock):
    """A workflow has run a step and is waiting for 101 child jobs when it is cancelled. Days later,
    its timeline still lists that step, and 100 of the children, which is the most that a timeline
    lists.
    """

    @app.task(name="child")
    async def child() -> None: ...

    @app.task(name="parent")
    async def parent() -> None:
        await current_job().step("first", int)
        await current_job().gather("all", [child.using(delay=DAY).bind()] * 101)

    ref = await parent.enqueue()
    await drain(app)
    await clock.advance(5)
    assert await ref.cancel()
    await days_later(store, clock)
    assert await events(store, ref) == [
        *(("attempt 1", "cancelled", 0, 5), ("first", "done", 0, 0), ("all", "cancelled", 0, 5)),
        *[("child", "cancelled", None, 5)] * 100,
    ]
    assert (await Fleet(store).workflow(ref.id)).child_states == {"cancelled": 101}


async def test_timeline_reads_records_of_release_0_3(app, store):
    """Release 0.3 stored failed attempts and workflow steps without their start times.
    `Fleet.timeline` still lists such an attempt and such a step, with `None` as the start time.
    """
    ref = await app.task(name="old")(lambda: None).enqueue()
    error = {"attempt": 1, "at": START + 1, "error": "OSError", "traceback": ""}
    step = {"name": "charge", "kind": "step", "n": 1, "value": 1}
    writes = [record(f"job/{ref.id}/error/1", error), record(f"step/{ref.id}/a.value", step)]
    await (await Records(store).writer()).put_records(writes)
    await (await store.queue("old").claim_one("old")).retry("OSError")
    assert await events(store, ref) == [
        ("attempt 1", "failed", None, 1),
        ("charge", "done", None, None),
    ]


async def test_jobs_command_shows_a_finished_workflow(tmp_path):
    """A workflow's job has finished, and both the job and its result are kept. `alkstore jobs --id`
    shows the job's arguments, result and timeline, and the value that its step returned.
    """
    async with open_store(url := f"sqlite:///{tmp_path}/app.db") as store:
        app = App(store, keep_finished=DAY, queues=["shop"])

        @app.task(name="checkout", keep_result=DAY, queue="shop")
        async def checkout(order: str) -> str:
            await current_job().step("charge", str, "receipt-17")
            return f"parcel-{len(order)}"

        async with running(app):
            await reaches(ref := await checkout.enqueue("order-4711"), state="succeeded")

    def cli(line):
        result = CliRunner().invoke(root, line, env={"ALKSTORE_URL": url, "COLUMNS": "200"})
        assert result.exit_code == 0, result.output
        return result.stdout

    text = await asyncio.to_thread(cli, f"jobs checkout --id {ref.id}")
    assert all(each in text for each in ("order-4711", "receipt-17", "parcel-10", "step charge"))
    shown = json.loads(await asyncio.to_thread(cli, f"jobs shop --id {ref.id} --json"))
    attempt, step = shown["timeline"]
    assert (shown["result"], shown["worker"]) == ("parcel-10", step["worker"])
    assert attempt["started_at"] <= step["started_at"] <= step["finished_at"]


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_errors_of_a_step_and_its_compensating_step_are_both_kept(app):
    """A workflow's step "charge" fails. The workflow catches the failure and runs a step "refund",
    which fails too. The job's list of errors has an entry for each of the two steps.
    """

    async def decline() -> None:
        raise Fail("declined")

    @app.task(name="pay")
    async def pay() -> None:
        try:
            await current_job().step("charge", decline)
        except TaskFailed:
            await current_job().step("refund", decline)

    ref = await pay.enqueue()
    await drain(app, collect_errors=True)
    sources = {each.error.partition(":")[0] for each in (await ref.status()).errors}
    assert sources >= {"step 'charge'", "step 'refund'"}
