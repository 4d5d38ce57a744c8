"""Checkpoints in `@app.task` that run concurrently in asyncio tasks."""

import asyncio
import contextlib
import gc

import pytest
from flow_rig import engine_independent, on_memory, settle, stored_job
from shop_steps import pause, together
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core._job_records import layout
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
        """A task has two branches in an `asyncio.TaskGroup`: one reserves stock, and the other
        charges and then ships. The reservation fails, which cancels the other branch before it
        ships. The shipping step never runs, not even in a replay. The cases vary what the branch is
        doing when it is cancelled.
        """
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
    async def test_step_that_release_0_3_cancelled_does_not_run(self, app, store, shop):
        """A task runs two steps in a `TaskGroup`. Under release 0.3, one step failed and thereby
        cancelled the other, but only the failure was saved. When current code replays the job, it
        does not run the cancelled step.
        """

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
    async def test_cancelled_branch_stays_cancelled_after_a_deploy_removes_its_sleep(
        self, app, shop, added
    ):
        """One branch of an `asyncio.TaskGroup` calls `job.sleep` and then ships an order. Another
        branch fails, which cancels the shipping branch during its sleep. A deploy then removes that
        sleep from the code. The replay still does not ship the order.
        """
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
    async def test_step_interrupted_in_a_failed_task_group_runs_again_after_a_restart(
        self, app, shop
    ):
        """One step in a `TaskGroup` has failed, and a second step is still running when the worker
        shuts down. The job's next run repeats the interrupted step before it goes on to the code
        after the `TaskGroup`.
        """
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
    async def test_failed_task_group_does_not_wait_for_an_unrelated_sleep(self, app, shop):
        """A task starts a 100-second `job.sleep` in the background, and then enters an
        `asyncio.TaskGroup` in which a step fails. The failed group waits only for its own branches.
        The code after the group therefore runs before the background sleep has ended, in replays
        too.
        """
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
        """A task has a charge step, and runs a refund step if it catches `CancelledError`. A
        worker's shutdown cancels the charge step. The refund step does not run, and the job's next
        run repeats the charge step.
        """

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
    async def test_cancelling_a_job_cancels_a_step_that_outlived_its_function(self, app):
        """A task's function has raised an error, but a step that it started in a parallel asyncio
        branch is still running. Cancelling the job cancels that step.
        """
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

    async def test_every_run_gets_the_failure_that_came_first(self, app, shop):
        """Two steps in `asyncio.gather` both fail. In the first run and in each replay, the task
        catches a `TaskFailed` for the step that failed first. That exception has the original
        error's type in `error_type`, and no chained exception.
        """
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
        """A task uses `asyncio.wait` to see which comes first, the end of a `job.sleep` or a
        signal. Every later replay gets the same answer, although by then the sleep has ended and
        the signal has arrived.
        """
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
    async def test_result_is_kept_if_a_leftover_step_is_interrupted(self, app, clock, cause):
        """A task's function returns a value while a step in a parallel asyncio branch is still
        running. The job's timeout or a worker's shutdown then interrupts that step. The job still
        succeeds with the returned value, and does not run again.
        """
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
        """One asyncio branch of a task waits for a signal, which will suspend the job. A second
        branch does other asynchronous work, and then runs two steps. Both steps run before the job
        is suspended.
        """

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
    async def test_return_ends_the_job_although_a_branch_still_waits(self, app, shop):
        """A task's function returns while one of its asyncio branches still waits for a signal. The
        job succeeds without that signal. The task also has an `around` hook that runs a step after
        the function has returned, and that step still runs.
        """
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
    async def test_function_that_indirectly_awaits_a_sleep_is_suspended(
        self, app, monkeypatch, how
    ):
        """A task starts a `job.sleep` in an asyncio branch, and waits for that branch indirectly,
        through `asyncio.shield` or an `asyncio.Event`. The job is still suspended for the sleep,
        and finishes afterwards.
        """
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
        """One asyncio branch of a job waits for a signal. A second branch waits for a semaphore
        that outside code holds, and the job is suspended. The semaphore is then released. Although
        no signal is sent, the job runs again, and the second branch runs its next step.
        """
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
    async def test_job_is_suspended_before_its_timeout_despite_a_hung_asyncio_task(
        self, app, clock, monkeypatch
    ):
        """A job starts a background asyncio task that never ends, and then waits for a signal. The
        worker gives that asyncio task time to finish, but suspends the job before the job's
        `timeout` of eight seconds expires.
        """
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
        """While one asyncio branch waits for a signal, another branch still runs its steps and its
        sleep.
        """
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
        """One asyncio branch of a job waits for a signal that never comes. A second branch raises
        `Snooze(5)`, which postpones the job by five seconds. The job runs again after exactly that
        delay.
        """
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
        """A step fails and is to be retried in 100 seconds, while a parallel branch waits for a
        signal. If that signal arrives or its wait times out, the step is still retried only after
        the 100 seconds. `Fleet.run_now` retries it at once.
        """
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
        """A job starts a background asyncio task, and is then suspended to wait for a signal. The
        background task later tries to run one of the job's steps. That step does not run.
        """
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

    async def test_plain_task_can_run_steps_in_successive_loops(self, app):
        """A `def` task runs two async steps. It creates a new event loop for each step, and closes
        the loop as soon as the step returns. The job succeeds.
        """

        @app.task(keep_result=60)
        def order() -> None:
            for name in "ab":
                with contextlib.closing(asyncio.new_event_loop()) as loop:
                    loop.run_until_complete(current_job().step(name, asyncio.sleep, 0))

        ref = await order.enqueue()
        await drain(app)
        assert await ref.result() is None

    async def test_step_keeps_its_task_and_its_own_timeout(self, app):
        """An async step is called from a branch of `asyncio.gather`. The step's function runs in
        the same `asyncio.Task` as that branch, and an `asyncio.timeout` inside the function works
        as usual.
        """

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

    async def test_plain_task_can_run_branches_in_its_own_loop(self, app, shop):
        """A `def` task uses `asyncio.run` to run two steps concurrently with a `job.sleep`. Both
        steps run before the job is suspended for the sleep, and neither runs again when the job
        resumes.
        """

        async def main():
            await together(current_job().sleep("a", 5), shop.act("one"), shop.act("two"))

        ref = await app.task(lambda: asyncio.run(main()), name="a", keep_result=60).enqueue()
        await drain(app)
        assert shop.effects == ["one", "two"]
        await settle(app)
        assert (await ref.result(), shop.effects) == (None, ["one", "two"])

    @pytest.mark.parametrize("how", ["timeout", "wait_for", "wait", "child", "expired", "retry"])
    async def test_asyncio_timeout_around_a_wait_makes_the_job_dead(self, app, shop, how):
        """A task puts an asyncio timeout around a call that suspends its job: `job.sleep`,
        `job.wait_for` or `job.call`. The timeout cannot keep running while the job is suspended, so
        the job dies with an error that mentions the asyncio timeout. An asyncio timeout around a
        step that fails and is retried does not cause this error.
        """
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
