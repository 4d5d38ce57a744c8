"""`job.sleep` resumes a workflow on time."""

import time
from datetime import UTC, datetime, timedelta

from flow_rig import on_memory
from task_rig import OnEveryEngine

from alkstore_core import open_store
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain


@on_memory
class TestSleeps(OnEveryEngine):
    """The time at which a sleep ends."""

    async def test_sleep_lengths_are_rounded_up_to_seconds(self, app, clock):
        """`job.sleep` is given numbers of seconds, a timedelta and datetimes. Each sleep ends at
        the requested time, rounded up to a whole second. A sleep of zero, or until a past time,
        ends at once.
        """
        start = clock.now()
        past, future = (datetime.fromtimestamp(start + s, UTC) for s in (-5, 20.2))
        sleeps = [(0.2, 1), (10, 11), (timedelta(seconds=1.2), 13), (0, 13), (past, 13)]
        sleeps += [(future, 21), *((2, 23 + 2 * n) for n in range(6))]

        @app.task(keep_result=600)
        async def order() -> list[int]:
            job, times = current_job(), []
            for n, (duration, _) in enumerate(sleeps):
                await job.sleep(f"sleep-{n}", duration)
                times.append(await job.step(f"time-{n}", clock.now) - start)
            return times

        ref = await order.enqueue()
        await drain(app, advance=True)
        assert await ref.result() == [end for _, end in sleeps]

    async def test_concurrent_sleeps_each_end_on_time(self, app, clock):
        """When twelve branches sleep for different times, each wakes on time, although the
        job is replayed whenever another wakes.
        """
        start, lengths = clock.now(), [7, 2, 11, 10, 1, 12, 3, 9, 4, 8, 5, 6]

        async def branch(job, seconds):
            await job.sleep(f"sleep-{seconds}", seconds)
            return await job.step(f"time-{seconds}", clock.now) - start

        @app.task(keep_result=600)
        async def order() -> list[int]:
            job = current_job()
            return await job.map("all", lambda each: branch(job, each), lengths, concurrency=12)

        ref = await order.enqueue()
        await drain(app, advance=True)
        assert await ref.result() == lengths


async def test_sleep_on_the_system_clock_is_never_shortened():
    """A job sleeps for 1,000 seconds, using the real clock instead of a test clock. Its wake-up
    time is stored in whole seconds, and rounding must not make it early. The stored time is between
    1,000 and 1,002 seconds away.
    """
    async with open_store("mem:") as store:
        app = App(store)
        ref = await app.task(lambda: current_job().sleep_sync("a", 1000), name="order").enqueue()
        before = time.time()
        await drain(app)
        (step,) = (await Fleet(store).workflow(ref.id)).waiting_for
        assert before + 1000 <= step.until <= time.time() + 1002
