"""`drain` runs other jobs while one waits for a result, a lock or a unique key."""

import pytest
from task_rig import OnEveryEngine

from alkstore_core import App, Fail
from alkstore_mem.testing import drain


class TestAsyncDrain(OnEveryEngine):
    """Async tasks in an awaited `drain`."""

    async def test_jobs_can_await_each_others_results(self, app):
        """`drain` finishes a chain of three async jobs in which each awaits the
        result of the next.
        """

        @app.task(keep_result=60)
        async def count(n: int) -> int:
            return n and 1 + await (await count.enqueue(n - 1)).result()

        await count.enqueue(2)
        assert [each.result for each in await drain(app)] == [0, 1, 2]


@pytest.mark.parametrize("fails", [False, True])
def test_plain_task_can_wait_for_another_job(url, fails):
    """Under a synchronous `drain`, a `def` task gets another job's result from `result_sync`. If
    that job fails, `drain` raises its exception.
    """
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

    async def test_redriven_duplicate_is_not_run(self, app, store):
        """If a newer job holds a redriven job's unique key, `drain` makes the redriven job dead
        again without running it.
        """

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
    async def test_jobs_with_one_lock_run_one_at_a_time(self, app, clock, advance):
        """Under `drain`, jobs that share a lock do not overlap while the holder awaits another
        job's result, and the clock does not move.
        """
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

    async def test_rate_limits_are_ignored(self, app):
        """`drain` runs all jobs at once despite the rate limits of their task and their group."""

        @app.task(rate_limit="1/h")
        async def send(n: int) -> int:
            return n

        for n in range(3):
            await send.using(group="tenant", group_rate_limit="1/h").enqueue(n)
        assert [each.result for each in await drain(app)] == [0, 1, 2]
