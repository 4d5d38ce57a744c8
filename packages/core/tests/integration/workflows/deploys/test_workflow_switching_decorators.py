"""A job continues when a deploy switches between `@app.task` and `@app.workflow`."""

import asyncio
import functools

import pytest
from deployment_rig import assert_held
from flow_rig import on_memory, stored_job

from alkstore_core.worker import current_job


@on_memory
class TestSwitchingDecorators:
    """Deploys that change a function's decorator."""

    @pytest.mark.parametrize("client", ["plain", "async", "blocking"])
    @pytest.mark.parametrize(
        ("first", "second"),
        [
            (("task", False), ("workflow", False)),
            (("task", False), ("workflow", True)),
            (("task", True), ("workflow", True)),
            (("workflow", True), ("task", True)),
        ],
    )
    async def test_switching_the_decorator_repeats_no_work(self, site, client, first, second):
        """A job has finished a `map`, a `parallel` and a child job, and waits for a signal. A
        deploy changes its function's decorator from `@app.task` to `@app.workflow`. The job
        finishes without repeating any of that work. Some cases switch in the other direction.
        """

        async def blocking(effect):
            return site.do(effect)

        send = {"plain": site.do, "async": site.do_async, "blocking": blocking}[client]

        def flow(decorator, has_steps):
            function = (lambda x: current_job().step("send", send, x)) if has_steps else send

            async def body(job):
                results = await job.map("m", function, ["a", "b"])
                results += await job.parallel("p", *(functools.partial(function, x) for x in "cd"))
                results += await job.gather("g", [site.child.bind("e")])
                await job.wait_for("go")
                return results

            return body, decorator

        await site.start(*flow(*first))
        await site.redeploy(*flow(*second))
        await site.go()
        assert await site.result() == sorted(site.effects) == list("abcde")

    async def test_held_job_continues_as_a_task(self, site, store):
        """An `@app.workflow` job is held because it awaits `asyncio.sleep` outside a step. A deploy
        changes the function's decorator to `@app.task`, which allows that. The job is no longer
        held, and can finish.
        """

        async def body(job):
            await asyncio.sleep(0)
            await job.wait_for("go")

        assert_held(await site.start(body))
        await site.redeploy(body, "task")
        assert (await stored_job(store, site.ref)).last_error.startswith("no longer held")
        assert (await site.go()).state == "succeeded"
