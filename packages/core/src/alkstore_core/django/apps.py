"""Create alkstore's tables during `migrate`, and cooperate with Django's test runner."""

from __future__ import annotations

import contextlib
from typing import Any, Final

from django.apps import AppConfig
from django.core import checks
from django.core.exceptions import ImproperlyConfigured
from django.core.signals import request_started
from django.db import connections
from django.db.models.signals import post_migrate

from alkstore_core.django._app import project_app
from alkstore_core.django._settings import IN_MEMORY, database_url, is_testing, setting
from alkstore_core.django._stores import in_memory_engine

_DATA_TABLES: Final = ("jobs", "dead_jobs", "records", "events", "consumers", "locks", "schedules")


class AlkstoreConfig(AppConfig):
    """The Django app `alkstore_core.django`."""

    name = "alkstore_core.django"
    label = "alkstore"

    def ready(self) -> None:
        """Connect the hooks. Nothing is opened here, because a server may fork afterwards."""
        project_app()
        post_migrate.connect(_after_migrate, sender=self)
        request_started.connect(_before_request)
        checks.register(_check)


def _before_request(**_: object) -> None:
    """Open a SQLite store before a view can take the write lock.

    Opening waits for another thread. Inside `atomic()`, gevent would switch to a request that
    blocks the whole process on that lock, and then fails with "database is locked".
    """
    # A failure must not break other views. The first enqueue tries again and raises it.
    with contextlib.suppress(Exception):
        if connections[setting("DATABASE")].vendor == "sqlite" and not is_testing():
            project_app().open_sync()


def _check(**_: object) -> list[Any]:
    try:
        url = database_url()
    except ImproperlyConfigured as error:
        return [checks.Error(str(error), id="alkstore.E001")]
    alias = setting("DATABASE")
    mode = str(connections[alias].settings_dict["OPTIONS"].get("transaction_mode")).upper()
    if url.startswith("sqlite") and url != IN_MEMORY and mode not in {"IMMEDIATE", "EXCLUSIVE"}:
        message = "A transaction that reads and then writes fails if a worker writes in between."
        hint = f"Set DATABASES[{alias!r}]['OPTIONS']['transaction_mode'] to 'IMMEDIATE'."
        return [checks.Warning(message, hint=hint, id="alkstore.W001")]
    return []


def _after_migrate(using: str, **details: object) -> None:
    if using != setting("DATABASE"):
        return
    connection, app = connections[using], project_app()
    # `flush` sends this signal without a plan.
    if "plan" not in details:
        if is_testing():
            _empty_tables(connection)
    elif database_url() == IN_MEMORY:
        connection.ensure_connection()
        in_memory_engine().create_tables(connection.connection)
    else:
        app.store.open()
        # `test --parallel` can only clone a database that has no connections.
        app.close_sync()
        _close_before_drop(connection.creation)


def _empty_tables(connection: Any) -> None:
    """Keep the jobs of one `TransactionTestCase` from the next test."""
    schema = "alkstore." if connection.vendor == "postgresql" else ""
    with connection.cursor() as cursor:
        for table in _DATA_TABLES:
            cursor.execute(f"DELETE FROM {schema}__alkstore_{table}")  # noqa: S608 - constants


def _close_before_drop(creation: Any) -> None:
    """Postgres cannot drop a database that is in use, and Django has no signal for this."""
    if "destroy_test_db" in vars(creation):
        return
    destroy = creation.destroy_test_db

    def close_and_destroy(*args: object, **kwargs: object) -> None:
        project_app().close_sync()
        destroy(*args, **kwargs)

    creation.destroy_test_db = close_and_destroy
