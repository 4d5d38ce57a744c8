"""An application that counts the files, lines and functions of Python packages.

Run its workers with `alkstore worker census:app --processes 3`.
"""

import asyncio
import json
import logging
import re
import uuid
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import asdict, dataclass
from datetime import timedelta
from pathlib import Path

from sqlalchemy import Table, Update, insert, select, update
from sqlalchemy.ext.asyncio import AsyncConnection

from alkstore_core import App, Store, StreamEvent, TaskRef, current_job
from alkstore_core.sql import SqlTxHandle
from crash import kill_one_worker
from database import censuses, engine, packages

FILES_PER_JOB = 10
FUNCTION = re.compile(rb"^[ \t]*(?:async )?def ", re.MULTILINE)

log = logging.getLogger(__name__)


@dataclass
class Counts:
    """The size of some files, a package or a whole census."""

    files: int
    lines: int
    functions: int


@dataclass
class Report:
    """The message that is sent when a census is complete."""

    path: str
    totals: Counts


@asynccontextmanager
async def lifespan(_: Store) -> AsyncIterator[None]:
    """Close the application's connections when a worker process stops."""
    try:
        yield
    finally:
        await engine.dispose()


# Uses ALKSTORE_URL.
app = App(concurrency=4, lifespan=lifespan, keep_finished=timedelta(days=7), keep_logs=True)


# 1. Rows and jobs commit together.


async def start_census(
    tx: AsyncConnection, directories: list[Path], report: Path
) -> list[TaskRef[Counts]]:
    """Add a census to the caller's transaction, and return a job for each package."""
    census = uuid.uuid4().hex
    await tx.execute(
        insert(censuses).values(id=census, report_path=str(report), packages_left=len(directories))
    )
    await tx.execute(insert(packages), [{"census": census, "name": d.name} for d in directories])
    calls = [count_package.bind(census, directory) for directory in directories]
    return await app.enqueue_many(calls, tx=tx)


# 2. A workflow fans out. While it waits, it occupies no worker.


@app.workflow(keep_result=86_400, max_attempts=10, backoff=1)
async def count_package(census: str, directory: Path) -> Counts:
    """Count a package's files in parallel jobs, then publish its totals."""
    job = current_job()
    paths = await job.step("list", list_sources, directory)
    batches = [paths[n : n + FILES_PER_JOB] for n in range(0, len(paths), FILES_PER_JOB)]
    await job.gather("count", [count_files.bind(census, directory.name, b) for b in batches])
    return await job.transaction("publish", engine.begin, publish_totals, census, directory.name)


async def list_sources(directory: Path) -> list[Path]:
    """List a package's files. The step saves the list, so every later run sees the same one."""
    return await asyncio.to_thread(lambda: sorted(directory.rglob("*.py")))


async def publish_totals(tx: AsyncConnection, census: str, name: str) -> Counts:
    """Publish the totals of a package, in a transaction that commits exactly once."""
    query = select(packages.c["files", "lines", "functions"]).filter_by(census=census, name=name)
    totals = Counts(*(await tx.execute(query)).one())
    await app.async_store.publish("counted", totals, key=census, tx=tx)
    return totals


# 3. A job can run twice, but `once` lets its change commit only once.


@app.task(max_attempts=10, backoff=1, around=[kill_one_worker])  # drop `around` in your copy
async def count_files(census: str, package: str, paths: list[Path]) -> None:
    """Add some files to the totals of their package."""
    log.info("Reading %d files of %s", len(paths), package)
    sources = await asyncio.to_thread(lambda: [path.read_bytes() for path in paths])
    counts = Counts(
        files=len(sources),
        lines=sum(source.count(b"\n") for source in sources),
        functions=sum(len(FUNCTION.findall(source)) for source in sources),
    )
    async with engine.begin() as tx:
        if is_first := await current_job().once(tx, "add"):
            await tx.execute(add(packages, counts).filter_by(census=census, name=package))
    if is_first:
        log.info("Added %d lines to the totals", counts.lines)
    else:
        log.info("An earlier attempt has already added these files")


def add(table: Table, counts: Counts) -> Update:
    """Build an UPDATE that adds to a row's totals. Running it twice would count twice."""
    return update(table).values({key: table.c[key] + n for key, n in asdict(counts).items()})


# 4. A stream consumer's changes commit together with its offset.


@app.consumer("counted", "totals", lease=5)  # a short lease, for a quick takeover after a crash
async def add_package(counts: Counts, event: StreamEvent, tx: SqlTxHandle) -> None:
    """Add a package to the totals of its census, and send the report after the last one."""
    result = await tx.connection.execute(
        add(censuses, counts)
        .values(packages_left=censuses.c.packages_left - 1)
        .filter_by(id=event.key)
        .returning(censuses)
    )
    row = result.one()
    if row.packages_left == 0:
        totals = Counts(row.files, row.lines, row.functions)
        await tx.outbox_enqueue_tx("reports", Report(row.report_path, totals))


# 5. The outbox delivers after the commit, at least once.


@app.outbox("reports")
def deliver(report: Report) -> None:
    """Write the report, in place of a mail or a webhook. A second delivery changes nothing."""
    draft = Path(f"{report.path}.{uuid.uuid4().hex}")
    draft.write_text(json.dumps(asdict(report.totals)))
    draft.replace(report.path)
