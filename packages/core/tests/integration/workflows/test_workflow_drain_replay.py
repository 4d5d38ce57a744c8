"""`drain` replays a workflow after its steps, so that a test finds broken rules."""

import asyncio
import itertools
import uuid

import pytest
from deployment_rig import assert_held
from flow_rig import on_memory


@on_memory
class TestDrainReplay:
    """The `replay` option of `drain`."""

    @pytest.mark.parametrize(
        ("decorator", "replay", "is_held"),
        [
            ("workflow", None, True),
            ("workflow", False, False),
            ("task", None, False),
            ("task", True, True),
        ],
    )
    async def test_read_outside_a_step(self, site, decorator, replay, is_held):
        """The first test finds it, although the job never waits."""

        def body(job):
            job.step_sync("a", site.do, str(uuid.uuid4()))

        status = await site.start(body, decorator, replay=replay)
        if is_held:
            assert_held(status, "arguments")
        assert (status.state == "succeeded", len(site.effects)) == (not is_held, 1)

    async def test_step_that_changes_its_argument(self, site):
        """A replay would not call it, and so would lack the change."""

        def body(job):
            job.step_sync("add", list.append, [], 1)

        assert_held(await site.start(body, replay=None), "changed during the call")

    async def test_replays_are_few_and_hidden(self, site):
        """They grow with the logarithm of the steps, and are not among the returned attempts."""
        passes = itertools.count()

        async def body(job):
            for n in range(100):
                next(passes)
                await job.step(f"s{n}", site.do, n)

        await site.start(body, replay=None)
        assert (site.effects, len(site.handled)) == (list(range(100)), 1)
        assert 200 < next(passes) < 600

    async def test_asyncio_branches_of_a_task(self, site):
        """`replay=True` runs them as it would without the option."""

        async def body(job):
            await asyncio.gather(*(job.step(name, site.do_async, name) for name in "ab"))
            await job.sleep("s", 5)

        await site.start(body, "task", replay=True)
        assert (await site.result(), sorted(site.effects)) == (None, ["a", "b"])
