"""The rules of `job.race`, `job.using` and deadlines."""

import asyncio
import threading
from functools import partial

import pytest
from flow_rig import engine_independent, error_of, redrive, settle, start
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core.worker import Fail, TaskFailed, current_job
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
    """Who wins, and what the losers do."""

    @pytest.mark.parametrize(
        ("signals", "winner"),
        [
            ({"approval": 10}, ["approved", "booked"]),
            ({"approval": 1000}, ["late", None]),
            ({"rejection": 10, "approval": 0}, ["rejected", None]),
            ({"approval": 10, "rejection": 500}, ["approved", "booked"]),
        ],
    )
    async def test_waits_that_ended_during_a_suspension(self, app, clock, signals, winner):
        """They go by their time, and a step gets the time that it would have had."""
        ref = await start(app, _approval, advance=False)
        for name, seconds in signals.items():
            await clock.advance(seconds)
            assert await ref.signal(name)
        await clock.advance(5000)
        await drain(app)
        assert await ref.result(timeout=0) == winner

    @pytest.mark.parametrize("wait", ["sleep", "signal", "child"])
    async def test_a_wait_ends_while_a_step_runs(self, app, clock, wait):
        """It wins. The loser gets its step's value and goes no further, in a replay too."""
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
        """Only the running one finishes, and a replay does not start the others."""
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

    async def test_a_loser_replays_its_own_race(self, app):
        """The loser of that inner race does not hide the step that follows it."""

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

    async def test_stopping_between_items(self, app):
        """A variable that a signal sets stops the batch at the same item in every run."""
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
        """It fails only the attempt, because an earlier run got past that code."""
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
        """After the redrive, it comes before the deadline that has made the job dead."""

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

    async def test_a_late_signal_is_refused_until_the_job_is_dead(self, app, store, clock):
        """No worker has to notice the deadline first."""
        ref = await start(app, lambda job: job.wait_for("answer", timeout=10), advance=False)
        await clock.advance(10)
        assert not await ref.signal("answer", "late")
        await settle(app)
        assert "did not arrive" in await error_of(store, ref)
        assert await ref.signal("answer", "again")
        await redrive(store, ref)
        await drain(app)
        assert await ref.result(timeout=0) == "again"


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestUsing(OnEveryEngine):
    """The options of one step."""

    @pytest.mark.parametrize("kind", ["step", "transaction"])
    async def test_options_replace_those_of_the_task(self, app, clock, kind):
        """A timeout is retried whatever `retry_on` says, as that of a task is."""
        times = []

        async def hang(*_):
            times.append(clock.now())
            await asyncio.Event().wait()

        async def flow(job):
            limited = job.using(timeout="10ms", backoff=600).using(max_attempts=2)
            factory = [job.store.transaction] if kind == "transaction" else []
            with pytest.raises(TaskFailed, match="timed out after 0.01 s") as raised:  # noqa: RUF043
                await getattr(limited, kind)("quote", *factory, hang)
            return raised.value.error_type

        ref = await start(app, flow, max_attempts=5, retry_on=KeyError)
        assert await ref.result(timeout=0) == "TimeoutError"
        assert len(times) == 2
        assert times[1] - times[0] >= 300

    @pytest.mark.parametrize(
        "options",
        [
            {"timeout": 0},
            {"timeout": "soon"},
            {"max_attempts": 0},
            {"max_attempts": True},
            {"backoff": "x"},
        ],
    )
    async def test_options_are_validated_like_those_of_a_task(self, app, options):
        """Both raise the same error."""

        @app.task
        async def flow():
            current_job().using(**options)

        with pytest.raises((TypeError, ValueError)) as expected:
            app.task(name="other", **options)(lambda: None)
        with pytest.raises(expected.type) as raised:
            await flow()
        assert str(raised.value) in str(expected.value)

    async def test_a_timeout_that_cannot_be_enforced(self, app, store):
        """A synchronous step is rejected before it runs."""

        @app.task
        def flow():
            current_job().using(timeout=1).step_sync("quote", pytest.fail)

        ref = await flow.enqueue()
        await settle(app)
        assert "cannot interrupt" in await error_of(store, ref)

    async def test_other_checkpoints_reject_options(self, app, store):
        """A wait does not silently ignore a timeout."""
        ref = await start(app, lambda job: job.using(timeout=1).wait_for("answer"))
        assert "applies to steps" in await error_of(store, ref)
