"""Messages of `call.send` that a job has accepted, and not read when it ends."""

import asyncio

import pytest
from flow_rig import engine_independent, on_memory
from task_rig import reaches, running

from alkstore_core import App, current_job
from alkstore_core._state.flows import unread
from alkstore_core._state.flows.cancelling import request_stop
from alkstore_core._store.records import Records
from alkstore_core._workflows.watcher import Watcher
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain


class Tab:
    """A workflow whose jobs each handle one order."""

    def __init__(self, store):
        self.app, self.handled = App(store), []

        @self.app.workflow(name="tab", keep_result="1h")
        async def tab(label: str) -> None:
            job = current_job()
            await job.step("handle", self.handled.append, (label, await job.receive("orders")))

        self.task = tab.using(unique_key="ada")

    async def send(self, *orders):
        """Send each order with a call that is labelled with it. Return the last ref."""
        return [await self.task.bind(f"for {each}").send("orders", each) for each in orders][-1]


@pytest.fixture
def tab(store):
    """A `Tab`."""
    return Tab(store)


async def unread_in(store, ref):
    """Return the previews of the messages that a job's timeline shows as unread."""
    return [e.preview for e in await Fleet(store).timeline(ref.id) if e.state == "unread"]


async def test_leftovers_start_new_jobs_in_their_order(tab, store, caplog):
    """Each new job has the arguments of its message's call. That of `ref.send` stays behind."""
    first = await tab.send(1, {"call": 2})
    assert await first.send("orders", {"call": "by ref"})
    await tab.send(3)
    await drain(tab.app)
    assert tab.handled == [("for 1", 1), ("for {'call': 2}", {"call": 2}), ("for 3", 3)]
    assert await unread_in(store, first) == ['{"call": "by ref"}']
    assert caplog.text.count("unread messages") == 1


async def end_unnoticed(tab, monkeypatch):
    """Run the job, and have the worker find that its leftovers must wait."""

    async def busy(*_):
        return False

    with monkeypatch.context() as patch:
        patch.setattr(unread, "restart", busy)
        await drain(tab.app)


@engine_independent
async def test_a_later_message_does_not_overtake_the_leftovers(tab, monkeypatch):
    """Its sender starts the next job before a worker has."""
    await tab.send(1, 2, 3)
    await end_unnoticed(tab, monkeypatch)
    await tab.send(4)
    await drain(tab.app)
    assert [order for _, order in tab.handled] == [1, 2, 3, 4]


@engine_independent
async def test_leftovers_go_to_a_job_that_has_taken_the_key(tab, clock, monkeypatch):
    """That job was enqueued before a worker could move them."""
    await tab.send(1, 2)
    await end_unnoticed(tab, monkeypatch)
    await tab.task.enqueue("enqueued")
    await clock.advance(10)
    await drain(tab.app)
    assert tab.handled == [("for 1", 1), ("enqueued", 2)]


@on_memory
async def test_a_topic_that_the_workflow_never_reads_starts_only_one_job(store, caplog):
    """The first of three messages starts it, so the others cannot expect more of another job."""
    app, runs = App(store), []

    @app.workflow
    async def deaf() -> None:
        await current_job().step("run", runs.append, 1)

    await deaf.using(unique_key="k").enqueue()
    for number in range(3):
        await deaf.using(unique_key="k").bind().send("typo", number)
    await drain(app)
    assert (len(runs), caplog.text.count("3 on topic 'typo'")) == (2, 1)
    assert not [each async for each in Records(store).scan("unread/") if '"call"' in each.value]


@on_memory
@pytest.mark.parametrize("is_running", [False, True])
async def test_a_cancelled_job_is_not_started_again(store, is_running):
    """Its messages are set aside."""
    app = App(store)

    async def cancel_and_wait():
        assert await ref.cancel()
        await asyncio.Event().wait()

    @app.workflow(keep_result="1h")
    async def tab() -> None:
        job = current_job()
        await job.receive("orders")
        await job.step("work", cancel_and_wait)

    for order in (1, 2):
        ref = await tab.using(unique_key="k").bind().send("orders", order)
    assert is_running or await ref.cancel()
    async with running(app):
        await reaches(ref, state="cancelled")
    await drain(app)
    assert await unread_in(store, ref) == (["2"] if is_running else ["1", "2"])


@on_memory
async def test_leftovers_do_not_go_to_a_job_that_is_being_cancelled(tab, store, clock, monkeypatch):
    """They wait for its end, and then start another job."""
    await tab.send(1, 2)
    await end_unnoticed(tab, monkeypatch)
    holder = await tab.task.enqueue("cancelled")
    claimed = await store.queue("tab").claim_one("another worker")
    await request_stop(await Records(store).writer(), [holder.id])
    await clock.advance(10)
    await Watcher(Records(store)).catch_up(sweep=True)
    assert await claimed.ack()
    await clock.advance(10)
    await drain(tab.app)
    assert tab.handled == [("for 1", 1), ("for 2", 2)]
