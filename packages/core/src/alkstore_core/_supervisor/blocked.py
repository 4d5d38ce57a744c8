"""Kill a worker process whose event loop has stopped responding."""

from __future__ import annotations

import asyncio
import logging
import time
from typing import TYPE_CHECKING

from alkstore_core._supervisor.process import CHECK_S
from alkstore_core._supervisor.recovery import claimed_jobs
from alkstore_core.errors import DatabaseError
from alkstore_core.support.logs import event
from alkstore_core.support.platforms import DUMP_STACKS, KILL
from alkstore_core.support.spawning import start_task
from alkstore_core.tasks._stores.stores import call

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core._supervisor.process import Report, WorkerProcess
    from alkstore_core.store import Store

_log = logging.getLogger("alkstore_core.worker.supervisor")


async def kill_if_blocked(
    process: WorkerProcess,
    silence: float,
    stores: Sequence[Callable[[], Awaitable[Store]]],
    database_s: float,
) -> None:
    """Kill the process once it has sent no heartbeat for `silence` seconds and holds no claim.

    A job may block the event loop, or hold the GIL, for as long as its claim lasts and still
    succeed. After that, other workers run the job, so killing the process loses nothing. The same
    holds for a consumer and its lease.

    Args:
        process: The process to watch.
        silence: The seconds without a heartbeat after which the process counts as blocked.
        stores: For each database that the process serves, a function that opens it.
        database_s: How long to wait for the databases. If one fails or is late, its last answer
            stands. The process is not killed while none answers.

    """
    claimed_until = [0.0] * len(stores)
    while True:
        await asyncio.sleep(CHECK_S)
        if process.silent_s < max(silence, process.report.lease):
            continue
        checks = [start_task(_claimed_for(each, process.report)) for each in stores]
        try:
            await asyncio.wait(checks, timeout=database_s)
        finally:
            for check in checks:
                check.cancel()
        now, is_answered = time.monotonic(), False
        for index, check in enumerate(checks):
            if check.done() and (seconds := check.result()) is not None:
                claimed_until[index], is_answered = now + seconds, True
        if not is_answered or now < max(claimed_until):
            await asyncio.sleep(min(database_s, silence))
        elif process.silent_s >= silence:
            break
    _log.error(
        "the event loop of worker process %d has been blocked for %.0f s; killing the process",
        *(process.pid, process.silent_s),
        extra=event("process.blocked", pid=process.pid),
    )
    process.was_blocked = True
    process.send_signal(DUMP_STACKS)
    await asyncio.sleep(CHECK_S)
    process.send_signal(KILL)


async def _claimed_for(open_store: Callable[[], Awaitable[Store]], report: Report) -> int | None:
    """Return the seconds until a process holds no claim, or `None` if the database fails."""

    async def check(records: Records) -> int:
        now = await records.store.now()
        ends = [(job.claim_expires_at or now) + 1 async for job in claimed_jobs(records, report)]
        return max(ends, default=now) - now

    try:
        return await call(await open_store(), check)
    except DatabaseError:
        return None
