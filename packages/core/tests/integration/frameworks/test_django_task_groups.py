"""The `django.tasks` backend looks at the leaves of an `ExceptionGroup`."""

import subprocess
import sys

import pytest
from test_django import environment_for

PROGRAM = """
import django
from django.conf import settings
from django.core.management import call_command

settings.ALKSTORE = {"EAGER": True}
django.setup()
call_command("migrate", verbosity=0)
from alkstore_core import Snooze
from shop.api import tasks

runs = []

@tasks.task
def work():
    runs.append(1)
    if len(runs) == 1:
        raise ExceptionGroup("tasks", [Snooze(0)])

result = work.enqueue()
result.refresh()
assert (result.status, len(runs), result.errors) == ("SUCCESSFUL", 2, []), result
"""


@pytest.mark.slow
def test_a_snooze_in_a_group_is_no_error(tmp_path):
    """The task runs again, although the backend does not retry errors, and its result has none."""
    env = environment_for({"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"})
    subprocess.run([sys.executable, "-c", PROGRAM], cwd=tmp_path, env=env, check=True)
