"""What a joined enqueue costs an application that uses SQLAlchemy sessions.

Each request inserts a row and then either enqueues a job or, as the reference, inserts the same
payload into an ordinary table. Run with `bench.py ENGINE --only join`.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import multiprocessing
import threading
import time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from sqlalchemy import create_engine, make_url, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from calling import PAYLOAD, concurrently
from frame import Row, Sample, Tally, Target, Workload

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable

    from alkstore_core.sql import SqlStore

SLICES = 2
SLICE_SECONDS = 0.5


@dataclass(frozen=True, kw_only=True)
class Case:
    """One row of the report. `callers` is per process."""

    name: str
    callers: int
    target: float = 0.8
    sync: bool = False
    processes: int = 1
    slow_commits: bool = False
    against_one_caller: bool = False


@dataclass(frozen=True)
class Database:
    """A SQLite file, or a Postgres URL and schema. Only that engine needs to be installed."""

    address: str
    schema: str = "main"

    @property
    def is_sqlite(self) -> bool:
        """Whether the address is a SQLite file."""
        return self.schema == "main"

    def store(self) -> SqlStore:
        """Return an unopened store."""
        if self.is_sqlite:
            from alkstore_sqlite import SqliteStore  # noqa: PLC0415

            return SqliteStore(self.address)
        from alkstore_postgres import PostgresOpts, PostgresStore  # noqa: PLC0415

        return PostgresStore(self.address, opts=PostgresOpts(schema=self.schema))

    def engine(self, case: Case) -> Any:
        """Return the application's SQLAlchemy engine."""
        create = create_engine if case.sync else create_async_engine
        if self.is_sqlite:
            from alkstore_sqlite import prepare_engine  # noqa: PLC0415

            url = f"sqlite+{'pysqlite' if case.sync else 'aiosqlite'}:///{self.address}"
            return prepare_engine(create(url, pool_size=case.callers))
        driver = "postgresql+psycopg" if case.sync else "postgresql+asyncpg"
        # Stands in for a network disk or a synchronous standby; needs a superuser.
        slow = {"server_settings": {"commit_delay": "5000", "commit_siblings": "0"}}
        return create(
            make_url(self.address).set(drivername=driver),
            pool_size=case.callers,
            connect_args=slow if case.slow_commits else {},
        )


def _in_threads(request: Callable[[], None], callers: int, tally: Tally) -> None:
    def repeat(_: int) -> int:
        done = 0
        while not done or time.perf_counter() < deadline:
            request()
            done += 1
        return done

    deadline = time.perf_counter() + tally.left
    with ThreadPoolExecutor(callers) as threads, tally.span():
        tally.add(sum(threads.map(repeat, range(callers))))


class _Application:
    """The requests of one process."""

    def __init__(self, case: Case, database: Database) -> None:
        self._case = case
        self._store = database.store()
        self._engine = database.engine(case)
        self._order = text(f"INSERT INTO {database.schema}.orders (body) VALUES ('tea')")
        self._note = text(f"INSERT INTO {database.schema}.notes (body) VALUES (:body)")

    async def measure(self, rounds: int, seconds: float, barrier: Any) -> list[tuple[float, float]]:
        """Return the joined rate and the reference rate of each round."""
        case, rates = self._case, []
        reference = (1, self._enqueue) if case.against_one_caller else (case.callers, self._insert)
        sides = [(case.callers, self._enqueue), reference]
        async with self._store:
            try:
                for _ in range(rounds + 1):
                    tallies = (Tally(), Tally())
                    for tally, (callers, write) in [*zip(tallies, sides, strict=True)] * SLICES:
                        await asyncio.to_thread(barrier.wait, 120)
                        tally.more(seconds)
                        if case.sync:
                            request = partial(self._sync_request, write)
                            await asyncio.to_thread(_in_threads, request, callers, tally)
                        else:
                            await concurrently([partial(self._request, write)] * callers, tally)
                    rates.append((tallies[0].rate, tallies[1].rate))
            finally:
                if (disposing := self._engine.dispose()) is not None:
                    await disposing
        return rates[1:]  # The first round opens connections and prepares statements.

    def _enqueue(self, session: Any) -> Any:
        return self._store.join(session).enqueue_tx("bench", PAYLOAD)

    def _insert(self, session: Any) -> Any:
        return session.execute(self._note, {"body": json.dumps(PAYLOAD)})

    async def _request(self, write: Callable[[Any], Any]) -> None:
        async with AsyncSession(self._engine) as session, session.begin():
            await session.execute(self._order)
            await write(session)

    def _sync_request(self, write: Callable[[Any], Any]) -> None:
        with Session(self._engine) as session, session.begin():
            session.execute(self._order)
            write(session)


def _measure(case: Case, database: Database, *arguments: Any) -> list[tuple[float, float]]:
    return asyncio.run(_Application(case, database).measure(*arguments))


async def _rounds(case: Case, scene: Any) -> AsyncIterator[Sample]:
    async with contextlib.AsyncExitStack() as stack:
        if hasattr(scene, "url"):
            database = Database(scene.url, await stack.enter_async_context(scene.schema()))
        else:
            database = Database(str(stack.enter_context(scene.file())))
        key = "INTEGER" if database.is_sqlite else "bigserial"
        async with database.store() as store, store.transaction() as tx:
            for table in ("orders", "notes"):
                await tx.connection.exec_driver_sql(
                    f"CREATE TABLE {database.schema}.{table} (id {key} PRIMARY KEY, body text)"
                )
        pool, barrier = None, threading.Barrier(1)
        if case.processes > 1:
            context = multiprocessing.get_context("spawn")
            barrier = stack.enter_context(context.Manager()).Barrier(case.processes)
            pool = stack.enter_context(ProcessPoolExecutor(case.processes, context))
        work = partial(
            _measure, case, database, scene.rounds, scene.seconds(SLICE_SECONDS), barrier
        )
        loop = asyncio.get_running_loop()
        results = await asyncio.gather(
            *(loop.run_in_executor(pool, work) for _ in range(case.processes))
        )
    for rates in zip(*results, strict=True):
        ours, reference = map(sum, zip(*rates, strict=True))
        yield Sample(row=case.name, ours=ours, reference=reference)


def _workloads(*special: Case) -> list[Workload]:
    common = [
        Case(name=f"join, {style}, {callers} at once", callers=callers, sync=style == "sync")
        for style in ("sync", "async")
        for callers in (1, 16)
    ]
    return [
        Workload(
            rows=(Row(name=case.name, unit="tx/s", target=Target(bound=case.target)),),
            rounds=partial(_rounds, case),
        )
        for case in (*common, *special)
    ]


SQLITE = _workloads(Case(name="join, 32 at once against 1", callers=32, against_one_caller=True))
POSTGRES = _workloads(
    Case(name="join, 5 ms commits, 32 in 1 process", callers=32, target=0.7, slow_commits=True),
    Case(
        name="join, 5 ms commits, 32 in 8 processes",
        callers=4,
        processes=8,
        target=0.7,
        slow_commits=True,
    ),
)
