"""The project's own tests."""

import pytest
from django.db import connection, transaction
from django.test import TestCase, TransactionTestCase

from alkstore_core import DatabaseError
from alkstore_core.django import app
from alkstore_mem.testing import drain
from vendor_project.tasks import send


class StartsEmpty:
    """The tests for both kinds of test case."""

    def test_first(self):
        """A test sees only its own job, although the other test leaves one behind."""
        send.enqueue_sync("own")
        assert len(drain(app)) == 1
        send.enqueue_sync("left behind")

    test_second = test_first


class RolledBack(StartsEmpty, TestCase):
    """Django rolls back after each test."""

    def test_failure(self):
        """A failed enqueue marks its `atomic` block for rollback."""
        with transaction.atomic(), connection.cursor() as cursor:
            cursor.execute("DROP TABLE rowstore")
            with pytest.raises(DatabaseError):
                send.enqueue_sync("fails")
            assert transaction.get_rollback()


class Flushed(StartsEmpty, TransactionTestCase):
    """Django flushes the database after each test."""
