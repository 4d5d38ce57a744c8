"""What a caller learns about a message that no job has read, or a chain that it cannot find."""

import asyncio
import pickle

import pytest
from click.testing import CliRunner
from flow_rig import OnMemory, redrive, settle
from task_rig import OnEveryEngine

from alkstore_core import App, Fail, ResultUnavailable, current_job, open_store
from alkstore_core._store.records import Records
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain, eager


def declare(app, broken=()):
    """Return a workflow whose jobs read one message each, and never reply."""

    @app.workflow(name="invoice")
    async def invoice(successors: int = 0) -> None:
        if successors in broken:
            raise Fail("broken")
        await current_job().receive("pay")
        if successors:
            current_job().continue_with(invoice.bind(successors - 1))

    return invoice.using(unique_key=7)


async def ask_all(calls):
    """Ask without waiting. Return each error's `unread` after pickling, or `None` for a timeout."""
    answers = []
    for call in calls:
        with pytest.raises((TimeoutError, ResultUnavailable)) as caught:
            await call.ask("pay", timeout=0)
        answers.append(getattr(pickle.loads(pickle.dumps(caught.value)), "unread", None))
    return answers


async def dead_successor(store):
    """Return a dead job that has inherited two unread messages."""
    invoice = declare(app := App(store), broken=[0])
    for _ in range(3):
        await invoice.bind(1).send("pay")
    await drain(app, collect_errors=True)
    return (await store.queue("invoice").dead_jobs())[0]


class TestUnread(OnEveryEngine):
    """`ResultUnavailable.unread`, and the warning of a repeated `send`."""

    async def test_only_a_message_that_nobody_can_read_is_unread(self, app, store, clock, logged):
        """A dead job is redriven and reads one message, and its successor reads the second."""
        invoice = declare(app, broken := [1])
        calls = [invoice.using(idempotency_key=n, idempotency_ttl="90d").bind(1) for n in range(3)]
        assert await ask_all(calls) == [None] * 3
        first = await invoice.find(7)
        await drain(app, collect_errors=True)
        assert await ask_all(calls) == [False] * 3
        broken.clear()
        await redrive(store, first)
        await settle(app)
        await clock.advance(86_400)
        await drain(app)
        await Records(store).prune()
        assert await ask_all(calls) == [False, False, True]
        for number, warnings in (0, 0), (1, 0), (2, 1), (2, 1):
            assert (await calls[number].send("pay")).duplicate
            assert len(logged("enqueue.unread_repeat")) == warnings
        await clock.advance(31 * 86_400)
        await Records(store).prune()
        assert await ask_all(calls) == [False] * 3

    async def test_deleting_a_dead_job_leaves_its_messages_unread(self, app, store, clock, logged):
        """`Fleet` logs their number."""
        job, call = await dead_successor(store), declare(app).using(idempotency_key=1).bind()
        assert await ask_all([call]) == [False]
        assert await Fleet(store).delete_dead("invoice", job.id)
        assert [each.count for each in logged("workflow.messages_deleted")] == [3]
        await clock.advance(60)
        await drain(app)
        assert await ask_all([call]) == [True]


async def test_commands_count_the_messages_before_they_ask(tmp_path):
    """A purge counts only those of the jobs that are old enough."""
    async with open_store(url := f"sqlite:///{tmp_path}/app.db") as store:
        job = await dead_successor(store)
    for line in (
        f"dead delete invoice {job.id}",
        "search --task invoice --delete-dead",
        "dead purge invoice",
        "dead purge invoice --before 1d",
    ):
        result = await asyncio.to_thread(CliRunner().invoke, root, line, "n", {"ALKSTORE_URL": url})
        assert ("drops 2 unread messages" in result.output) == ("--before" not in line)


class TestFirstAsk(OnMemory):
    """A message that is set aside while its first sender waits."""

    @pytest.mark.parametrize("key", [None, 1])
    async def test_it_is_unread_with_or_without_a_key(self, app, key):
        """The job ends without a `receive`."""
        task = app.workflow(name="deaf")(lambda: None)
        with eager(app):
            assert await ask_all([task.using(unique_key=1, idempotency_key=key).bind()]) == [True]


class TestUnknownId(OnMemory):
    """Cancelling by a stored id."""

    async def test_cancelling_by_a_forgotten_id_warns(self, app, store, clock, logged):
        """The remedy works, and a chain that is known to have ended gets no warning."""
        invoice, refs = declare(app), []
        for _ in range(2):
            refs.append(await invoice.bind(5).send("pay"))
            await drain(app)
        await clock.advance(40 * 86_400)
        await Records(store).prune()
        for _ in range(2):
            assert not await refs[1].chain.cancel()
        assert not await asyncio.to_thread(refs[1].chain.cancel_sync)
        assert await (await invoice.find(7)).chain.cancel()
        assert not await refs[0].chain.cancel()
        single = await invoice.enqueue()
        assert [await single.chain.cancel() for _ in range(2)] == [True, False]
        assert ["find(key)" in each.message for each in logged("cancel.unknown_id")] == [True] * 2
