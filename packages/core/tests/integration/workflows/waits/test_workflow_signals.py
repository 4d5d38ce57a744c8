"""`ref.signal` and `job.wait_for`: delivery, timeouts and invalid values."""

import asyncio
import contextlib
from decimal import Decimal

import pytest
from flow_rig import (
    OnMemory,
    engine_independent,
    error_of,
    leftovers,
    on_memory,
    redrive,
    settle,
    start,
    stored_job,
)
from shop_steps import Charge, pause
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core import CodecError, InvalidArgument
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records
from alkstore_core._workflows import watcher
from alkstore_core.fleet import Fleet
from alkstore_core.worker import Fail, WorkflowHeld, current_job
from alkstore_mem.testing import drain


@pytest.fixture
def received():
    """The values that `collect` has received, by the number of the signal."""
    return {}


@pytest.fixture
def collect(app, received):
    """A task that waits for the signals `go-0`, `go-1` and so on, one after another."""

    @app.task(keep_result=600, max_attempts=1)
    async def collect(count: int) -> list[object]:
        for n in range(count):
            received[n] = await current_job().wait_for(f"go-{n}")
        return [received[n] for n in range(count)]

    return collect


class TestDelivery(OnEveryEngine):
    """Which signals a job receives, and when it resumes."""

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

    async def _pay(self, store, order):
        ref = await order.enqueue()
        await until(lambda: Records(store).get(layout.wait(ref.id)))
        await ref.signal("paid", Charge(Decimal(1)))
        await ref.result()

    @pytest.mark.parametrize("early", [True, False])
    @pytest.mark.pooler
    async def test_first_signal_wins(self, app, order, early):
        """Two signals with the same name are sent to a job, either before or during its `wait_for`.
        The job gets the first value, and `signal` returns false for the second. `signal` also
        returns false for a finished or unknown job.
        """
        ref = await order.enqueue()
        if not early:
            await drain(app, advance=59)
        assert await ref.signal("paid", Charge(Decimal(1)))
        assert not await ref.signal("paid", Charge(Decimal(2)))
        await drain(app)
        assert await ref.result() == "Charge(amount=Decimal('1'))"
        assert not await ref.signal("other", 1)
        assert not await order.ref("no such job").signal("paid", 1)

    async def test_signal_after_the_timeout_is_rejected(self, app, order):
        """A job waits for a signal, catches the wait's timeout and carries on. A signal that is
        sent after that is rejected: `ref.signal` returns false, and the job's result still says
        that the wait timed out.
        """
        ref = await order.enqueue()
        await drain(app, advance=60)
        assert not await ref.signal("paid", Charge(Decimal(1)))
        await drain(app, advance=True)
        assert await ref.result() == "timed out"

    async def test_signal_commits_with_the_transaction(self, app, store, order):
        """A signal sent with `tx=` is discarded if the transaction rolls back, and resumes the job
        if it commits.
        """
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

    @pytest.mark.parametrize("url", ["postgres"], indirect=True)
    @pytest.mark.parametrize("signal", [None, "stop"])
    async def test_signal_that_commits_after_the_check_is_heard(self, app, store, signal):
        """A signal is accepted in an open transaction, and the job then checks for it with no time
        left. Once that transaction commits, the job gets the value, in its replays too.
        """

        @app.workflow(keep_result=60)
        async def export() -> int:
            return await current_job().wait_for("stop", int, timeout=0, signal=signal)

        ref = await export.enqueue()
        async with store.transaction() as tx:
            assert await ref.signal("stop", 7, tx=tx)
            await drain(app)
        await drain(app)
        assert await ref.result(timeout=0) == 7

    async def test_signal_sent_while_the_job_suspends_is_not_lost(self, app, store):
        """A job calls `wait_for`, finds no signal and starts to suspend. The signal arrives before
        the worker has stored the job as suspended. The job still resumes, and gets the signal's
        value.
        """
        parking, proceed = asyncio.Event(), asyncio.Event()

        async def delay(_job, call_next):
            try:
                return await call_next()
            finally:
                parking.set()
                await proceed.wait()

        @app.task(keep_result=60, middlewares=[delay])
        async def order() -> int:
            return await current_job().wait_for("go", int)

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
    async def test_worker_that_backs_off_still_delivers_signals(
        self, app, store, order, monkeypatch
    ):
        """Normally a worker resumes a suspended job as soon as the job is sent a signal. If other
        workers keep getting there first, it backs off and reacts after a short delay. Here a lone
        worker is forced to back off, and still finishes three jobs that are each sent a signal.
        """
        monkeypatch.setattr(watcher, "DELAYS_S", (0.01, 0.02))
        monkeypatch.setattr(watcher.Watcher, "_score", lambda own, **_: setattr(own, "_losses", 1))
        async with running(app):
            for _ in range(3):
                await self._pay(store, order)

    @pytest.mark.parametrize("url", ["mem", "sqlite", "postgres"], indirect=True)
    async def test_every_signal_resumes_the_job(self, app, collect, received):
        """A job waits for twelve signals in turn, and each is sent while the job is suspended. A
        running worker resumes the job every time. The test's clock stands still, which shows that
        resuming does not depend on a timer.
        """
        ref = await collect.enqueue(12)
        await drain(app)
        async with running(app):
            for n in range(12):
                await reaches(ref, state="pending")
                assert await ref.signal(f"go-{n}", n)
                await until(lambda n=n: n in received)
            assert await ref.result() == list(range(12))

    @pytest.mark.parametrize("url", ["mem", "sqlite", "postgres"], indirect=True)
    async def test_signals_sent_before_their_waits_are_kept(self, app, collect):
        """A job will wait for twelve signals in turn. Before it starts, they are sent in reverse
        order, and each is then sent again with another value. The job receives all twelve, each
        with its first value.
        """
        ref = await collect.enqueue(12)
        for n in reversed(range(12)):
            assert [await ref.signal(f"go-{n}", value) for value in (n, -1)] == [True, False]
        await drain(app)
        assert await ref.result() == list(range(12))

    @on_memory
    async def test_falsy_values_are_delivered(self, app, collect):
        """A signal whose value is `None`, false or empty is delivered like any other."""
        values = [None, False, 0, "", [], {}]
        ref = await collect.enqueue(len(values))
        for n, value in enumerate(values):
            await drain(app)
            assert await ref.signal(f"go-{n}", value)
        await drain(app)
        assert repr(await ref.result()) == repr(values)

    @on_memory
    async def test_received_signal_cannot_be_repeated(self, app, collect):
        """After a job has received a signal and moved on to a later wait, sending that name again
        returns false.
        """
        ref = await collect.enqueue(3)
        for n in range(3):
            assert not any([await ref.signal(f"go-{used}", -1) for used in range(n)])
            assert await ref.signal(f"go-{n}", n)
            await drain(app)
        assert await ref.result() == [0, 1, 2]

    @on_memory
    async def test_signal_reaches_only_its_job(self, app, collect):
        """When many jobs wait for the same signal name, each gets the value sent to its own ref,
        and a job without a signal keeps waiting.
        """
        refs = await app.enqueue_many([collect.bind(1)] * 13)
        await drain(app)
        for n, ref in enumerate(refs[:12]):
            await ref.signal("go-0", n)
        assert len(await drain(app)) == 12
        assert [await ref.result() for ref in refs[:12]] == [[n] for n in range(12)]
        assert (await refs[12].status()).state == "pending"

    @on_memory
    async def test_each_signal_resumes_its_own_branch(self, app):
        """When twelve branches wait for different signals, each resumes only its own branch."""
        calls = []

        async def branch(job, number):
            await job.step(f"note-{number}", calls.append, await job.wait_for(f"go-{number}"))

        @app.task(keep_result=60)
        async def order() -> None:
            await current_job().map(
                "all", lambda n: branch(current_job(), n), range(12), concurrency=12
            )

        ref, numbers = await order.enqueue(), [5, 11, 0, 10, 1, 2, 9, 3, 8, 4, 7, 6]
        await drain(app)
        for count, number in enumerate(numbers, 1):
            await ref.signal(f"go-{number}", number)
            await drain(app)
            assert calls == numbers[:count]
        assert (await ref.status()).state == "succeeded"


class TestInvalidSignals(OnMemory):
    """Signals that the sender or the job rejects."""

    async def test_redrive_waits_again_after_a_timeout_or_bad_value(self, app, store):
        """A job waits for a signal with an integer value, and dies when the wait times out. After a
        redrive it waits again, is sent a string, and is held. It is then sent an integer, and
        succeeds.
        """

        @app.task(keep_result=60)
        async def order() -> int:
            return await current_job().wait_for("count", int, timeout=5)

        ref = await order.enqueue()
        assert [type(error) for error in await settle(app)] == [TimeoutError]
        await redrive(store, ref)
        await drain(app, advance=4)
        assert await ref.signal("count", "many")
        assert [type(error) for error in await settle(app)] == [WorkflowHeld]
        assert await ref.signal("count", 3)
        await drain(app)
        assert await ref.result() == 3

    async def test_oversized_or_unnamed_signal_raises_for_the_sender(self, app, store):
        """A caller sends a job a signal with a value over 1 MiB, and another with an empty name.
        `ref.signal` raises `InvalidArgument` both times, and the job does not die.
        """
        ref = await app.task(lambda: current_job().wait_for_sync("a"), name="a").enqueue()
        with pytest.raises(InvalidArgument, match="limit is"):
            await ref.signal("a", "x" * 2**20)
        with pytest.raises(InvalidArgument, match="name"):
            await ref.signal("", 1)
        await drain(app, advance=True)
        assert (await stored_job(store, ref)).died_at is None


class TestTimeoutsAndFailures(OnEveryEngine):
    """Signals for waits that time out, for dead jobs, and with values that cannot be decoded."""

    @on_memory
    async def test_each_wait_has_its_own_timeout(self, app, clock):
        """A job calls `wait_for` twelve times in a row, each with a timeout of 10 seconds, and only
        every second signal is sent in time. Each timeout counts from the start of its own wait. In
        replays, the waits that timed out raise `TimeoutError` again.
        """
        start = clock.now()

        @app.task(keep_result=600)
        def order() -> list[int]:
            job, times = current_job(), []
            for n in range(12):
                with contextlib.suppress(TimeoutError):
                    times.append(job.wait_for_sync(f"go-{n}", int, timeout=10))
                times.append(job.step_sync(f"time-{n}", clock.now) - start)
            return times

        ref, expected = await order.enqueue(), []
        for n in range(0, 12, 2):
            await drain(app, advance=13)
            assert not await ref.signal(f"go-{n}", -1)
            assert await ref.signal(f"go-{n + 1}", n)
            expected += [clock.now() - start - 3, n, clock.now() - start]
        await drain(app)
        assert await ref.result() == expected

    @on_memory
    @pytest.mark.parametrize(("limit", "seconds"), [(0, 0), (10, 9), (10, 10), (10, 11)])
    async def test_value_is_delivered_exactly_if_signal_returns_true(
        self, app, clock, limit, seconds
    ):
        """For a signal sent just before, at or after the deadline of `wait_for`, the job gets the
        value if and only if `signal` returned true.
        """

        @app.task(keep_result=600)
        async def order() -> bool:
            try:
                return await current_job().wait_for("go", bool, timeout=limit)
            except TimeoutError:
                return False

        ref = await order.enqueue()
        await drain(app)
        await clock.advance(seconds)
        accepted = await ref.signal("go", value=True)
        await drain(app)
        assert await ref.result() is accepted
        assert accepted or seconds >= limit
        assert not accepted or limit > 0

    @on_memory
    async def test_dead_job_keeps_signals(self, app, store):
        """Signals sent before a job dies, or while it is dead, are delivered after the redrive."""
        errors = [Fail(), Fail()]

        @app.task(keep_result=600)
        async def order() -> list[int]:
            if errors:
                raise errors.pop()
            return [await current_job().wait_for(f"go-{n}", int) for n in range(3)]

        ref = await order.enqueue()
        assert await ref.signal("go-0", 0)
        for n in (1, 2):
            await drain(app)
            assert await ref.signal(f"go-{n}", n)
            await drain(app, advance=86_400)
            await redrive(store, ref)
        await drain(app)
        assert await ref.result() == [0, 1, 2]

    @on_memory
    async def test_signal_with_an_invalid_value_can_be_sent_again(self, app):
        """A job waits for an integer, receives a signal with a string, and is held. That signal can
        be sent again. This works twice in a row, and the job finishes once an integer is sent.
        """

        @app.task(keep_result=600)
        async def order() -> list[int]:
            return [await current_job().wait_for(name, int, timeout=60) for name in "ab"]

        ref = await order.enqueue()
        await ref.signal("a", 1)
        for value in ("many", "more"):
            await drain(app)
            assert await ref.signal("b", value)
            assert [type(error) for error in await settle(app)] == [WorkflowHeld]
        assert [await ref.signal(name, 2) for name in "ab"] == [False, True]
        await drain(app)
        assert await ref.result() == [1, 2]

    @on_memory
    async def test_caught_invalid_value_cannot_be_replaced(self, app):
        """A job waits for an integer, receives a signal with a string, and catches the resulting
        `CodecError`. Sending that signal again with an integer returns false. The replay raises
        `CodecError` again, so the job stays in its `except` block.
        """

        @app.task(keep_result=600)
        async def order() -> int:
            try:
                return await current_job().wait_for("count", int)
            except CodecError:
                return await current_job().wait_for("corrected", int)

        ref = await order.enqueue()
        await ref.signal("count", "many")
        await drain(app)
        assert [await ref.signal("count", 1), await ref.signal("corrected", 2)] == [False, True]
        await drain(app)
        assert await ref.result() == 2

    @on_memory
    async def test_named_signal_sent_just_before_the_timeout_is_received(self, app):
        """A job has read its checkpoints when a signal arrives, and then waits for it by name with
        no time left. It receives the value instead of timing out.
        """

        @app.task(keep_result=60)
        async def order() -> int:
            job = current_job()
            await job.step("first", int)
            await ref.signal("go", 7)
            return await job.wait_for("round", int, signal="go", timeout=0)

        ref = await order.enqueue()
        await drain(app, replay=False)
        assert await ref.result(timeout=0) == 7

    @on_memory
    @pytest.mark.interpreter
    async def test_job_can_wait_for_one_signal_again_after_a_timeout(self, app, store, shop):
        """A job waits for one signal in three successive `wait_for` calls, and the first times out
        before the signal is sent. The other two receive its value, and the first remains a timeout
        in replays.
        """

        @app.task(keep_result=60)
        async def order() -> list[object]:
            job, rounds = current_job(), []
            for n in range(3):
                try:
                    rounds.append(await job.wait_for(f"round-{n}", int, signal="go", timeout=10))
                except TimeoutError:
                    rounds.append(await shop.act(f"remind-{n}"))
            await pause()
            return rounds

        ref = await order.enqueue()
        await drain(app, advance=15)
        (waiting,) = (await Fleet(store).workflow(ref.id)).waiting_for
        assert (waiting.name, waiting.signal) == ("round-1", "go")
        assert [await ref.signal("go", value) for value in (7, 8)] == [True, False]
        await drain(app, advance=True)
        assert (await ref.result(), shop.effects) == ([None, 7, 7], ["remind-0"])

    @on_memory
    @pytest.mark.interpreter
    async def test_circular_or_unread_signals_do_not_fail_the_job(self, app):
        """Sending a signal whose value is a list that contains itself raises `CodecError` for the
        sender. The same job is then sent 17 MB of signals that it never waits for. They do not
        count towards its 16 MiB limit on saved values, so it succeeds.
        """
        task = app.task(lambda: current_job().step_sync("a", int), name="a", keep_result=60)
        ref, cycle = await task.enqueue(), []
        cycle.append(cycle)
        with pytest.raises(CodecError, match="contains itself"):
            await ref.signal("go", cycle)
        for n in range(17):
            await ref.signal(str(n), "x" * 10**6)
        await drain(app)
        assert await ref.result() == 0

    @engine_independent
    async def test_late_signal_is_rejected_until_the_job_is_dead(self, app, store, clock):
        """The timeout of a job's `wait_for` has passed, but no worker has run the job yet. A signal
        sent now is rejected: `signal` returns false. Once the timeout has made the job dead, the
        same signal is accepted, and is delivered after a redrive.
        """
        ref = await start(app, lambda job: job.wait_for("answer", timeout=10), advance=False)
        await clock.advance(10)
        assert not await ref.signal("answer", "late")
        await settle(app)
        assert "did not arrive" in await error_of(store, ref)
        assert await ref.signal("answer", "again")
        await redrive(store, ref)
        await drain(app)
        assert await ref.result(timeout=0) == "again"
