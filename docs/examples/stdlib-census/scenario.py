"""The steps of the demo: enqueue, start the workers, wait for the report and check it."""

import asyncio
import json
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import asdict
from pathlib import Path

from alkstore_core import open_store
from alkstore_core.fleet import Fleet
from audit import recount
from census import FILES_PER_JOB, app, start_census
from database import engine, metadata

PROCESSES = 3
TIMEOUT_S = 300


async def run(alkstore: Path, directories: list[Path], output: Path) -> tuple[bool, dict[str, str]]:
    """Run one census with its files in `output`.

    Return whether every check passed, and the refs of the jobs to look at, by description.
    """
    expected = [recount(directory) for directory in directories]
    totals = {key: sum(counts[key] for counts in expected) for key in expected[0]}
    report, unwanted = output / "report.json", output / "rolled-back.json"
    try:
        await app.open()  # creates alkstore's tables
        async with engine.begin() as tx:
            await tx.run_sync(metadata.create_all)
        async with engine.begin() as tx:
            jobs = await start_census(tx, directories, report)
        print(f"Committed a census of {directories[0].parent}: {len(jobs)} workflows.")
        async with engine.connect() as tx:
            rolled_back = await start_census(tx, directories, unwanted)
            await tx.rollback()
        print("Started a second census and rolled it back.")

        # At least one process gets this many jobs, however they are shared.
        crash_after = max(1, totals["files"] // FILES_PER_JOB // (2 * PROCESSES))
        results = []
        async with workers(alkstore, output, crash_after), asyncio.timeout(TIMEOUT_S):
            print(f"Started {PROCESSES} workers. One gets SIGKILL after {crash_after} jobs.\n")
            print(f"  {'package':<20}{'files':>7}{'lines':>10}{'functions':>11}", flush=True)
            for directory, job in zip(directories, jobs, strict=True):
                results.append(asdict(await job.result(TIMEOUT_S)))
                print_row(directory.name, results[-1])
            while not report.exists():  # noqa: ASYNC110 - another process writes it
                await asyncio.sleep(0.1)
        states = {(await job.status()).state for job in rolled_back}
        async with open_store(os.environ["ALKSTORE_URL"]) as store:
            refs = await killed_job(Fleet(store), output / "killed")
    finally:
        await app.close()
        await engine.dispose()

    reported = json.loads(report.read_text())
    print_row("total", reported)
    checks = {
        "A worker was killed between a job's commit and its acknowledgement": (
            (output / "killed").is_symlink()
        ),
        "That job ran again": (output / "repeated").exists(),
        "Every package matches an independent count": results == expected,
        "So does the report, which came through the stream and the outbox": reported == totals,
        "The rolled-back census left no job": states == {"unknown"} and not unwanted.exists(),
    }
    print()
    for claim, passed in checks.items():
        print("  ok    " if passed else "  FAILED", claim)
    return all(checks.values()), refs


async def killed_job(fleet: Fleet, marker: Path) -> dict[str, str]:
    """Return the refs of the job that `crash.py` has recorded and of its workflow."""
    with suppress(FileNotFoundError):
        ref = (await asyncio.to_thread(marker.readlink)).name
        if (flow := await fleet.workflow(ref)) and flow.parent:
            return {"The job that was killed": ref, "Its workflow's timeline": flow.parent}
    return {}


def print_row(name: str, counts: dict[str, int]) -> None:
    """Print one line of the table."""
    print("  {:<20}{files:>7,}{lines:>10,}{functions:>11,}".format(name, **counts), flush=True)


@asynccontextmanager
async def workers(alkstore: Path, output: Path, crash_after: int) -> AsyncIterator[None]:
    """Run `alkstore worker` during the block. If the block fails, print the workers' log."""
    log = output / "worker.log"
    environment = {
        "PYTHONPATH": str(Path(__file__).parent),
        "CRASH_AFTER": str(crash_after),
        "CRASH_DIRECTORY": str(output),
    }
    with log.open("w") as file:
        supervisor = await asyncio.create_subprocess_exec(
            *(alkstore, "worker", "census:app", "--processes", str(PROCESSES)),
            env=os.environ | environment,
            stdout=file,
            stderr=file,
        )
    try:
        yield
    except Exception:
        print(log.read_text())
        raise
    finally:
        with suppress(ProcessLookupError):
            supervisor.terminate()  # a graceful shutdown
        await supervisor.wait()
