"""The store uses the same SQLite file as Django, whatever its name."""

import subprocess
import sys

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.preloaded("django")]

PROGRAM = """
import sys
import django
from django.conf import settings

database = {"ENGINE": "django.db.backends.sqlite3", "NAME": sys.argv[1], "OPTIONS": {"timeout": 9}}
settings.configure(DATABASES={"default": database}, INSTALLED_APPS=["alkstore_core.django"])
django.setup()
from django.db import connection
from alkstore_core.django import app

app.open_sync()
assert "__alkstore_jobs" in connection.introspection.table_names()
app.close_sync()
connection.close()
"""


@pytest.mark.parametrize(
    ("name", "file"),
    [("50%25 a.db?cache=shared", "50%25 a.db?cache=shared"), ("file:a.db?cache=shared", "a.db")],
)
def test_database_name_with_a_question_mark_opens_the_same_file(tmp_path, name, file):
    """The `NAME` of Django's SQLite database contains `?`, either in a plain file name or in a
    `file:` URI. alkstore opens the same file as Django, and creates no second one.
    """
    subprocess.run([sys.executable, "-c", PROGRAM, name], cwd=tmp_path, check=True)
    assert [file] == [path.name for path in tmp_path.iterdir() if not path.match("*-[ws][ah][lm]")]
