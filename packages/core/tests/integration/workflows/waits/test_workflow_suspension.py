"""What a wait does to a workflow's run, and to its locks, limits and timeouts."""

import asyncio
import contextlib

import pytest
from flow_rig import OnMemory, on_memory, stored_job
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core.fleet import Fleet
from alkstore_core.worker import current_job
from alkstore_mem.testing import drain


class TestTaskOptions(OnEveryEngine):
    """Locks, unique keys, limits, timeouts and expiry of a job that waits."""

    async def test_suspended_job_frees_its_lock_and_keeps_its_unique_key(self, app):
        """A job has a lock and a unique key, and its task has `global_concurrency=1`. While the job
        waits for a signal, another job of that task with the same lock can run. Enqueuing with the
        same unique key still returns the waiting job.
        """

        @app.task(global_concurrency=1, keep_result=60)
        async def order(wait: bool) -> None:
            if wait:
                await current_job().wait_for("go")

        first = await order.using(lock="a", unique_key="k").enqueue(wait=True)
        async with running(app):
            await (await order.using(lock="a").enqueue(wait=False)).result()
            await reaches(first, state="pending")
            assert (await order.using(unique_key="k").enqueue(wait=True)).id == first.id
            await first.signal("go")
            await first.result()

    @on_memory
    @pytest.mark.parametrize("limit", ["lock", "global_concurrency"])
    async def test_lock_or_concurrency_limit_is_freed_at_every_wait(self, app, limit):
        """A job holds a lock, or the only place under `global_concurrency=1`, and waits for three
        signals in turn. During each of the three waits, another job that needs the same lock or
        place can run.
        """
        reached = set()

        @app.task(global_concurrency=1 if limit == "global_concurrency" else None, keep_result=60)
        async def order(waits: int) -> None:
            for n in range(waits):
                reached.add(n)
                await current_job().wait_for(f"go-{n}")

        limited = order.using(lock="a") if limit == "lock" else order
        first = await limited.using(unique_key="k").enqueue(3)
        async with running(app):
            for n in range(3):
                await until(lambda n=n: n in reached)
                await reaches(first, state="pending")
                await (await limited.enqueue(0)).result()
                assert (await limited.using(unique_key="k").enqueue(3)).id == first.id
                await first.signal(f"go-{n}")
            await first.result()

    @on_memory
    async def test_timeout_applies_to_each_run(self, app, clock):
        """Time spent suspended does not count towards the task's `timeout`, but a later run that
        hangs times out.
        """
        reached = set()

        @app.task(timeout=100, max_attempts=1, visibility_timeout=10**6)
        async def order() -> None:
            for n in range(2):
                reached.add(n)
                await current_job().wait_for(f"go-{n}")
            reached.add(2)
            await asyncio.Event().wait()

        ref = await order.enqueue()
        async with running(app):
            for n in range(2):
                await until(lambda n=n: n in reached)
                await reaches(ref, state="pending")
                await clock.advance(101)
                await ref.signal(f"go-{n}")
            await until(lambda: 2 in reached)
            await clock.advance(101)
            assert "time" in (await reaches(ref, state="failed")).last_error.lower()

    @on_memory
    async def test_rate_limit_applies_to_each_run(self, app, clock):
        """A task is limited to one start every 100 seconds, and its job sleeps twice for one
        second. Resuming after a sleep counts as a start, so the second run comes no sooner than 100
        seconds in, and the third no sooner than 200.
        """
        start, times = clock.now(), []

        @app.task(rate_limit="1/100s", visibility_timeout=10**6)
        async def order() -> None:
            times.append(clock.now() - start)
            for n in range(2):
                await current_job().sleep(f"sleep-{n}", 1)

        async def done():
            if (await ref.status()).state == "pending":
                await clock.advance(20)
            return len(times) == 3

        ref = await order.enqueue()
        async with running(app):
            await until(done)
        assert all(time >= 100 * n for n, time in enumerate(times))

    @on_memory
    async def test_expiry_applies_to_the_whole_workflow(self, app, clock):
        """A job with `expires=25` would sleep five times for 10 seconds. Sleeping does not extend
        the expiry, so the job runs at 0, 10 and 20 seconds, and never again.
        """
        start, times = clock.now(), []

        @app.task
        async def order() -> None:
            times.append(clock.now() - start)
            for n in range(5):
                await current_job().sleep(f"sleep-{n}", 10)

        await order.using(expires=25).enqueue()
        await drain(app, advance=100)
        assert times == [0, 10, 20]


class TestPendingCheckpoints(OnMemory):
    """Other checkpoints of a run that a wait is ending."""

    async def test_catching_the_suspension_does_not_prevent_it(self, app):
        """`job.sleep` suspends a job by raising an exception. A task swallows that exception, and
        then calls a clean-up step in a `finally` block. The job is suspended all the same, and the
        clean-up step runs only once the sleep is over.
        """
        calls = []

        @app.task
        async def order() -> None:
            try:
                with contextlib.suppress(BaseException):
                    await current_job().sleep("pause", 5)
            finally:
                await current_job().step("clean up", calls.append, 1)

        ref = await order.enqueue()
        await drain(app)
        assert ((await ref.status()).state, calls) == ("pending", [])
        await drain(app, advance=True)
        assert calls == [1]

    async def test_running_step_is_saved_before_the_job_suspends(self, app, clock):
        """A task uses `job.parallel` to run a slow step alongside two `job.sleep` calls. The
        sleeps suspend the job only after the step has finished and been saved, so the step does not
        run again when the job resumes.
        """
        calls = []

        async def slow():
            calls.append(1)
            for _ in range(50):
                await asyncio.sleep(0)

        @app.task(keep_result=60)
        async def order() -> None:
            job = current_job()
            await job.parallel(
                "all",
                lambda: job.step("slow", slow),
                lambda: job.sleep("a", 9),
                lambda: job.sleep("b", 5),
            )

        start, ref = clock.now(), await order.enqueue()
        await drain(app, advance=True)
        assert (await ref.result(), calls, clock.now() - start) == (None, [1], 9)


@on_memory
class TestRuns(OnEveryEngine):
    """How waits divide a job into runs."""

    async def test_every_wait_ends_the_run(self, app):
        """A task sleeps twelve times. Each sleep leaves the function with an exception that
        `except Exception` does not catch, but that does run `finally` blocks. After each sleep, the
        function starts again from the top.
        """
        events = []

        @app.task(max_attempts=1)
        async def order() -> None:
            events.append("top")
            try:
                for n in range(12):
                    with contextlib.suppress(Exception):
                        await current_job().sleep(f"sleep-{n}", 1)
                events.append("end")
            finally:
                events.append("finally")

        await order.enqueue()
        await drain(app, advance=True)
        assert events == ["top", "finally"] * 12 + ["top", "end", "finally"]

    @pytest.mark.parametrize("wait", ["sleep", "signal", "child"])
    async def test_run_now_does_not_end_a_wait(self, app, store, clock, wait):
        """A job is suspended for 100 seconds by `job.sleep`, `job.wait_for` or `job.call`. Calling
        `Fleet.run_now` on the job does not shorten that wait, and uses no attempt.
        """
        start = clock.now()
        child = app.task(lambda: None, name="child").using(delay=100)

        @app.task(name="order", keep_result=600, max_attempts=1)
        async def order() -> int:
            if wait == "sleep":
                await current_job().sleep("a", 100)
            elif wait == "child":
                await current_job().call("a", child.bind())
            else:
                with contextlib.suppress(TimeoutError):
                    await current_job().wait_for("a", timeout=100)
            return clock.now() - start

        ref = await order.enqueue()
        for _ in range(3):
            await drain(app, advance=10)
            status, stats = await ref.status(), await store.queue("order").stats()
            assert (status.state, status.attempts, stats.delayed) == ("pending", 0, 1)
            await Fleet(store).run_now("order", (await stored_job(store, ref)).id)
        await drain(app, advance=True)
        assert await ref.result() == 100
