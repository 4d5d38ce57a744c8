"""A store's own statements stay out of the application's traces."""

import subprocess
import sys

import pytest

pytestmark = pytest.mark.slow

# Sentry patches the drivers for good, so this runs in its own process.
PROGRAM = """
import asyncio, logging, sys

import asyncpg, psycopg, sentry_sdk
from sentry_sdk.integrations.logging import LoggingIntegration
from sentry_sdk.transport import Transport
from sqlalchemy import text

from alkstore_core import App, StopToken, open_store
from alkstore_core.support.untraced import untraced

url, app, handled = sys.argv[1], App(), [asyncio.Event(), asyncio.Event()]
END_SESSIONS = '''SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity
    WHERE datname = current_database() AND pid <> pg_backend_pid()'''


class Print(Transport):
    def capture_envelope(self, envelope):
        for item in envelope.items:
            if item.type == "span":
                print(*(span["name"] for span in item.payload.json["items"]), sep="\\n")
            elif item.type == "event" and item.payload.json["logger"] == "root":
                print("logged")


@app.task(name="yearly", cron="0 0 1 1 *")
def yearly() -> None: ...


@app.consumer("events", "reader")
async def handle(number: int) -> None:
    handled[number].set()


@app.task(name="work", backoff=0, max_attempts=100)
async def work(number: int) -> None:
    connection = await asyncpg.connect(url)
    await connection.execute(f"SELECT 'driver', {number}")
    await connection.close()
    async with store.transaction() as tx:
        await tx.connection.execute(text(f"SELECT 'transaction', {number}"))
        await tx.publish_tx("events", number)


async def main():
    async with store:
        worker = asyncio.create_task(app.run(store, stop=(stop := StopToken()), signals=False))
        await store.queue("work").enqueue({"number": 0})
        await handled[0].wait()
        with psycopg.connect(url, autocommit=True) as other:
            other.execute(END_SESSIONS)
        async with open_store(url) as producer:
            await producer.queue("work").enqueue({"number": 1})
        await handled[1].wait()
        stop.stop()
        await worker


logs = LoggingIntegration(event_level=logging.ERROR)
dsn = "http://key@127.0.0.1/1"
sentry_sdk.init(dsn, transport=Print, traces_sample_rate=1, integrations=[logs])
store = open_store(url)
asyncio.run(main())
with untraced():
    logging.error("hidden statements do not hide logs")
sentry_sdk.flush()
"""


def test_sentry_sees_only_the_application(postgres_url):
    """With Sentry's tracing on, a worker starts, runs jobs, reconnects to Postgres and stops.
    Sentry gets spans for the jobs' own SQL statements, and none for alkstore's.
    """
    command = [sys.executable, "-c", PROGRAM, postgres_url]
    lines = subprocess.check_output(command, text=True, timeout=60).splitlines()
    own = {f"SELECT '{kind}', {number}" for kind in ("driver", "transaction") for number in (0, 1)}
    assert {*own, "logged"} == set(lines)
