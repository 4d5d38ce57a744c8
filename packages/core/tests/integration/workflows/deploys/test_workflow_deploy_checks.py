"""The replay that checks a suspended job after a deploy uses no attempt, even if it fails."""

import asyncio
import json
import sys
import threading

import pytest
from deployment_rig import assert_held
from flow_rig import engine_independent, redrive, stored_job
from task_rig import counts, running
from waiting import until

from alkstore_core import App, current_job
from alkstore_core._state.waits import locate_waits
from alkstore_core._store.records import Records, record
from alkstore_core._workflows.deploy_checks import begin_checks
from alkstore_core._workflows.deploys import Deploys
from alkstore_core.worker import DeadJob, Snooze
from alkstore_mem.testing import drain

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)


async def old(user: str) -> str:
    """Save a step and wait for a signal, as the code before the deploy does."""
    await current_job().step("welcome", str, user)
    return await current_job().wait_for("reply", str, timeout=1000)


def typo(user: str) -> None:
    """Fail before the first checkpoint."""
    raise NameError(user)


async def late_typo(user: str) -> None:
    """Fail after a saved step."""
    raise NameError(await current_job().step("welcome", str, user))


async def other_arguments(account: int) -> None:
    """Reject the stored arguments."""


def exits(user: str) -> None:
    """Raise an error that is no `Exception`."""
    sys.exit(user)


def alert(_: DeadJob) -> None:
    """Do nothing, as the `on_dead` task, so that each dead job adds one run to the count."""


def release(store, function, **options):
    """Return an App that runs `function` as the task `order`, with one attempt, and that task."""
    app = App(store, grace=0, on_dead="alert")
    app.task(alert, name="alert")
    return app, app.task(function, name="order", keep_result=600, max_attempts=1, **options)


async def deploy(store, function, **options):
    """Run what is due with this code, and return the number of runs."""
    return len(await drain(release(store, function, **options)[0], collect_errors=True))


async def suspended(store, function=old, **options):
    """Enqueue a job, and run it up to its wait."""
    app, order = release(store, function)
    ref = await order.using(**options).enqueue("ann")
    await drain(app)
    return ref


async def state(store, ref):
    """Return what a failed check must not change."""
    job, wait = (await locate_waits(Records(store), [ref.id]))[ref.id]
    return job.state, job.attempts, job.run_at, job.last_error, wait


async def test_failed_check_is_only_logged_and_a_rollback_works(store, clock, caplog):
    """After a deploy, a worker replays each suspended job once to see whether the new code can
    continue it. Here the new code raises `NameError` in that replay. The error is only logged, and
    the job keeps waiting for its signal. After a rollback, the job finishes.
    """
    ref = await suspended(store, lock="ann")
    before = await state(store, ref)
    await clock.advance(100)
    assert [await deploy(store, each) for each in (typo, typo, late_typo)] == [1, 0, 1]
    assert await state(store, ref) == before
    assert caplog.text.count("cannot replay it: NameError: ann") == 2
    assert (await state(store, await suspended(store, lock="ann")))[-1].reason == "signal"
    await ref.signal("reply", "yes")
    await deploy(store, old)
    assert await ref.result() == "yes"


@in_memory
@pytest.mark.parametrize("function", [other_arguments, exits, "middleware"])
async def test_failed_trial_replay_after_a_deploy_leaves_the_job_waiting(store, function):
    """After a deploy, a worker gives a suspended job a trial replay, to see whether the new code
    can continue it. The new code fails in that replay, for example by calling `sys.exit`. The job
    is unchanged, and keeps waiting. The cases vary the failure.
    """

    async def middleware(*_):
        raise NameError

    ref = await suspended(store)
    before = await state(store, ref)
    options = {} if callable(function) else {"middlewares": [middleware]}
    app = release(store, typo if options else function, **options)[0]
    await Deploys(Records(store), app.runners(store)[0].tasks).resume_all()
    await counts(store.queue("order"), ready=1)
    async with running(app):
        await counts(store.queue("order"), ready=0, processing=0)
    assert await state(store, ref) == before


@in_memory
@pytest.mark.parametrize("is_async", [False, True])
async def test_trial_replay_that_times_out_uses_no_attempt(store, clock, caplog, is_async):
    """After a deploy, a worker replays a suspended job to see whether the new code can continue it.
    The new code hangs until the task's timeout. The job keeps waiting and uses no attempt, whether
    the task is `def` or `async def`.
    """
    users, ended = [], threading.Event()

    def blocks(user: str) -> None:
        users.append(user)
        ended.wait(60)
        raise ConnectionError

    async def hangs(user: str) -> None:
        users.append(user)
        await asyncio.Event().wait()

    ref = await suspended(store)
    before = await state(store, ref)
    app = release(store, hangs if is_async else blocks, timeout=2)[0]
    await Deploys(Records(store), app.runners(store)[0].tasks).resume_all()
    async with running(app):
        await until(lambda: users)
        await clock.advance(3)
        await until(lambda: is_async or "still running in its thread" in caplog.text)
        ended.set()
        await counts(store.queue("order"), processing=0)
    assert await state(store, ref) == before


@in_memory
@pytest.mark.parametrize("event", ["signal", "deadline"])
@pytest.mark.parametrize("when", ["during", "after"])
async def test_job_runs_when_its_wait_ends_despite_a_failed_trial_replay(store, clock, event, when):
    """A job waits for a signal, and code that always raises is deployed. A worker gives the job a
    trial replay with the new code, and only logs the failure. During or after that trial, the
    signal arrives or the wait times out. The job then runs for real, and is held for the error.
    """
    ref, runs = await suspended(store), []
    await clock.advance(999)

    async def end_wait():
        await (ref.signal("reply", "yes") if event == "signal" else clock.advance(1))

    async def new(user: str) -> None:
        runs.append(user)
        if when == "during" and len(runs) == 1:
            await end_wait()
        raise NameError

    if when == "after":
        assert await deploy(store, new) == 1
        await end_wait()
    await deploy(store, new)
    assert len(runs) == 2
    assert_held(await ref.status(), "NameError")


@in_memory
async def test_child_still_resumes_its_parent_after_a_failed_trial_replay(store):
    """A parent job is suspended until its child ends. Broken code is deployed for the parent. A
    worker tries the new code by replaying the parent, which fails and leaves the parent suspended.
    When the child ends, the parent is still woken and run again.
    """
    other = App(store)
    child = other.task(lambda: None, name="child")

    async def parent(user: str) -> None:
        await current_job().call(user, child.bind())

    await suspended(store, parent)
    assert [await deploy(store, typo), await deploy(store, typo)] == [1, 0]
    await drain(other)
    assert await deploy(store, typo) == 1


@in_memory
@pytest.mark.parametrize("snoozes", [False, True])
async def test_error_after_a_new_step_in_a_trial_replay_makes_the_job_dead(store, snoozes):
    """After a deploy, a worker gives a suspended job a trial replay, in which errors are normally
    only logged. Here the new code runs a newly added step and then raises. Because the job has made
    progress, the error is a real failure and makes the job dead.
    """
    errors = [NameError(), Snooze(0)][: 1 + snoozes]

    async def new(user: str) -> None:
        current_job().changed("*")
        await current_job().step("added", str, user)
        raise errors.pop()

    ref = await suspended(store)
    await deploy(store, new)
    assert (await ref.status()).state == "failed"


@in_memory
@pytest.mark.parametrize("kind", ["map", "parallel", "race"])
async def test_error_in_a_branch_during_a_trial_replay_is_not_saved(store, kind):
    """A job is suspended inside a branch of `job.map`, `job.parallel` or `job.race`. After a
    deploy, a worker replays the job to try the new code, which raises in that branch. The error is
    not saved as the branch's outcome, so the job can finish once the deploy is rolled back.
    """

    async def fork(function, user):
        job = current_job()
        if kind == "map":
            return await job.map("all", function, [user], return_exceptions=True)
        if kind == "race":
            return await job.race("all", only=lambda: function(user))
        return await job.parallel("all", lambda: function(user))

    async def good(user: str) -> str:
        return (await fork(old, user))[-1]

    async def bad(user: str) -> None:
        await fork(late_typo, user)

    ref = await suspended(store, good)
    before = await state(store, ref)
    assert await deploy(store, bad) == 1
    assert await state(store, ref) == before
    await ref.signal("reply", "yes")
    await deploy(store, good)
    assert await ref.result() == "yes"


@in_memory
async def test_job_finishes_after_a_rollback_removes_the_wait_in_its_branch(store):
    """A deploy adds a `job.wait_for` to the end of a `job.map` branch, and a job is suspended at
    that new wait. After a rollback that declares the removed wait, the job succeeds.
    """

    async def good(user: str) -> list[str]:
        current_job().changed("all/*/confirmation")
        return await current_job().map("all", old, [user])

    async def confirmed(user: str) -> None:
        await old(user)
        await current_job().wait_for("confirmation")

    async def new(user: str) -> None:
        await current_job().map("all", confirmed, [user])

    ref = await suspended(store, good)
    await ref.signal("reply", "yes")
    await deploy(store, new)
    await deploy(store, good)
    assert (await ref.status()).state == "succeeded"


@in_memory
async def test_job_suspended_by_0_3_is_checked_once(store):
    """Release 0.3 suspended a job without storing which version of the code did so. Broken code is
    deployed, and a worker replays the job to see whether that code can continue it. The job keeps
    waiting unchanged, and a second worker with the same code does not replay it again.
    """
    ref, records = await suspended(store), Records(store)
    before, wait = await state(store, ref), await records.get(f"step/{ref.id}/wait")
    value = {k: v for k, v in json.loads(wait.value).items() if k not in {"version", "run"}}
    await records.reader().put_records([record(wait.key, value, 60, ref.id)])
    await records.reader().delete_record("chore/waits-listed", None)
    assert [await deploy(store, typo), await deploy(store, typo)] == [1, 0]
    assert await state(store, ref) == before


@engine_independent
async def test_second_worker_does_not_repeat_a_trial_replay(store):
    """After a deploy, each suspended job is replayed once to try the new code. Two workers both
    read that the same job still needs this replay. Once one worker has done it, the other does not
    start it again.
    """
    ref, records = await suspended(store), Records(store)
    job, wait = await stored_job(store, ref), (await state(store, ref))[-1]
    listed = await records.get(f"step/{ref.id}/wait")
    await deploy(store, typo)
    assert await begin_checks(records, [(job, wait, listed)]) == 0


@in_memory
@pytest.mark.parametrize("event", ["signal", "child"])
async def test_error_after_an_ended_wait_makes_the_job_dead(store, caplog, event):
    """After a deploy, a suspended job is queued for a trial replay of the new code, in which errors
    are normally only logged. Before that replay starts, the job's wait ends, for example because
    its signal arrives. The new code gets past the wait and then raises. This is a real failure, so
    the job dies.
    """
    other = App(store)
    child = other.task(lambda: None, name="child")

    async def good(user: str) -> None:
        await (old(user) if event == "signal" else current_job().call(user, child.bind()))

    async def bad(user: str) -> None:
        await good(user)
        raise NameError

    ref, app = await suspended(store, good), release(store, bad)[0]
    await Deploys(Records(store), app.runners(store)[0].tasks).resume_all()
    await (ref.signal("reply", "yes") if event == "signal" else drain(other))
    await deploy(store, bad)
    assert (await ref.status()).state == "failed"
    assert "cannot replay" not in caplog.text


@in_memory
async def test_middleware_can_recover_from_an_error_in_a_trial_replay(store):
    """After a deploy, a worker replays a suspended job to try the new code, and the task's function
    raises once. A middleware catches the error and calls the function again. The second call
    returns, so the job succeeds.
    """
    errors = [OSError()]

    async def again(_, call_next):
        try:
            return await call_next()
        except OSError:
            return await call_next()

    async def new(user: str) -> str:
        if errors:
            raise errors.pop()
        current_job().changed("*")
        return user

    ref = await suspended(store)
    await deploy(store, new, middlewares=[again])
    assert (await ref.status()).state == "succeeded"


@engine_independent
@pytest.mark.parametrize("is_resumed", [False, True])
@pytest.mark.parametrize("nested", [False, True])
async def test_step_moved_into_a_branch_does_not_run_twice(store, nested, is_resumed):
    """A job has saved a "charge" step and is suspended. A deploy moves that step into a branch of
    `job.parallel`, where it would run again. The job is held before any branch runs a step. After
    a rollback, the job finishes and has charged only once.
    """
    effects = []

    def step(name):
        return current_job().step(name, effects.append, name)

    async def in_order(_):
        await step("charge")
        await current_job().wait_for("reply")
        await step("ship")

    async def in_branches(_):
        job = current_job()
        await job.parallel(
            "buy", lambda: step("ship"), lambda: job.sleep("rest", 9), lambda: step("charge")
        )

    async def before(user):
        await (current_job().map("all", in_order, "ab") if nested else in_order(user))

    async def after(user):
        await (current_job().map("all", in_branches, "ab") if nested else in_branches(user))

    ref = await suspended(store, before)
    if is_resumed:
        await ref.signal("reply")
    await deploy(store, after)
    assert_held(await ref.status(), "has not reached the saved")
    if not is_resumed:
        await ref.signal("reply")
    await deploy(store, before)
    await ref.result(timeout=0)
    assert sorted(effects) == sorted(["charge", "ship"] * (1 + nested))


@in_memory
async def test_unchanged_code_may_reuse_a_name_around_branches(store):
    """A task runs steps named "before" and "after" around a `job.race`, and uses the same two names
    inside the race's branches. Its code never changes. The job is replayed after a signal and after
    a redrive, and succeeds: the repeated names are not mistaken for steps that a deploy has moved
    into a branch.
    """
    divisors = [1, 0]

    async def inner():
        await current_job().wait_for("reply")
        await current_job().step("before", int)
        await current_job().step("after", lambda: 1 / divisors.pop())

    async def around(function):
        job = current_job()
        await job.step("before", int)
        await job.race("call", won=function, lost=lambda: job.wait_for("never"))
        await job.step("after", int)

    async def flow(user):
        await around(lambda: around(inner))

    ref = await suspended(store, flow)
    await ref.signal("reply")
    await deploy(store, flow)
    await redrive(store, ref)
    await deploy(store, flow)
    await ref.result(timeout=0)


@in_memory
async def test_deploy_repairs_a_job_whose_map_and_except_block_share_a_step_name(store):
    """A task runs a step named "notify" in each `job.map` branch, and another of that name in an
    `except` block around the map. A branch fails, so the `except` block's step is saved. After a
    redrive, the branch succeeds, and the job is held because it has acted on the error. Declaring
    both lets the job finish, without repeating any notification.
    """
    effects, divisors = [], {"a": 1, "b": 0}

    def notify(text):
        return current_job().step("notify", effects.append, text)

    async def share(item):
        total = await current_job().step("total", int, 6)
        await notify(f"{item}: {total // divisors[item]}")

    async def flow(user):
        try:
            await current_job().map("all", share, "ab")
        except ZeroDivisionError:
            await notify("failed")
            raise

    async def repaired(user):
        current_job().changed("all", "notify")
        await flow(user)

    ref = await release(store, flow)[1].enqueue("ada")
    await deploy(store, flow)
    divisors["b"] = 2
    await redrive(store, ref)
    await deploy(store, flow)
    assert_held(await ref.status(), "job.changed('all')")
    await deploy(store, repaired)
    await ref.result(timeout=0)
    assert effects == ["a: 6", "failed", "b: 3"]
