"""The documented behaviour of `gather` and `call`, with many children and on repeated use."""

import asyncio
from decimal import Decimal

import pytest
from flow_rig import redrive, settle
from task_rig import OnEveryEngine, running
from waiting import until

from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, Fail, TaskCancelled, TaskFailed, current_job
from alkstore_mem.testing import drain


@pytest.fixture
def calls():
    """The argument of each run of `child`."""
    return []


@pytest.fixture
def broken():
    """The arguments for which `child` fails."""
    return set()


@pytest.fixture
def child(app, calls, broken):
    """A task that returns its argument, unless that is in `broken`."""

    @app.task(name="child")
    async def child(number: int) -> int:
        calls.append(number)
        if number in broken:
            raise Fail(f"child {number} broke")
        return number

    return child


async def children_of(app, store, ref):
    """Return the refs of a job's children, in order."""
    flow = await Fleet(store).workflow(ref.id, limit=1000)
    return [app.ref(each.ref) for each in flow.children]


@pytest.mark.parametrize("url", ["mem", "sqlite", "postgres"], indirect=True)
class TestOnEveryEngine(OnEveryEngine):
    """Promises that depend on how an engine sorts and stores."""

    async def test_failures_keep_their_positions(self, app, store, child, broken):
        """With `return_exceptions`, each of many children has its outcome at its own index."""
        found = []
        broken.update({2, 10, 17})

        @app.task
        def parent() -> None:
            bound = map(child.bind, range(19))
            found.extend(current_job().gather_sync("all", bound, return_exceptions=True))

        ref = await parent.enqueue()
        await drain(parent)
        await (await children_of(app, store, ref))[16].cancel()
        await drain(app)
        failures = {16: TaskCancelled, **dict.fromkeys(broken, TaskFailed)}
        outcomes = [type(each) if isinstance(each, Exception) else each for each in found]
        assert outcomes == [failures.get(n, n) for n in range(19)]
        assert all(f"child {n} broke" in str(found[n]) for n in broken)

    async def test_each_redrive_runs_the_failed_children(self, app, store, child, calls, broken):
        """The parent reports its first failed child, and each redrive repeats only the failed."""

        @app.task(keep_result=600)
        async def parent() -> list[int]:
            bound = [child.using(priority=n).bind(n) for n in range(12)]
            return await current_job().gather("all", bound)

        ref, expected = await parent.enqueue(), list(range(12))
        for failing in ([2, 10, 11], [10, 11], [11]):
            broken.clear()
            broken.update(failing)
            await settle(app)
            assert sorted(calls) == expected
            assert f"child {failing[0]} broke" in (await ref.status()).last_error
            calls.clear()
            expected = failing
            await redrive(store, ref)
        broken.clear()
        await drain(app)
        assert (calls, await ref.result()) == ([11], list(range(12)))


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestInMemory(OnEveryEngine):
    """Promises that do not depend on the engine."""

    async def test_chain(self, app, child, calls):
        """A worker runs each of many successive calls once, while the clock stands still."""

        @app.task(keep_result=600, max_attempts=1)
        async def parent() -> int:
            number = 0
            for n in range(12):
                number = await current_job().call(f"call-{n}", child.bind(number + 1))
            return number

        async with running(app, concurrency=1):
            assert await (await parent.enqueue()).result() == 12
        assert calls == list(range(1, 13))

    async def test_mixed_tasks(self, app, child):
        """Each result is decoded by the annotation of its own task."""
        seen = []

        @app.task(name="amount")
        async def amount(number: int) -> Decimal:
            return Decimal(number)

        @app.task
        async def parent() -> None:
            bound = [(amount if n % 3 else child).bind(n) for n in range(12)]
            seen.extend(await current_job().gather("all", bound))

        await parent.enqueue()
        await drain(app)
        assert repr(seen) == repr([Decimal(n) if n % 3 else n for n in range(12)])

    @pytest.mark.parametrize("late", [0, 5, 11])
    async def test_failure_waits_for_the_last_child(self, app, clock, child, broken, late):
        """`gather` raises only when all children have ended, whichever of them is last."""
        broken.add(1)

        @app.task(keep_result=600)
        async def parent() -> int:
            start = await current_job().step("start", clock.now)
            bound = [child.using(delay=50 * (n == late)).bind(n) for n in range(12)]
            with pytest.raises(TaskFailed):
                await current_job().gather("all", bound)
            return clock.now() - start

        ref = await parent.enqueue()
        await drain(app, advance=True)
        assert await ref.result() == 50

    async def test_gathers_side_by_side(self, app, clock, child):
        """A branch continues when its own children have ended."""
        start = clock.now()

        async def branch(job, delay):
            await job.gather(f"gather-{delay}", [child.using(delay=delay).bind(0)] * 2)
            return await job.step(f"time-{delay}", clock.now) - start

        @app.task(keep_result=600)
        async def parent() -> list[int]:
            return await asyncio.gather(*(branch(current_job(), each) for each in (20, 10, 30)))

        ref = await parent.enqueue()
        await drain(app, advance=True)
        assert await ref.result() == [20, 10, 30]

    async def test_cancelled_child(self, app, store, child, calls):
        """A cancelled child raises `TaskCancelled`, and each redrive of the parent replaces it."""
        parent = app.task(
            lambda: current_job().call_sync("one", child.bind(7)), name="parent", keep_result=60
        )
        ref = await parent.enqueue()
        for _ in range(2):
            await drain(parent)
            (only,) = await children_of(app, store, ref)
            assert (await only.status()).state == "pending"
            assert await only.cancel()
            assert [type(error) for error in await settle(app)] == [TaskCancelled]
            await redrive(store, ref)
        await drain(app)
        assert (await ref.result(), calls) == (7, [7])

    async def test_caught_failure_is_not_redriven(self, app, store, child, calls, broken):
        """A redrive repeats the children of the uncaught failure, and not those of a caught one."""
        broken.update({0, 1})

        @app.task(keep_result=600)
        async def parent() -> int:
            try:
                return await current_job().call("first", child.bind(0))
            except TaskFailed:
                return await current_job().call("fallback", child.bind(1))

        ref = await parent.enqueue()
        await settle(app)
        broken.clear()
        await redrive(store, ref)
        await drain(app)
        assert (await ref.result(), calls) == (1, [0, 1, 1])

    async def test_options_of_children(self, store):
        """A child gets the `using` options of its call."""
        options = {"queue": "slow", "priority": 7, "max_attempts": 9, "headers": {"a": "b"}}
        app = App(store, queues={"slow": 1})

        @app.task(name="child")
        async def child() -> list[object]:
            job = current_job()
            return [job.job.queue, job.job.priority, job.job.max_attempts, job.headers]

        @app.task(keep_result=60)
        async def parent() -> list[object]:
            return await current_job().call("one", child.using(**options).bind())

        ref = await parent.enqueue()
        await drain(app)
        assert await ref.result() == ["child@slow", 7, 9, {"a": "b"}]

    @pytest.mark.parametrize("option", ["tx", "unique_key"])
    async def test_forbidden_option(self, app, store, child, calls, option):
        """One call with `tx` or `unique_key` makes the parent dead, and no child is enqueued."""

        @app.task
        async def parent() -> None:
            async with store.transaction() as tx:
                last = child.using(**{option: tx if option == "tx" else "k"}).bind(11)
            await current_job().gather("all", [*map(child.bind, range(11)), last])

        ref = await parent.enqueue()
        await settle(app)
        assert (f"cannot use {option}" in (await ref.status()).last_error, calls) == (True, [])

    async def test_children_in_a_group(self, app, child, calls):
        """Children in another group than their parent's run in the order of their calls."""

        @app.task
        async def parent() -> None:
            for first in (0, 12):
                numbers = range(first, first + 12)
                bound = [child.using(group="inner", priority=n).bind(n) for n in numbers]
                await current_job().gather(f"from-{first}", bound)

        await parent.using(group="outer").enqueue()
        await drain(app)
        assert calls == list(range(24))

    async def test_distant_descendant_in_the_group(self, app):
        """Starting a descendant in an ancestor's group is an error at any depth."""

        @app.task
        async def node(depth: int) -> None:
            below = node.using(group="g" if depth == 11 else None)
            await current_job().call("below", below.bind(depth + 1))

        ref = await node.using(group="g").enqueue(0)
        errors = await settle(app)
        assert (await ref.status()).state == "failed"
        assert "ancestor's group 'g'" in str(errors[0])

    async def test_cancelling_reaches_every_descendant(self, app, store, child, calls):
        """That holds for a second `gather`, for branches, for many children and at any depth."""

        @app.task(name="node")
        async def node(depth: int) -> None:
            bound = [node.bind(depth - 1)] if depth else [child.using(delay=60).bind(1)] * 120
            await current_job().gather("below", bound)

        @app.task
        async def parent() -> None:
            job = current_job()
            await job.call("first", child.bind(0))
            await asyncio.gather(job.call("deep", node.bind(11)), job.call("wide", node.bind(0)))

        async def empty():
            return not await store.queues()

        ref = await parent.enqueue()
        await drain(app)
        assert (await store.queue("child").stats()).delayed == 240
        async with running(app):
            assert await ref.cancel()
            await until(empty)
        assert calls == [0]

    async def test_children_of_several_gathers_are_listed(self, app, store, child, broken):
        """`Fleet.workflow` lists the children of each `gather` in order, with their states."""
        broken.update({10, 13})

        @app.task
        async def parent() -> None:
            for name, numbers in [("b", range(12)), ("a", range(12, 15))]:
                await current_job().gather(name, map(child.bind, numbers), return_exceptions=True)
            await current_job().wait_for("end")

        ref = await parent.enqueue()
        await drain(app)
        flow = await Fleet(store).workflow(ref.id)
        assert [(each.step, each.state) for each in flow.children] == [
            ("b" if n < 12 else "a", "dead" if n in broken else "succeeded") for n in range(15)
        ]
