"""A job that loses commits at an exact point, on one Postgres server.

Rows are put back by hand, and a reset of the statistics begins a new epoch. The Postgres engine's
own tests have the real failovers.
"""

import asyncio
import signal
from urllib.parse import urlsplit

import psycopg
import pytest
from server import Databases
from task_rig import running
from waiting import until

from alkstore_core import App, current_job
from alkstore_core.sync import SyncStore
from alkstore_postgres import PostgresStore

ROWS = {
    "ledger": "true",
    "alkstore.__alkstore_jobs": "true",
    "alkstore.__alkstore_dead_jobs": "true",
    "alkstore.__alkstore_records": "key ~ '^(once|step|job|child(ren)?|calls|inbox|flow/active)/'",
}


class Bank:
    """An App with a ledger. `lag` and `fail_over` work once, so that a replay can pass them."""

    def __init__(self, store, url, admin, caplog):
        self.store, self.url, self.app = store, url, App(store, grace=0)
        self.sql, self._caplog = admin.execute, caplog
        self.loses = True
        self.runs = 0
        self._lags = self.has_failed_over = False

    def lag(self):
        """Let the failover lose every commit from now on, if it `loses` any."""
        if self.loses and not self._lags:
            self._lags = True
            for n, (table, where) in enumerate(ROWS.items()):
                self.sql(f"CREATE TEMP TABLE kept{n} AS SELECT * FROM {table} WHERE {where}")

    def fail_over(self, damage=None):
        """Begin a new epoch. The statement `damage` undoes a commit from before the job's start."""
        if self.has_failed_over:
            return
        steps = [damage] if damage and self.loses else []
        for n, (table, where) in enumerate(ROWS.items()) if self._lags else ():
            steps.append(
                f"DELETE FROM {table} t WHERE {where} "
                f"AND t::text NOT IN (SELECT k::text FROM kept{n} k);"
                f"INSERT INTO {table} OVERRIDING SYSTEM VALUE "
                f"SELECT * FROM kept{n} EXCEPT SELECT * FROM {table}"
            )
        self.sql(";".join([*steps, "SELECT pg_stat_reset_shared('bgwriter')"]))
        self.has_failed_over = True

    async def fail_over_async(self, damage=None):
        """Call `fail_over` without blocking the worker."""
        await asyncio.to_thread(self.fail_over, damage)

    async def book(self, entry):
        """Add an entry to the ledger once, in one of the store's transactions."""
        async with self.store.transaction() as tx:
            if await current_job().once(tx, entry):
                await tx.connection.exec_driver_sql(f"INSERT INTO ledger VALUES ('{entry}')")

    def ledger(self):
        """Return the entries in the order of their commits."""
        return [entry for (entry,) in self.sql("SELECT entry FROM ledger ORDER BY n")]

    def logged(self, event):
        """Return the messages of a log event."""
        name, records = f"alkstore.{event}", self._caplog.records
        return [each.getMessage() for each in records if getattr(each, "event_name", "") == name]

    def task(self, **options):
        """Define a task that keeps its result and is retried at once."""
        return self.app.task(**{"keep_result": 60, "backoff": 0, **options})

    async def finish(self, ref):
        """Run a worker until a job has ended, and return its status."""

        async def ended():
            status = await ref.status()
            return status.finished and status

        async with running(self.app):
            return await until(ended)


@pytest.fixture(scope="module")
def private_databases(cluster):
    """The databases of a server whose new epochs disturb no other test, and a migrated one."""
    server = cluster.server()
    databases = Databases(server.url)
    with databases.empty() as url:
        with SyncStore(PostgresStore(url)), psycopg.connect(url) as admin:
            admin.execute("CREATE TABLE ledger (entry text UNIQUE INITIALLY DEFERRED, n serial)")
            admin.execute("CREATE ROLE shop LOGIN IN ROLE pg_read_all_data, pg_write_all_data")
        yield databases, urlsplit(url).path[1:]
    databases.close()
    server.stop(signal.SIGQUIT)


@pytest.fixture
async def bank(private_databases, caplog):
    """A `Bank` that connects with an ordinary role."""
    databases, template = private_databases
    with databases.empty(template) as url, psycopg.connect(url, autocommit=True) as admin:
        parts = urlsplit(url)
        ordinary = parts._replace(netloc=f"shop@{parts.hostname}:{parts.port}").geturl()
        async with PostgresStore(ordinary) as store:
            yield Bank(store, ordinary, admin, caplog)


@pytest.fixture(params=[True, False], ids=["loss", "restart"])
def loses(request, bank):
    """Whether the failover loses commits."""
    bank.loses = request.param
    return request.param
