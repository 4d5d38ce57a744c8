"""The `django.tasks` backend under Django's test runner."""

import json
import logging
import sys
from datetime import UTC, datetime, timedelta
from unittest import mock

import pytest
from django.conf import settings
from django.db import connection, transaction
from django.test import TestCase, TransactionTestCase

from alkstore_core import EnqueueOpts, ManualClock
from alkstore_core.django import AlkstoreBackend, app
from alkstore_core.worker import Fail, TaskFailed
from alkstore_mem.testing import assert_enqueued, drain
from shop.api import exceptions, signals, tasks
from shop.jobs import add, describe, urgent
from shop.models import notes
from shop.tasks import write


class Cases:
    """Run both with and without a transaction around the test."""

    def setUp(self):
        """Record the signals."""
        self.sent = []
        # Some jobs are meant to die; without a handler, Python would print their tracebacks.
        logging.root.addHandler(quiet := logging.NullHandler())
        self.addCleanup(logging.root.removeHandler, quiet)
        for signal in signals.task_enqueued, signals.task_started, signals.task_finished:
            signal.connect(self.record, sender=AlkstoreBackend)
            self.addCleanup(signal.disconnect, self.record, sender=AlkstoreBackend)

    def record(self, task_result, **_):
        """Note the stored status, if the signal agrees with it."""
        stored = task_result.task.get_result(task_result.id)
        self.sent.append(stored == task_result and stored.status)

    def test_result(self):
        """A result has the call, the times and the value, and each signal is sent once."""
        result = add.enqueue(1, b=2)
        assert_enqueued(add, {"a": 1, "b": 2})
        assert_enqueued(urgent, count=0)
        drain(add)
        result = add.get_result(result.id)
        assert ([1], {"b": 2}, 3) == (result.args, result.kwargs, result.return_value)
        assert result.enqueued_at <= result.started_at <= result.finished_at
        assert result.status in {"SUCCESSFUL", "SUCCEEDED"}  # Renamed in django-tasks 0.12.
        assert ["READY", "RUNNING", result.status] == self.sent
        with pytest.raises(exceptions.TaskResultMismatch):
            urgent.get_result(result.id)

    def test_wrapped_backend(self):
        """The test helpers find a task's jobs through a backend that forwards to ours."""
        add.enqueue(1, b=2)
        wrapper = mock.Mock(wraps=add.get_backend())
        with mock.patch.object(type(add), "get_backend", return_value=wrapper):
            assert_enqueued(add, {"a": 1, "b": 2})

    def test_missing_results(self):
        """A rolled-back task, a job of another kind and arbitrary text have no result."""
        with transaction.atomic():
            gone = add.enqueue(1, 2).id
            transaction.set_rollback(True)
        for result_id in gone, write.enqueue_sync("a").id, "", "\0", 7:
            with pytest.raises(exceptions.TaskResultDoesNotExist):
                add.get_result(result_id)

    def test_failure(self):
        """An exception fails the task; it is retried only with `max_attempts`."""
        results = [add.using(backend=alias) for alias in ("default", "retrying")]
        with app.use_clock(ManualClock()), self.assertLogs(tasks.__name__, "ERROR") as logs:
            results = [task.enqueue(1, "a") for task in results]
            drain(app, advance=True, collect_errors=True)
            for attempts, result in enumerate(results, 1):
                result.refresh()
                assert ("FAILED", attempts) == (result.status, result.attempts)
                assert [TypeError] * attempts == [e.exception_class for e in result.errors]
        assert [TypeError] * 2 == [record.exc_info[0] for record in logs.records]

    def test_at_most_once(self):
        """The option overrides `max_attempts` once the task has started."""
        options = {"at_most_once": True, "max_attempts": 3}
        backend = {**settings.TASKS["default"], "OPTIONS": options}
        with self.settings(TASKS={"default": backend}), self.assertLogs(tasks.__name__, "ERROR"):
            result = add.enqueue(1, "a")
            drain(app, collect_errors=True)
            result.refresh()
        assert ("FAILED", 1) == (result.status, result.attempts)

    def test_retry_on(self):
        """With `retry_on`, only those exceptions are retried."""
        for kind, status in (TypeError, "READY"), (KeyError, "FAILED"):
            backend = {**settings.TASKS["default"], "OPTIONS": {"retry_on": kind}}
            with self.settings(TASKS={"default": backend}):
                result = add.enqueue(1, "a")
                drain(app, collect_errors=True)
                assert status == add.get_result(result.id).status

    def test_priority_and_time(self):
        """Priority applies across functions, `run_after` delays, and results expire."""
        clock = ManualClock()
        with app.use_clock(clock):
            later = datetime.fromtimestamp(clock.now() + 60, UTC)
            result = add.using(run_after=later, priority=100).enqueue(0, 1)
            add.enqueue(0, 2)
            urgent.enqueue()
            assert [{"1": "urgent"}, 2] == [each.result for each in drain(app, advance=59)]
            assert [1] == [each.result for each in drain(app, advance=1)]
            assert later == add.get_result(result.id).task.run_after
            drain(app, advance=timedelta(days=8))
            with pytest.raises(exceptions.TaskResultDoesNotExist):
                result.refresh()

    async def test_async(self):
        """An async task's context has its attempt number, its result's id and the
        running status.
        """
        result = await describe.aenqueue("a")
        await drain(app)
        await result.arefresh()
        assert [1, result.id, "RUNNING"] == result.return_value

    def test_only_tasks_run(self):
        """A job cannot call an ordinary function or import a module outside the project."""
        urgent.enqueue()
        call = json.loads(drain(app)[0].job.payload)["call"]
        for path in "shop.jobs.undeclared", "shop.gone.task", "this.s":
            tasks.default_task_backend.queue_task("default").enqueue_sync({**call, "task": path})
        assert ["retried"] * 3 == [each.outcome for each in drain(app)]
        assert ([], False) == (notes(), "this" in sys.modules)

    def test_death_outside_the_task(self):
        """A job that dies before its function reports anything is failed."""
        result = urgent.enqueue()
        drain(app.store.join(connection), "default", _fail)
        result.refresh()
        assert ("FAILED", TaskFailed) == (result.status, result.errors[0].exception_class)

    def test_redelivery_after_success(self):
        """If a successful task's job is delivered again, it is acknowledged without running the
        function.
        """
        result = describe.enqueue("a")
        job = drain(app)[0].job
        again = EnqueueOpts(headers=job.headers)
        app.store.join(connection).enqueue_tx("mail", json.loads(job.payload), again)
        assert ["acked"] == [each.outcome for each in drain(app)]
        assert (["a"], 1) == (notes(), describe.get_result(result.id).attempts)

    def test_invalid_option(self):
        """The backend's system check names an invalid value in its `OPTIONS`."""
        backend = {**settings.TASKS["default"], "OPTIONS": {"rate_limit": "fast"}}
        with self.settings(TASKS={"default": backend}):
            assert "'fast'" in tasks.default_task_backend.check()[0].msg

    def test_broken_aliases(self):
        """A misconfigured alias in `TASKS` gets a warning, and the other aliases still run their
        jobs.
        """
        ours = settings.TASKS["default"]
        broken = {"gone": {"BACKEND": "gone.Backend"}, "typo": {**ours, "OPTIONS": {"typo": 1}}}
        with self.settings(TASKS={**broken, "default": ours}):
            add.enqueue(1, 2)
            (warning,) = tasks.task_backends["typo"].check()
            assert ("alkstore.W003", True) == (warning.id, "option 'typo'" in warning.msg)
            assert [3] == [each.result for each in drain(app)]


def _fail():
    raise Fail("killed")


class RolledBack(Cases, TestCase):
    """Each test is rolled back."""


class Committed(Cases, TransactionTestCase):
    """The tables are flushed after each test."""
