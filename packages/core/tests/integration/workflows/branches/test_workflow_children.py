"""`job.call` and `job.gather` start child jobs and return their results."""

from decimal import Decimal

import pytest
from flow_rig import engine_independent, leftovers, on_memory, settle
from task_rig import OnEveryEngine, running

from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain


class TestGatherAndCall(OnEveryEngine):
    """Children that succeed."""

    @pytest.mark.pooler
    async def test_gather_returns_results_in_the_order_of_the_calls(self, app, store):
        """A parent job gathers 40 children, whose priorities make them run in reverse order.
        `gather` still returns their results in the order of the calls. This works on a worker that
        runs one job at a time, and although the children have no `keep_result`.
        """
        runs = []

        @app.task
        def half(number: int) -> Decimal:
            return Decimal(number) / 2

        @app.task
        async def total(parts: list[Decimal]) -> Decimal:
            return sum(parts)

        @app.task(keep_result=60)
        async def report() -> Decimal:
            job = current_job()
            runs.append(1)
            assert await job.gather("none", []) == []
            parts = await job.gather("parts", (half.using(priority=n).bind(n) for n in range(40)))
            assert parts == [Decimal(n) / 2 for n in range(40)]
            return await job.call("total", total.bind(parts))

        async with running(app, concurrency=1):
            assert await (await report.enqueue()).result() == 390
        assert len(runs) == 3
        await drain(app, advance=61)
        await Records(store).prune()
        assert await leftovers(store) == []

    @engine_independent
    async def test_gather_returns_the_children_that_were_started(self, app):
        """An `@app.task` starts three children with `job.gather`, and is suspended until they end.
        Its replay passes only one call to that `gather`, and declares that change. It still gets
        the results of all three children.
        """
        count = [3]
        child = app.task(lambda number: number, name="child")

        @app.task(keep_result=60)
        async def parent() -> list[int]:
            current_job().changed("all")
            return await current_job().gather("all", map(child.bind, range(count[0])))

        ref = await parent.enqueue()
        await drain(parent)
        count[0] = 1
        await drain(app)
        assert await ref.result() == [0, 1, 2]

    @on_memory
    async def test_successive_calls_each_run_their_child_once(self, app, child, calls):
        """A parent job runs twelve children one after another with `job.call`, on a worker that
        runs one job at a time. Each child runs once, and the parent finishes. The test's clock
        stands still, which shows that resuming the parent does not depend on a timer.
        """

        @app.task(keep_result=600, max_attempts=1)
        async def parent() -> int:
            number = 0
            for n in range(12):
                number = await current_job().call(f"call-{n}", child.bind(number + 1))
            return number

        async with running(app, concurrency=1):
            assert await (await parent.enqueue()).result() == 12
        assert calls == list(range(1, 13))

    @on_memory
    async def test_each_result_is_decoded_by_its_own_task(self, app, child):
        """A parent job uses `job.gather` to call two different tasks, which are annotated to return
        an `int` and a `Decimal`. Each child's result comes back with the type that its own task
        declares.
        """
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

    @on_memory
    async def test_concurrent_gathers_continue_independently(self, app, clock, child):
        """A parent job has three branches, each of which waits for its own children with
        `job.gather`. The children end after 10, 20 and 30 seconds. Each branch continues as soon as
        its own children have ended.
        """
        start = clock.now()

        async def branch(job, delay):
            await job.gather(f"gather-{delay}", [child.using(delay=delay).bind(0)] * 2)
            return await job.step(f"time-{delay}", clock.now) - start

        @app.task(keep_result=600)
        async def parent() -> list[int]:
            job = current_job()
            return await job.map("all", lambda delay: branch(job, delay), (20, 10, 30))

        ref = await parent.enqueue()
        await drain(app, advance=True)
        assert await ref.result() == [20, 10, 30]

    @on_memory
    async def test_children_of_several_gathers_are_listed(self, app, store, child, broken):
        """A parent job calls `job.gather` twice, to start twelve children and then three more. Two
        of the children die. `Fleet.workflow` lists all fifteen in the order in which they were
        started, each with its state and the name of the `job.gather` call that started it.
        """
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


class TestOptionsOfChildren(OnEveryEngine):
    """The `using` options that a child may and may not have."""

    @on_memory
    async def test_child_gets_the_options_of_its_call(self, store):
        """A parent job starts a child with `job.call`, and sets a queue, a priority, `max_attempts`
        and headers through `child.using(...)`. The child job runs with all four settings.
        """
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

    @on_memory
    @pytest.mark.parametrize("option", ["tx", "unique_key"])
    async def test_child_cannot_use_tx_or_unique_key(self, app, store, child, calls, option):
        """A parent job passes twelve child calls to `job.gather`. The last call sets `unique_key`,
        which children may not use. The parent fails with an error that names this option, and no
        child runs. A second case sets `tx`.
        """

        @app.task
        async def parent() -> None:
            async with store.transaction() as tx:
                last = child.using(**{option: tx if option == "tx" else "k"}).bind(11)
            await current_job().gather("all", [*map(child.bind, range(11)), last])

        ref = await parent.enqueue()
        await settle(app)
        assert (f"cannot use {option}" in (await ref.status()).last_error, calls) == (True, [])

    @on_memory
    async def test_children_in_a_group_run_in_order(self, app, child, calls):
        """A parent job uses `job.gather` to start children that all share one group, and gives
        later children higher priorities. The children still run in the order in which the parent
        listed them.
        """

        @app.task
        async def parent() -> None:
            for first in (0, 12):
                numbers = range(first, first + 12)
                bound = [child.using(group="inner", priority=n).bind(n) for n in numbers]
                await current_job().gather(f"from-{first}", bound)

        await parent.using(group="outer").enqueue()
        await drain(app)
        assert calls == list(range(24))

    @on_memory
    async def test_distant_descendant_cannot_use_an_ancestors_group(self, app):
        """A job in group "g" starts a chain of descendants, and waits for them. The twelfth
        descendant is to run in group "g" too, where it would wait forever behind the first job.
        Starting it fails with an error that names the group, and the first job dies.
        """

        @app.task
        async def node(depth: int) -> None:
            below = node.using(group="g" if depth == 11 else None)
            await current_job().call("below", below.bind(depth + 1))

        ref = await node.using(group="g").enqueue(0)
        errors = await settle(app)
        assert (await ref.status()).state == "failed"
        assert "ancestor's group 'g'" in str(errors[0])

    @pytest.mark.interpreter
    @engine_independent
    async def test_child_cannot_use_the_group_of_its_parent(self, app):
        """Starting a child in the group of its parent or grandparent fails with a clear error,
        instead of blocking the group forever.
        """
        child = app.task(lambda: None, name="child").using(group="g")
        parent = app.task(lambda: current_job().call_sync("a", child.bind()), name="parent")
        ref = await parent.using(group="g").enqueue()
        await settle(app)
        assert "its parent's group 'g'" in (await ref.status()).last_error
        top = app.task(lambda: current_job().call_sync("a", parent.bind()), name="top")
        ref = await top.using(group="g").enqueue()
        await settle(app)
        assert "its ancestor's group 'g'" in (await ref.status()).last_error
