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


def test_store_opens_before_the_view(tmp_path):
    """Django's `request_started` signal opens the store and creates its tables. If the database's
    directory is missing, the signal raises nothing, and a later request opens the store.
    """
    tables = subprocess.check_output([sys.executable, "-c", SITE], cwd=tmp_path, text=True)
    assert "__alkstore_jobs" in tables.split()
