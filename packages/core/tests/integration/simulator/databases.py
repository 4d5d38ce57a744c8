"""The real engines. They execute one call at a time, while virtual time stands still.

The simulated processes' calls and transactions interleave, but a run does not depend on how long
the database takes.
"""

import asyncio
import contextlib
import contextvars
import itertools
import os
import shutil
import sys
import tempfile
from pathlib import Path

from sqlalchemy import select

from alkstore_core.sql.op import Mode
from alkstore_core.sql.tables import PREFIX, metadata

from .determinism import real_time
from .loop import outside

# ruff: noqa: PLC0415 - a run loads only its own engine.


def read_table(engine, name):
    """Return an awaitable of a table's rows as dicts, including expired ones."""
    table = metadata.tables[PREFIX + name]
    return engine.auto._reads.run(Mode.READ, _rows, _SELECTS.setdefault(name, select(table)))


_SELECTS = {}


def _rows(statement):
    names = statement.selected_columns.keys()
    return [dict(zip(names, row, strict=True)) for row in (yield statement, {}).rows]


class Memory:
    """Makes memory engines, and runs their calls without yielding."""

    polls = False
    """Whether the engine finds ready jobs by polling, which the simulator has to imitate."""
    can_lose = True
    """Whether a failover can lose commits. Otherwise it only changes the epoch."""

    def __init__(self, _stack):
        self.open_transactions = 0

    def new_engine(self, clock, _number):
        """Return an unopened engine on an empty database."""
        from alkstore_mem import MemStore

        return MemStore(clock=clock)._runtime.engine

    async def call(self, function):
        """Await `function()`, which calls an engine."""
        coroutine = function()
        try:
            while coroutine.send(None) is None:
                pass
        except StopIteration as stop:
            return stop.value
        raise AssertionError("the memory engine waited")


class _RealLoop(asyncio.SelectorEventLoop):
    time = staticmethod(real_time)


class Sqlite:
    """Makes SQLite engines, and runs their calls on a second event loop, in real time."""

    polls = True
    can_lose = False

    def __init__(self, stack):
        self.open_transactions = 0
        self._loop = stack.enter_context(contextlib.closing(_RealLoop()))
        self._folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        self._pending = {}

    def new_engine(self, clock, number):
        """Return an unopened engine on an empty database."""
        from alkstore_sqlite import SqliteOpts, SqliteStore

        shutil.rmtree(folder := self._folder / str(number), ignore_errors=True)
        folder.mkdir()
        opts = SqliteOpts(synchronous="NORMAL")
        return SqliteStore(folder / "app.db", opts=opts, clock=clock)._runtime.engine

    async def call(self, function):
        """Await `function()`, which calls an engine."""
        loop, context = asyncio.get_running_loop(), contextvars.copy_context()
        future, tasks = loop.create_future(), []

        async def run():
            return await function()

        def start():
            if not future.done():
                tasks.append(self._loop.create_task(run(), context=context))
                self._pending[tasks[0]] = future
                self._run_pending(loop)

        # The real loop cannot run inside a task of another loop.
        loop.call_soon(start, context=outside())
        try:
            await future
        finally:
            if tasks and tasks[0].cancel():
                loop.call_soon(self._run_pending, loop, context=outside())
        return tasks[0].result()

    def _run_pending(self, loop):
        """Run the calls until each has ended or waits for an open transaction."""
        asyncio._set_running_loop(None)
        try:
            if self._pending:
                self._loop.run_until_complete(self._settle())
        finally:
            asyncio._set_running_loop(loop)
        for task in [task for task in self._pending if task.done()]:
            if not (future := self._pending.pop(task)).done():
                future.set_result(None)

    async def _settle(self):
        await asyncio.wait(self._pending)


class Postgres(Sqlite):
    """Makes Postgres engines. A call that waits for a row lock lets virtual time pass."""

    _WAITING = """
        WITH waiting AS (
            SELECT pid, pg_blocking_pids(pid) AS blockers FROM pg_stat_activity
            WHERE datname = current_database() AND pg_blocking_pids(pid) <> '{}'
        )
        SELECT count(*), bool_or(NOT blockers <@ ARRAY(SELECT pid FROM waiting)) FROM waiting
    """

    def __init__(self, stack):
        import psycopg

        sys.path.append(str(Path(__file__).parents[4] / "postgres/tests"))
        from server import GIVEN_SERVER, Cluster, Databases

        super().__init__(stack)
        if not (url := os.environ.get(GIVEN_SERVER)):
            server = stack.enter_context(contextlib.closing(Cluster())).server()
            stack.callback(server.stop)
            url = server.url
        databases = stack.enter_context(contextlib.closing(Databases(url)))
        self._url = stack.enter_context(databases.empty())
        self._connection = stack.enter_context(psycopg.connect(self._url, autocommit=True))

    def new_engine(self, clock, number):
        """Return an unopened engine on an empty schema."""
        from alkstore_postgres import PostgresOpts, PostgresStore

        schema, execute = f"simulation{number}", self._connection.execute
        found = execute("SELECT tablename FROM pg_tables WHERE schemaname = %s", [schema])
        for (table,) in found.fetchall():
            if table in metadata.tables and table != PREFIX + "meta":
                execute(f"DELETE FROM {schema}.{table}")
        # One pool serves all simulated processes, and only virtual time may run out.
        opts = PostgresOpts(schema=schema, vacuum=False, pool_size=40, statement_timeout=600)
        return PostgresStore(self._url, opts=opts, clock=clock)._runtime.engine

    async def _settle(self):
        for polls in itertools.count():
            timeout = 0.004 if self.open_transactions else None
            _, running = await asyncio.wait(self._pending, timeout=timeout)
            if not running:
                return
            # In a deadlock every blocker waits too, and the server will end one of them.
            waiting, has_idle_blocker = self._connection.execute(self._WAITING).fetchone()
            # The engine may queue calls behind one that waits, which the server does not see.
            if has_idle_blocker and (waiting >= len(running) or polls > 25):
                return


DATABASES = {"mem": Memory, "sqlite": Sqlite, "postgres": Postgres}
