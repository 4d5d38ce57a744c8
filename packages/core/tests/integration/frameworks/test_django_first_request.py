"""A Django process opens its SQLite store outside the transactions of its views."""

import subprocess
import sys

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
    """A request opens the store, and survives if it cannot."""
    tables = subprocess.check_output([sys.executable, "-c", SITE], cwd=tmp_path, text=True)
    assert "__alkstore_jobs" in tables.split()


SILENT_SITE = """
import os
import socket

import django
from django.conf import settings
from django.core.signals import request_started

server = socket.create_server(("127.0.0.1", 0))
database = {"ENGINE": "django.db.backends.postgresql", "NAME": "shop", "HOST": "127.0.0.1"}
settings.configure(
    INSTALLED_APPS=["alkstore_core.django"],
    DATABASES={"default": {**database, "PORT": server.getsockname()[1]}},
    ALKSTORE={"OPTIONS": {"connect_timeout": 600}},
)
django.setup()
from alkstore_core.django import apps

apps.OPEN_S = 0.01
request_started.send(None)
connection = server.accept()
request_started.send(None)
os._exit(0)  # Do not wait for the store to close.
"""


def test_a_silent_server_does_not_hold_up_requests(tmp_path):
    """Views that need no jobs are served while the store is still trying to open."""
    subprocess.run([sys.executable, "-c", SILENT_SITE], cwd=tmp_path, check=True, timeout=60)
