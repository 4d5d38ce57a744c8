"""The limits of a workflow leave no item of a `map` half done."""

import functools

import pytest
from flow_rig import on_memory, redrive

from alkstore_core._store.job_records import layout
from alkstore_core._workflows.engine import workflow as engine


@pytest.fixture(autouse=True)
def _small_limits(monkeypatch):
    monkeypatch.setattr(engine, "MAX_CHECKPOINTS", 5)
    monkeypatch.setattr(layout, "MAX_JOB_BYTES", 100_000)
    monkeypatch.setattr(layout, "MAX_BRANCH_BYTES", 800_000)


async def _transfers(site, job, items, size):
    async def do(what, item):
        site.do((what, item))
        return "x" * size

    async def transfer(item):
        await job.step("debit", do, "debit", item)
        await job.sleep("clearing", 1 + item % 3)
        await job.map("inner", functools.partial(job.step, "credit", do, "credit"), [item])

    await job.map("all", transfer, items, concurrency=3)


def _finished(site):
    """Return the items that were started, each of which must have been finished once."""
    debited, credited = (
        sorted(each[1] for each in site.effects if each[0] == what) for what in ("debit", "credit")
    )
    assert debited == credited == sorted(set(debited))
    return debited


@on_memory
@pytest.mark.parametrize("decorator", ["workflow", "task"])
class TestBranchLimits:
    """Each item has two steps, with a sleep between them."""

    async def test_each_branch_has_its_own_checkpoints(self, site, decorator):
        """The items together exceed the limit of checkpoints. They and a later step finish."""

        async def body(job):
            await _transfers(site, job, range(6), 1)
            return await job.step("report", int)

        await site.start(body, decorator)
        assert (await site.result(), _finished(site)) == (0, list(range(6)))

    @pytest.mark.parametrize(("size", "error"), [(1, "5 checkpoints"), (300_000, "800000 bytes")])
    async def test_one_branch_is_still_limited(self, site, decorator, size, error):
        """A branch that saves too many checkpoints, or far too much, makes the job dead."""

        async def body(job):
            async def loop():
                for n in range(6):
                    await job.step(str(n), lambda: "x" * size)

            await job.parallel("p", loop)

        status = await site.start(body, decorator)
        assert (status.state, error in status.last_error) == ("failed", True)

    @pytest.mark.slow
    @pytest.mark.parametrize("place", ["alone", "race", "parallel"])
    async def test_full_job_starts_no_new_item(self, site, store, decorator, place):
        """The saved values pass their limit, perhaps beside an endless wait or a second `map`. The
        started items finish before the job dies, and a redrive starts no others.
        """

        async def body(job):
            first = functools.partial(_transfers, site, job, range(20), 10_000)
            if place == "race":
                await job.race("r", stop=lambda: job.wait_for("stop"), done=first)
            elif place == "parallel":
                await job.parallel("p", first, lambda: _transfers(site, job, range(20, 40), 1))
            else:
                await first()

        status = await site.start(body, decorator)
        assert (status.state, "were not started" in status.last_error) == ("failed", True)
        finished = _finished(site)
        assert 4 <= len(finished) < 20
        assert place == "parallel" or f"index {len(finished)} on" in status.last_error
        await redrive(store, site.ref)
        assert ((await site.run()).state, _finished(site)) == ("failed", finished)

    async def test_item_gets_all_results_of_its_children(self, site, decorator):
        """The results of a started item's children pass the job's limit. None is left out."""

        async def body(job):
            calls = [site.child.bind("x" * 60_000)] * 3
            (results,) = await job.map("all", lambda _: job.gather("g", calls), [0])
            return [len(each) for each in results]

        await site.start(body, decorator)
        assert await site.result() == [60_000] * 3

    async def test_no_step_runs_after_items_that_have_filled_the_job(self, site, decorator):
        """All items finish above the limit. The next step cannot be saved, and does not run."""

        async def body(job):
            await _transfers(site, job, range(2), 30_000)
            await job.step("report", site.do, "report")

        status = await site.start(body, decorator)
        assert (status.state, _finished(site)) == ("failed", [0, 1])
        assert "report" not in site.effects
