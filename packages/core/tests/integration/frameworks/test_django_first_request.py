"""A Django process opens its SQLite store outside the transactions of its views."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

SITE = """
import os

import django
from django.conf import settings
from django.core.signals import request_started
from django.db import connection

settings.configure(
    INSTALLED_APPS=["alkstore_core.django"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "data/shop.db"}},
)
django.setup()
request_started.send(None)  # The directory is missing, so the store cannot open.
os.mkdir("data")
request_started.send(None)
print(*connection.introspection.table_names())
"""


def test_first_request_opens_the_store_once_its_directory_exists(tmp_path):
    """A Django project's SQLite database is in a directory that does not exist yet. Sending
    Django's `request_started` signal raises no error. After the directory is created, the next such
    signal opens alkstore's store and creates its tables.
    """
    tables = subprocess.check_output([sys.executable, "-c", SITE], cwd=tmp_path, text=True)
    assert "__alkstore_jobs" in tables.split()
