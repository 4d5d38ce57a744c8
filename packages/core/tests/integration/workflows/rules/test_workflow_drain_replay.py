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
    async def test_replay_finds_a_random_argument(self, site, decorator, replay, is_held):
        """A job passes a random UUID to a step, and never waits, so a worker would not replay it.
        With `replay=True`, the test helper `drain` replays it anyway, notices that the UUID has
        changed, and holds the job. That option is on by default for `@app.workflow`, and off for
        `@app.task`.
        """

        def body(job):
            job.step_sync("a", site.do, str(uuid.uuid4()))

        status = await site.start(body, decorator, replay=replay)
        if is_held:
            assert_held(status, "arguments")
        assert (status.state == "succeeded", len(site.effects)) == (not is_held, 1)

    async def test_step_that_mutates_its_argument_is_held(self, site):
        """A workflow passes a list to a step, which appends to it. A replay would skip the step,
        and so would not repeat that change. The test helper `drain` detects this, and holds the job
        with the reason that the argument changed during the call.
        """

        def body(job):
            job.step_sync("add", list.append, [], 1)

        assert_held(await site.start(body, replay=None), "changed during the call")

    async def test_drain_adds_few_replays_and_counts_them_as_one_attempt(self, site):
        """The test helper `drain` adds replays between a workflow's steps, to reveal code that
        cannot be replayed. For a workflow of 100 steps, it adds only a few replays instead of one
        per step. Each step still runs once, and `drain` reports a single attempt.
        """
        passes = itertools.count()

        async def body(job):
            for n in range(100):
                next(passes)
                await job.step(f"s{n}", site.do, n)

        await site.start(body, replay=None)
        assert (site.effects, len(site.handled)) == (list(range(100)), 1)
        assert 200 < next(passes) < 600

    async def test_replay_option_tolerates_asyncio_branches(self, site):
        """With `replay=True`, the test helper `drain` adds extra replays to reveal code that cannot
        be replayed. An `@app.task` that runs two steps in `asyncio.gather` passes this check: the
        job succeeds, and each step runs once.
        """

        async def body(job):
            await asyncio.gather(*(job.step(name, site.do_async, name) for name in "ab"))

        await site.start(body, "task", replay=True)
        assert (await site.result(), sorted(site.effects)) == (None, ["a", "b"])
