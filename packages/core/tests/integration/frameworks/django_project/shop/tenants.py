"""Run jobs that keep a tenant on the connection, and check which tenant their queries use."""

import asyncio
import contextlib
import logging
import threading
import time
from unittest import mock

import django
from asgiref.sync import sync_to_async
from django.conf import settings
from django.core.management import call_command
from django.db import connection, connections
from django.db.transaction import atomic
from psycopg.sql import SQL

from alkstore_core import StopToken, current_job

settings.ALKSTORE = {
    "ON_ENQUEUE": ["__main__.remember"],
    "TENANT_ATTRIBUTES": ["schema_name", "organization"],
}
settings.DATABASES["default"]["CONN_MAX_AGE"] = 0
django.setup()

from alkstore_core.django import app  # noqa: E402

REFUSED = "would use the wrong tenant"
expected, hook_threads, together = {}, [], threading.Barrier(2, timeout=60)


def remember(_, headers):
    """Record the caller's tenant."""
    headers["tenant"] = getattr(connection, "schema_name", "public")
    hook_threads.append(threading.current_thread())


def activate(name):
    """Set the tenant without a query, as django-tenants does."""
    connection.schema_name = name


def query(sql):
    """Run a statement."""
    with connection.cursor() as cursor:
        cursor.execute(sql)


def tenant(*_) -> str:
    """Run a query, and return its tenant."""
    query("SELECT 1 FROM django_migrations")
    return getattr(connection, "schema_name", "public")


@contextlib.contextmanager
def directly(job):
    """Set the tenant in the calling thread."""
    activate(job.headers["tenant"])
    try:
        yield
    finally:
        del connection.schema_name


@contextlib.asynccontextmanager
async def in_thread(job):
    """Set the tenant for async ORM calls."""
    await sync_to_async(activate)(job.headers["tenant"])
    yield


def case(outcome, *around):
    """Declare a task, and a text that its result or error must contain."""

    def declare(function):
        name = f"{function.__name__}{len(expected)}"
        task = app.task(function, name=name, around=around, keep_result=600, max_attempts=1)
        expected[task] = outcome
        return function

    return declare


@app.task(keep_result=600)
def header() -> str:
    """Return the tenant that enqueued the job."""
    return current_job().headers["tenant"]


@case("acme", in_thread)
@case(REFUSED, directly)
async def step(*_) -> str:
    """Query in a plain step."""
    return await current_job().step("step", tenant)


@case("acme acme acme acme", in_thread)
async def other_checkpoints() -> str:
    """Query in branches and in a transaction, and start a child."""
    job = current_job()
    seen = [*await job.map("map", step, [1, 2]), await job.transaction("tx", atomic, tenant)]
    return " ".join([*seen, await job.call("child", header.bind())])


@case("acme", in_thread)
@case("acme", directly)
async def enqueues() -> str:
    """Enqueue from async code."""
    return await (await header.enqueue()).result()


@case("acme acme")
async def own_attribute() -> str:
    """Keep a tenant that only the setting names, also after a step has changed it."""
    job = current_job()
    await sync_to_async(setattr)(connection, "organization", "acme")
    before = await job.step("before", lambda: connection.organization)
    await job.step("change", lambda: setattr(connection, "organization", "globex"))
    return f"{before} {await job.step('after', lambda: connection.organization)}"


def setting() -> str:
    """Return the tenant that a row-level security policy would see."""
    with connection.cursor() as cursor:
        return cursor.execute("SELECT current_setting('app.tenant', true)").fetchone()[0]


@case("abc")
async def session_state() -> str:
    """Keep a tenant that only the database knows, also after a step has reset it."""
    seen = ""
    for sql in (
        "/* app */ SET lock_timeout = 0; SET app.tenant = 'a';",
        "SELECT set_config('app.tenant', 'b', false)",
        SQL("SET app.tenant = {}").format("c"),
    ):
        await sync_to_async(query)(sql)
        await current_job().step(f"reset {seen}", query, "RESET app.tenant")
        seen += await current_job().step(f"read {seen}", setting)
    return seen


@case("acme", in_thread)
async def step_of_another_tenant() -> str:
    """Query after a step that has set its own tenant."""
    await current_job().step("other", activate, "globex")
    return await sync_to_async(tenant)()


@atomic
def ordinary_work():
    """Use the connection as projects without tenants and their monitoring tools do."""
    connection.query_count = connection.schema_version = 3
    connection.schema = "not listed in TENANT_ATTRIBUTES"
    query("SELECT 1")
    query("/* SET role */ SELECT 1 FROM django_migrations")
    query("SET LOCAL search_path = public")
    query("SET statement_timeout = 0")
    query("SELECT set_config('history.context', lower('a)'), true)")


@case("None")
async def stays_parallel() -> None:
    """Run two steps at once, after ordinary queries."""
    await sync_to_async(ordinary_work)()
    await current_job().step("query", tenant)
    await asyncio.gather(*(current_job().step(name, together.wait) for name in "ab"))


@case(REFUSED, directly)
def own_loop() -> str:
    """Run a step in a further thread."""
    return asyncio.run(step())


@case(REFUSED, directly)
async def async_query() -> str:
    """Query as the async ORM does."""
    return await sync_to_async(tenant)()


case("acme", directly)(case(REFUSED, in_thread)(tenant))


def start_slowly(thread, start=threading.Thread.start):
    """Let a new thread run its first call before its executor has listed it."""
    start(thread)
    time.sleep(0.3)


async def main():
    """Enqueue each case as an async view would, and run it."""
    await header.enqueue()
    assert hook_threads == [threading.current_thread()], "no tenant, so no other thread"
    await sync_to_async(activate)("acme")
    refs = await app.enqueue_many(task.bind() for task in expected)
    worker = asyncio.create_task(app.run(stop=(stop := StopToken()), signals=False))
    seen = await asyncio.gather(*(ref.result(timeout=90) for ref in refs), return_exceptions=True)
    (task,) = (task for task in expected if task.name.startswith("session_state"))
    with mock.patch.object(threading.Thread, "start", start_slowly):
        assert await (await task.enqueue()).result(timeout=90) == "abc"
    stop.stop()
    await worker
    await sync_to_async(connections.close_all)()
    pairs = zip(expected, seen, strict=True)
    wrong = {task.name: got for task, got in pairs if expected[task] not in str(got)}
    assert not wrong, wrong


if __name__ == "__main__":
    logging.disable()
    call_command("migrate", verbosity=0)
    asyncio.run(main())
