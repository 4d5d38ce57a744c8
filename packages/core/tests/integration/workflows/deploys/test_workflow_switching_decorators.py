"""A job continues when a deploy switches between `@app.task` and `@app.workflow`."""

import asyncio
import functools

import pytest
from deployment_rig import assert_held
from flow_rig import on_memory

from alkstore_core.worker import current_job


@on_memory
class TestSwitchingDecorators:
    """Deploys that change a function's decorator."""

    @pytest.mark.parametrize(("first", "second"), [("task", "workflow"), ("workflow", "task")])
    async def test_switching_the_decorator_repeats_no_work(self, site, first, second):
        """A job has finished a `map`, a `parallel` and a child job, and waits for a signal. A
        deploy changes its function's decorator. The job finishes without repeating that work.
        """

        async def send(effect):
            return await current_job().step("send", site.do, effect)

        async def body(job):
            results = await job.map("m", send, ["a", "b"])
            results += await job.parallel("p", *(functools.partial(send, x) for x in "cd"))
            results += await job.gather("g", [site.child.bind("e")])
            await job.wait_for("go")
            return results

        await site.start(body, first)
        await site.redeploy(body, second)
        await site.go()
        assert await site.result() == sorted(site.effects) == list("abcde")

    async def test_held_job_continues_as_a_task(self, site):
        """An `@app.workflow` job is held because it awaits `asyncio.sleep` outside a step. A deploy
        changes the function's decorator to `@app.task`, which allows that. The job then finishes.
        """

        async def body(job):
            await asyncio.sleep(0)
            await job.step("ship", site.do, "ship")

        assert_held(await site.start(body))
        assert (await site.redeploy(body, "task")).state == "succeeded"
