"""The project's App under Django's test runner."""

import contextlib
from datetime import timedelta

import pytest
from django.core.exceptions import ImproperlyConfigured
from django.db import IntegrityError, connection, transaction
from django.test import TestCase, TransactionTestCase

from alkstore_core import DatabaseError, InvalidArgument, ManualClock, current_job
from alkstore_core.django import app
from alkstore_core.fleet import Fleet
from alkstore_core.sync import SyncStore
from alkstore_mem import MemStore
from alkstore_mem.testing import assert_enqueued, drain
from shop.models import Note, notes
from shop.tasks import chain, roll_back, write


@app.workflow
def diary(count: int) -> None:
    """Write one message as a note, and continue."""
    job = current_job()
    job.publish("count", count)
    job.on_cancel(write.bind("closed"))
    job.call_sync("write", write.bind(job.receive_sync("entries", str)))
    job.continue_with(diary.bind(count + 1))
    job.on_cancel(write.bind("closed"))


@app.task
async def relay() -> None:
    """Enqueue two plain messages and roll back a third, and note how many there are."""
    with contextlib.suppress(LookupError):
        async with current_job().store.transaction() as tx:
            await tx.enqueue_tx("relayed", 3)
            raise LookupError
    async with app.async_store.open() as store:
        await store.queue("relayed").enqueue(1)
        async with store.transaction() as tx:
            await tx.enqueue_tx("relayed", 2)
        stats = await Fleet(store).stats("relayed")
    await Note.objects.acreate(text=f"ready: {stats.ready}")


class Cases:
    """Run both with and without a transaction around the test."""

    def setUp(self):
        """No job of an earlier test is left."""
        assert_enqueued(write, count=0)
        assert [] == app.schedules_sync()

    def test_atomic(self):
        """A job and its keys roll back with the enclosing `atomic` block."""
        unique = write.using(unique_key="k", idempotency_key="i")
        with transaction.atomic():
            assert "pending" == unique.enqueue_sync("a").status_sync().state
            transaction.set_rollback(True)
        assert [False, True] == [unique.enqueue_sync(text).duplicate for text in "bb"]
        assert write.using(unique_key="k").enqueue_sync("d").duplicate
        assert write.using(idempotency_key="i").enqueue_sync("b").duplicate
        assert_enqueued(write, count=1)
        assert_enqueued(write, {"text": "b"})

    def test_drain(self):
        """Under `drain`, sync and async tasks share the test's rows, and `once`, progress and
        results work.
        """
        ref = chain.enqueue_sync("a")
        roll_back.enqueue_sync()
        drain(app)
        inner = write.ref(ref.result_sync())
        assert ("A", "written") == (inner.result_sync(), inner.status_sync().message)
        assert ["chain", "a"] == notes()

    def test_conversation(self):
        """`find` and `send` take part in `atomic`, and `drain` runs successors and clean-ups."""
        for text in ("a", "rolled back", "b"):
            with transaction.atomic():
                diary.using(unique_key="k").enqueue_sync(0)
                assert diary.find_sync("k").send_sync("entries", text)
                transaction.set_rollback(text == "rolled back")
        drain(app)
        assert 2 == diary.find_sync("k").get_sync("count", int)
        assert diary.find_sync("k").cancel_sync()
        drain(app)
        assert ["a", "b", "closed"] == notes()

    def test_ask_in_atomic(self):
        """`ask_sync` in `atomic` raises at once, and starts no job."""
        with transaction.atomic(), pytest.raises(InvalidArgument, match="inside a transaction"):
            diary.using(unique_key="k").bind(0).ask_sync("entries", "a", str, timeout=5)
        assert_enqueued(diary, count=0)

    async def test_async(self):
        """`enqueue`, `assert_enqueued` and `drain` can be awaited in an async test, where
        `enqueue_sync` raises an error.
        """
        ref = await chain.enqueue("a")
        await assert_enqueued(chain, {"text": "a"})
        await drain(app)
        assert "A" == await write.ref(await ref.result()).result()
        assert 2 == await Note.objects.acount()
        with pytest.raises(DatabaseError, match="async context"):
            write.enqueue_sync("b")

    def test_calls_join_atomic(self):
        """Bound calls, batches, calls by name and schedules all roll back with the block."""
        for commits in False, True:
            with transaction.atomic():
                refs = [write.bind("a").enqueue_sync(), app.send_sync(write.name, {"text": "b"})]
                calls = [write.using(unique_key="k").bind(text) for text in "cd"]
                refs += app.enqueue_many_sync([*calls, chain.bind("e")])
                write.bind("f").schedule_sync("daily", cron="0 9 * * *")
                transaction.set_rollback(not commits)
            states = {app.ref(ref.id).status_sync().state for ref in refs}
            assert {"pending" if commits else "unknown"} == states
            assert ["daily"] * commits == [each.name for each in app.schedules_sync()]
        assert_enqueued(write, count=3)
        with transaction.atomic():
            assert (True, True) == (app.unschedule_sync("daily"), app.ref(refs[0].id).cancel_sync())
            transaction.set_rollback(True)
        drain(app)
        assert ["A", "B", "C", "C"] == [app.ref(ref.id).result_sync() for ref in refs[:4]]
        assert app.unschedule_sync("daily")

    async def test_async_calls(self):
        """In an async test, `enqueue_many`, `send` and `schedule` use the test's connection, and
        `drain` runs their jobs.
        """
        with app.use_clock(ManualClock()):
            (first,) = await app.enqueue_many([write.bind("a")])
            second = await app.send(write.name, {"text": "b"})
            await write.bind("c").schedule("hourly", every=3600)
            await drain(app)
            assert ["A", "B"] == [await app.ref(ref.id).result() for ref in (first, second)]
            await drain(app, advance=3600)
            assert 3 == await Note.objects.acount()
            assert ["hourly"] == [each.name for each in await app.schedules()]

    def test_cancel(self):
        """A cancelled job does not run."""
        ref = write.enqueue_sync("a")
        assert ref.cancel_sync()
        assert ([], "cancelled") == (drain(app), ref.status_sync().state)

    def test_clock(self):
        """Periodic tasks follow a manual clock."""
        with app.use_clock(ManualClock()):
            assert [15, 16] == [each.result for each in drain(app, advance=timedelta(days=9))]

    def test_other_store(self):
        """`use_store` keeps jobs out of Django's database."""
        with SyncStore(MemStore()) as store, app.use_store(store):
            write.enqueue_sync("a")
            assert_enqueued(store, write, count=1)
        assert_enqueued(write, count=0)

    def test_plain_queue(self):
        """`app.store.join(connection)` enqueues a plain job on Django's connection, and `drain`
        runs it.
        """
        tx = app.store.join(connection)
        tx.enqueue_tx("plain", "tea")
        assert ["TEA"] == [each.result for each in drain(tx, "plain", lambda text: text.upper())]

    def test_a_drained_job_opens_the_store(self):
        """Under `drain`, `app.async_store.open()` gives a job the test's connection."""
        relay.enqueue_sync()
        drain(app)
        assert ["ready: 2"] == notes()

    def test_bad_settings(self):
        """An unknown key or invalid value in `ALKSTORE` raises `ImproperlyConfigured` with its
        name.
        """
        for setting in {"typo": 1}, {"DATABASE": "typo"}:
            with self.settings(ALKSTORE=setting), pytest.raises(ImproperlyConfigured, match="typo"):
                write.enqueue_sync("a")
        for names in "tenant", None, ["connection.tenant"], [1]:
            with (
                self.settings(ALKSTORE={"TENANT_ATTRIBUTES": names}),
                pytest.raises(ImproperlyConfigured, match="TENANT_ATTRIBUTES"),
            ):
                type(app)()


class RolledBack(Cases, TestCase):
    """Each test is rolled back."""

    def test_aborted_transaction(self):
        """If a handler's query aborts the test's transaction, `drain` raises that
        `IntegrityError`.
        """
        app.store.join(connection).enqueue_tx("plain", None)
        with pytest.raises(IntegrityError):
            drain(app.store.join(connection), "plain", lambda: Note.objects.create(text=None))


class Committed(Cases, TransactionTestCase):
    """The tables are flushed after each test."""

    async def test_subscribe(self):
        """Django's App can subscribe to a stream, unless its database is in memory."""
        if connection.vendor == "sqlite":
            with pytest.raises(DatabaseError, match="memory"):
                await app.async_store.subscribe("s")
        else:
            await app.async_store.publish("s", 7)
            async with app.async_store.subscribe("s") as events:
                assert 7 == (await events.recv()).payload_as(int)
