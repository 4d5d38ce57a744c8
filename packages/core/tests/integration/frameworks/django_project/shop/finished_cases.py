"""`KEEP_FINISHED` records the function that a job of `django.tasks` calls."""

from django.db import connection
from django.test import TestCase

from alkstore_core._tasks.stores.stores import call_sync
from alkstore_core.django import app
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain
from shop.jobs import add


async def cancel_by_argument(records):
    """Cancel a job as a process without Django would, by an argument that was positional."""
    await Fleet(records.store).cancel_matching(arguments={"a": 3}, state="pending")


class Kept(TestCase):
    """Runs in a transaction."""

    def test_real_task(self):
        """A succeeded and a cancelled job of `django.tasks` are kept under the function's name,
        with their arguments by name.
        """
        add.enqueue(1, b=2)
        drain(app)
        waiting = app.ref(add.enqueue(3, b=4).id)
        call_sync(waiting._home.open_sync(), cancel_by_argument)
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
