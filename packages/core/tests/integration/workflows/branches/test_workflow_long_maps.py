"""A long `map` waits briefly in its worker, instead of being replayed after every few items."""

import asyncio
import contextlib

import pytest
from flow_rig import on_memory, stored_job
from task_rig import reaches, running
from waiting import until

from alkstore_core._workflows.engine.forks import lingering
from alkstore_core._workflows.engine.run_state import OpenSteps
from alkstore_core.worker import App, current_job


@pytest.fixture
def clock():
    """The real clock."""


@pytest.fixture(autouse=True)
def _long_waits(monkeypatch):
    """Treat a short map as long, and keep a slow machine from ending a wait."""
    monkeypatch.setattr(lingering, "MIN_TURNS", 2)
    monkeypatch.setattr(lingering, "LINGER_S", 100)


def _approvals(app, *, wait=lambda job, n: job.wait_for(f"go-{n}"), **options):
    """Declare a workflow whose two items each run a step and wait. Return it and its runs."""
    runs = []

    @app.workflow(name="approve", keep_result=60, **options)
    async def approve():
        runs.append(job := current_job())

        async def one(n):
            await job.step("ask", asyncio.sleep, 0)
            return await wait(job, n)

        return await job.map("items", one, [0, 1])

    return approve, runs


async def _suspended(store, ref):
    async def check():
        return (await stored_job(store, ref)).standing(await store.now()) == "delayed"

    await until(check)


async def _lingers(runs):
    await until(lambda: runs and runs[-1]._context.run in runs[-1]._context._host.slot_keepers)


@pytest.mark.parametrize(("min_turns", "is_replayed"), [(0, False), (1000, True)])
async def test_results_and_limit_are_the_same_with_and_without_replays(
    store, monkeypatch, min_turns, is_replayed
):
    """Each child runs once, within `concurrency`, even if the children fill the worker."""
    monkeypatch.setattr(lingering, "MIN_TURNS", min_turns)
    app, runs, started, unfinished = App(store, concurrency=2), [], [], []

    @app.task(name="double")
    async def double(n: int) -> int:
        started.append(n)
        return 2 * n

    @app.workflow(name="all", keep_result=60)
    async def double_all() -> list[int]:
        runs.append(job := current_job())
        alive = set()

        async def one(n):
            alive.add(n)
            unfinished.append(len(alive))
            value = await job.call("double", double.bind(n))
            alive.remove(n)
            return value

        return await job.map("items", one, list(range(7)), concurrency=3)

    async with running(app):
        assert await (await double_all.enqueue()).result(timeout=30) == list(range(0, 14, 2))
    assert (sorted(started), max(unfinished)) == (list(range(7)), 3)
    assert (len(runs) > 1) == is_replayed


@on_memory
class TestEndOfTheWait:
    """A waiting map must hold up nothing else."""

    async def test_signals_arrive_in_the_same_run(self, store):
        """The job then gives up its place among the jobs that may wait."""
        approve, runs = _approvals(app := App(store))
        ref = await approve.enqueue()
        async with running(app):
            await _lingers(runs)
            for n in range(2):
                await ref.signal(f"go-{n}", n)
            assert (await ref.result(timeout=30), len(runs)) == ([0, 1], 1)
        assert not runs[0]._context._host.slot_keepers

    async def test_job_is_suspended_if_nothing_comes(self, store, monkeypatch):
        """That uses no attempt."""
        monkeypatch.setattr(lingering, "LINGER_S", 0.01)
        approve, runs = _approvals(app := App(store))
        ref = await approve.enqueue()
        async with running(app):
            await _suspended(store, ref)
        assert (len(runs), (await stored_job(store, ref)).attempts) == (1, 0)

    async def test_job_is_suspended_if_long_jobs_have_the_other_slots(self, store):
        """Its children could not start otherwise."""
        approve, runs = _approvals(app := App(store, concurrency=2, grace=0))
        ref = await approve.enqueue()

        @app.task(name="long")
        async def long() -> None:
            current_job()._context.run.began_at -= 1000
            await asyncio.Event().wait()

        async with running(app):
            await _lingers(runs)
            await long.enqueue()
            await _suspended(store, ref)

    async def test_wait_restarts_the_timeout(self, store):
        """The time that the steps have used is not taken from the wait."""
        approve, runs = _approvals(app := App(store), timeout=300)
        await approve.enqueue()
        async with running(app):
            await _lingers(runs)
            assert runs[0]._context.run.postponed > 0

    async def test_each_outcome_starts_a_new_wait(self, store, monkeypatch):
        """The limit applies to one wait, not to the whole map."""
        starts, goes_on = set(), lingering.Lingering.goes_on

        def noting(self, waiting):
            if result := goes_on(self, waiting):
                starts.add(self._since)
            return result

        monkeypatch.setattr(lingering.Lingering, "goes_on", noting)
        approve, runs = _approvals(app := App(store))
        ref = await approve.enqueue()
        async with running(app):
            await _lingers(runs)
            await ref.signal("go-0")
            await until(lambda: len(starts) == 2)

    async def test_shutdown_suspends_the_job(self, store):
        """It does not wait for the grace period."""
        approve, runs = _approvals(app := App(store, grace=1000))
        ref = await approve.enqueue()
        async with running(app):
            await _lingers(runs)
        await _suspended(store, ref)

    async def test_cancel_ends_the_job_and_its_children(self, store):
        """It has the same effect as on a suspended job."""
        app, started, cancelled = App(store), [], []

        @app.task(name="slow")
        async def slow(n: int):
            started.append(n)
            try:
                await asyncio.Event().wait()
            finally:
                cancelled.append(n)

        approve, runs = _approvals(app, wait=lambda job, n: job.call("slow", slow.bind(n)))
        ref = await approve.enqueue()
        async with running(app):
            await _lingers(runs)
            await until(lambda: len(started) == 2)
            assert await ref.cancel()
            await reaches(ref, state="cancelled")
            await until(lambda: len(cancelled) == 2)

    async def test_at_most_half_of_the_slots_wait(self, store):
        """With three slots, a second map is suspended."""
        approve, runs = _approvals(app := App(store, concurrency=3))
        await approve.enqueue()
        async with running(app):
            await _lingers(runs)
            await _suspended(store, await approve.enqueue())

    @pytest.mark.parametrize(
        "options",
        [
            {"global_concurrency": 5},
            {"concurrency": 1},
            {"timeout": 50},
            {"around": [contextlib.nullcontext]},
            {"wait": lambda job, _: job.sleep("rest", 1000)},
        ],
        ids=lambda options: next(iter(options)),
    )
    async def test_job_is_suspended_at_once(self, store, monkeypatch, options):
        """Others may need its limit, the run or its hook may time out, and a sleep is too long."""
        monkeypatch.setattr(lingering, "WRAPPED_S", -1)
        monkeypatch.setattr(lingering, "MIN_TIMEOUT_S", 51)
        approve, _ = _approvals(app := App(store), **options)
        ref = await approve.enqueue()
        async with running(app):
            await _suspended(store, ref)

    @pytest.mark.parametrize(
        "patch", [(lingering, "MIN_TURNS", 3), (OpenSteps, "__bool__", lambda _: True)]
    )
    async def test_short_map_or_open_transaction_does_not_wait(self, store, monkeypatch, patch):
        """One is cheap to replay, and the other may hold locks."""
        monkeypatch.setattr(*patch)
        approve, _ = _approvals(app := App(store))
        ref = await approve.enqueue()
        async with running(app):
            await _suspended(store, ref)

    async def test_wait_after_a_map_is_not_part_of_it(self, store):
        """A race that follows a long map suspends the job at once."""
        app = App(store)

        @app.workflow(name="review")
        async def review():
            job = current_job()
            await job.map("items", lambda _: job.step("ask", asyncio.sleep, 0), [0, 1])
            await job.race("reply", yes=lambda: job.wait_for("yes"), no=lambda: job.wait_for("no"))

        ref = await review.enqueue()
        async with running(app):
            await _suspended(store, ref)

    async def test_run_that_only_replays_does_not_wait(self, store, monkeypatch):
        """Here, a signal that no branch waits for has resumed the job."""
        monkeypatch.setattr(lingering, "LINGER_S", 0)
        approve, runs = _approvals(app := App(store))
        ref = await approve.enqueue()
        async with running(app):
            await _suspended(store, ref)
            monkeypatch.setattr(lingering, "LINGER_S", 100)
            await ref.signal("other")
            await until(lambda: len(runs) == 2)
            await _suspended(store, ref)
