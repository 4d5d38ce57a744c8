"""Every kind of test starts without jobs, although a migration and other tests enqueue some."""

from django.core.management import call_command
from django.db import connection
from django.test import TestCase, TransactionTestCase

from alkstore_core.django import app
from alkstore_mem.testing import assert_enqueued
from legacy.tasks import backfill


class Cases:
    """Two tests that each leave a job behind."""

    def test_first(self):
        """The test sees only the job that it enqueues, and none from a migration or an earlier
        test.
        """
        backfill.enqueue_sync()
        assert_enqueued(backfill, count=1)

    test_second = test_first


class Flushed(Cases, TransactionTestCase):
    """Without models, the flush sends no signal."""

    databases = "__all__"

    def test_migration(self):
        """A test that runs a migration sees its job."""
        call_command("migrate", "legacy", "zero", verbosity=0)
        call_command("migrate", verbosity=0)
        assert_enqueued(backfill, count=1)


class Serialized(Cases, TransactionTestCase):
    """Django restores its own rows."""

    databases = "__all__"
    serialized_rollback = True


class FewerApps(Cases, TransactionTestCase):
    """The test hides alkstore's app."""

    databases = "__all__"
    available_apps = ("legacy",)


class RolledBack(TestCase):
    """The store's own connections do not take part in the test's transaction."""

    databases = "__all__"

    @classmethod
    def setUpTestData(cls):
        """Enqueue a job that every test of the class has."""
        backfill.enqueue_sync()

    def test_first(self):
        """The test sees its own job and the one from `setUpTestData`, and none from an earlier
        test.
        """
        if connection.vendor == "postgresql":
            app.store.queue("plain").enqueue(1)
            assert_enqueued(app.store, "plain", count=1)
        assert_enqueued(backfill, count=1)

    test_second = test_first
