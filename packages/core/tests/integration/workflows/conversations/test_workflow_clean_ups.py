"""Clean-ups: `job.on_cancel`."""

import asyncio
import uuid

import pytest
from deployment_rig import assert_held
from flow_rig import engine_independent, on_memory, redrive, stored_job
from task_rig import reaches, running
from waiting import until

from alkstore_core import Fail, Snooze
from alkstore_core._state.flows.cancelling import request_stop
from alkstore_core._store.records import Records
from alkstore_core._workflows.engine import conversation
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain, eager


@pytest.fixture
def trip(site):
    """A workflow that books two things, and clears its clean-up in `finally`."""

    async def body(job):
        try:
            for what in ("car", "hotel"):
                job.on_cancel(site.child.bind(f"undo up to {what}"))
                await job.step(what, site.do, what)
            await job.wait_for("go")
        finally:
            job.on_cancel(None)
        await job.wait_for("never")

    return body


@pytest.mark.parametrize("way", ["ref", "queue", "fleet"])
@pytest.mark.repeat_on("(sqlite|postgres)-(queue|fleet)")
async def test_a_cancel_enqueues_the_latest_clean_up_once(site, store, trip, way):
    """A waiting job is cancelled twice. Only its last clean-up runs."""
    await site.start(trip)
    job = await stored_job(store, site.ref)
    if way == "queue":
        assert await store.queue("flow").cancel(job.id)
    elif way == "fleet":
        assert await Fleet(store).cancel("flow", job.id)
    assert await site.ref.cancel() == (way == "ref")
    assert not await site.ref.cancel()
    await site.run()
    assert site.effects == ["car", "hotel", "undo up to hotel"]


@on_memory
async def test_none_removes_the_clean_up(site, trip):
    """The job has passed `on_cancel(None)` when it is cancelled."""
    await site.start(trip)
    await site.go()
    assert await site.ref.cancel()
    await site.run()
    assert site.effects == ["car", "hotel"]


@on_memory
@pytest.mark.parametrize("dies", [False, True])
async def test_success_and_death_do_not_clean_up(site, dies):
    """Only `on_dead` follows a death."""

    def body(job):
        job.on_cancel(site.child.bind("undo"))
        job.step_sync("book", int)
        if dies:
            raise Fail

    await site.start(body)
    assert not await site.ref.cancel()
    await site.run()
    assert site.effects == ["on_dead"] * dies


@on_memory
async def test_a_running_job_is_cleaned_up_after_its_step_has_stopped(site):
    """The worker enqueues the clean-up, although `finally` clears it while the job unwinds."""

    async def book():
        try:
            site.do("booking")
            await asyncio.Event().wait()
        finally:
            site.do("stopped")

    async def body(job):
        job.on_cancel(site.child.bind("undo"))
        try:
            await job.step("book", book)
        finally:
            job.on_cancel(None)

    site.deploy(body)
    async with running(site.app):
        ref = await site.flow.enqueue()
        await until(lambda: site.effects)
        assert await ref.cancel()
        await until(lambda: "undo" in site.effects)
    assert site.effects == ["booking", "stopped", "undo"]


@on_memory
async def test_a_cancel_before_the_replay_uses_the_stored_clean_up(site, store, trip):
    """A request to stop is already stored when the job becomes ready again."""
    await site.start(trip)
    await request_stop(await Records(store).writer(), [site.ref.id])
    assert await Fleet(store).run_now("flow", (await stored_job(store, site.ref)).id)
    async with running(site.app):
        await until(lambda: len(site.effects) > 2)
    assert site.effects == ["car", "hotel", "undo up to hotel"]


@on_memory
@pytest.mark.parametrize("cancelled", ["parent", "child"])
async def test_a_child_is_cleaned_up_for_good(site, store, trip, cancelled):
    """A parent's cancel reaches its child. A redrive does not resume a child that was undone."""
    site.deploy(trip)
    site.ref = await site.parent.enqueue()
    await site.run()
    if cancelled == "parent":
        assert await site.ref.cancel()
    else:
        (child,) = await store.queue("flow").jobs("pending")
        assert await Fleet(store).cancel("flow", child.id)
        await site.run()
        await redrive(store, site.ref)
    assert (await site.run()).finished
    assert site.effects == ["car", "hotel", "undo up to hotel"]


@on_memory
@pytest.mark.parametrize("error", [Snooze(60), ConnectionError(), TimeoutError()])
async def test_a_clean_up_outlasts_an_attempt_that_is_repeated(site, error):
    """An exception passes a `finally` that clears the clean-up. The job is cancelled meanwhile."""

    def body(job):
        job.on_cancel(site.child.bind("outdated"))
        try:
            job.step_sync("book", int)
            job.on_cancel(site.child.bind("undo"))
            raise error
        finally:
            job.on_cancel(None)

    def translating(job):
        try:
            body(job)
        except TimeoutError as cause:
            raise Snooze(60) from cause

    site.deploy(translating)
    site.ref = await site.flow.enqueue()
    await drain(site.app, collect_errors=True, replay=False)
    assert await site.ref.cancel()
    await site.run()
    assert site.effects == ["undo"]


@on_memory
@pytest.mark.parametrize("task", ["flow", "parent"])
async def test_eager_mode_runs_the_clean_up_in_the_cancel(site, trip, task):
    """The clean-up of the job, or of its child, has run when `cancel` returns."""
    site.deploy(trip)
    async with eager(site.app):
        assert await (await getattr(site, task).enqueue()).cancel()
        assert site.effects == ["car", "hotel", "undo up to hotel"]


@on_memory
@pytest.mark.parametrize("last_call", ["release", None])
async def test_a_successor_starts_with_the_clean_up_set_for_it(site, last_call):
    """A successor is cancelled before its first run. Its predecessor's work is never undone."""

    def body(job):
        job.on_cancel(site.child.bind("refund"))
        job.step_sync("charge", int)
        job.continue_with(site.flow.using(delay="30d").bind())
        job.on_cancel(last_call and site.child.bind(last_call))

    site.deploy(body)
    await site.flow.using(unique_key="k").enqueue()
    await drain(site.app)
    assert await (await site.flow.find("k")).cancel()
    await drain(site.app)
    assert site.effects == (["release"] if last_call == "release" else [])


@on_memory
@pytest.mark.parametrize("remedy", ["deploy", "cancel"])
async def test_a_clean_up_that_would_end_with_its_job_holds_it(site, remedy):
    """A cancel still runs the clean-up, and a deploy that removes it lets the job continue."""

    def body(job):
        job.on_cancel(site.child.bind("release"), name="car")
        job.step_sync("book", site.do, "book")
        job.continue_with(site.flow.using(delay="30d").bind())

    def corrected(job):
        body(job)
        job.on_cancel(None, name="car")

    assert_held(await site.start(body), "clean-up 'car' would end", "on_cancel(..., name='car')")
    if remedy == "deploy":
        site.deploy(corrected)
        await drain(site.app)
        assert (await site.ref.status()).state == "succeeded"
    assert await site.ref.chain.cancel()
    await drain(site.app)
    assert site.effects == (["book"] if remedy == "deploy" else ["book", "release"])


@on_memory
async def test_a_clean_up_before_a_later_step_does_not_pass_on(site):
    """It follows `continue_with`, but undoes a step of this job, so the job is held."""

    def body(job):
        job.continue_with(site.flow.using(delay="30d").bind())
        job.on_cancel(site.child.bind("refund"))
        job.step_sync("charge", int)

    assert_held(await site.start(body), "its clean-up would end with it")


def servers(site, names, name_of=str, ending=lambda job: job.wait_for("go")):
    """Return a workflow in which each branch sets the clean-up of its own server."""

    async def body(job):
        async def create(server):
            job.on_cancel(site.child.bind(f"old {server}"), name=name_of(server))
            job.on_cancel(site.child.bind(f"delete {server}"), name=name_of(server))
            await job.step("create", int)

        await job.map("servers", create, names)
        await ending(job)

    return body


@pytest.mark.parametrize("is_running", [False, True])
async def test_each_name_keeps_its_latest_clean_up(site, caplog, is_running):
    """Names of any usual type and the unnamed clean-up stand side by side. `None` removes one."""
    key = uuid.uuid4()

    async def work():
        site.do("working")
        if is_running:
            await asyncio.Event().wait()

    async def ending(job):
        job.on_cancel(site.child.bind("unnamed"))
        job.on_cancel(None, name="2")
        await job.step("work", work)
        await job.wait_for("go")

    site.deploy(servers(site, "abcd", {"a": "", "b": 2, "c": key, "d": "d/é"}.get, ending))
    async with running(site.app):
        ref = await site.flow.enqueue()
        await until(lambda: site.effects)
        await reaches(ref, state="running" if is_running else "pending")
        site.effects.clear()
        assert await ref.cancel()
        await reaches(ref, state="cancelled")
    await drain(site.app)
    assert sorted(site.effects) == ["delete a", "delete c", "delete d", "unnamed"]
    assert "on_cancel" not in caplog.text


@engine_independent
async def test_a_cancel_enqueues_more_clean_ups_than_one_page(site, store):
    """A job has 1,200 names."""

    async def body(job):
        for number in range(1200):
            job.on_cancel(site.child.bind(f"{number}"), name=number)
        await job.wait_for("go")

    await site.start(body)
    assert await site.ref.cancel()
    assert len({job.payload for job in await store.queue("child").jobs(limit=2000)}) == 1200


@on_memory
async def test_unnamed_clean_ups_of_two_branches_hold_the_job(site):
    """A deploy that names them ends the hold, and a cancel then runs each one once."""
    status = await site.start(servers(site, "abc", lambda _: None))
    assert_held(status, "'servers/1' replaces the clean-up of branch 'servers/0'", "name=...")
    await site.redeploy(servers(site, "abc"))
    assert await site.ref.cancel()
    await site.run()
    assert sorted(site.effects) == ["delete a", "delete b", "delete c"]


@on_memory
async def test_branches_may_set_the_same_clean_up_or_replace_that_of_an_earlier_fork(site):
    """Neither loses a clean-up by accident, so the job is not held."""

    async def body(job):
        async def stage(name):
            job.on_cancel(site.child.bind(name))
            await job.step("work", int)

        await job.map("first", stage, ["first", "first"])
        await job.map("second", stage, ["second"])
        await job.wait_for("go")

    assert (await site.start(body)).last_error is None
    assert await site.ref.cancel()
    await site.run()
    assert site.effects == ["second"]


@on_memory
@pytest.mark.parametrize("how", ["same name", "same call", "removed", "one branch"])
async def test_harmless_replacements_do_not_warn(site, caplog, how):
    """No branch loses an unnamed clean-up to another."""

    async def body(job):
        async def branch(item):
            call = site.child.bind("undo" if how == "same call" else item)
            if how != "one branch" or item == "a":
                job.on_cancel(call, name="all" if how == "same name" else None)
            if how == "removed":
                job.on_cancel(None)
            await job.step("work", int)

        job.on_cancel(site.child.bind("before"))
        await job.map("all", branch, ["a", "b"])
        job.on_cancel(site.child.bind("after"))

    assert (await site.start(body)).state == "succeeded"
    assert "on_cancel" not in caplog.text


@on_memory
@pytest.mark.parametrize(
    ("names", "error"),
    [([True], "name must be"), ([1.5], "name must be"), ([1, 2, 1, 3], "can have 2 clean-ups")],
)
async def test_a_bad_name_or_too_many_fail_the_job(site, monkeypatch, names, error):
    """No retry could correct these."""
    monkeypatch.setattr(conversation, "MAX_NAMES", 2)

    def body(job):
        for name in names:
            job.on_cancel(site.child.bind("undo"), name=name)
            site.do(name)

    status = await site.start(body)
    assert (status.state, site.effects) == ("failed", [*names[:-1], "on_dead"])
    assert error in status.last_error


@on_memory
async def test_named_clean_ups_pass_on_one_by_one(site):
    """A successor inherits two names. It passes one on, and is held because of the other."""
    rounds = iter([("a", "b"), ("a",)])

    def body(job):
        job.continue_with(site.flow.using(delay=60).bind())
        for name in next(rounds):
            job.on_cancel(site.child.bind(name), name=name)

    assert (await site.start(body)).state == "succeeded"
    assert_held(await site.ref.chain.status(), "its clean-up 'b' would end with it")
    assert await site.ref.chain.cancel()
    await drain(site.app)
    assert sorted(site.effects) == ["a", "b"]


@on_memory
async def test_a_child_with_a_named_clean_up_is_not_restarted(site, store):
    """Its unnamed clean-up has been removed, so only the named one shows that it was undone."""

    async def ending(job):
        job.on_cancel(None)
        await job.wait_for("go")

    site.deploy(servers(site, "a", ending=ending))
    site.ref = await site.parent.enqueue()
    await site.run()
    (child,) = await store.queue("flow").jobs("pending")
    assert await Fleet(store).cancel("flow", child.id)
    await site.run()
    await redrive(store, site.ref)
    assert ((await site.run()).state, site.effects) == ("failed", ["delete a"])


@on_memory
async def test_eager_mode_runs_named_clean_ups(site):
    """They have run when `cancel` returns."""
    site.deploy(servers(site, "ab"))
    async with eager(site.app):
        assert await (await site.flow.enqueue()).chain.cancel()
        assert sorted(site.effects) == ["delete a", "delete b"]
