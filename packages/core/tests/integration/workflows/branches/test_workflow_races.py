"""`job.race`: which branch wins, and what happens to the losers."""

import asyncio
import threading
from functools import partial

import pytest
from flow_rig import engine_independent, error_of, redrive, settle, start
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core._worker import thread_limit
from alkstore_core.worker import Fail, current_job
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
        """A `job.race` has three branches, which wait for an approval, a rejection and a deadline.
        While no worker is running, one or both signals are sent and the deadline passes. When the
        job finally runs, the branch whose event happened first wins.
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
        """A `job.race` has one branch that charges and then ships, and one that sleeps. The sleep
        ends during the charge step, so the sleeping branch wins. The loser still gets the charge's
        value, but never ships. Other cases replace the sleep with a signal and with a child job.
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
        """A branch of `job.race` has four `def` steps but only one thread, so three steps are
        queued when the branch loses. The running step finishes. The queued steps never run, not
        even in a later replay.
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
        """One branch of a `job.race` finishes a nested `job.race`, and appends a step's value to a
        local list. That branch then loses the outer race. A later replay runs the losing branch
        just as far, so the list contains the step's value again.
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
        """A workflow processes four items in turn with `job.map`, while a concurrent branch sets a
        flag when a "stop" signal arrives. Items that start after the flag is set are skipped. The
        signal arrives during the second item. Despite later replays, the first two items are
        completed and the last two never start.
        """
        calls = []

        async def flow(job):
            stopped = []

            async def watch():
                stopped.append(await job.wait_for("stop"))
                await job.wait_for("never")

            async def pay(n):
                if stopped:
                    job.skip()
                else:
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
        """Two branches of `job.race` sleep, one for 10 seconds and one for 1,000. In the replay,
        the shorter branch raises `ConnectionError` once, before it reaches its saved sleep. The
        error does not become the race's outcome: the job is retried, and the shorter branch wins.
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

    async def test_fork_in_a_branch_starts_when_that_branch_woke(self, app, clock):
        """A branch's sleep ends before its rival's, and it then runs `job.parallel` without
        waiting. It wins, although no worker ran until long after both deadlines.
        """

        async def body(job):
            async def early():
                await job.sleep("nap", 10)
                await job.parallel("both", partial(job.step, "do", int))

            return (await job.race("r", late=partial(job.sleep, "limit", 50), early=early))[0]

        ref = await start(app, body, advance=False)
        await clock.advance(5000)
        await drain(app)
        assert await ref.result(timeout=0) == "early"

    async def test_a_signal_for_a_dead_job_wins(self, app, store, clock):
        """A `job.race` has one branch that waits for a signal, and one that sleeps and then raises
        `Fail`. The sleep ends first, so the job dies. The signal is then sent to the dead job.
        After a redrive, the branch that waits for the signal wins.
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
