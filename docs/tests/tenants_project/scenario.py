"""Enqueue jobs as two tenants, run a worker, and check each tenant's schema."""

# ruff: noqa: E402 - the models need the settings.
import contextlib
import os
import threading

import django
import pytest
import settings as page
from asgiref.sync import async_to_sync
from django.conf import settings
from django.core.management import call_command
from django.db import connection
from django.db.transaction import atomic, set_rollback
from django.test import Client
from django.urls import path
from psycopg.conninfo import conninfo_to_dict

options = conninfo_to_dict(os.environ["DATABASE_URL"])
database = {"ENGINE": "django_tenants.postgresql_backend", "NAME": options.pop("dbname")}
page.ALKSTORE["AROUND"].insert(0, "__main__.note_inherited")
page.ALKSTORE["CONCURRENCY"] = 4
settings.configure(
    **{name: value for name, value in vars(page).items() if name.isupper()},
    DATABASES={"default": {**database, "OPTIONS": options, "CONN_MAX_AGE": 60}},
    DATABASE_ROUTERS=["django_tenants.routers.TenantSyncRouter"],
    TENANT_MODEL="customers.Customer",
    TENANT_DOMAIN_MODEL="customers.Domain",
    MIDDLEWARE=["django_tenants.middleware.main.TenantMainMiddleware"],
    TASKS={"default": {"BACKEND": "alkstore_core.django.AlkstoreBackend"}},
    DEFAULT_AUTO_FIELD="django.db.models.AutoField",
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF="__main__",
    SECRET_KEY="secret",
)
django.setup()

from customers.models import Customer
from customers.tasks import report_for_all_tenants
from django_tenants.utils import schema_context, tenant_context
from shop.models import Note

from alkstore_core import DatabaseError, InvalidArgument
from alkstore_core.django import app
from alkstore_core.sync import SyncFleet
from shop import tasks, views

# A worker clears this undocumented cache after it has restored a job's settings.
with connection.cursor():
    assert ["public"] == connection.search_path_set_schemas

TENANTS = ("acme", "globex")
VIEWS = ("invoice", "reprice", "ship")
NOTES = (
    *("plain", "async", "enqueued by a job", "django.tasks", "attempt 1", "attempt 2", "dead"),
    *("async step", "child", "async transaction", "plain step", "plain transaction"),
    *("invoice 7", "reprice 7", "ship 7", "report"),
)
urlpatterns = [path(f"{name}/<int:order_id>", getattr(views, name)) for name in VIEWS]
inherited = []


def note_inherited(_):
    """Note the tenant that earlier jobs have left in the thread."""
    inherited.append((threading.current_thread(), connection.schema_name))
    return contextlib.nullcontext()


def enqueue_as(name):
    """Create a tenant, and enqueue a job of each kind in its schema."""
    with atomic():
        tenant = Customer.objects.create(schema_name=name)
        tenant.domains.create(domain=name)
    with tenant_context(tenant):
        with atomic():
            tasks.plain.enqueue_sync(f"{name} plain")
            for task in tasks.in_loop, tasks.async_flow, tasks.plain_flow, tasks.failing:
                task.enqueue_sync(name)
            tasks.of_django.enqueue(name)
        with atomic():
            tasks.plain.enqueue_sync(f"{name} rolled back")
            set_rollback(True)
    for view in "invoice", *VIEWS:  # The second invoice is a duplicate.
        assert 200 == Client(headers={"host": name}).post(f"/{view}/7").status_code
    connection.set_schema_to_public()


def check_shared_keys():
    """Use one key as two tenants, each of which is set in two ways."""
    task = tasks.plain.using(delay="1d")
    for keyed in task.using(unique_key=7), task.using(idempotency_key=7):
        with tenant_context(Customer.objects.get(schema_name="acme")):
            first = keyed.enqueue_sync("later")
        for enqueue in keyed.enqueue_sync, async_to_sync(keyed.enqueue):
            with schema_context("acme"):
                assert first == enqueue("later")
            with schema_context("globex"), pytest.raises(InvalidArgument, match="tenant"):
                enqueue("later")


def check_forgotten_await():
    """Call the async form in a synchronous view's transaction."""

    @atomic
    def view():
        Note.objects.create(text="has no job")
        tasks.plain.enqueue("lost")

    with schema_context("acme"), pytest.raises(DatabaseError, match="never awaited"):
        view()
    with atomic(), contextlib.suppress(KeyError), atomic():  # The outer block may still commit.
        tasks.plain.enqueue("rolled back")
        raise KeyError


def run_worker():
    """Run jobs until none is ready."""
    call_command("alkstore", "worker", "--burst", "--schedules", "--log-level=error")


def main():
    """Run the scenario."""
    call_command("makemigrations", "customers", "shop", verbosity=0)
    call_command("migrate", verbosity=0)
    fleet = SyncFleet(app.store)
    for name in TENANTS:
        enqueue_as(name)
    assert not fleet.paused()  # Creating a tenant runs `migrate`, which must not close the store.
    check_shared_keys()
    check_forgotten_await()
    report_for_all_tenants()
    tasks.sign_up.enqueue_sync("initech")
    run_worker()
    for name in TENANTS:
        with schema_context(name):
            notes = sorted(Note.objects.values_list("text", flat=True))
        assert sorted(f"{name} {note}" for note in NOTES) == notes, notes
    with schema_context("initech"):
        assert not Note.objects.exists()

    threads, schemas = zip(*inherited, strict=True)
    assert {"public"} == set(schemas)
    pooled = [thread for thread in threads if thread is not threading.main_thread()]
    assert len(set(pooled)) < len(pooled), "no thread has run a second job"

    assert ["shop.tasks.failing"] * 2 == [job.task for job in fleet.search(state="dead")]
    with schema_context("acme"):  # Without a header from the enqueue, the worker calls the hook.
        number = fleet.run_periodic(tasks.periodic.name)
    ref = fleet.job(tasks.periodic.name, number).ref
    run_worker()
    assert "public" == tasks.periodic.ref(ref).result_sync(timeout=0)


if __name__ == "__main__":
    main()
