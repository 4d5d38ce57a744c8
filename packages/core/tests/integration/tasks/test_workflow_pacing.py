"""A checkpoint that races an `await` outside a step has the same winner in every run."""

import asyncio

import pytest
from flow_rig import error_of, redrive, settle, start
from task_rig import OnEveryEngine

from alkstore_core.worker import Fail, Retry, current_job
from alkstore_core.worker._tasks.workflows import asyncio_run, branches, pacing

pytestmark = pytest.mark.parametrize("url", ["mem"], indirect=True)


@pytest.fixture(autouse=True)
def _limits(monkeypatch):
    monkeypatch.setattr(branches, "GRACE_S", 0.001)
    monkeypatch.setattr(asyncio_run, "WATCH_S", 0.01)
    monkeypatch.setattr(pacing, "MARGIN_S", 30)


async def polls(job):
    """Return whether a step has outlasted three polls, as it does unless its value is saved."""
    count, enough = 0, asyncio.Event()
    task = asyncio.create_task(job.step("work", enough.wait))
    while not task.done():
        await asyncio.sleep(0.02)
        if (count := count + 1) == 3:
            enough.set()
    return enough.is_set()


async def polls_in_a_branch(job):
    """Do the same as `polls`, in another task than the one that decides."""
    return await asyncio.create_task(polls(job))


def answer():
    """Return a future that stands for I/O."""
    loop = asyncio.get_running_loop()
    loop.call_later(0.05, (future := loop.create_future()).set_result, None)
    return future


async def read():
    """Wait for I/O."""
    await answer()


def against(wait):
    """Return a function that tells whether `wait(task)` has ended before the task of a step."""

    async def race(job):
        began, decided = asyncio.Event(), asyncio.Event()

        async def work():
            began.set()
            await job.step("work", decided.wait)

        task = asyncio.create_task(work())
        await began.wait()
        await wait(task)
        is_late = not task.done()
        decided.set()
        await task
        return is_late

    return race


def first(*futures):
    """Wait for the first of some futures."""
    return asyncio.wait(futures, return_when=asyncio.FIRST_COMPLETED)


RACES = {
    "polls": polls,
    "polls in a branch": polls_in_a_branch,
    "await": against(lambda _: read()),
    "wait_for": against(lambda _: asyncio.wait_for(read(), 60)),
    "future": against(lambda task: first(task, answer())),
    "task": against(lambda task: first(task, asyncio.create_task(read()))),
}
PATHS = {
    "arguments": lambda job, name, effect: job.step("settle", effect, name),
    "gather": lambda job, name, effect: asyncio.gather(job.step(name, effect, name)),
    "map": lambda job, name, effect: job.map(name, effect, [name]),
    "parallel": lambda job, name, effect: job.parallel("all", lambda: job.step(name, effect, name)),
    "step": lambda job, name, effect: job.step(name, effect, name),
}


class TestSavedSteps(OnEveryEngine):
    """Replays in which a saved step would win a race that it had lost."""

    @pytest.mark.parametrize(
        ("race", "path"),
        sorted({*((race, "step") for race in RACES), *(("polls", path) for path in PATHS)}),
    )
    async def test_one_path(self, app, race, path):
        """The result and the effects are those of the first run, and no attempt is used."""
        effects = []

        async def flow(job):
            name = "refund" if await RACES[race](job) else "charge"
            await job.step("log", int)
            await PATHS[path](job, name, effects.append)
            await job.sleep("pause", 5)
            return name

        ref = await start(app, flow, max_attempts=1)
        assert (await ref.result(0), effects) == ("refund", ["refund"])

    async def test_plain_task(self, app):
        """The loop that polls has begun before the first checkpoint."""
        effects = []

        @app.task(keep_result=60)
        def order() -> None:
            name = "refund" if asyncio.run(polls(job := current_job())) else "charge"
            job.step_sync(name, effects.append, name)
            job.sleep_sync("pause", 5)

        ref = await order.enqueue()
        await settle(app)
        assert (await ref.result(0), effects) == (None, ["refund"])

    @pytest.mark.parametrize("other", ["return", "raise", "wait"])
    async def test_other_path_without_a_step(self, app, other):
        """It does not end the job, or make it wait for ever."""

        async def flow(job):
            if await polls(job):
                await job.sleep("pause", 5)
                return "late"
            if other == "raise":
                raise Fail
            return other == "wait" and await job.wait_for("never")

        assert await (await start(app, flow)).result(0) == "late"

    async def test_progress_loop_is_not_repeated(self, app):
        """A replay stays fast while no checkpoint depends on the loop."""
        runs = []

        async def flow(job):
            runs.append(await polls(job))
            await job.sleep("pause", 5)
            await job.step("after", int)

        assert (await (await start(app, flow)).result(0), len(runs)) == (None, 2)

    async def test_other_reasons_for_another_path(self, app):
        """A retry may pass a clean-up step, and skip the steps of finished rows."""
        unpaid, errors = [1, 2], [Retry("", 1)]

        async def flow(job):
            try:
                await polls(job)
                for row in unpaid.copy():
                    await job.step(f"pay-{row}", unpaid.remove, row)
                    if errors:
                        raise errors.pop()
            finally:
                await job.step("clean up", int)

        assert (await (await start(app, flow)).result(0), unpaid) == (None, [])


async def is_answered(job):
    """Return whether a signal beats an `asyncio.sleep` of an hour."""
    tasks = asyncio.create_task(job.wait_for("go")), asyncio.create_task(asyncio.sleep(3600))
    done, rest = await first(*tasks)
    for task in rest:
        task.cancel()
    return tasks[0] in done


class TestSleeps(OnEveryEngine):
    """An `asyncio.sleep` beside a wait."""

    @pytest.mark.parametrize("sent_after", [3000, 4000, None])
    async def test_deadline(self, app, clock, sent_after):
        """The earlier one wins, in later runs too, although no worker ran at the time."""

        async def flow(job):
            answered = await is_answered(job)
            await job.sleep("pause", "1d")
            return answered

        ref = await start(app, flow, advance=False)
        if sent_after:
            await clock.advance(sent_after)
            await ref.signal("go")
            await clock.advance(2000)
        await settle(app)
        assert await ref.result(0) is (sent_after == 3000)

    async def test_redrive_starts_it_again(self, app, store, clock):
        """A signal soon after the redrive is in time."""

        async def flow(job):
            if not await is_answered(job):
                raise Fail("late")

        ref = await start(app, flow)
        assert "late" in await error_of(store, ref)
        await redrive(store, ref)
        await clock.advance(10)
        await ref.signal("go")
        await settle(app)
        assert await ref.result(0) is None

    async def test_background_task_keeps_its_time(self, app):
        """Nothing in the workflow waits for it, so it may be the application's."""
        tasks = []

        async def flow(job):
            tasks.append(asyncio.create_task(asyncio.sleep(3600)))
            await job.sleep("pause", "1d")

        await (await start(app, flow)).result(0)
        assert {task.cancel() for task in tasks} == {True}
