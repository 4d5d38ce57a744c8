"""`job.race`: which branch wins, and what happens to the losers."""

import asyncio
import threading
from functools import partial

import pytest
from flow_rig import engine_independent, error_of, redrive, settle, start
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core.worker import Fail, current_job
from alkstore_core.worker._tasks import thread_limit
from alkstore_mem.testing import drain


async def _approval(job):
    async def approved():
        await job.wait_for("approval")
        return await job.step("book", asyncio.sleep, 0.01, "booked")

    late, rejected = partial(job.sleep, "deadline", 1000), partial(job.wait_for, "rejection")
    return list(await job.race("reply", late=late, approved=approved, rejected=rejected))


@engine_independent
class TestRace(OnEveryEngine):
    """Races between steps, sleeps, signals and children."""

    @pytest.mark.parametrize(
        ("signals", "winner"),
        [
            ({"approval": 10}, ["approved", "booked"]),
            ({"approval": 1000}, ["late", None]),
            ({"rejection": 10, "approval": 0}, ["rejected", None]),
            ({"approval": 10, "rejection": 500}, ["approved", "booked"]),
        ],
    )
    async def test_earliest_branch_wins_although_no_worker_ran(self, app, clock, signals, winner):
        """When signals and a deadline all pass while no worker runs, `job.race` is won by the
        branch that would have finished first with a worker running.
        """
        ref = await start(app, _approval, advance=False)
        for name, seconds in signals.items():
            await clock.advance(seconds)
            assert await ref.signal(name)
        await clock.advance(5000)
        await drain(app)
        assert await ref.result(timeout=0) == winner

    @pytest.mark.parametrize("wait", ["sleep", "signal", "child"])
    async def test_wait_that_ends_during_a_rivals_step_wins(self, app, clock, wait):
        """One branch of `job.race` is running a step when the other branch's sleep, signal wait or
        child ends, so the waiting branch wins. The loser still gets the value of its running step,
        but starts no further step, in replays too.
        """
        began, won, calls = asyncio.Event(), asyncio.Event(), []

        async def charge():
            began.set()
            await won.wait()
            return "receipt"

        @app.task
        async def child():
            await began.wait()

        @app.task(keep_result=600)
        async def flow():
            job, got = current_job(), []

            async def work():
                got.append(await job.step("charge", charge))
                await job.step("ship", calls.append, "ship")

            async def stop():
                await {
                    "sleep": lambda: job.sleep("deadline", 3),
                    "signal": lambda: job.wait_for("stop"),
                    "child": lambda: job.call("child", child.bind()),
                }[wait]()
                won.set()

            who, _ = await job.race("order", work=work, stop=stop)
            await job.sleep("pause", 10)
            return [who, got]

        ref = await flow.enqueue()
        async with running(app):
            await began.wait()
            if wait == "sleep":
                await clock.advance(3)
            elif wait == "signal":
                await ref.signal("stop")
            await reaches(ref, state="pending")
        await settle(app)
        assert await ref.result(timeout=0) == ["stop", ["receipt"]]
        assert calls == []

    async def test_a_loser_drops_the_steps_that_wait_for_a_thread(self, app, monkeypatch):
        """When a branch loses while its `def` steps queue for a thread, only the running step
        finishes, and a replay does not start the others.
        """
        monkeypatch.setattr(thread_limit, "MAX_THREADS", 1)
        paid, lost = [], threading.Event()

        def pay(n):
            paid.append(n)
            lost.wait(30)

        async def flow(job):
            async def observe():
                try:
                    await job.wait_for("never")
                finally:
                    lost.set()

            work = partial(job.map, "all", partial(job.step, "pay", pay), range(4))
            stop = partial(job.step, "stop", until, lambda: bool(paid))
            await job.race("r", work=work, stop=stop, observe=observe)
            await job.sleep("pause", 5)

        assert (await (await start(app, flow)).status()).state == "succeeded"
        assert paid == [0]

    async def test_loser_with_a_nested_race_is_replayed_completely(self, app):
        """A branch of `job.race` runs an inner race and then a step, before it loses the outer
        race. A replay takes that branch just as far, so it gets the step's value again.
        """

        async def flow(job):
            charged, never = [], partial(job.wait_for, "never")

            async def work():
                await job.race("inner", never=never, soon=partial(job.sleep, "pause", 1))
                charged.append(await job.step("charge", int, 7))
                await never()

            await job.race("outer", work=work, late=partial(job.sleep, "deadline", 10))
            await job.sleep("pause", 5)
            return charged

        assert await (await start(app, flow)).result(timeout=0) == [7]

    async def test_signal_stops_a_map_at_the_same_item_in_every_run(self, app):
        """When one branch of a race sets a variable on a signal, a `job.map` in the other branch
        that checks the variable stops at the same item in every run.
        """
        calls = []

        async def flow(job):
            stopped = []

            async def watch():
                stopped.append(await job.wait_for("stop"))
                await job.wait_for("never")

            async def pay(n):
                if not stopped:
                    await job.step("send", calls.append, f"send {n}")
                    await job.sleep("clearing", 10 * n)
                    await job.step("book", calls.append, f"book {n}")

            await job.race(
                "r", stop=watch, done=lambda: job.map("pay", pay, range(4), concurrency=1)
            )
            await job.sleep("pause", 5)

        ref = await start(app, flow, advance=False)
        await ref.signal("stop")
        await settle(app)
        assert (await ref.status()).state == "succeeded"
        assert calls == ["send 0", "book 0", "send 1", "book 1"]

    async def test_an_error_in_a_replay_does_not_win(self, app):
        """During a replay, a branch of `job.race` raises a temporary error in code that the first
        run had passed. The error does not decide the race: the job is retried, and that branch
        wins.
        """
        runs = []

        async def flow(job):
            async def work():
                runs.append(1)
                if len(runs) == 2:
                    raise ConnectionError
                await job.sleep("pause", 10)

            try:
                return (await job.race("r", work=work, late=partial(job.sleep, "end", 1000)))[0]
            except ConnectionError:
                return "failed"

        assert await (await start(app, flow)).result(timeout=0) == "work"

    async def test_a_signal_for_a_dead_job_wins(self, app, store, clock):
        """In a `job.race` between a signal and a sleep, the sleep ends first and its branch raises
        `Fail`. If the signal is sent while the job is dead, it wins the race after a redrive.
        """

        async def flow(job):
            async def late():
                await job.sleep("deadline", 10)
                raise Fail("too late")

            return (await job.race("reply", late=late, ok=partial(job.wait_for, "ok")))[0]

        ref = await start(app, flow)
        assert await error_of(store, ref) == "too late"
        await clock.advance(100)
        assert await ref.signal("ok")
        await redrive(store, ref)
        await drain(app)
        assert await ref.result(timeout=0) == "ok"
