"""Outbox workers: a worker whose jobs are the messages of an outbox."""

import asyncio

import pytest
from dict_engine import until

from alkstore_core import JobHandle, JobState
from alkstore_core.worker import Fail, OutboxWorker, Worker


@pytest.fixture
def deliver(store, runs):
    """Return a function that starts a worker on outbox `mail` until the test ends."""
    return lambda handler, **options: runs(OutboxWorker(store, "mail", handler, **options))


async def test_messages_are_delivered_and_deleted(engine, store, deliver):
    """An `OutboxWorker` handles and deletes messages that were enqueued inside or outside a
    transaction.
    """
    seen = []

    async def handler(message):
        seen.append(message["to"])

    running = deliver(handler)
    await store.outbox("mail").enqueue({"to": "ada"})
    async with store.transaction() as tx:
        await tx.outbox_enqueue_tx("mail", {"to": "bob"})
    await until(lambda: len(seen) == 2 and not engine.data.jobs)

    assert ["ada", "bob"] == sorted(seen)
    assert "mail" == running.worker.name


async def test_the_log_names_the_outbox(engine, store, deliver, caplog):
    """An `OutboxWorker` fails to deliver a message from the outbox "mail". The logged failure says
    "outbox 'mail'", and does not show the name of the internal queue that stores the messages.
    """
    await store.outbox("mail").enqueue(1)

    async def handler(handle: JobHandle):
        raise Fail("no such address")

    deliver(handler)
    await until(lambda: engine.data.jobs[1].state is JobState.DEAD)

    assert (
        "outbox 'mail': job 1 failed (attempt 1 of 5), marked as dead: no such address"
        in caplog.text
    )
    assert "__alkstore" not in caplog.text


async def test_a_queue_and_an_outbox_with_one_name_are_separate(engine, store, deliver, runs):
    """A queue and an outbox are both named `mail`, and each has one item and its own worker. The
    queue's worker gets only the queue's job, and the outbox's worker gets only the outbox's
    message.
    """
    await store.outbox("mail").enqueue("message")
    await store.queue("mail").enqueue("job")
    seen = {}
    done = asyncio.Event()

    def noting(kind):
        async def handler(payload):
            seen[kind] = payload
            if len(seen) == 2:
                done.set()

        return handler

    deliver(noting("outbox"))
    runs(Worker(store, store.queue("mail"), noting("queue")))
    await done.wait()

    assert {"outbox": "message", "queue": "job"} == seen
