"""The limits on a workflow's checkpoints, their retention, and errors for invalid ones."""

import asyncio
import contextlib
import itertools
from datetime import datetime

import pytest
from flow_rig import OnMemory, on_memory, settle, slow
from task_rig import OnEveryEngine, running
from waiting import until

from alkstore_core.fleet import Fleet
from alkstore_core.worker import current_job
from alkstore_mem.testing import drain


class TestInvalidCheckpoints(OnMemory):
    """Checkpoints with invalid names, values or arguments."""

    @pytest.mark.parametrize(
        ("body", "message"),
        [
            (lambda job: [job.step_sync("a", int) for _ in "12"], "'a' repeats the name"),
            (lambda job: job.step_sync("a", job.sleep_sync, "b", 1), "inside step 'a'"),
            (lambda job: job.step_sync(int, int), "needs a name"),
            (lambda job: job.step_sync("a", object), "cannot save its value"),
            (lambda job: job.step_sync("a", lambda: "x" * 2**20), "limit is 1048576"),
            (lambda job: job.step_sync("a", asyncio.sleep, 0), "needs the async method"),
            slow(lambda job: [job.step_sync(f"{n}", int) for n in range(1001)], "1000 checkpoints"),
            slow(
                lambda job: [job.step_sync(f"{n}", lambda: "x" * 10**6) for n in range(17)],
                "exceed",
            ),
            (lambda job: job.sleep_sync("a", "1y"), "not '1y'"),
            (lambda job: job.sleep_sync("a", datetime(2030, 1, 1)), "no time zone"),  # noqa: DTZ001
            (lambda job: job.gather_sync("a", [1]), "task.bind(...), not 1"),
            (lambda job: job.gather_sync("a", itertools.count()), "more than 100000 children"),
            (lambda job: job.transaction_sync("a", 1, int), "expected a factory"),
        ],
    )
    async def test_invalid_checkpoint_makes_the_job_dead(self, app, body, message):
        """A task misuses a checkpoint, for example by repeating a step's name or returning a value
        that cannot be saved. The job is dead after one attempt, with an error that explains the
        mistake. Catching the exception in the task does not prevent this.
        """

        @app.task
        def order() -> None:
            with contextlib.suppress(BaseException):
                body(current_job())

        ref = await order.enqueue()
        await drain(app, collect_errors=True)
        status = await ref.status()
        assert (status.state, status.attempts) == ("failed", 1)
        assert message in status.last_error


MIB = 2**20


@on_memory
class TestLimits(OnEveryEngine):
    """The names, number, size and retention of checkpoints."""

    async def test_repeated_checkpoint_name_makes_the_job_dead(self, app):
        """A task calls `job.sleep("pause", 1)` twice in a loop. When the job resumes after the
        first sleep and reaches the second, it dies with an error that says the name is repeated.
        """

        @app.task
        async def order() -> None:
            for _ in range(2):
                await current_job().sleep("pause", 1)

        ref = await order.enqueue()
        await settle(app)
        status = await ref.status()
        assert (status.state, "repeats the name" in status.last_error) == ("failed", True)

    async def test_checkpoints_last_as_long_as_the_job(self, app, store, clock):
        """A job waits 400 days for each of two signals. Its saved steps are kept all that time, so
        none runs again. After the job has finished and its result has expired, a worker deletes the
        steps within an hour.
        """
        calls, fleet = [], Fleet(store)
        other = app.task(lambda: None, name="other", keep_result=60)

        @app.task(keep_result=60)
        async def order() -> None:
            for n in range(2):
                await current_job().step(f"step-{n}", calls.append, n)
                await current_job().wait_for(f"go-{n}")

        async def gone():
            return await fleet.workflow(ref.id) is None

        ref = await order.enqueue()
        for n in range(2):
            await drain(app, advance=400 * 86_400)
            async with running(app):
                await (await other.enqueue()).result()
            await ref.signal(f"go-{n}")
        await drain(app)
        assert (calls, await gone()) == ([0, 1], False)
        await clock.advance(60 + 3600)
        async with running(app):
            await until(gone)

    @pytest.mark.slow
    async def test_job_can_save_at_most_1000_checkpoints(self, app):
        """A job can save 1,000 checkpoints and resume, but one more checkpoint in a later run makes
        it dead.
        """
        calls = []

        async def note(number):
            calls.append(number)

        @app.task
        async def order() -> None:
            for n in range(999):
                await current_job().step(f"step-{n}", note, n)
            await current_job().sleep("pause", 1)
            calls.append(999)
            await current_job().step("extra", note, 1000)

        ref = await order.enqueue()
        await settle(app)
        assert calls == list(range(1000))
        assert "1000 checkpoints" in (await ref.status()).last_error

    @pytest.mark.parametrize(
        ("character", "length", "steps", "limit"),
        [
            ("x", MIB - 2, 1, None),
            ("x", MIB - 1, 1, MIB),
            ("é", MIB // 2, 1, MIB),
            ("x", 10**6, 16, None),
            ("x", 10**6, 17, 16 * MIB),
        ],
    )
    async def test_size_of_saved_values_is_limited(self, app, character, length, steps, limit):
        """A job is dead if one step's value exceeds 1 MiB of JSON, or if all its values together
        exceed 16 MiB. Up to those limits, it succeeds.
        """

        @app.task(keep_result=60)
        async def order() -> None:
            for n in range(steps):
                await current_job().step(f"step-{n}", lambda: character * length)
                if n == 8:
                    await current_job().sleep("pause", 1)

        ref = await order.enqueue()
        await settle(app)
        status = await ref.status()
        assert status.state == ("failed" if limit else "succeeded")
        assert limit is None or str(limit) in status.last_error

    @pytest.mark.interpreter
    @pytest.mark.parametrize("advice", ["await job.step(...)", "instead of calling it"])
    async def test_error_for_a_misused_step_says_what_to_write(self, app, advice):
        """Calling `step_sync` in an async task, or passing a coroutine object to `step`, fails the
        job with an error that gives the correct call.
        """

        @app.task(max_attempts=1)
        async def order() -> None:
            if "await" in advice:
                current_job().step_sync("a", int)
            await current_job().step("a", asyncio.sleep(0))

        ref = await order.enqueue()
        await settle(app)
        assert advice in (await ref.status()).last_error
