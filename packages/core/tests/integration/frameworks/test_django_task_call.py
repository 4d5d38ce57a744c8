"""The `django.tasks` backend runs every task through `Task.call`."""

import subprocess
import sys

import pytest
from test_django import environment_for

PROGRAM = """
from unittest import mock
import django
from django.conf import settings
from django.core.management import call_command

settings.ALKSTORE = {"EAGER": True}
django.setup()
call_command("migrate", verbosity=0)
from shop.api import tasks

@tasks.task
async def work():
    return "real"

with mock.patch.object(type(work), "call", autospec=True, return_value="patched") as call:
    result = work.enqueue()
result.refresh()
assert result.return_value == "patched", result.return_value
call.assert_called_once_with(work)
"""


@pytest.mark.slow
def test_a_patched_call_runs_for_an_async_task(tmp_path):
    """A test or a tracer replaces the method. It gets the task itself, and decides the result."""
    env = environment_for({"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"})
    subprocess.run([sys.executable, "-c", PROGRAM], cwd=tmp_path, env=env, check=True)
