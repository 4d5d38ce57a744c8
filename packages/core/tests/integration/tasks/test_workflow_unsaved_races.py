"""A checkpoint that races an `await` outside a step never leads to both of two paths."""

import asyncio
import itertools

import pytest
from flow_rig import error_of, redrive, settle, start
from task_rig import OnEveryEngine

from alkstore_core.worker import Retry
from alkstore_core.worker._tasks.workflows import unsaved_races

pytestmark = pytest.mark.parametrize("url", ["mem"], indirect=True)


async def polls(job):
    """Return whether a step took over a poll. It does, unless its value is saved."""
    called, polled = asyncio.Event(), asyncio.Event()

    async def work():
        called.set()
        await polled.wait()

    task = asyncio.create_task(job.step("work", work))
    while not task.done():
        await asyncio.sleep(0.02)
        if called.is_set():
            polled.set()
    return polled.is_set()


async def reads(job, wrap=None):
    """Return whether I/O beat a step. It does, unless the step's value is saved."""
    loop, decided = asyncio.get_running_loop(), asyncio.Event()
    answer = loop.create_future()

    async def work():
        loop.call_later(0.02, answer.set_result, None)
        await decided.wait()

    async def read():
        await answer

    task, rival = asyncio.create_task(job.step("work", work)), wrap(read()) if wrap else answer
    await asyncio.wait([task, rival], return_when=asyncio.FIRST_COMPLETED)
    decided.set()
    await task
    return not rival.cancel()


async def reads_in_a_task(job):
    """Do the same as `reads`, with a task as the rival."""
    return await reads(job, asyncio.create_task)


async def polls_in_a_branch(job):
    """Do the same as `polls`, in another task than the one that decides."""
    return await asyncio.create_task(polls(job))


PATHS = {
    "step": lambda job, name, effect: job.step(name, effect, name),
    "gather": lambda job, name, effect: asyncio.gather(job.step(name, effect, name)),
    "map": lambda job, name, effect: job.map(name, effect, [name]),
}


@pytest.fixture
def _deploys(monkeypatch):
    versions = itertools.count()
    monkeypatch.setattr(unsaved_races, "version_of", lambda _: str(next(versions)))


class TestAnotherWinner(OnEveryEngine):
    """Replays in which the saved step wins a race that it had lost."""

    @pytest.mark.parametrize("path", PATHS)
    @pytest.mark.parametrize("race", [polls, reads, reads_in_a_task, polls_in_a_branch])
    @pytest.mark.usefixtures("_deploys")
    async def test_other_path_is_rejected(self, app, store, race, path):
        """The job is dead before the second effect, even after a deploy or a redrive."""
        effects = []

        async def flow(job):
            await PATHS[path](job, "refund" if await race(job) else "charge", effects.append)
            await job.sleep("pause", 5)

        ref = await start(app, flow)
        await redrive(store, ref)
        await settle(app)
        assert "went on to 'refund'" in await error_of(store, ref)
        assert effects == ["refund"]

    async def test_step_without_a_saved_value_counts(self, app, store):
        """It may have had its effect before it failed."""

        def refund():
            raise Retry("", 1)

        async def flow(job):
            await (job.step("refund", refund) if await polls(job) else job.step("charge", int))

        assert "job.race" in await error_of(store, await start(app, flow))

    @pytest.mark.parametrize("ships", [False, True])
    async def test_skipped_step_is_noticed_later(self, app, store, ships):
        """The paths share their first and last checkpoints."""
        effects = []

        async def flow(job):
            is_late = await polls(job)
            await job.step("log", int)
            if is_late:
                await job.step("refund", effects.append, "refund")
            await job.sleep("pause", 5)
            if ships and not is_late:
                await job.step("ship", effects.append, "ship")

        assert "went on to 'refund'" in await error_of(store, await start(app, flow))
        assert effects == ["refund"]


class TestSamePath(OnEveryEngine):
    """Programs whose checkpoints do not depend on the winner."""

    @pytest.mark.usefixtures("_deploys")
    async def test_deploy_changes_later_steps(self, app):
        """Only the first checkpoint after the race has to stay."""
        names, effects = ["new", "old"], []

        async def flow(job):
            await polls(job)
            await job.step("first", int)
            await job.step(name := names.pop(), effects.append, name)
            await job.sleep("pause", 5)

        await (await start(app, flow)).result(0)
        assert effects == ["old", "new"]

    async def test_tasks_from_a_shrinking_query(self, app):
        """A loop that reads rows while it starts their steps may skip the finished ones."""
        unpaid, errors = [1, 2, 3], [Retry("", 1)]

        async def pay(row):
            if row == 1 and errors:
                raise errors.pop()
            unpaid.remove(row)

        async def flow(job):
            async with asyncio.TaskGroup() as group:
                for row in unpaid.copy():
                    await asyncio.sleep(0.01)
                    group.create_task(job.step(f"pay-{row}", pay, row))
            await job.step("report", int)

        assert (await (await start(app, flow)).result(0), unpaid) == (None, [])
