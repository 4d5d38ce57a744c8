"""What a joined enqueue costs an application that uses SQLAlchemy sessions.

Each request inserts a row and then either enqueues a job or, as the reference, inserts the same
payload into an ordinary table.
"""

import asyncio
import json
import time
from collections.abc import AsyncIterator, Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from typing import Any

from sqlalchemy import create_engine, make_url, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from alkstore_core import open_store
from benchmarks.harness import PAYLOAD, QUEUE, Bench, Sample, rate, workload
from benchmarks.processes import Group, in_processes

ORDER = text("INSERT INTO orders (body) VALUES ('tea')")
NOTE = text("INSERT INTO notes (body) VALUES (:body)")


@dataclass(frozen=True)
class Case:
    """One row of the report. `callers` is per process."""

    name: str
    callers: int
    target: float = 0.8
    sync: bool = False
    processes: int = 1
    slow_commits: bool = False
    against_one_caller: bool = False


COMMON = [
    Case(f"{style}, {callers} at once", callers, sync=style == "sync")
    for style in ("sync", "async")
    for callers in (1, 16)
]
CASES = {
    "sqlite": [*COMMON, Case("32 at once against 1", 32, against_one_caller=True)],
    "postgres": [
        *COMMON,
        Case("5 ms commits, 32 in 1 process", 32, target=0.7, slow_commits=True),
        Case("5 ms commits, 32 in 8 processes", 4, target=0.7, slow_commits=True, processes=8),
    ],
}


def _engine(case: Case, url: str) -> Any:
    create: Any = create_engine if case.sync else create_async_engine
    if url.startswith("sqlite"):
        from alkstore_sqlite import prepare_engine  # noqa: PLC0415

        driver = "sqlite+pysqlite" if case.sync else "sqlite+aiosqlite"
        return prepare_engine(create(make_url(url).set(drivername=driver), pool_size=case.callers))
    driver = "postgresql+psycopg" if case.sync else "postgresql+asyncpg"
    # Stands in for a network disk or a synchronous standby; needs a superuser.
    slow = {"server_settings": {"commit_delay": "5000", "commit_siblings": "0"}}
    return create(
        make_url(url).set(drivername=driver),
        pool_size=case.callers,
        connect_args=slow if case.slow_commits else {},
    )


def _sync_rate(engine: Any, write: Callable[[Any], Any], seconds: float, callers: int) -> float:
    def repeat(_: int) -> int:
        done = 0
        while not done or time.perf_counter() - start < seconds:
            with Session(engine) as session, session.begin():
                session.execute(ORDER)
                write(session)
            done += 1
        return done

    start = time.perf_counter()
    with ThreadPoolExecutor(callers) as threads:
        return sum(threads.map(repeat, range(callers))) / (time.perf_counter() - start)


async def _application(case: Case, url: str, seconds: float, group: Group) -> list[float]:
    """Return the joined rate and the reference rate of one process."""
    store: Any = open_store(url)
    engine, rates = _engine(case, url), []

    def enqueue(session: Any) -> Any:
        return store.join(session).enqueue_tx(QUEUE, PAYLOAD)

    def insert(session: Any) -> Any:
        return session.execute(NOTE, {"body": json.dumps(PAYLOAD)})

    async def request(write: Callable[[Any], Any]) -> None:
        async with AsyncSession(engine) as session, session.begin():
            await session.execute(ORDER)
            await write(session)

    reference = (1, enqueue) if case.against_one_caller else (case.callers, insert)
    async with store:
        try:
            # The first pass opens connections and prepares statements.
            for callers, write in [(case.callers, enqueue), reference] * 2:
                await group.ready()
                if case.sync:
                    value = await asyncio.to_thread(_sync_rate, engine, write, seconds, callers)
                else:
                    value = await rate(partial(request, write), seconds, callers)
                rates.append(value)
        finally:
            if (disposing := engine.dispose()) is not None:
                await disposing
    return rates[2:]


@workload("join")
async def join(bench: Bench) -> AsyncIterator[Sample]:
    """Compare an enqueue in a SQLAlchemy session with an ordinary INSERT."""
    key = "INTEGER" if bench.engine == "sqlite" else "bigserial"
    for case in CASES[bench.engine]:
        with bench.database() as url:
            store: Any = open_store(url)
            async with store, store.transaction() as tx:
                for table in ("orders", "notes"):
                    await tx.connection.exec_driver_sql(
                        f"CREATE TABLE {table} (id {key} PRIMARY KEY, body text)"
                    )
            application = partial(_application, case, url, 0.7 * bench.scale)
            processes = min(case.processes, bench.count(50, 2))  # Fewer in a smoke test.
            results = await in_processes(*[application] * processes)
        value, reference = map(sum, zip(*results, strict=True))
        yield Sample(f"join, {case.name}", "tx/s", value, reference, at_least=case.target)
