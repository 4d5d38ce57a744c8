"""Every run of a workflow sees the same outcomes, and a redrive resumes the right ones."""

import asyncio
import contextlib
import dataclasses
import uuid
from datetime import UTC, datetime
from decimal import Decimal

import pytest
from flow_rig import redrive, settle, stored_job
from task_rig import OnEveryEngine, reaches, running
from waiting import until

from alkstore_core import CodecError, DatabaseError
from alkstore_core._process.timers import Backoff
from alkstore_core._state.flows import layout
from alkstore_core._store.records import Records, record
from alkstore_core.fleet import Fleet
from alkstore_core.worker import Fail, Retry, TaskFailed, current_job
from alkstore_core.worker._tasks.workflows.engine import checkpoint
from alkstore_mem.testing import drain

pytestmark = [pytest.mark.parametrize("url", ["mem"], indirect=True), pytest.mark.interpreter]


class DeclinedError(Exception):
    """An error of the application."""


@dataclasses.dataclass
class Price:
    """A value that JSON alone does not restore."""

    amount: Decimal


class Shop:
    """Steps that note their name in `effects`, and fail while it is in `broken`."""

    def __init__(self):
        self.effects, self.broken = [], {}

    async def act(self, name, after=None):
        """Run the step `name`. If `after` is given, it ends only once that checkpoint is saved."""
        job = current_job()

        async def work():
            self.effects.append(name)
            if after:
                await until(lambda: Records(job.store).get(layout.step(job.id, after, "value")))
            if name in self.broken:
                raise self.broken[name]

        await job.step(name, work)


@pytest.fixture
def shop():
    """The steps of a test."""
    return Shop()


async def together(*branches):
    """Run branches in a `TaskGroup`."""
    async with asyncio.TaskGroup() as group:
        for branch in branches:
            group.create_task(branch)


async def pause():
    """Make the function run twice more."""
    for name in "12":
        await current_job().sleep(name, 1000)


class TestBranches(OnEveryEngine):
    """Branches that fail, race or are cancelled."""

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


class TestRedrive(OnEveryEngine):
    """What one redrive resumes."""

    @pytest.mark.parametrize("how", ["gather", "group", "collect", "later", "wrapped"])
    async def test_every_branch_resumes(self, app, store, shop, how):
        """That includes a dead child that the parent has not yet heard of."""
        shop.broken = dict.fromkeys(("a", "b", "child"), Fail())

        @app.task
        async def child() -> None:
            await shop.act("child")

        @app.task(keep_result=60, max_attempts=1)
        async def order() -> None:
            branches = shop.act("a"), shop.act("b", "a"), current_job().call("c", child.bind())
            if how == "collect":
                for error in filter(None, await asyncio.gather(*branches, return_exceptions=True)):
                    raise error
            elif how == "later":
                tasks = list(map(asyncio.create_task, branches))
                await shop.act("first", after="b")
                await shop.act("second")
                await asyncio.gather(*tasks)
            elif how == "wrapped":
                try:
                    await asyncio.gather(*branches)
                except TaskFailed as error:
                    raise DeclinedError from error
            else:
                await (together if how == "group" else asyncio.gather)(*branches)

        ref = await order.enqueue()
        await settle(app)
        shop.broken = {}
        await redrive(store, ref)
        await settle(app)
        assert await ref.result() is None
        assert [shop.effects.count(name) for name in ("a", "b", "child")] == [2, 2, 2]

    @pytest.mark.parametrize("how", ["gather", "group", "sibling", "race"])
    async def test_compensated_branches_do_not_resume(self, app, store, shop, how):
        """A card that was declined is not charged after the order has been given up."""
        shop.broken = dict.fromkeys(("charge", "notify", "reserve"), Fail())

        async def release():
            try:
                await current_job().wait_for("go")
            except asyncio.CancelledError:
                await shop.act("notify")

        @app.task
        async def order() -> None:
            if how == "sibling":
                await together(shop.act("charge"), release())
            with contextlib.suppress(TaskFailed, ExceptionGroup):
                charge = shop.act("charge", after="reserve" if how != "race" else "notify")
                if how == "race":
                    loser = asyncio.create_task(charge)
                    await shop.act("winner")
                    loser.cancel()
                else:
                    run = together if how == "group" else asyncio.gather
                    await run(charge, shop.act("reserve"))
            await asyncio.gather(shop.act("notify"))

        ref = await order.enqueue()
        await settle(app)
        await redrive(store, ref)
        await settle(app)
        assert (shop.effects.count("charge"), shop.effects.count("notify")) == (1, 2)

    async def test_dead_job_shows_its_failed_step(self, app, store, shop):
        """The failure is already reset for the redrive, but the details still have it."""
        shop.broken, types = {"a": Fail("no stock")}, []

        @app.task
        async def order() -> None:
            try:
                await asyncio.gather(shop.act("a"))
            except TaskFailed as error:
                types.append(error.error_type)
                raise

        ref = await order.enqueue()
        await settle(app)
        (step,) = (await Fleet(store).workflow(ref.id)).steps
        assert (step.state, step.error) == ("failed", "no stock")
        assert types == ["alkstore_core.worker.Fail"]

    async def test_cancelled_child_runs_again(self, app, store):
        """So does its own child, which was running and was cancelled with it."""
        starts = []

        @app.task
        async def render() -> None:
            starts.append(layout.parent_of(current_job().job))
            if len(starts) == 1:
                await asyncio.Event().wait()

        chapter = app.task(lambda: current_job().call_sync("a", render.bind()), name="chapter")
        book = app.task(lambda: current_job().call_sync("a", chapter.bind()), name="book")
        ref = await book.enqueue()

        async def is_gone(each):
            return await stored_job(store, each) is None

        async with running(app):
            await until(lambda: starts)
            (page,) = (await Fleet(store).workflow(starts[0])).children
            await app.ref(starts[0]).cancel()
            await reaches(ref, state="failed")
            await until(lambda: is_gone(page.ref))
            await redrive(store, ref)
            await until(lambda: is_gone(ref))
        assert len(starts) == 2


class TestOutcomes(OnEveryEngine):
    """Values, failures and signals."""

    @pytest.mark.parametrize("plain", [False, True])
    async def test_value_outlasts_an_outage(self, app, store, monkeypatch, caplog, plain):
        """The write is retried, so the step runs once and uses no attempt. Warnings repeat."""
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

    async def test_values_without_annotations(self, app):
        """Each run gets them back with their types, and refs that work."""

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

    async def test_error_type_of_children(self, app, shop):
        """A child that is a workflow passes on the type of its step's error."""
        shop.broken = {"charge": DeclinedError()}
        plain = app.task(lambda: 1 / 0, name="plain", max_attempts=1)

        @app.task(max_attempts=1)
        async def flow() -> None:
            await shop.act("charge")

        @app.task(keep_result=60)
        async def order() -> list[str]:
            calls = [plain.bind(), flow.bind()]
            errors = await current_job().gather("all", calls, return_exceptions=True)
            return [each.error_type for each in errors]

        ref = await order.enqueue()
        await settle(app)
        assert await ref.result() == ["ZeroDivisionError", f"{__name__}.DeclinedError"]

    async def test_waiting_for_one_signal_again(self, app, store, shop):
        """A timeout leaves the signal open, and stays a timeout after the signal has come."""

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

    @pytest.mark.parametrize("advice", ["await job.step(...)", "instead of calling it"])
    async def test_misused_step(self, app, advice):
        """The error says what to write."""

        @app.task(max_attempts=1)
        async def order() -> None:
            if "await" in advice:
                current_job().step_sync("a", int)
            await current_job().step("a", asyncio.sleep(0))

        ref = await order.enqueue()
        await settle(app)
        assert advice in (await ref.status()).last_error

    async def test_bad_signals_do_no_harm(self, app):
        """One that contains itself is refused, and unread ones do not count as saved values."""
        task = app.task(lambda: current_job().step_sync("a", int), name="a", keep_result=60)
        ref, cycle = await task.enqueue(), []
        cycle.append(cycle)
        with pytest.raises(CodecError, match="contains itself"):
            await ref.signal("go", cycle)
        for n in range(17):
            await ref.signal(str(n), "x" * 10**6)
        await drain(app)
        assert await ref.result() == 0
