"""Run jobs that block or lose Django's connections, with a real worker."""

import asyncio
import logging
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import django
from asgiref.sync import sync_to_async
from django.conf import settings
from django.core.management import call_command
from django.db import connection, transaction

from alkstore_core import StopToken, open_store

settings.ALKSTORE = {"CONCURRENCY": 1, "MIDDLEWARES": ["__main__.counting"]}
django.setup()

from alkstore_core.django import app  # noqa: E402

pool = ThreadPoolExecutor(1)
sessions, wrapped, handled = [], [], asyncio.Queue()


async def counting(job, call_next):
    """Note the queue of each job."""
    wrapped.append(job.job.queue)
    return await call_next()


def query():
    """Use this thread's connection, in a transaction every other time, and note its session."""
    with transaction.atomic() if len(sessions) % 2 else connection.cursor():
        connection.cursor().execute("SELECT 1")
        sessions.append(connection.connection.info.backend_pid)


def end_sessions():
    """End the noted sessions, as a restart of the server would."""
    with connection.cursor() as cursor:
        for session in set(sessions):
            cursor.execute("SELECT pg_terminate_backend(%s, 60000)", [session])
    connection.close()


THREADS = {
    "sensitive": sync_to_async(query),
    "insensitive": sync_to_async(query, thread_sensitive=False),
    "to_thread": lambda: asyncio.to_thread(query),
    "pool": lambda: asyncio.get_running_loop().run_in_executor(pool, query),
}


@app.task(timeout=0.2, max_attempts=1)
async def stuck() -> None:
    """Wait in a thread for longer than the timeout."""
    await sync_to_async(time.sleep)(1)


@app.task(keep_result=60, max_attempts=1)
async def in_thread(kind: str) -> None:
    """Query in one kind of thread."""
    await THREADS[kind]()


@app.task(keep_result=60, max_attempts=1)
def plain() -> None:
    """Query on a connection that `CONN_MAX_AGE` keeps."""
    query()


@app.handler("raw")
@app.consumer("events", "reader")
async def handle(_):
    """Report the thread of the async ORM."""
    handled.put_nowait(await sync_to_async(threading.current_thread)())


async def scenario(store):
    """Check the timeout, then each kind of thread after its connection has died."""
    ref = await stuck.enqueue()
    while not (status := await ref.status()).finished:  # noqa: ASYNC110 - polls the database.
        await asyncio.sleep(0.05)
    assert "timed out" in str(status.errors)
    for _ in range(2):
        await store.queue("raw").enqueue(1)
        await store.stream("events").publish(1)
    assert 4 == len({await handled.get() for _ in range(4)})
    assert 2 == wrapped.count("raw")
    if connection.vendor == "postgresql":
        for task, *args in [(plain,), *((in_thread, kind) for kind in THREADS)]:
            for _ in range(3):
                await (await task.enqueue(*args)).result(60)
                await sync_to_async(end_sessions)()


async def main():
    """Run a worker beside the scenario."""
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
    async with open_store(app._source.configured) as store:
        worker = asyncio.create_task(app.run(store, stop=(stop := StopToken()), signals=False))
        try:
            await asyncio.wait_for(scenario(store), 90)
        finally:
            stop.stop()
            await worker


if __name__ == "__main__":
    logging.disable()
    call_command("migrate", verbosity=0)
    asyncio.run(main())
