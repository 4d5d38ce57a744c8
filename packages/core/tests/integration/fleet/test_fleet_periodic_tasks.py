"""What operators see of periodic tasks across deploys, on every engine."""

import pytest

from alkstore_core import ManualClock, open_store
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App
from alkstore_mem.testing import drain

START = 1_800_000_000
HOUR = 3600


@pytest.fixture
def clock():
    """The store's clock, at the start of an hour."""
    return ManualClock(START)


@pytest.fixture
def store(url, clock):
    """An unopened store."""
    return open_store(url, clock=clock)


async def deploy(store, every=HOUR, **options):
    """Run one version of the application, and return the jobs that it handled."""
    app = App(store)

    @app.task(name="tick", every=every, **options)
    async def tick(): ...

    return [handled.job for handled in await drain(app)]


async def test_forget_periodic_unlists_a_task_and_loses_no_run(store, clock):
    """`Fleet.forget_periodic` removes a periodic task from the list that `Fleet.periodic` returns.
    Later, a worker whose code still has the task starts. The task is listed again, and the runs
    that it missed in between are enqueued.
    """
    async with store:
        fleet = Fleet(store)
        await deploy(store)
        assert [await fleet.forget_periodic("tick") for _ in range(2)] == [True, False]
        assert await fleet.periodic() == []
        await clock.advance(HOUR)
        assert len(await deploy(store)) == 1
        await clock.advance(30 * 24 * HOUR)
        assert len(await fleet.periodic()) == 1
        assert await fleet.forget_periodic("tick")
        assert await fleet.periodic() == []
        assert await fleet.run_periodic("tick") is None
        assert len(await deploy(store, catch_up=3)) == 3
        assert len(await fleet.periodic()) == 1


async def test_a_periodic_task_follows_the_latest_deploy(store):
    """A periodic task is deployed with an interval of an hour, then a minute, then an hour again.
    After each deploy, `Fleet.periodic` shows a next run that follows the new interval.
    `Fleet.run_periodic` enqueues a job with the options of the latest deploy.
    """
    async with store:
        fleet = Fleet(store)
        for every in (HOUR, 60, HOUR):
            await deploy(store, every)
            assert [task.next_run_at for task in await fleet.periodic()] == [START + every]
        await deploy(store, max_attempts=7, priority=2)
        number = await fleet.run_periodic("tick")
        (job,) = await deploy(store)
        assert (job.id, job.max_attempts, job.priority) == (number, 7, 2)
