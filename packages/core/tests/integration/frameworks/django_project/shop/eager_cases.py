"""`EAGER` runs each job as it is enqueued."""

import contextvars
import threading

import pytest
from asgiref.sync import async_to_sync, sync_to_async
from django.core import checks
from django.db import IntegrityError, connection, transaction
from django.test import TestCase, TransactionTestCase, override_settings
from django.test.utils import CaptureQueriesContext
from django.urls import get_urlconf, set_urlconf
from django.utils import timezone, translation
from sqlalchemy import RootTransaction

from alkstore_core import ManualClock
from alkstore_core.django import app
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import assert_enqueued, eager
from shop import jobs, tasks
from shop.api import signals
from shop.models import Note, notes

eagerly = override_settings(ALKSTORE={"EAGER": True})


@app.task(keep_result=60)
def ask(text: str) -> str:
    """Wait for the result of another job."""
    return tasks.write.enqueue_sync(text).result_sync(10)


@app.task
def violate() -> None:
    """Abort the current transaction."""
    Note.objects.create(text=None)


@app.workflow
def book() -> None:
    """Use a checkpoint and a durable block, which an open `atomic` block normally forbids."""
    with transaction.atomic(durable=True):
        Note.objects.create(text="durable")
    current_job().step_sync("step", lambda: Note.objects.create(text="step").id)


@app.workflow
def counter(total: int) -> None:
    """Answer one request, and continue."""
    job = current_job()
    request_id, amount = job.receive_sync("add", tuple[str, int])
    job.publish(request_id, total + amount)
    job.continue_with(counter.bind(total + amount))


request = threading.local()
imported = contextvars.ContextVar("imported")
imported.set("by the module")


def state() -> list:
    """Return what a request's middleware sets."""
    zone = timezone.get_current_timezone_name()
    return [translation.get_language(), zone, get_urlconf(), getattr(request, "user", None)]


def swap_state(language: str = "fr", zone: str = "Europe/Paris") -> list:
    """Change that state. Return the earlier one, and the rows that this thread sees."""
    before = state()
    translation.activate(language)
    timezone.activate(zone)
    set_urlconf(language)
    request.user = connection.schema_name = language
    return [before, notes(), imported.get()]


plain_swap = app.task(swap_state, keep_result=60)


@app.task(keep_result=60)
async def async_swap() -> list:
    """Change the state in the thread of the async ORM."""
    return await sync_to_async(swap_state)()


@app.task(keep_result=60)
async def step_swap() -> list:
    """Change the state in a step."""
    return await current_job().step("swap", swap_state)


@app.task(keep_result=60)
def nested_swap() -> list:
    """Change the state, and ask another job what it sees."""
    swap_state()
    return async_swap.enqueue_sync().result_sync()


class Cases:
    """The tests for both kinds of test case."""

    def test_only_while_set(self):
        """`EAGER` runs only the jobs that are enqueued while it is set, and leaves older ones
        pending.
        """
        for count in 1, 2:
            tasks.write.enqueue_sync("older")
            with eagerly:
                tasks.chain.enqueue_sync("tea")
            assert notes() == ["chain", "tea"] * count
            assert_enqueued(tasks.write, count=count)

    @eagerly
    async def test_async(self):
        """With `EAGER`, jobs enqueued from async code run at once, and one job can wait for
        another's result.
        """
        assert await (await ask.enqueue("tea")).result() == "TEA"
        assert (await jobs.add.aenqueue(1, 2)).return_value == 3

    @eagerly
    def test_atomic(self):
        """An eager job runs inside the caller's `atomic` block, and its writes roll
        back with it.
        """
        with transaction.atomic():
            assert ask.enqueue_sync("tea").result_sync() == "TEA"
            transaction.set_rollback(True)
        assert notes() == []

    @eagerly
    def test_ask(self):
        """With `EAGER`, `ask_sync` gets its reply, and a repeat gets the same one."""
        calls = [counter.using(unique_key="k", idempotency_key=key).bind(0) for key in "aba"]
        assert [call.ask_sync("add", 5, int, timeout=5) for call in calls] == [5, 10, 5]

    @eagerly
    def test_exception(self):
        """With `EAGER`, enqueuing any kind of failing task raises its own exception after one
        attempt.
        """
        retrying = jobs.spoil.using(backend="retrying")
        for enqueue in tasks.spoil.enqueue_sync, jobs.spoil.enqueue, retrying.enqueue:
            with self.assertLogs(level="ERROR"), pytest.raises(KeyError):
                enqueue("x")
        assert notes() == ["x"] * 3

    @eagerly
    def test_workflow_in_atomic(self):
        """An eager workflow can use a step and a durable block although its caller is inside
        `atomic`.
        """
        with transaction.atomic():
            book.enqueue_sync()
            with pytest.raises(RuntimeError, match="durable"):
                book()
        assert notes() == ["durable", "step"]

    @eagerly
    def test_state_of_the_request(self):
        """An eager job shares its caller's connection, but neither sees nor changes its language,
        time zone, URLconf or thread-locals.
        """
        Note.objects.create(text="tea")
        for undo in translation.deactivate, timezone.deactivate, vars(request).clear:
            self.addCleanup(undo)
        self.addCleanup(set_urlconf, None)
        self.addCleanup(delattr, connection, "schema_name")
        clean, own = swap_state("de", "Europe/Berlin"), state()
        for task in plain_swap, async_swap, step_swap, nested_swap:
            for enqueue in task.enqueue_sync, async_to_sync(task.enqueue):
                assert enqueue().result_sync() == clean
                assert (state(), connection.schema_name) == (own, "de")

    @eagerly
    def test_wait_of_the_test(self):
        """With `EAGER`, `result_sync` raises only its own job's error, not that of another job that
        has come due.
        """
        with app.use_clock(clock := ManualClock()):
            bad, good = (task.using(delay=5).enqueue_sync("x") for task in (tasks.spoil, ask))
            app.store.call(clock.advance, 10)
            assert good.result_sync() == "X"
            with self.assertLogs(level="ERROR"), pytest.raises(KeyError):
                bad.result_sync()

    def test_app_on_another_store(self):
        """With `eager`, the sync tasks of an App on a memory store see the test's
        uncommitted rows.
        """
        Note.objects.create(text="tea")
        other = App("mem:")
        self.addCleanup(other.close_sync)
        with eager(other):
            assert other.task(notes, keep_result=60).enqueue_sync().result_sync() == ["tea"]

    def test_database_error(self):
        """If an eager job's query aborts the transaction, the caller gets that `IntegrityError` and
        not a later error of alkstore's.
        """
        violate.enqueue_sync()
        with eagerly, pytest.raises(IntegrityError), transaction.atomic():
            violate.enqueue_sync()
        assert_enqueued(violate, count=1)

    @eagerly
    def test_signals(self):
        """The signals of `django.tasks` keep their order, and the result is up to date."""
        order, seen = [signals.task_enqueued, signals.task_started, signals.task_finished], []

        def receive(signal, **_):
            seen.append(signal)

        for signal in order:
            signal.connect(receive)
            self.addCleanup(signal.disconnect, receive)
        assert (jobs.add.enqueue(1, 2).return_value, seen) == (3, order)

    @override_settings(ALKSTORE={"EAGER": "False"})
    def test_text_is_rejected(self):
        """A system check rejects a string such as "False" as the value of `EAGER`."""
        assert "alkstore.E001" in [each.id for each in checks.run_checks()]


class RolledBack(Cases, TestCase):
    """Runs in a transaction."""


class Committed(Cases, TransactionTestCase):
    """Runs in autocommit mode."""

    def test_transaction_of_the_store(self):
        """An eager job in `app.store.transaction()` runs after the commit, and SQLAlchemy's
        `commit` is patched only while `EAGER` is set.
        """
        if connection.vendor == "sqlite" and connection.is_in_memory_db():
            self.skipTest("the store has no connection of its own")
        unpatched = RootTransaction.commit
        with eagerly, CaptureQueriesContext(connection) as queries:
            assert RootTransaction.commit is not unpatched
            with app.store.transaction() as tx:
                tasks.write.using(tx=tx).enqueue_sync("tea")
                assert notes() == []
            assert notes() == ["tea"]
        assert RootTransaction.commit is unpatched
        assert "INSERT" in str(list(queries))  # The job has opened no connection of its own.
