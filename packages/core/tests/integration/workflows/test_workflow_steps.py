"""Steps, sleeps and signals of workflows."""

import asyncio
import contextlib
import dataclasses
import itertools
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import pytest
from flow_rig import engine_independent, leftovers, redrive, settle, slow, stored_job
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core import CodecError, InvalidArgument
from alkstore_core._state.flows import layout
from alkstore_core._store.records import Records
from alkstore_core.worker import App, Fail, Retry, Snooze, TaskFailed, current_job
from alkstore_core.worker._tasks.workflows import watcher
from alkstore_mem import MemStore
from alkstore_mem.testing import drain


@dataclasses.dataclass
class Charge:
    """A value that JSON alone does not restore."""

    amount: Decimal


class TestSteps(OnEveryEngine):
    """Steps and sleeps on every engine."""

    async def test_a_finished_step_is_not_repeated(self, app, store, clock):
        """Each run gets the saved value, decoded by the annotation, and nothing stays stored."""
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
    async def test_plain_function(self, app, clock):
        """A plain function uses the `_sync` methods, and can sleep until a datetime."""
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

    async def test_each_step_has_its_own_attempts(self, app, clock):
        """A step is retried with the task's backoff, and the function sees none of that."""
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

    @pytest.mark.parametrize(
        ("url", "error", "count"),
        [
            ("mem", Fail("no"), 1),
            ("mem", KeyError(), 1),
            ("mem", Retry("x", 7), 2),
            ("sqlite", OSError(), 2),
            ("postgres", OSError(), 2),
        ],
        indirect=["url"],
    )
    async def test_redrive_resumes_at_the_failed_step(self, app, store, error, count):
        """An uncaught failure makes the job dead, and redrive gives that step new attempts."""
        calls = []

        def ship():
            calls.append("ship")
            if calls.count("ship") <= 2 * count:
                raise error

        @app.task(max_attempts=2, retry_on=OSError, keep_result=600)
        async def order() -> None:
            await current_job().step("charge", calls.append, "charge")
            await current_job().step("ship", ship)

        ref = await order.enqueue()
        for deaths in (1, 2):
            assert isinstance((await settle(app))[-1], TaskFailed)
            status = await ref.status()
            assert (status.state, calls.count("ship")) == ("failed", deaths * count)
            assert "step 'ship' failed" in status.last_error
            await redrive(store, ref)
        await settle(app)
        assert ((await ref.status()).state, calls.count("charge")) == ("succeeded", 1)

    @engine_independent
    async def test_a_handled_failure_is_final(self, app, store):
        """An order that was refunded does not ship after a redrive."""
        calls = []

        def ship():
            calls.append("ship")
            raise Fail("no stock")

        @app.task
        async def order() -> None:
            try:
                await current_job().step("ship", ship)
            except TaskFailed:
                await current_job().step("refund", calls.append, "refund")
                raise

        ref = await order.enqueue()
        for _ in range(2):
            await settle(app)
            await redrive(store, ref)
        await settle(app)
        assert (calls, (await ref.status()).state) == (["ship", "refund"], "failed")

    @engine_independent
    async def test_deploy(self, store):
        """New code may add, remove and reorder the steps of a job in flight."""
        calls = []

        def version(before, after):
            app = App(store)

            @app.task(name="order", keep_result=600)
            async def order() -> None:
                for name in before:
                    await current_job().step(name, calls.append, name)
                await current_job().sleep("pause", 10)
                for name in after:
                    await current_job().step(name, calls.append, name)

            return app, order

        old, order = version("abc", "d")
        ref = await order.enqueue()
        await drain(old)
        await drain(version("cx", "ae")[0], advance=True)
        assert ("".join(calls), (await ref.status()).state) == ("abcxe", "succeeded")

    async def test_overlapping_deliveries_agree(self, app, store, clock):
        """A delivery that was overtaken continues with the value that was saved first."""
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


class TestSignals(OnEveryEngine):
    """Signals on every engine."""

    @pytest.fixture
    def order(self, app):
        @app.task(keep_result=3600)
        async def order() -> str:
            try:
                return repr(await current_job().wait_for("paid", Charge, timeout=60))
            except TimeoutError:
                await current_job().sleep("pause", 60)
                return "timed out"

        return order

    @pytest.mark.parametrize("early", [True, False])
    async def test_first_signal_wins(self, app, order, early):
        """A signal may arrive before the wait. A repeated or late one returns false."""
        ref = await order.enqueue()
        if not early:
            await drain(app, advance=59)
        assert await ref.signal("paid", Charge(Decimal(1)))
        assert not await ref.signal("paid", Charge(Decimal(2)))
        await drain(app)
        assert await ref.result() == "Charge(amount=Decimal('1'))"
        assert not await ref.signal("other", 1)
        assert not await order.ref("no such job").signal("paid", 1)

    async def test_timeout_wins(self, app, order):
        """Once the wait has timed out, a signal changes nothing."""
        ref = await order.enqueue()
        await drain(app, advance=60)
        assert not await ref.signal("paid", Charge(Decimal(1)))
        await drain(app, advance=True)
        assert await ref.result() == "timed out"

    async def test_signal_commits_with_the_transaction(self, app, store, order):
        """A signal that is rolled back was never sent, and a worker sees one that commits."""
        ref = await order.enqueue()
        await drain(app)
        with contextlib.suppress(KeyError):
            async with store.transaction() as tx:
                assert await ref.signal("paid", {"amount": Decimal(1)}, tx=tx)
                raise KeyError
        async with running(app):
            async with store.transaction() as tx:
                assert await ref.signal("paid", {"amount": Decimal(2)}, tx=tx)
            assert await ref.result() == "Charge(amount=Decimal('2'))"

    async def test_signal_while_the_job_parks(self, app, store):
        """A signal that is sent and noticed after the job has read its checkpoints is not lost."""
        parking, proceed = asyncio.Event(), asyncio.Event()

        @app.task(keep_result=60)
        async def order() -> int:
            try:
                return await current_job().wait_for("go", int)
            finally:
                parking.set()
                await proceed.wait()

        async def noticed():
            return not any(key.startswith("flow/") for key in await leftovers(store))

        ref = await order.enqueue()
        async with running(app):
            await parking.wait()
            await ref.signal("go", 7)
            await until(noticed)
            proceed.set()
            assert await ref.result() == 7

    @engine_independent
    async def test_a_worker_that_reacts_late_takes_over(self, app, store, order, monkeypatch):
        """A worker that others have beaten to every watch still handles those that they leave."""
        monkeypatch.setattr(watcher, "DELAYS_S", (0.01, 0.02))
        monkeypatch.setattr(watcher.Watcher, "_score", lambda own, **_: setattr(own, "_losses", 1))
        async with running(app):
            for _ in range(3):
                await self._pay(store, order)

    async def _pay(self, store, order):
        ref = await order.enqueue()
        await until(lambda: Records(store).get(layout.wait(ref.id)))
        await ref.signal("paid", Charge(Decimal(1)))
        await ref.result()

    async def test_waiting_frees_the_lock_and_keeps_the_key(self, app):
        """Another job can take the lock and the task's only share, but not the unique key."""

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


class TestMistakes:
    """Rules that do not depend on the engine."""

    @pytest.fixture
    def url(self):
        return "mem:"

    @pytest.fixture
    def app(self, store):
        return App(store)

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
    async def test_mistake_fails_the_job(self, app, body, message):
        """The job is dead at once with a clear error, even if the function swallows it."""

        @app.task
        def order() -> None:
            with contextlib.suppress(BaseException):
                body(current_job())

        ref = await order.enqueue()
        await drain(app, collect_errors=True)
        status = await ref.status()
        assert (status.state, status.attempts) == ("failed", 1)
        assert message in status.last_error

    async def test_swallowed_suspension_still_parks(self, app):
        """No checkpoint runs after one that must wait, not even in `finally`."""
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

    async def test_concurrent_checkpoints(self, app, clock):
        """A step that runs beside a wait is finished and saved before the job parks."""
        calls = []

        async def slow():
            calls.append(1)
            for _ in range(50):
                await asyncio.sleep(0)

        @app.task(keep_result=60)
        async def order() -> None:
            job = current_job()
            await asyncio.gather(job.step("slow", slow), job.sleep("a", 9), job.sleep("b", 5))

        start, ref = clock.now(), await order.enqueue()
        await drain(app, advance=True)
        assert (await ref.result(), calls, clock.now() - start) == (None, [1], 9)

    async def test_snooze_in_a_step_uses_no_attempt(self, app):
        """A step can poll."""
        calls = []

        def poll():
            calls.append(1)
            if len(calls) < 5:
                raise Snooze(3)

        task = app.task(lambda: current_job().step_sync("poll", poll), name="a", max_attempts=1)
        await task.enqueue()
        assert (await settle(app), len(calls)) == ([], 5)

    async def test_uncaught_timeout_or_bad_value_waits_again_after_redrive(self, app, store):
        """The job resumes at the wait, and takes a new signal."""

        @app.task(keep_result=60)
        async def order() -> int:
            return await current_job().wait_for("count", int, timeout=5)

        ref = await order.enqueue()
        assert [type(error) for error in await settle(app)] == [TimeoutError]
        await redrive(store, ref)
        await drain(app, advance=4)
        assert await ref.signal("count", "many")
        assert [type(error) for error in await settle(app)] == [CodecError]
        await redrive(store, ref)
        assert await ref.signal("count", 3)
        await drain(app)
        assert await ref.result() == 3

    async def test_bad_signal(self, app, store):
        """The sender gets the error, and the job keeps waiting."""
        ref = await app.task(lambda: current_job().wait_for_sync("a"), name="a").enqueue()
        with pytest.raises(InvalidArgument, match="limit is"):
            await ref.signal("a", "x" * 2**20)
        with pytest.raises(InvalidArgument, match="name"):
            await ref.signal("", 1)
        await drain(app, advance=True)
        assert (await stored_job(store, ref)).died_at is None

    def test_direct_call(self):
        """Without a job, a step calls its function, and a wait says what to do."""

        @App(MemStore()).task
        def order(wait: bool) -> int:
            if wait:
                current_job().sleep_sync("pause", 1)
            return current_job().step_sync("add", sum, [1, 2])

        assert order(wait=False) == 3
        with pytest.raises(RuntimeError, match="drain"):
            order(wait=True)
