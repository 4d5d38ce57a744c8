"""Tasks that write a note in the schema that their connection uses."""

import threading

from customers.models import Customer
from django.db import connection
from django.db.transaction import atomic
from django_tasks import task

from alkstore_core import current_job
from alkstore_core.django import app
from alkstore_core.worker import DeadJob
from shop.models import Note

locked, grouped = threading.Barrier(2, timeout=30), threading.Barrier(2, timeout=30)


def write(text: str) -> None:
    """Write a note, and check that the tenant is the model instance."""
    assert isinstance(connection.tenant, Customer)
    Note.objects.create(text=text)


plain = app.task(write, name="plain")


@app.task
async def in_loop(tenant: str) -> None:
    """Use the async ORM, and enqueue another job."""
    await Note.objects.acreate(text=f"{tenant} async")
    await plain.enqueue(f"{tenant} enqueued by a job")


@app.workflow
async def async_flow(tenant: str) -> None:
    """Write in each kind of checkpoint, before and after a wait."""
    job = current_job()
    await job.step("step", write, f"{tenant} async step")
    await job.call("child", plain.bind(f"{tenant} child"))
    await job.transaction("tx", atomic, lambda _: write(f"{tenant} async transaction"))


@app.workflow
def plain_flow(tenant: str) -> None:
    """Write in a step and in a transaction."""
    job = current_job()
    job.step_sync("step", write, f"{tenant} plain step")
    job.transaction_sync("tx", atomic, lambda _: write(f"{tenant} plain transaction"))


@app.task
def alert(dead: DeadJob) -> None:
    """Write a note about a dead job."""
    write(f"{dead.arguments['tenant']} dead")


@app.task(max_attempts=2, backoff=0, on_dead=alert)
def failing(tenant: str) -> None:
    """Write a note in each attempt, and fail."""
    write(f"{tenant} attempt {current_job().job.attempts}")
    raise OSError


@task
def of_django(tenant):
    """Run as a task of `django.tasks`."""
    write(f"{tenant} django.tasks")


@app.task
def invoice(order_id: int) -> None:
    """Run with a unique key."""
    write(f"{connection.schema_name} invoice {order_id}")


@app.task(max_attempts=1)
def reprice(order_id: int) -> None:
    """Wait for the other tenant's job, which a shared lock would keep from starting."""
    locked.wait()
    write(f"{connection.schema_name} reprice {order_id}")


@app.task(max_attempts=1)
def ship(order_id: int) -> None:
    """Wait for the other tenant's job, which a shared group would keep from starting."""
    grouped.wait()
    write(f"{connection.schema_name} ship {order_id}")


@app.task(every="1d", keep_result=600)
def periodic() -> str:
    """Return the schema that a query uses."""
    with connection.cursor() as cursor:
        return cursor.execute("SELECT current_schema").fetchone()[0]


@app.task
def report() -> None:
    """Run once for each tenant."""
    write(f"{connection.schema_name} report")


@app.task
def sign_up(tenant: str) -> None:
    """Create a tenant, which runs `migrate` inside the job."""
    Customer.objects.create(schema_name=tenant)
