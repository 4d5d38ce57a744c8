"""The documented behaviour of a workflow's runs, steps, errors, deploys and limits."""

import asyncio
import contextlib
import itertools
from decimal import Decimal

import pytest
from flow_rig import redrive, settle, stored_job
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, Fail, Retry, Snooze, TaskFailed, current_job
from alkstore_mem.testing import drain

MIB = 2**20


@pytest.mark.parametrize("url", ["mem", "sqlite", "postgres"], indirect=True)
class TestOnEveryEngine(OnEveryEngine):
    """Promises that depend on how an engine sorts and stores."""

    async def test_long_loop(self, app, store):
        """Over many runs, each step and transaction takes effect once and keeps its own value."""
        calls, booked = [], []
        book = app.task(lambda number: booked.append(number), name="book")  # noqa: PLW0108

        async def square(number) -> int:
            calls.append(number)
            return number**2

        async def enqueue(tx, number) -> int:
            await book.using(tx=tx).enqueue(number)
            return -number

        @app.task(keep_result=600, max_attempts=1)
        async def loop() -> list[int]:
            job, values = current_job(), []
            for n in range(12):
                values.append(await job.step(f"step-{n}", square, n))
                values.append(await job.transaction(f"tx-{n}", store.transaction, enqueue, n))
                if n % 5 == 1:
                    await job.sleep(f"sleep-{n}", 1)
            return values

        ref = await loop.enqueue()
        await drain(app, advance=True)
        assert calls == booked == list(range(12))
        assert await ref.result() == [value for n in range(12) for value in (n**2, -n)]


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestRuns(OnEveryEngine):
    """What happens at each run and each wait."""

    async def test_every_wait_ends_the_run(self, app):
        """Each run starts at the top, and each wait runs `finally` but not `except Exception`."""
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

    @pytest.mark.parametrize("plain", [False, True])
    async def test_first_run_gets_the_saved_value(self, app, plain):
        """A step gets its arguments, and every run gets a decoded copy of what it returned."""
        returned, seen = [], []

        def price(amount, *, name) -> dict[str, Decimal]:
            returned.append({name: Decimal(amount)})
            return returned[0]

        async def order() -> None:
            seen.append(await current_job().step("price", price, "1.10", name="tea"))
            await current_job().sleep("pause", 1)

        def order_sync() -> None:
            seen.append(current_job().step_sync("price", price, "1.10", name="tea"))
            current_job().sleep_sync("pause", 1)

        await app.task(order_sync if plain else order).enqueue()
        await drain(app, advance=True)
        returned[0].clear()
        assert seen == [{"tea": Decimal("1.10")}] * 2

    async def test_jobs_do_not_share_checkpoints(self, app):
        """Jobs of one task that use the same names each keep their own values."""

        @app.task(keep_result=600)
        async def order(number: int) -> int:
            value = await current_job().step("value", abs, number)
            await current_job().sleep("pause", 12 - number)
            return value

        refs = await app.enqueue_many(map(order.bind, range(12)))
        await drain(app, advance=True)
        assert [await ref.result() for ref in refs] == list(range(12))

    async def test_name_from_an_earlier_run(self, app):
        """A loop that repeats the name of a finished wait makes the job dead."""

        @app.task
        async def order() -> None:
            for _ in range(2):
                await current_job().sleep("pause", 1)

        ref = await order.enqueue()
        await settle(app)
        status = await ref.status()
        assert (status.state, "repeats the name" in status.last_error) == ("failed", True)

    @pytest.mark.parametrize("limit", ["lock", "global_concurrency"])
    async def test_every_wait_frees_the_limit(self, app, limit):
        """At each wait another job can run, while the waiting job keeps its unique key."""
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

    async def test_timeout_applies_to_each_run(self, app, clock):
        """Waiting does not count towards `timeout`, but a later run that hangs times out."""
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

    async def test_rate_limit_applies_to_each_run(self, app, clock):
        """Each resumed run counts as a start."""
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

    async def test_expiry_applies_to_the_whole_workflow(self, app, clock):
        """No run starts after `expires`, which the waits do not extend."""
        start, times = clock.now(), []

        @app.task
        async def order() -> None:
            times.append(clock.now() - start)
            for n in range(5):
                await current_job().sleep(f"sleep-{n}", 10)

        await order.using(expires=25).enqueue()
        await drain(app, advance=100)
        assert times == [0, 10, 20]

    async def test_checkpoints_last_as_long_as_the_job(self, app, store, clock):
        """They outlast any wait, and are gone an hour after the job's result has expired."""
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

    async def test_steps_are_listed_in_order(self, app, store):
        """`Fleet.workflow` lists more than ten checkpoints in the order that they were reached."""

        @app.task
        async def order() -> None:
            for n in range(12):
                await current_job().step(f"step-{n}", abs, n)
            await current_job().wait_for("go")

        ref = await order.enqueue()
        await drain(app)
        steps = (await Fleet(store).workflow(ref.id)).steps
        expected = [(f"step-{n}", str(n)) for n in range(12)]
        assert [(step.name, step.preview) for step in steps] == [*expected, ("go", None)]


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestErrors(OnEveryEngine):
    """Retries, failures and redrives."""

    async def test_backoff_of_a_step_grows(self, app, clock):
        """A step gets all of more than ten attempts, with the task's exponential backoff."""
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

    async def test_snooze_keeps_the_count_of_attempts(self, app, clock):
        """Each `Retry` and `Snooze` of a step sets its delay, and only `Retry` uses an attempt."""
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

    @pytest.mark.parametrize(("max_attempts", "state"), [(3, "failed"), (4, "succeeded")])
    async def test_runs_share_the_attempts_of_the_job(self, app, max_attempts, state):
        """Errors outside steps add up across waits."""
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

    async def test_caught_failures_are_final(self, app, store):
        """Later runs get each caught failure again, and a redrive repeats only the uncaught one."""
        calls = []

        async def once_broken(number):
            calls.append(number)
            if calls.count(number) == 1:
                raise Fail(f"error {number}.")

        @app.task(keep_result=600)
        async def order() -> list[bool]:
            job, caught = current_job(), []
            for n in range(11):
                try:
                    await job.step(f"step-{n}", once_broken, n)
                except TaskFailed as error:
                    caught.append(f"error {n}." in str(error))
                    await job.sleep(f"sleep-{n}", 1)
            await job.step("last", once_broken, 11)
            return caught

        ref = await order.enqueue()
        await settle(app)
        await redrive(store, ref)
        await drain(app)
        assert (calls, await ref.result()) == ([*range(12), 11], [True] * 11)

    @pytest.mark.parametrize("how", ["uncaught", "raised again", "in a task group"])
    async def test_each_redrive_resumes_at_its_failure(self, app, store, how):
        """A job that dies at one step after another repeats only the step that failed."""
        calls = []

        async def once_broken(number):
            calls.append(number)
            if calls.count(number) == 1:
                raise Fail

        async def attempt(step):
            if how == "in a task group":
                async with asyncio.TaskGroup() as group:
                    group.create_task(step)
            elif how == "raised again":
                with pytest.raises(TaskFailed) as caught:
                    await step
                raise caught.value
            else:
                await step

        @app.task(keep_result=600)
        async def order() -> None:
            for n in range(3):
                step = current_job().step(f"step-{n}", once_broken, n)
                await (step if n in calls else attempt(step))

        ref = await order.enqueue()
        for _ in range(3):
            await drain(app, collect_errors=True)
            assert (await ref.status()).state == "failed"
            await redrive(store, ref)
        await drain(app)
        assert (calls, (await ref.status()).state) == ([0, 0, 1, 1, 2, 2], "succeeded")

    async def test_run_now_skips_each_retry_delay(self, app, store):
        """Each "Run now" retries a step at once."""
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


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestDeploys:
    """New code for jobs in flight."""

    async def test_successive_deploys(self, store):
        """Many jobs continue after each deploy that removes their wait, also one of two waits."""
        apps, calls = [App(store) for _ in range(3)], []

        @apps[0].task(name="order")
        async def first(number: int) -> None:
            await asyncio.gather(current_job().wait_for("pay"), current_job().wait_for("check"))

        @apps[1].task(name="order")
        async def second(number: int) -> None:
            await current_job().step("added", calls.append, number)
            await current_job().wait_for("pay")

        @apps[2].task(name="order")
        async def third(number: int) -> None:
            await current_job().step("added", calls.append, number)
            calls.append(number + 12)

        await apps[0].enqueue_many(map(first.bind, range(12)))
        for app, total in zip(apps, (0, 12, 24), strict=True):
            await drain(app)
            assert sorted(calls) == list(range(total))

    async def test_run_now_passes_a_skipped_wait(self, store):
        """A job at a wait that a setting now skips continues after "Run now"."""
        app, settings = App(store), {"approval": True}

        @app.task(name="order", keep_result=60)
        async def order() -> None:
            if settings["approval"]:
                await current_job().wait_for("approval")

        ref = await order.enqueue()
        await drain(app)
        settings["approval"] = False
        assert await Fleet(store).run_now("order", (await stored_job(store, ref)).id)
        await drain(app)
        assert (await ref.status()).state == "succeeded"


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestLimits(OnEveryEngine):
    """A job can reach each limit, and is dead beyond it."""

    async def test_checkpoints(self, app):
        """A job can save 1,000 checkpoints and resume, but cannot add another in a later run."""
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
    async def test_sizes(self, app, character, length, steps, limit):
        """A value can have 1 MiB of JSON, and the values of all runs together 16 MiB."""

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
