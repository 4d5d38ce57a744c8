"""Migrate, and enqueue jobs inside and outside `atomic`."""

from django.core.management import call_command
from django.db import transaction

from vendor_project.tasks import send

call_command("migrate")
send.enqueue_sync("alone")
for text in "undone", "kept", "duplicate":
    with transaction.atomic():
        send.using(unique_key="key").enqueue_sync(text)
        transaction.set_rollback(text == "undone")
