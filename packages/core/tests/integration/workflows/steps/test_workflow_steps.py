"""`job.step` saves its value once, and survives shutdowns, outages and expired claims."""

import asyncio
import contextlib
import dataclasses
import threading
import uuid
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import pytest
from flow_rig import OnMemory, engine_independent, leftovers, on_memory, settle, start, stored_job
from shop_steps import Charge, pause
from task_rig import OnEveryEngine, running
from waiting import until

from alkstore_core import DatabaseError, ManualClock
from alkstore_core._store.process.timers import Backoff
from alkstore_core._store.records import Records
from alkstore_core._workflows.engine import checkpoint
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, Fail, current_job
from alkstore_mem import MemStore
from alkstore_mem.testing import drain


@dataclasses.dataclass
class Price:
    """A value that JSON alone does not restore."""

    amount: Decimal


class TestSavedValues(OnEveryEngine):
    """The values that steps save, and that replays get."""

    async def test_a_finished_step_is_not_repeated(self, app, store, clock):
        """A job runs a step that returns a `Charge` object, and then sleeps for an hour. The replay
        after the sleep does not call the step again. It gets an equal `Charge`, rebuilt from the
        saved value by the step's return annotation.
        """
        calls, seen = [], []

        async def charge(amount) -> Charge:
            calls.append(amount)
            return Charge(Decimal(amount))

        @app.task(keep_result=60)
        async def order() -> str:
            job = current_job()
            seen.append(await job.step("charge", charge, "1.10"))
            await job.sleep("pause", timedelta(hours=1))
            return await job.step("plain", str.upper, "done")

        start, ref = clock.now(), await order.enqueue()
        await drain(app, advance=3599)
        assert ((await ref.status()).state, (await ref.status()).attempts) == ("pending", 0)
        await drain(app, advance=True)
        assert (await ref.result(), clock.now() - start) == ("DONE", 3600)
        assert (calls, seen) == (["1.10"], [Charge(Decimal("1.10"))] * 2)
        await clock.advance(61)
        await Records(store).prune()
        assert await leftovers(store) == []

    @engine_independent
    async def test_plain_function_uses_the_sync_checkpoints(self, app, clock):
        """A `def` task calls `step_sync`, sleeps until a datetime with `sleep_sync`, and waits for
        a signal with `wait_for_sync`. It wakes at that time and receives the signal. Its first step
        runs only once, despite the replays.
        """
        calls, wake = [], datetime.fromtimestamp(clock.now() + 90, UTC)

        @app.task(keep_result=600)
        def order() -> int:
            job = current_job()
            job.step_sync("first", calls.append, 1)
            job.sleep_sync("pause", wake)
            return job.wait_for_sync("count", int) + job.step_sync("second", lambda: 1)

        ref = await order.enqueue()
        assert await settle(app) == []
        assert clock.now() == wake.timestamp()
        assert await ref.signal("count", 41)
        await drain(app)
        assert (await ref.result(), calls) == (42, [1])

    @pytest.mark.parametrize("url", ["mem", "sqlite", "postgres"], indirect=True)
    async def test_each_step_of_a_long_loop_runs_once(self, app, store):
        """A task loops twelve times, calling `job.step` and `job.transaction` in each round, and
        sleeps in three of the rounds. Despite the replay after each sleep, every step and
        transaction takes effect once, and returns the value from its own round.
        """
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

    @on_memory
    @pytest.mark.parametrize("plain", [False, True])
    async def test_every_run_gets_a_decoded_copy_of_the_value(self, app, plain):
        """A step returns a dictionary, and the job then sleeps and is replayed. Both the first run
        and the replay get a copy that is decoded from the saved value. Clearing the original
        dictionary afterwards changes neither copy.
        """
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

    @on_memory
    async def test_jobs_do_not_share_checkpoints(self, app):
        """Jobs of one task use the same checkpoint names, but each job gets its own
        saved values.
        """

        @app.task(keep_result=600)
        async def order(number: int) -> int:
            value = await current_job().step("value", abs, number)
            await current_job().sleep("pause", 12 - number)
            return value

        refs = await app.enqueue_many(map(order.bind, range(12)))
        await drain(app, advance=True)
        assert [await ref.result() for ref in refs] == list(range(12))

    @on_memory
    async def test_steps_are_listed_in_order(self, app, store):
        """A job runs the steps `step-0` to `step-11`, and then waits for a signal. `Fleet.workflow`
        lists the steps and the wait in the order in which the job reached them, not alphabetically.
        """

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

    @on_memory
    @pytest.mark.interpreter
    async def test_values_without_annotations_keep_their_types(self, app):
        """Steps without a return annotation return values such as UUIDs, dataclasses and nested
        containers. The first run and every replay get those values with their original types. A job
        ref that such a step returns can still be used to get that job's result.
        """

        @dataclasses.dataclass
        class Local:
            id: uuid.UUID

        now, seen = datetime.now(UTC), []
        values = [uuid.uuid4(), Price(Decimal(1)), {"at": (now, {1}), now: [b"x", None]}]
        values += [{"local": Local(uuid.uuid4())}]
        double = app.task(lambda number: 2 * number, name="double", keep_result=10**6)

        @app.task(keep_result=60)
        async def order() -> list[int]:
            job = current_job()
            seen.append([await job.step(f"v{n}", lambda n=n: values[n]) for n in range(4)])
            refs = [await job.step("one", double.enqueue, 1)]
            refs += await job.step("many", app.enqueue_many, [double.bind(2)])
            await pause()
            return [await each.result() for each in refs]

        ref = await order.enqueue()
        await drain(app, advance=True)
        assert (await ref.result(), seen) == ([2, 4], [values] * 3)


class TestInterruptedSteps(OnEveryEngine):
    """Steps during a shutdown, a cancellation, an outage or an expired claim."""

    @pytest.mark.pooler
    async def test_overlapping_runs_use_the_value_saved_first(self, app, store, clock):
        """A worker stalls inside a step until its claim expires. A second worker takes the job
        over, runs the same step and saves its value. When the first worker's step then returns a
        different value, that worker too continues with the saved one.
        """
        began, proceed, seen = asyncio.Event(), asyncio.Event(), []

        async def pick() -> str:
            if began.is_set():
                return "second"
            began.set()
            await proceed.wait()
            return "first"

        @app.task(visibility_timeout=10)
        async def order() -> None:
            seen.append(await current_job().step("pick", pick))

        await order.enqueue()
        frozen = asyncio.create_task(drain(store, app))
        await began.wait()
        await clock.advance(12)
        await drain(store, app)
        proceed.set()
        await frozen
        assert seen == ["second", "second"]

    @on_memory
    @pytest.mark.interpreter
    @pytest.mark.parametrize("plain", [False, True])
    async def test_saving_a_value_is_retried_during_an_outage(
        self, app, store, monkeypatch, caplog, plain
    ):
        """If the database is down when a step returns, the worker logs warnings and retries the
        write, so the step runs once and uses no further attempt.
        """
        calls, writer = [], Records.writer

        async def unreachable(records):
            if 0 < len(calls) < 4:
                calls.append("outage")
                raise DatabaseError("down")
            return await writer(records)

        async def order() -> None:
            await current_job().step("charge", calls.append, "charge")

        def order_sync() -> None:
            current_job().step_sync("charge", calls.append, "charge")

        monkeypatch.setattr(Records, "writer", unreachable)
        monkeypatch.setattr(Backoff, "FIRST", 0.001)
        monkeypatch.setattr(checkpoint, "REMINDER_S", 0.002)  # Over before the third failure.
        ref = await app.task(order_sync if plain else order, max_attempts=1).enqueue()
        await drain(app)
        assert (calls, await stored_job(store, ref)) == (["charge"] + ["outage"] * 3, None)
        assert 2 == caplog.text.count("cannot reach the database")

    @on_memory
    @pytest.mark.parametrize("clock", [None, ManualClock()], ids=["real", "manual"])
    async def test_pauses_use_up_a_claim_only_on_a_manual_clock(self, app, clock, monkeypatch):
        """A step's value cannot be saved at first. A manual clock stands still, so the attempt ends
        once the pauses add up to the claim. A real clock includes them, so they are not added.
        """
        failures, writer = [], Records.writer

        class LongPause(float):
            """A pause that takes no time, but counts as a day."""

            def __radd__(self, waited):
                return waited + 86_400

        async def unreachable(records):
            if failures and failures.pop():
                raise DatabaseError("down")
            return await writer(records)

        monkeypatch.setattr(Records, "writer", unreachable)
        monkeypatch.setattr(Backoff, "take", lambda _: LongPause())
        ref = await start(app, lambda job: job.step("a", failures.extend, [1, 1]), advance=False)
        assert (await ref.status()).state == ("pending" if clock else "succeeded")

    @pytest.mark.interpreter
    @engine_independent
    @pytest.mark.parametrize("option", ["group", "lock"])
    async def test_cancelled_job_keeps_its_lock_until_its_step_ends(self, app, option):
        """Two jobs share a lock or a group. The first is cancelled while its `def` step runs in a
        thread, which cannot be interrupted. The second job starts only after that step has
        returned.
        """
        events, proceed = [], threading.Event()

        def work(name):
            events.append(name)
            proceed.wait(30)
            events.append(name)

        @app.task(keep_result=60)
        async def order(name: str) -> None:
            events.append(asyncio.current_task())
            await current_job().step("work", work, name)

        exclusive = order.using(**{option: "a"})
        async with running(app):
            first = await exclusive.enqueue("first")
            await until(lambda: "first" in events)
            second = await exclusive.enqueue("second")
            await first.cancel()
            await until(events[0].cancelling)
            await first.status()
            has_ended = events[0].done()
            proceed.set()
            await second.result()
        assert not has_ended
        assert [each for each in events if isinstance(each, str)] == ["first"] * 2 + ["second"] * 2

    @pytest.mark.interpreter
    @engine_independent
    async def test_step_interrupted_by_a_shutdown_runs_again(self, app):
        """When a worker shuts down during a step, the next worker repeats only that step, and the
        job is still in its first attempt.
        """
        calls = []

        async def work():
            calls.append("work")
            if calls.count("work") == 1:
                await asyncio.Event().wait()

        @app.task(keep_result=60)
        async def order() -> None:
            await current_job().step("first", calls.append, "first")
            await current_job().step("work", work)

        ref = await order.enqueue()
        async with running(app):
            await until(lambda: "work" in calls)
        await drain(app)
        status = await ref.status()
        assert (calls, status.state, status.attempts) == (["first", "work", "work"], "succeeded", 1)

    @pytest.mark.interpreter
    @engine_independent
    async def test_failure_after_an_expired_claim_is_ignored(self, app, store, clock):
        """A worker stalls inside a step until its claim expires, and a second worker starts the
        same step. The first worker's step then fails. That failure is ignored, so the second worker
        completes the step and continues the job.
        """
        gates, calls = [], []

        async def ship():
            gates.append(gate := asyncio.Event())
            await gate.wait()
            if gate is gates[0]:
                raise Fail("the connection timed out")

        @app.task(visibility_timeout=10)
        async def order() -> None:
            with contextlib.suppress(Exception):
                await current_job().step("ship", ship)
                calls.append("shipped")

        await order.enqueue()
        frozen = asyncio.create_task(drain(store, app, collect_errors=True))
        await until(lambda: gates)
        await clock.advance(12)
        live = asyncio.create_task(drain(store, app))
        await until(lambda: len(gates) == 2)
        for gate, delivery in zip(gates, (frozen, live), strict=True):
            gate.set()
            await delivery
        assert calls == ["shipped"]


class TestDirectCall(OnMemory):
    """Checkpoints in a task that is called without a job."""

    def test_direct_call_runs_steps_and_rejects_waits(self):
        """A task is called as an ordinary function, without a job. `step_sync` then simply runs its
        function and returns the value. `sleep_sync` raises a `RuntimeError` that recommends running
        the task with the test helper `drain`.
        """

        @App(MemStore()).task
        def order(wait: bool) -> int:
            if wait:
                current_job().sleep_sync("pause", 1)
            return current_job().step_sync("add", sum, [1, 2])

        assert order(wait=False) == 3
        with pytest.raises(RuntimeError, match="drain"):
            order(wait=True)
