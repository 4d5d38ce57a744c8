"""Run jobs that die in Django's worker, and print the error and user of each Sentry event."""

import importlib
import logging
import sys

import django
import sentry_sdk
from django.conf import settings
from django.core.management import call_command
from sentry_sdk.integrations.logging import LoggingIntegration
from sentry_sdk.transport import Transport


class Print(Transport):
    """Sends nothing."""

    def capture_envelope(self, envelope):
        if event := envelope.get_event():
            error = event["exception"]["values"][-1]["value"]
            sys.stdout.write(f"{error}: {event.get('user', {}).get('id')}\n")


logs = LoggingIntegration(event_level=logging.ERROR)
sentry_sdk.init("http://key@127.0.0.1/1", transport=Print, spotlight=False, integrations=[logs])
settings.configure(
    INSTALLED_APPS=["alkstore_core.django", *["django_tasks"] * (django.VERSION < (6,))],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "shop.db"}},
    TASKS={"default": {"BACKEND": "alkstore_core.django.AlkstoreBackend"}},
    ALKSTORE={"IMPORTS": ["django_jobs"]},
)
django.setup()
call_command("migrate", verbosity=0)
importlib.import_module("django_jobs").enqueue()
call_command("alkstore", "worker", "--burst")
