"""The processes of a simulation: the workers, and a client that never fails."""

import asyncio
import json
import random

from alkstore_core.support.stored_names import REF_HEADER
from alkstore_core.worker import App

from . import probe, source
from .databases import read_table
from .engine import Database
from .history import SNAPSHOT_S, History
from .process import Process


class World:
    """A database, the processes that use it, and their history."""

    def __init__(self, loop, runner, folder, scenario):
        self.loop = loop
        self.scenario = scenario
        self.history = History(loop, scenario)
        self.version = 1
        self.releases = []
        """The code of each version, in the scenarios of `holds`."""
        self.process_type = Process
        self.processes = []
        self.databases = []
        self.repaired = set()
        """The keys of the jobs whose broken services work again."""
        self.durations = {}
        """By key, how long the jobs take that differ from the rest of their task."""
        self.background = []
        self.waiters = []
        """The client's tasks that wait for results."""
        self.client = None
        self._runner = runner
        self.folder = folder
        self._rng = random.Random(scenario.get("seed", 0))
        self._functions = {}
        loop.offset += self._rng.random()

    @property
    def workers(self):
        """The workers that have been neither killed nor told to stop."""
        return [each for each in self.processes if each.is_serving]

    async def new_client(self):
        """Create an empty database, and return a client of it."""
        real = self._runner.new_engine(self.loop, len(self.databases))
        self.databases.append(database := Database(self._runner, real, self.history))
        await database.open()
        client = self.process_type(self, database, latency=0)
        await client.store.open()
        return client

    async def stored_rows(self, table):
        """Return the rows of a table."""
        database = self.client.engine.database
        await database.admit()
        return await database.call(lambda: read_table(database.real, table))

    async def stored_jobs(self, table="jobs"):
        """Return the rows of the live or dead jobs by ref."""
        rows = [row for row in await self.stored_rows(table) if row["queue"] != probe.LEDGER]
        rows = [row | {"headers": json.loads(row["headers"])} for row in rows]
        return {row["headers"][REF_HEADER]: row for row in rows}

    async def take_snapshots(self):
        """Record the live jobs at intervals, until the workers are stopped."""
        history, rows = self.history, {}
        await asyncio.sleep(0.0371)  # Stay out of step with the events and the workers' timers.
        while history.now() < history.ended:
            while (database := self.client.engine.database).has_changed:
                database.has_changed = False
                rows = await self.stored_jobs()
            history.snapshots.append((history.now(), rows))
            await asyncio.sleep(SNAPSHOT_S)
            for row in rows.values():
                history.first_seen.setdefault(row["queue"], history.now())

    def another_app(self):
        """Return an App for the client, in which `use_store` affects no other event."""
        return App(self.client.store)

    def start_worker(self, options):
        """Start a worker with the current version of the code."""
        worker = self.process_type(
            self, self.client.engine.database, self.scenario.get("latency", 0)
        )
        worker.start(options)
        return worker

    def latency(self, most):
        """Draw the time that a request or an answer takes."""
        return most and most * self._rng.random()

    def function(self, name):
        """Return a task's function in the current version of the code."""
        if (key := (name, self.version)) not in self._functions:
            text = source.source_of(name, self.scenario["tasks"][name], self.version)
            self._functions[key] = source.load(self.folder, name, text)
        return self._functions[key]

    def in_background(self, coroutine):
        """Finish an event while the later ones happen."""
        self.background.append(self.loop.create_task(coroutine))

    def trouble(self, worker, seconds=0, *, is_fatal=False):
        """Record a fault that begins now."""
        now = self.history.now()
        self.history.add_trouble(worker, now, now + seconds, is_fatal=is_fatal)

    def jump(self, seconds):
        """Set the wall clock forward or back."""
        history = self.history
        history.wall()
        history.note(f"the clock jumps by {seconds:.0f} s")
        history.jumps.append((history.now(), seconds))
        self.trouble(None, is_fatal=True)
        self.loop.offset += seconds
