"""Keep the claims of a worker process whose event loop is blocked, and kill it if it hangs."""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING, Final

from alkstore_core._app.supervisor.process import CHECK_S
from alkstore_core._app.supervisor.renewals import HUNG_S, Renewer
from alkstore_core.support.logs import event
from alkstore_core.support.platforms import DUMP_STACKS, KILL

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping, Sequence

    from alkstore_core._app.supervisor.process import WorkerProcess
    from alkstore_core._store.store import Store

SILENCE_S: Final = 60.0
"""A process may always block for this long, and take this long to start."""

_log = logging.getLogger("alkstore_core.worker.supervisor")


async def watch(
    process: WorkerProcess, stores: Mapping[str | None, Callable[[], Awaitable[Store]]]
) -> None:
    """Renew for a process while it is silent, and kill it once it has outlasted its jobs' limits.

    `stores` has a function that opens each database, by shard. The process is not killed while none
    of them answers. For one that has stopped answering, its last answer stands.
    """
    renewers = [Renewer(process, shard, open_store) for shard, open_store in stores.items()]
    async with asyncio.TaskGroup() as group:
        for renewer in renewers:
            group.create_task(renewer.run())
        await _kill_if_hung(process, renewers)


async def _kill_if_hung(process: WorkerProcess, renewers: Sequence[Renewer]) -> None:
    while True:
        if has_asked := _is_overdue(process, renewers):
            process.ask_about_debugger()
        await asyncio.sleep(CHECK_S)
        if has_asked and _is_overdue(process, renewers) and not process.report.debugged:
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


def _is_overdue(process: WorkerProcess, renewers: Sequence[Renewer]) -> bool:
    if process.is_stopping or not any(renewer.is_answered for renewer in renewers):
        return False
    consumers = (max(each.timeout or HUNG_S, each.seconds) for each in process.report.leases)
    return process.silent_s >= max(SILENCE_S, *consumers, *(each.limit for each in renewers))
