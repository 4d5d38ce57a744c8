"""`drain` runs other jobs while one waits for a result, a lock or a unique key."""

import pytest
from task_rig import OnEveryEngine

from alkstore_core import App, Fail
from alkstore_mem.testing import drain


class TestAwaited(OnEveryEngine):
    """Async tasks in an awaited `drain`."""

    async def test_nested_waits(self, app):
        """Each job can wait for the next."""

        @app.task(keep_result=60)
        async def count(n: int) -> int:
            return n and 1 + await (await count.enqueue(n - 1)).result()

        await count.enqueue(2)
        assert [each.result for each in await drain(app)] == [0, 1, 2]


@pytest.mark.parametrize("fails", [False, True])
def test_blocking(url, fails):
    """A plain function can wait in the calling thread, and an error of its child is raised."""
    app = App(url)

    @app.task(keep_result=60)
    def child() -> int:
        if fails:
            raise KeyError("child")
        return 1

    @app.task
    def parent() -> int:
        return child.enqueue_sync().result_sync() + 1

    try:
        parent.enqueue_sync()
        if fails:
            with pytest.raises(KeyError, match="child"):
                drain(app)
        else:
            assert [each.result for each in drain(app)] == [1, 2]
    finally:
        app.close_sync()


class TestAdmission(OnEveryEngine):
    """`drain` starts only the jobs that a worker would start."""

    async def test_redriven_duplicate(self, app, store):
        """A redriven job goes back to the dead jobs if a newer job holds its unique key."""

        @app.task(name="charge")
        async def charge() -> None:
            raise Fail("the provider is down")

        await charge.using(unique_key="order").enqueue()
        await drain(app)
        newer = await charge.using(unique_key="order", delay=3600).enqueue()
        queue = store.queue("charge")
        for _ in range(2):
            (dead,) = await queue.dead_jobs()
            await queue.redrive(dead.id)
            assert await drain(app) == []
            (dead,) = await queue.dead_jobs()
            assert dead.last_error == f"not run: job {newer.id} holds the same unique key"

    @pytest.mark.parametrize("advance", [False, True])
    async def test_lock(self, app, clock, advance):
        """Jobs wait for a lock while its holder awaits a result, without moving the clock."""
        events, start = [], clock.now()

        @app.task(keep_result=60)
        async def quote() -> None:
            events.append("quote")

        @app.task
        async def book(n: int) -> None:
            events.append(f"start {n}")
            await (await quote.enqueue()).result()
            events.append(f"end {n}")

        for n in range(3):
            await book.using(lock="account").enqueue(n)
        handled = await drain(app, advance=advance)
        order = [int(event[-1]) for event in events[::3]]
        assert events == [e for n in order for e in (f"start {n}", "quote", f"end {n}")]
        assert sorted(order) == [0, 1, 2]
        assert [each.outcome for each in handled] == ["acked"] * 6
        assert clock.now() == start

    async def test_limits_are_ignored(self, app):
        """Rate limits of tasks and groups do not hold back a test's jobs."""

        @app.task(rate_limit="1/h")
        async def send(n: int) -> int:
            return n

        for n in range(3):
            await send.using(group="tenant", group_rate_limit="1/h").enqueue(n)
        assert [each.result for each in await drain(app)] == [0, 1, 2]
