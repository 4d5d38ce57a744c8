"""Checkpoints in `@app.task` tolerate code that replays safely, and warn about code
that may not.
"""

import asyncio
import functools
import sys
import time
import types
from dataclasses import make_dataclass

import pytest
from flow_rig import on_memory

from alkstore_core.worker import Snooze
from alkstore_core.worker._tasks.workflows.lenient import arguments, asyncio_internals
from alkstore_mem.testing import drain

pytestmark = on_memory


class StatusError(Exception):
    """Like an HTTP client's error, it holds an object that cannot be saved."""

    def __init__(self, message, *, response):
        super().__init__(message)
        self.response = response


@pytest.mark.parametrize("then", ["task", "workflow"])
async def test_unsavable_error_of_a_branch_is_replayed(site, then):
    """A branch of `job.map(..., return_exceptions=True)` raises an exception whose attributes
    cannot be saved. Replays get an exception of the same class and message from the map, even if
    the branch would now succeed.
    """

    async def deliver(_name):
        if await site.do_async(200 if site.effects else 503) == 503:
            raise StatusError("unavailable", response=object())

    async def body(job):
        (result,) = await job.map("m", deliver, ["a"], return_exceptions=True)
        await job.wait_for("go")
        await job.sleep("s", 5)
        return repr(result)

    await site.start(body, "task")
    await site.redeploy(body, then)
    await site.go()
    assert await site.result() == "StatusError('unavailable')"
    assert site.effects == ([503, 200] if then == "task" else [503])


@pytest.mark.parametrize("decorator", ["task", "workflow"])
async def test_renaming_the_class_of_map_items_repeats_nothing(site, monkeypatch, decorator):
    """When a deploy renames the dataclass of a `map`'s items but keeps its fields, the job finishes
    without repeating a step.
    """

    def flow(name):
        monkeypatch.setitem(sys.modules, "shop", module := types.ModuleType("shop"))
        setattr(module, name, kind := make_dataclass(name, [("id", int)]))
        kind.__module__ = "shop"

        async def body(job):
            await job.map("m", lambda line: job.step("pack", site.do, line.id), [kind(7)])
            await job.wait_for("go")

        return body

    await site.start(flow("Line"), decorator)
    await site.redeploy(flow("OrderLine"), decorator)
    await site.go()
    assert (await site.result(), site.effects) == (None, [7])


async def test_snooze_in_a_race_cancels_a_rival_without_checkpoints(site):
    """One branch of `job.race` raises `Snooze` to postpone the job. The other branch hangs on an
    `asyncio.Event`, and is cancelled so that the job can be postponed. When the job runs again, the
    branch that snoozed returns a value and wins.
    """

    async def until_set():
        await asyncio.Event().wait()

    async def rival():
        await until_set()

    async def body(job):
        async def poll():
            if site.do(len(site.effects)) == 0:
                raise Snooze(5)
            return await job.step("a", int)

        return list(await job.race("r", rival=rival, poll=poll))

    async with asyncio.timeout(10):
        await site.start(body, "task")
    assert await site.result() == ["poll", 0]


def test_time_from_a_coarse_clock_counts_as_the_current_time(url):
    """When a replay compares a step's arguments with the saved ones, it ignores timestamps of the
    current time, which differ in every run. A timestamp that is 16 ms old, as from a coarse system
    clock, counts as the current time. A timestamp that is a minute old does not.
    """
    run = types.SimpleNamespace(began_at=0)
    host = types.SimpleNamespace(has_real_clock=True)
    workflow = types.SimpleNamespace(run=run, host=host)
    point = types.SimpleNamespace(workflow=workflow, store=types.SimpleNamespace(mark=int))
    call = functools.partial(print, time.time() - 60, time.time() - 0.016)
    assert arguments._current_times(point, call) == [1]


async def _other_items(site, job):
    await job.map("m", lambda n: job.step("a", site.do, n), [len(site.effects)])


async def _other_calls(site, job):
    await job.gather("g", [site.child.bind("a")] * (1 + len(site.effects)))


async def _skipped(_site, job):
    async def nothing(_item):
        pass

    await job.map("m", nothing, [1])


async def _asyncio_branch(site, job):
    await asyncio.gather(job.step("a", site.do, "a"))


async def _clean_up(site, job):
    async def loser():
        try:
            await job.wait_for("never")
        finally:
            await job.step("undo", site.do, "undo")

    await job.race("r", slow=loser, fast=lambda: job.step("a", site.do, "a"))


@pytest.mark.parametrize(
    ("body", "event"),
    [
        (_other_items, "workflow.other_items"),
        (_other_calls, "workflow.other_items"),
        (_skipped, "branch.skipped"),
        (_asyncio_branch, "branch.asyncio"),
        (_clean_up, "branch.clean_up"),
    ],
)
async def test_task_that_is_unsafe_to_replay_logs_one_warning(site, caplog, body, event):
    """An `@app.task` does something that is unsafe to replay, such as passing different items to
    `job.map` in each run. The job succeeds, and logs one warning, although it is replayed several
    times. The warning recommends `@app.workflow`, except for asyncio's branches, which an agent
    framework cannot do without.
    """

    async def replayed(job):
        await body(site, job)
        for n in range(3):
            await job.sleep(f"s{n}", 5)

    assert (await site.start(replayed, "task")).state == "succeeded"
    (warning,) = [each for each in caplog.records if each.levelname == "WARNING"]
    assert warning.event_name == f"alkstore.{event}"
    assert ("@app.workflow" in warning.getMessage()) == (event != "branch.asyncio")


async def test_missing_asyncio_internals_delay_only_asyncio_branches(site, monkeypatch):
    """To run checkpoints in concurrent asyncio tasks, alkstore needs some private attributes of
    asyncio. If Python lacks one of them, a job with such checkpoints stays pending, and its error
    names the missing attribute. Other jobs still run.
    """
    assert asyncio_internals.missing() == []
    monkeypatch.setattr(asyncio_internals, "missing", lambda: ["Task._fut_waiter"])

    async def plain(job):
        await job.step("a", site.do_async, "other")
        await asyncio.gather(site.do_async("job"))

    assert (await site.start(plain, "task")).state == "succeeded"
    site.deploy(functools.partial(_asyncio_branch, site), "task")
    ref = await site.flow.enqueue()
    await drain(site.app)
    status = await ref.status()
    assert (status.state, status.attempts, site.effects) == ("pending", 0, ["other", "job"])
    assert "lacks Task._fut_waiter" in status.last_error
