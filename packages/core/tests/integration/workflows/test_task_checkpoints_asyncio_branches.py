"""Checkpoints in `@app.task` that run concurrently in asyncio tasks."""

import asyncio
import contextlib
import gc

import pytest
from flow_rig import engine_independent, on_memory, settle, stored_job
from shop_steps import pause, together
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core._state.flows import layout
from alkstore_core._store.records import Records, record
from alkstore_core.fleet import Fleet
from alkstore_core.worker import Fail, Retry, Snooze, TaskFailed, current_job
from alkstore_mem.testing import drain

pytestmark = pytest.mark.interpreter


class TestCancelledBranches(OnEveryEngine):
    """Branches that a failure, a shutdown or `cancel` interrupts."""

    @on_memory
    @pytest.mark.parametrize("at", ["step", "own step", "retry", "sleep", "signal", "child"])
    async def test_cancelled_branch_goes_no_further(self, app, shop, at):
        """Its running step is saved, and nothing of it happens after the refund."""
        shop.broken = {"reserve": Fail(), **({"charge": Retry("", 5)} if at == "retry" else {})}
        child = app.task(lambda: None, name="child")

        async def pay(job):
            await shop.act("charge", after="reserve" if "step" in at else None)
            await {
                "signal": lambda: job.wait_for("go"),
                "child": lambda: job.call("go", child.using(delay=5).bind()),
            }.get(at, lambda: job.sleep("go", 5 * (at == "sleep")))()
            await shop.act("ship")

        async def reserve(job):
            await job.sleep("first", 0 if "step" in at else 1)
            await shop.act("reserve")

        @app.task(keep_result=60)
        async def order() -> None:
            job = current_job()
            try:
                async with asyncio.TaskGroup() as group:
                    group.create_task(together(reserve(job)))
                    await (pay(job) if at == "own step" else together(pay(job)))
            except* TaskFailed:
                await shop.act("refund")
            await pause()

        ref = await order.enqueue()
        await drain(app, advance=2, collect_errors=True)
        await ref.signal("go")
        await settle(app)
        assert (shop.effects, await ref.result()) == (["charge", "reserve", "refund"], None)

    @on_memory
    async def test_branch_that_release_3_cancelled(self, app, store, shop):
        """That release did not save the cancelled step, which must not run after the refund."""

        @app.task(keep_result=60)
        async def order() -> None:
            try:
                await together(shop.act("charge"), shop.act("reserve"))
            except* TaskFailed:
                await pause()

        ref = await order.enqueue()
        failure = {"name": "reserve", "kind": "step", "n": 2, "error": "failed"}
        write = record(layout.step(ref.id, "reserve", "value"), failure, 60, ref.id)
        await Records(store).replace(None, write)
        await settle(app)
        assert (shop.effects, await ref.result()) == ([], None)

    @on_memory
    @pytest.mark.parametrize("added", ["step", "child"])
    async def test_deploy_does_not_revive_a_branch(self, app, shop, added):
        """The wait at which it was cancelled is gone, but its next checkpoint does not start."""
        shop.broken, has_wait = {"reserve": Fail()}, [True]
        child = app.task(lambda: shop.effects.append("ship"), name="child")

        async def ship(job):
            if has_wait:
                await job.sleep("first", 5)
            await (shop.act("ship") if added == "step" else job.call("ship", child.bind()))

        @app.task(keep_result=60)
        async def order() -> None:
            with contextlib.suppress(ExceptionGroup):
                await together(ship(current_job()), shop.act("reserve"))
            await pause()

        ref = await order.enqueue()
        await drain(app)
        has_wait.clear()
        await settle(app)
        assert (await ref.result(), shop.effects) == (None, ["reserve"])

    @on_memory
    async def test_cancelled_step_is_finished_after_a_restart(self, app, shop):
        """Its worker stopped while the failed group was waiting for it."""
        shop.broken, failed = {"reserve": Fail()}, []

        async def charge():
            shop.effects.append("charge")
            if shop.effects.count("charge") == 1:
                await asyncio.Event().wait()

        async def reserve():
            try:
                await shop.act("reserve")
            finally:
                failed.append(1)

        @app.task
        async def order() -> None:
            with contextlib.suppress(ExceptionGroup):
                await together(current_job().step("charge", charge), reserve())
            await shop.act("refund")

        await order.enqueue()
        async with running(app):
            await until(lambda: failed)
        await drain(app)
        assert shop.effects == ["charge", "reserve", "charge", "refund"]

    @on_memory
    async def test_failed_group_waits_for_a_cleanup(self, app, shop):
        """The failure is not taken for uncaught, and the group ends before any other turn."""
        shop.broken, seen = {"reserve": Fail()}, []

        async def hold(job):
            try:
                await job.wait_for("go")
            finally:
                await job.sleep("release", 5)

        async def other(job):
            seen.append(await job.sleep("other", 100))

        @app.task(keep_result=60)
        async def order() -> None:
            job = current_job()
            beside = asyncio.create_task(other(job))
            with contextlib.suppress(ExceptionGroup):
                await together(hold(job), shop.act("reserve"))
            with contextlib.suppress(ExceptionGroup):
                await together(job.wait_for("never"), job.wait_for("late", timeout=1))
            seen.append(beside.done())
            await pause()

        ref = await order.enqueue()
        await settle(app)
        assert (await ref.result(), True in seen) == (None, False)

    @on_memory
    async def test_shutdown_starts_no_compensation(self, app, shop):
        """The function cannot tell a shutdown from a cancellation by another branch."""

        async def charge():
            shop.effects.append("charge")
            if len(shop.effects) == 1:
                await asyncio.Event().wait()

        @app.task
        async def order() -> None:
            try:
                await current_job().step("charge", charge)
            except asyncio.CancelledError:
                await shop.act("refund")
                raise

        await order.enqueue()
        async with running(app):
            await until(lambda: shop.effects)
        await drain(app)
        assert shop.effects == ["charge"] * 2

    @engine_independent
    async def test_cancellation_reaches_a_step_beside_a_failure(self, app):
        """A step that is finishing after its function has ended does not outlive the job."""
        began, ended, stopped = asyncio.Event(), asyncio.Event(), []

        async def hang():
            began.set()
            try:
                await asyncio.Event().wait()
            finally:
                stopped.append(1)

        async def fail():
            await began.wait()
            raise Fail

        @app.task
        async def order() -> None:
            try:
                await asyncio.gather(current_job().step("hang", hang), fail())
            finally:
                ended.set()

        ref = await order.enqueue()
        async with running(app):
            await ended.wait()
            gc.collect(1)  # Only the worker refers to the step's task now.
            await ref.cancel()
            await reaches(ref, state="cancelled")
            assert stopped == [1]


class DeclinedError(Exception):
    """An error of the application."""


@on_memory
class TestReplayedOutcomes(OnEveryEngine):
    """Which branch decides the outcome of a run."""

    async def test_same_failure_wins(self, app, shop):
        """Later runs get the failure that came first, with its type and without its cause."""
        shop.broken, seen = {"slow": Fail(), "quick": DeclinedError()}, []

        @app.task(max_attempts=1)
        async def order() -> None:
            try:
                await asyncio.gather(shop.act("slow", after="quick"), shop.act("quick"))
            except TaskFailed as error:
                seen.append((error.error_type, error.__cause__, error.__context__))
            await pause()

        await order.enqueue()
        await settle(app)
        assert seen == [(f"{__name__}.DeclinedError", None, None)] * 3

    @pytest.mark.parametrize("winner", ["sleep", "signal"])
    async def test_same_branch_wins_a_race(self, app, winner):
        """The loser's event comes too, before the next run."""
        seen = []

        @app.task
        async def order() -> None:
            job = current_job()
            racers = {"signal": job.wait_for("go"), "sleep": job.sleep("limit", 5)}
            tasks = [asyncio.create_task(each, name=name) for name, each in racers.items()]
            done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            seen.extend(task.get_name() for task in done)
            await pause()

        ref = await order.enqueue()
        await drain(app, advance=5 if winner == "sleep" else 4)
        await ref.signal("go")
        await settle(app)
        assert set(seen) == {winner}

    @pytest.mark.parametrize("cause", ["timeout", "shutdown"])
    async def test_result_outlasts_an_interruption(self, app, clock, cause):
        """The function has returned, and only the step of a branch that lost was still running."""
        returned = []

        @app.task(timeout=8, keep_result=60)
        async def order() -> int:
            loser = asyncio.create_task(current_job().step("slow", asyncio.Event().wait))
            value = await current_job().step("quick", int, 7)
            returned.append(loser)
            return value

        ref = await order.enqueue()
        async with running(app):
            await until(lambda: returned)
            if cause == "timeout":
                await clock.advance(9)
                await reaches(ref, state="succeeded")
        assert (await ref.result(0), len(returned)) == (7, 1)


async def _in_task_group(*branches):
    async with asyncio.TaskGroup() as group:
        for branch in branches:
            group.create_task(branch)


class TestWaitsInBranches(OnEveryEngine):
    """Branches that wait while others still have work."""

    @on_memory
    async def test_wait_lets_a_busy_branch_reach_its_step(self, app, shop):
        """The branch awaits a thread, many turns of the event loop and nested branches first."""

        async def ask():
            await asyncio.to_thread(int)
            for _ in range(50):
                await asyncio.sleep(0)
            nested = shop.act("write")
            for _ in range(30):
                nested = asyncio.gather(nested)
            await nested
            await shop.act("send")

        @app.task
        async def order() -> None:
            await asyncio.gather(current_job().wait_for("approval"), ask())

        await order.enqueue()
        await drain(app)
        assert shop.effects == ["write", "send"]

    @on_memory
    async def test_return_ends_the_job(self, app, shop):
        """A branch that still waits does not suspend the job while `around` cleans up."""
        shop.broken = {"reserve": Fail()}

        @contextlib.asynccontextmanager
        async def session(job):
            yield
            await job.step("audit", shop.effects.append, "audit")

        @app.task(keep_result=60, around=[session])
        async def order() -> None:
            with contextlib.suppress(TaskFailed):
                await asyncio.gather(shop.act("reserve"), current_job().wait_for("go"))

        ref = await order.enqueue()
        await drain(app)
        assert ((await ref.status()).state, shop.effects) == ("succeeded", ["reserve", "audit"])

    @on_memory
    @pytest.mark.parametrize("how", ["shield", "event"])
    async def test_parent_that_needs_a_waiting_branch(self, app, monkeypatch, how):
        """The job is suspended after the grace period, and resumes."""
        monkeypatch.setattr("alkstore_core.worker._tasks.workflows.lenient.branches.GRACE_S", 0.01)

        @app.task(keep_result=60, max_attempts=1)
        async def order() -> None:
            branch, done = asyncio.create_task(current_job().sleep("a", 5)), asyncio.Event()
            branch.add_done_callback(lambda task: task.exception() or done.set())
            await (asyncio.shield(branch) if how == "shield" else done.wait())

        ref = await order.enqueue()
        await drain(app, advance=True)
        assert await ref.result() is None

    @on_memory
    @pytest.mark.parametrize("blocker", ["own branch", "other job"])
    async def test_blocked_branch_is_tried_again(self, app, shop, monkeypatch, blocker):
        """The job neither hangs, nor waits for its signal without running that branch again."""
        monkeypatch.setattr("alkstore_core.worker._tasks.workflows.lenient.branches.GRACE_S", 0.01)
        limit = asyncio.Semaphore(0)

        async def pay(ready):
            await shop.act("first")
            await ready
            async with limit:
                await shop.act("charge")

        async def hold(ready):
            await current_job().sleep("a", 5 if blocker == "own branch" else 0)
            ready.set_result(None)
            await current_job().wait_for("go")

        @app.task
        async def order() -> None:
            ready = asyncio.get_running_loop().create_future()
            await asyncio.gather(pay(ready), hold(ready))

        await order.enqueue()
        await drain(app)
        limit.release()
        await drain(app, advance=5)
        assert shop.effects == ["first", "charge"]

    @on_memory
    async def test_grace_ends_before_the_timeout(self, app, clock, monkeypatch):
        """A background task does not make a job time out at its wait."""
        for name in ("GRACE_S", "MAX_GRACE_S"):
            monkeypatch.setattr(
                f"alkstore_core.worker._tasks.workflows.lenient.branches.{name}", 3600
            )
        tasks = []

        @app.task(timeout=8, max_attempts=1)
        async def order() -> None:
            tasks.append(asyncio.create_task(asyncio.Event().wait()))
            await current_job().wait_for("go")

        ref = await order.enqueue()
        async with running(app):
            await until(lambda: tasks)
            await clock.advance(7)
            await reaches(ref, state="pending")
        tasks[0].cancel()

    @engine_independent
    @pytest.mark.parametrize("together", [asyncio.gather, _in_task_group])
    async def test_a_wait_does_not_stall_another_branch(self, app, together):
        """The branch that asks for an approval proceeds while the other one waits for it."""
        calls = []

        async def ask(job):
            for name in ("write", "send"):
                await job.step(name, calls.append, name)
            await job.sleep("patience", 60)
            await job.step("remind", calls.append, "remind")

        @app.task(keep_result=600)
        async def order() -> None:
            job = current_job()
            await job.step("first", int)
            await together(job.wait_for("approval"), ask(job))

        ref = await order.enqueue()
        await drain(app)
        assert calls == ["write", "send"]
        assert await settle(app) == []
        assert calls == ["write", "send", "remind"]
        await ref.signal("approval")
        await drain(app)
        assert (await ref.status()).state == "succeeded"

    @engine_independent
    async def test_a_snooze_beside_a_wait_keeps_its_delay(self, app, clock):
        """The wait of one branch does not lengthen the delay that another one asks for."""
        times = []

        async def poll():
            times.append(clock.now())
            if len(times) == 1:
                raise Snooze(5)

        @app.task
        async def order() -> None:
            await current_job().step("first", int)
            await asyncio.gather(current_job().wait_for("go"), poll())

        await order.enqueue()
        await settle(app)
        assert times == [times[0], times[0] + 5]

    @engine_independent
    @pytest.mark.parametrize("event", ["signal", "sleep", "run now"])
    async def test_only_run_now_shortens_the_delay_of_a_step(self, app, store, clock, event):
        """The event of another branch does not retry it early."""
        times = []

        async def flaky():
            times.append(clock.now())
            if len(times) == 1:
                raise Retry("busy", 100)

        @app.task
        async def order() -> None:
            job = current_job()
            wait = job.wait_for("go", timeout=5 if event == "sleep" else None)
            await asyncio.gather(job.step("flaky", flaky), wait_quietly(wait))

        async def wait_quietly(wait):
            with contextlib.suppress(TimeoutError):
                await wait

        ref = await order.enqueue()
        await drain(app)
        if event == "signal":
            await ref.signal("go")
        elif event == "run now":
            job = await stored_job(store, ref)
            assert await Fleet(store).run_now(job.queue, job.id)
        await settle(app)
        assert times[1] - times[0] == (0 if event == "run now" else 100)

    @engine_independent
    async def test_a_branch_that_outlives_the_run_starts_no_step(self, app, monkeypatch):
        """Its job is parked, and may already be running on another worker."""
        monkeypatch.setattr("alkstore_core.worker._tasks.workflows.lenient.branches.GRACE_S", 0.01)
        proceed, calls, branches = asyncio.Event(), [], []

        async def late(job):
            await proceed.wait()
            await job.step("late", calls.append, 1)

        @app.task
        async def order() -> None:
            branches.append(asyncio.create_task(late(current_job())))
            await current_job().wait_for("go")

        await order.enqueue()
        await drain(app)
        proceed.set()
        await asyncio.gather(*branches, return_exceptions=True)
        assert calls == []


@on_memory
class TestEventLoopsAndTimeouts(OnEveryEngine):
    """Checkpoints in a task's own event loop, and inside asyncio timeouts."""

    async def test_plain_function_with_one_loop_after_another(self, app):
        """Each loop stops as soon as its checkpoint has returned."""

        @app.task(keep_result=60)
        def order() -> None:
            for name in "ab":
                with contextlib.closing(asyncio.new_event_loop()) as loop:
                    loop.run_until_complete(current_job().step(name, asyncio.sleep, 0))

        ref = await order.enqueue()
        await drain(app)
        assert await ref.result() is None

    async def test_step_keeps_its_task_and_its_own_timeout(self, app):
        """The protection from other branches changes neither."""

        async def work(task) -> bool:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(0.001):
                    await asyncio.Event().wait()
            return asyncio.current_task() is task

        async def branch():
            return await current_job().step("work", work, asyncio.current_task())

        @app.task(keep_result=60)
        async def order() -> list[bool]:
            return await asyncio.gather(branch())

        ref = await order.enqueue()
        await drain(app)
        assert await ref.result() == [True]

    async def test_plain_function_with_its_own_loop(self, app, shop):
        """Its branches take turns too."""

        async def main():
            await together(current_job().sleep("a", 5), shop.act("one"), shop.act("two"))

        ref = await app.task(lambda: asyncio.run(main()), name="a", keep_result=60).enqueue()
        await drain(app)
        assert shop.effects == ["one", "two"]
        await settle(app)
        assert (await ref.result(), shop.effects) == (None, ["one", "two"])

    @pytest.mark.parametrize("how", ["timeout", "wait_for", "wait", "child", "expired", "retry"])
    async def test_asyncio_timeout(self, app, shop, how):
        """It is rejected around a wait, and once it has expired. A step's retry may be inside."""
        shop.broken = {"charge": Retry("", 5)}
        child = app.task(lambda: shop.effects.append("child"), name="child")

        @app.task
        async def order() -> None:
            job = current_job()
            if how == "wait_for":
                await asyncio.wait_for(job.wait_for("go"), 60)
            elif how == "wait":
                await asyncio.wait([asyncio.create_task(job.wait_for("go"))], timeout=60)
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(0.05 if how == "expired" else 60) as limit:
                    if how == "expired":
                        await job.step("slow", until, limit.expired)
                    elif how == "child":
                        await job.call("child", child.bind())
                    await (shop.act("charge") if how == "retry" else job.sleep("a", 5))
            await shop.act("fallback")

        ref = await order.enqueue()
        await settle(app)
        assert ("asyncio timeout" in (await ref.status()).last_error) == (how != "retry")
        assert shop.effects == ["charge"] * 3 * (how == "retry")
