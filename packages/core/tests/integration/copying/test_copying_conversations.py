"""A conversation with a workflow goes on in a copy of its store."""

import contextlib

import pytest

from alkstore_core import ManualClock, copy_store, open_store
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain


def declare(store, undone):
    """Return an App, and a workflow that continues after every two numbers."""
    app = App(store)

    @app.task(name="undo")
    async def undo(seen: list[int]) -> None:
        undone.append(seen)

    @app.workflow(name="collect")
    async def collect(seen: list[int]) -> None:
        job = current_job()
        with contextlib.suppress(TimeoutError):
            await job.receive("closed", int, timeout=0, close=True)
        for _ in range(2):
            job.publish(f"after {len(seen)}", seen)
            job.on_cancel(undo.bind(seen))
            seen = [*seen, await job.receive("numbers", int)]
        job.continue_with(collect.bind(seen))
        job.on_cancel(None)

    return app, collect


async def pass_days(store, clock):
    """Let the records of finished jobs expire."""
    await clock.advance(3 * 86_400)
    await store._runtime.session().prune_records(1000)


@pytest.mark.slow
@pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True)
async def test_a_chain_goes_on_in_the_copy(url):
    """A chain's first job is gone, and its third is held with unread messages. The copy has its
    messages in order, its closed topic and its values. Other jobs wake up and clean up there.
    """
    clock, undone = ManualClock(1_800_000_000), []
    async with open_store("mem:", clock=clock) as source, open_store(url, clock=clock) as target:
        app, collect = declare(source, undone)
        first = await collect.using(unique_key="k").enqueue([])
        idle, waiting = await collect.enqueue([8]), await collect.enqueue([9])
        for topic, value in (("other", "left"), ("numbers", 1), ("numbers", 2)):
            await first.send(topic, value)
        await drain(app)
        await pass_days(source, clock)
        assert await Fleet(source).task_job(first.id) is None
        second = await collect.find("k")
        for value in (3, 4, "wrong", 5):
            await second.send("numbers", value)
        await drain(app, collect_errors=True)

        await copy_store(source, target, batch=7)

        (app, collect), fleet = declare(target, undone), Fleet(target)
        third = await collect.find("k")
        assert (await fleet.task_job(second.id)).successor == third.id
        assert await app.ref(second.id).get("after 4") == [1, 2, 3, 4]
        await pass_days(target, clock)
        assert await app.ref(idle.id).cancel()
        assert await app.ref(waiting.id).send("numbers", 10)
        assert not await third.send("closed", 0)
        assert await third.send("numbers", 6)
        assert await fleet.discard_message(third.id)
        await drain(app)
        assert await app.ref(waiting.id).get("after 2") == [9, 10]
        assert await (last := await collect.find("k")).cancel()
        await drain(app)
        assert undone == [[8], [1, 2, 3, 4, 5, 6]]
        assert [each.preview for each in await fleet.timeline(last.id) if each.preview] == [
            '"left"'
        ]
