"""`KEEP_FINISHED` records the function that a job of `django.tasks` calls."""

from django.db import connection
from django.test import TestCase

from alkstore_core.django import app
from alkstore_mem.testing import drain
from shop.jobs import add


class Kept(TestCase):
    """Runs in a transaction."""

    def test_real_task(self):
        """A job that succeeds and one that is cancelled have their arguments by name."""
        add.enqueue(1, b=2)
        drain(app)
        app.ref(add.enqueue(3, b=4).id).cancel_sync()
        schema = "alkstore." if connection.vendor == "postgresql" else ""
        with connection.cursor() as cursor:
            cursor.execute(
                "SELECT task, queue, state, CAST(arguments AS text) "
                f"FROM {schema}__alkstore_finished_jobs ORDER BY job_id"
            )
            assert cursor.fetchall() == [
                ("shop.jobs.add", "default", "succeeded", '{"a":1,"b":2}'),
                ("shop.jobs.add", "default", "cancelled", '{"a":3,"b":4}'),
            ]
