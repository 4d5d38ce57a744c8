"""A Django project that migrates, enqueues in transactions and runs its worker."""

# ruff: noqa: D103, T201
import os
from pathlib import Path
from urllib.parse import urlsplit

import django
from django.conf import settings
from django.core.management import call_command
from django.db import transaction

url = urlsplit(os.environ["ALKSTORE_URL"])
database = {"ENGINE": "django.db.backends.sqlite3", "NAME": Path("shop.db").absolute()}
if url.scheme != "sqlite":
    database = {"ENGINE": "django.db.backends.postgresql", "NAME": url.path[1:]}
    database |= {"HOST": url.hostname, "PORT": url.port}
    database |= {"USER": url.username, "PASSWORD": url.password}
settings.configure(INSTALLED_APPS=["alkstore_core.django"], DATABASES={"default": database})
django.setup()

from alkstore_core.django import app  # noqa: E402 - needs the settings.


@app.task(name="茶")
def say(text: str) -> None:
    print(f"said {text}.")


call_command("migrate")
for text in ("committed", "undone"):
    with transaction.atomic():
        say.enqueue_sync(text)
        transaction.set_rollback(text == "undone")
call_command("alkstore", "status")
call_command("alkstore", "worker", "--burst")
