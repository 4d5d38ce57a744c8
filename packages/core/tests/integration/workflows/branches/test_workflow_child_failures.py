"""How a child's failure reaches its parent, and which children a redrive repeats."""

import pytest
from flow_rig import engine_independent, on_memory, redrive, settle, slow
from task_rig import OnEveryEngine, running
from waiting import until

from alkstore_core.fleet import Fleet
from alkstore_core.worker import Fail, TaskCancelled, TaskFailed, current_job
from alkstore_mem.testing import drain


async def children_of(app, store, ref):
    """Return the refs of a job's children, in order."""
    flow = await Fleet(store).workflow(ref.id, limit=1000)
    return [app.ref(each.ref) for each in flow.children]


class DeclinedError(Exception):
    """An error of the application."""


class TestFailedChildren(OnEveryEngine):
    """Children that fail, expire or are cancelled."""

    @pytest.mark.parametrize(
        "how", ["raised", "crashed", slow("expired"), slow("deleted"), slow("cancelled")]
    )
    async def test_gather_returns_every_kind_of_child_failure(self, app, store, clock, how):
        """A parent waits for two children with `gather(return_exceptions=True)`. One child
        succeeds. The other raises, loses its worker, expires, is deleted or is cancelled. In each
        case, `gather` returns an error that gives the cause, beside the successful child's result.
        """

        @app.task(name="child", max_attempts=1, visibility_timeout=5 if how == "crashed" else 10**6)
        async def child() -> None:
            raise Fail("broken")

        @app.task
        async def other() -> int:
            return 1

        @app.task(keep_result=10**6, visibility_timeout=10**6)
        async def parent() -> list[str]:
            calls = [child.using(expires=5 if how == "expired" else None).bind(), other.bind()]
            return list(map(repr, await current_job().gather("all", calls, return_exceptions=True)))

        ref = await parent.enqueue()
        await drain(parent)
        await drain(other)
        await drain(parent)
        queue = store.queue("child")
        (job,) = await queue.jobs()
        if how == "crashed":
            await queue.claim_one("killed")
        elif how == "deleted":
            await queue.cancel(job.id)
        elif how == "cancelled":
            await child.ref(job.headers["alkstore-ref"]).cancel()

        async def finished():
            await clock.advance(5)
            return (await ref.status()).finished

        await clock.advance(6)
        async with running(app):
            await until(finished)
        failure, result = await ref.result()
        kind = "TaskCancelled" if how == "cancelled" else "TaskFailed"
        word = {"raised": "broken", "crashed": "attempts"}.get(how, how)
        assert (failure.startswith(kind), word in failure, result) == (True, True, "1")

    async def test_redrive_runs_only_the_failed_children_again(self, app, store):
        """A parent job gathers three children: one succeeds, one fails and one is deleted from its
        queue. The parent dies and is redriven. The failed child and the deleted child then run, but
        the successful one is not repeated.
        """
        calls = []

        @app.task(name="child")
        def child(number: int) -> int:
            calls.append(number)
            if calls == [0, 1]:
                raise Fail("broken")
            return number

        @app.task(keep_result=600)
        def parent() -> list[int]:
            return current_job().gather_sync("all", [child.bind(n) for n in range(3)])

        ref = await parent.enqueue()
        await drain(parent)
        await store.queue("child").cancel((await store.queue("child").jobs())[2].id)
        (error,) = await settle(app)
        assert isinstance(error, TaskFailed)
        assert "broken" in str(error)
        await redrive(store, ref)
        await settle(app)
        assert (await ref.result(), calls) == ([0, 1, 2], [0, 1, 1, 2])

    @engine_independent
    async def test_oversized_result_of_a_child_fails_the_parent(self, app):
        """A parent job waits for a child, which returns more than the 1 MiB that a checkpoint can
        save. The parent fails with an error that states this limit.
        """
        child = app.task(lambda: "x" * 2**20, name="child")
        parent = app.task(lambda: current_job().call_sync("big", child.bind()), name="parent")
        ref = await parent.enqueue()
        await settle(app)
        assert "the limit is 1048576" in (await ref.status()).last_error

    @pytest.mark.parametrize("url", ["mem", "sqlite", "postgres"], indirect=True)
    async def test_failures_keep_their_positions(self, app, store, child, broken):
        """A parent job waits for 19 children with `job.gather_sync(return_exceptions=True)`. Three
        children fail, and one is cancelled. The returned list is in the order of the calls, with
        `TaskFailed` or `TaskCancelled` in place of those children's results.
        """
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

    @pytest.mark.parametrize("url", ["mem", "sqlite", "postgres"], indirect=True)
    async def test_each_redrive_runs_the_failed_children(self, app, store, child, calls, broken):
        """A parent job gathers twelve children, several of which fail. It is redriven three times,
        and fewer children fail each time. Every redrive runs only the children that failed in the
        round before it.
        """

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

    @on_memory
    @pytest.mark.parametrize("late", [0, 5, 11])
    async def test_gather_raises_only_after_the_last_child_has_ended(
        self, app, clock, child, broken, late
    ):
        """A parent job waits for twelve children with `job.gather`. One child fails at once, and
        another is delayed by 50 seconds. `job.gather` raises `TaskFailed` only after the delayed
        child has ended too.
        """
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

    @on_memory
    async def test_redrive_replaces_a_cancelled_child(self, app, store, child, calls):
        """A parent job waits for a child with `job.call`. The child is cancelled, so the parent
        dies with `TaskCancelled`. Each redrive of the parent enqueues a new child, and the parent
        succeeds once a child is allowed to run.
        """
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

    @on_memory
    async def test_caught_failure_is_not_redriven(self, app, store, child, calls, broken):
        """A parent job catches the failure of one child and calls a fallback child, which fails too
        and makes the parent dead. Redriving the parent repeats the fallback child, but not the
        first one.
        """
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

    @on_memory
    @pytest.mark.interpreter
    async def test_error_type_names_the_original_exception(self, app, shop):
        """A parent job gathers two children that fail, and gets a `TaskFailed` for each.
        `TaskFailed.error_type` names the class of the child's original exception, whether the child
        raised it inside or outside a step.
        """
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

    @pytest.mark.interpreter
    @engine_independent
    async def test_redrive_replaces_an_expired_child(self, app, store, clock):
        """A parent job waits for a child that passes its `expires` without starting. The parent
        fails with an error that says "expired", although no worker has marked the child as dead
        yet. After the parent is redriven, the child runs and the parent gets its result.
        """
        child = app.task(lambda: 1, name="child")

        @app.task(keep_result=600)
        async def parent() -> int:
            return await current_job().call("child", child.using(expires=5).bind())

        ref = await parent.enqueue()
        await drain(parent)
        await clock.advance(6)
        await drain(parent, collect_errors=True)
        assert "expired" in (await ref.status()).last_error
        await redrive(store, ref)
        await drain(app)
        assert await ref.result() == 1


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_children_of_an_expired_parent_carry_on(site, store):
    """A parent expires while its child is delayed. The child still runs, and a redrive of the
    parent gets its result without repeating it.
    """
    site.deploy(lambda job: job.call_sync("ship", site.child.using(delay=60).bind("shipped")))
    site.ref = await site.flow.using(expires=10).enqueue()
    assert ((await site.run()).last_error, site.effects.count("shipped")) == ("expired", 1)
    await redrive(store, site.ref)
    await site.run()
    assert (await site.result(), site.effects.count("shipped")) == ("shipped", 1)
