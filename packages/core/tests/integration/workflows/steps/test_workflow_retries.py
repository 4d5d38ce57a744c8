"""Retries of a workflow's steps, and the options that `job.using` sets for one step."""

import asyncio
import itertools

import pytest
from flow_rig import OnMemory, error_of, on_memory, settle, start, stored_job
from task_rig import OnEveryEngine

from alkstore_core.fleet import Fleet
from alkstore_core.worker import Retry, Snooze, TaskFailed, current_job
from alkstore_mem.testing import drain


class TestStepRetries(OnEveryEngine):
    """The attempts and delays of a step that raises."""

    async def test_each_step_has_its_own_attempts(self, app, clock):
        """A task with `max_attempts=3` has two steps, each of which fails twice and then succeeds.
        The job succeeds, because attempts are counted per step. The four errors are never raised in
        the task's function, but `ref.status()` lists them.
        """
        times, caught = {"a": [], "b": []}, []

        def flaky(name):
            times[name].append(clock.now())
            if len(times[name]) < 3:
                raise ConnectionError(name)

        @app.task(max_attempts=3, backoff=10, max_backoff=10, keep_result=600)
        async def order() -> None:
            for name in "ab":
                try:
                    await current_job().step(name, flaky, name)
                except Exception as error:  # noqa: BLE001
                    caught.append(error)

        ref = await order.enqueue()
        assert [str(error) for error in await settle(app)] == list("aabb")
        status = await ref.status()
        assert (status.state, status.attempts, caught) == ("succeeded", 1, [])
        assert all(0 < second - first <= 10 for first, second, _ in times.values())
        expected = [f"step {name!r}: ConnectionError: {name}" for name in "aabb"]
        assert [error.error for error in status.errors] == expected

    @on_memory
    async def test_backoff_of_a_step_grows(self, app, clock):
        """A step that always fails is tried `max_attempts=12` times, with delays that grow from
        `backoff` and stay within `max_backoff`.
        """
        times = []

        async def broken():
            times.append(clock.now())
            raise ConnectionError

        @app.task(max_attempts=12, backoff=2, max_backoff=100)
        async def order() -> None:
            await current_job().step("broken", broken)

        await order.enqueue()
        await settle(app)
        delays = [b - a for a, b in itertools.pairwise(times)]
        assert len(times) == 12
        assert delays[0] <= 2 < delays[-1] <= max(delays) <= 100

    @on_memory
    async def test_retry_uses_an_attempt_and_snooze_does_not(self, app, clock):
        """On successive calls, a step alternates between raising `Retry` and `Snooze`, each with a
        delay. Every next call comes after the requested delay. Only `Retry` uses an attempt, so
        with `max_attempts=3` the job dies on the fifth call.
        """
        start, times = clock.now(), []
        errors = [Retry("a", 1), Snooze(20), Retry("b", 300), Snooze(4000), Retry("c", 5)]

        async def poll():
            times.append(clock.now() - start)
            raise errors.pop(0)

        @app.task(max_attempts=3)
        async def order() -> None:
            await current_job().step("poll", poll)

        ref = await order.enqueue()
        await settle(app)
        assert (times, (await ref.status()).state) == ([0, 1, 21, 321, 4321], "failed")

    @on_memory
    @pytest.mark.parametrize(("max_attempts", "state"), [(3, "failed"), (4, "succeeded")])
    async def test_errors_outside_steps_use_the_attempts_of_the_job(self, app, max_attempts, state):
        """A task raises three times outside any step, with a `job.sleep` before each error. Every
        error uses one of the job's attempts, and sleeping does not reset the count. The job dies
        with `max_attempts=3`, and succeeds with `max_attempts=4`.
        """
        raised = set()

        @app.task(max_attempts=max_attempts, keep_result=600)
        async def order() -> None:
            for n in range(3):
                await current_job().sleep(f"sleep-{n}", 1)
                if n not in raised:
                    raised.add(n)
                    raise ConnectionError

        ref = await order.enqueue()
        await settle(app)
        status = await ref.status()
        assert (status.state, status.attempts) == (state, max_attempts)

    @on_memory
    async def test_run_now_skips_each_retry_delay(self, app, store):
        """A step always raises `Retry` with a delay of 100 seconds. Each time that `Fleet.run_now`
        is called on the job, the step is tried again without that delay.
        """
        calls = []

        async def busy():
            calls.append(1)
            raise Retry("busy", 100)

        @app.task(name="order", max_attempts=5)
        async def order() -> None:
            await current_job().step("busy", busy)

        ref = await order.enqueue()
        for count in (1, 2, 3):
            await drain(app)
            assert len(calls) == count
            assert await Fleet(store).run_now("order", (await stored_job(store, ref)).id)


class TestSnooze(OnMemory):
    """Steps that poll with `Snooze`."""

    async def test_snooze_in_a_step_uses_no_attempt(self, app):
        """A step that raises `Snooze` four times is called again each time, although the task has
        `max_attempts=1`.
        """
        calls = []

        def poll():
            calls.append(1)
            if len(calls) < 5:
                raise Snooze(3)

        task = app.task(lambda: current_job().step_sync("poll", poll), name="a", max_attempts=1)
        await task.enqueue()
        assert (await settle(app), len(calls)) == ([], 5)


@on_memory
class TestUsing(OnEveryEngine):
    """The timeout, attempts and backoff of one step."""

    @pytest.mark.parametrize("kind", ["step", "transaction"])
    async def test_step_options_override_those_of_the_task(self, app, clock, kind):
        """A task allows five attempts, and retries only on `KeyError`. It uses `job.using` to give
        a hanging step a timeout of 10 ms, two attempts and a long backoff. The step times out, is
        retried once after that backoff, and then fails for good. A second case does the same with
        `job.transaction`.
        """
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
        """`job.using` sets options for a step, such as `timeout` and `max_attempts`. Given an
        invalid value, such as `timeout=0`, it raises the same error as the `@app.task` decorator
        does for that value.
        """

        @app.task
        async def flow():
            current_job().using(**options)

        with pytest.raises((TypeError, ValueError)) as expected:
            app.task(name="other", **options)(lambda: None)
        with pytest.raises(expected.type) as raised:
            await flow()
        assert str(raised.value) in str(expected.value)

    async def test_timeout_on_a_sync_step_is_rejected(self, app, store):
        """`job.using(timeout=...).step_sync` makes the job dead before the step runs, because the
        step could not be interrupted.
        """

        @app.task
        def flow():
            current_job().using(timeout=1).step_sync("quote", pytest.fail)

        ref = await flow.enqueue()
        await settle(app)
        assert "cannot interrupt" in await error_of(store, ref)

    async def test_using_with_wait_for_is_rejected(self, app, store):
        """`job.using` sets options for steps, not for waits. If a task calls
        `job.using(timeout=1).wait_for(...)`, its job dies with an error that says so. The timeout
        is not silently ignored.
        """
        ref = await start(app, lambda job: job.using(timeout=1).wait_for("answer"))
        assert "applies to steps" in await error_of(store, ref)

    async def test_a_backoff_of_zero_overrides_that_of_the_job(self, app, clock):
        """It also overrides an earlier `using`, so the retries do not wait for either."""
        times = []

        def flaky():
            times.append(clock.now())
            raise ConnectionError

        async def flow(job):
            await job.using(backoff=600).using(backoff=0).step("flaky", flaky)

        await start(app, flow, backoff=600, max_attempts=2)
        assert times[1] - times[0] <= 1
