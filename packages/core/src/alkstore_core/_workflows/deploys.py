"""Run a suspended workflow once more when the code that suspended it is no longer deployed.

The new code may have removed, renamed or skipped the job's wait. If it has not, the job reaches the
wait again. Each wait is listed under its queue and the version of its code, and each worker's entry
lists the versions that it runs. A job is resumed only when no worker runs its version, so an older
worker never skips a wait that newer, live code has added. A deploy reads no unchanged workflows.

The cause of a hold can lie outside that code. So a held job is also listed under the version
`PROCESS@TIME`, and is resumed once the process that held it has gone and that time has passed.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import math
from typing import TYPE_CHECKING, Final

from alkstore_core._state import keys
from alkstore_core._state.task_names import LEFT_CHANNEL
from alkstore_core._state.waits import PLACEHOLDERS, locate_waits
from alkstore_core._store.job_records import layout
from alkstore_core._store.process.timers import Retrier
from alkstore_core._store.records import PAGE
from alkstore_core._workflows.deploy_checks import begin_checks
from alkstore_core._workflows.listings import list_unversioned_waits, version_in
from alkstore_core._workflows.versions import (
    PROCESS_PREFIX,
    process_version,
    version_of,
)
from alkstore_core.errors import Closed, NotSupported
from alkstore_core.spi import Fired
from alkstore_core.support.logs import event
from alkstore_core.support.names import split_task_queue
from alkstore_core.support.outages import OutageLog
from alkstore_core.support.stored_names import CODE_PREFIX, HOLDER_PREFIX, WORKER_PREFIX

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core.spi import StoredRecord


BATCH: Final = 100
"""The most jobs of one queue and version that are ready at once, ahead of newly enqueued jobs."""
PAUSE_S: Final = 0.5
POLL_S: Final = 2.0
"""Seconds between checks while another version has both suspended jobs and workers."""
GRACE_S: Final = 4.0
"""Seconds for which a version must have had no worker. A worker's entry may be written late."""
RECHECK_S: Final = 600.0
"""Seconds between searches for other versions, if no worker has announced that it left."""
ROLLING_RECHECK_S: Final = 30.0
"""Replaces `RECHECK_S` while other code also serves these tasks, as its worker may be killed."""
HOLD_PAUSES_S: Final = (0, 60, 120, 300, 600, 1800, 3600)
"""The minimum seconds from a hold to its retry, indexed by the number of failed retries."""


_log = logging.getLogger("alkstore_core.worker.tasks")


def holder_version(retries: int, now: int) -> str:
    """Return the version under which this process lists a job that it holds."""
    pause = HOLD_PAUSES_S[min(retries, len(HOLD_PAUSES_S) - 1)]
    # Round up to a minute, because a search reads one record of each version.
    due = math.ceil((now + pause) / 60) * 60 if pause else 0
    return f"{process_version()}@{due}"


class Deploys:
    """Finds and resumes the jobs that other versions of the code have suspended.

    `tasks` returns the task of each stored queue name (`TASK` or `TASK@QUEUE`) that is served.
    """

    def __init__(self, records: Records, tasks: Callable[[], Mapping[str, Definition]]) -> None:
        self._records = records
        self._tasks = tasks
        self._others: dict[str, str] = {}
        """The version of each index prefix that lists jobs of other code than this worker's."""
        self._holders: dict[str, str] = {}
        """For each other version, the key of the entry of a worker that runs it."""
        self._absent_since: dict[str, float] = {}
        self._retry_at = math.inf
        """The event loop's time at which the next held job may be retried."""

    async def run(self) -> None:
        """Resume the jobs in the background, a batch at a time, until cancelled."""
        text = "cannot check for workflows of other code versions now, retrying: %s"
        report = OutageLog(self._records.runtime.outages, _log, event("tasks.refused"), text)
        retrier = Retrier(report, fatal=(NotSupported, Closed))
        fired: Fired | None = None
        with contextlib.suppress(NotSupported, Closed):
            while fired is not Fired.CLOSED:
                self._absent_since.clear()
                async with retrier, self._records.listen(LEFT_CHANNEL) as wakes:
                    fired, search_at = None, 0.0
                    while fired is not Fired.CLOSED:
                        if is_due := _time() >= search_at:
                            # Check this before searching, so that a search follows the exit of the
                            # last other worker. At start-up, that worker's entry may not exist yet.
                            is_rolling = not search_at or await self._is_rolling()
                            search_at = _time() + (ROLLING_RECHECK_S if is_rolling else RECHECK_S)
                        if is_due or fired or _time() >= self._retry_at:
                            await self._search()
                            retrier.recovered()
                        fired, pause = None, await self._resume_batches()
                        pause = min(pause, search_at - _time(), self._retry_at - _time())
                        with contextlib.suppress(TimeoutError):
                            async with asyncio.timeout(pause):
                                fired = await wakes.wait()

    async def resume_all(self, *, alone: bool = False) -> None:
        """Resume the jobs at once. If `alone`, assume that no other version has a worker."""
        await self._search()
        gone = self._versions() if alone else await self._abandoned(0)
        for prefix in [each for each, version in self._others.items() if version in gone]:
            after = ""
            while page := await self._records.reader().scan_records(prefix, after, PAGE):
                await self._resume(page)
                after = page[-1].key

    async def _resume_batches(self) -> float:
        """Resume one batch of each queue and abandoned version. Return the seconds to pause."""
        gone, pause = await self._abandoned(GRACE_S), POLL_S
        for prefix in [each for each, version in self._others.items() if version in gone]:
            page = await self._records.reader().scan_records(prefix, "", BATCH)
            if not page:
                del self._others[prefix]
            elif await self._resume(page):
                pause = PAUSE_S
        if not (versions := self._versions()):
            return RECHECK_S
        # A deploy ends soon, but a process that has held a job can live for weeks, so poll less.
        is_steady = all(v.startswith(PROCESS_PREFIX) and v in self._holders for v in versions)
        return ROLLING_RECHECK_S if is_steady else pause

    def _versions(self) -> set[str]:
        return set(self._others.values())

    def _versions_in(self, entry: StoredRecord) -> set[str]:
        """Return the versions in a worker's entry, if it serves any of these tasks."""
        worker = json.loads(entry.value)
        names = {*worker.get("tasks", ()), *(row[0] for row in worker["queues"])}
        ours = {name for queue, task in self._tasks().items() for name in (queue, task.name)}
        shared = {split_task_queue(name)[0] for name in names} & ours or names & ours
        return set(worker.get("versions", ())) if shared else set()

    async def _is_rolling(self) -> bool:
        """Return whether a worker of other code serves any of these tasks."""
        ours = {version_of(task.function) for task in self._tasks().values()}
        async with contextlib.aclosing(self._records.scan(WORKER_PREFIX)) as entries:
            async for entry in entries:
                theirs = {v for v in self._versions_in(entry) if not v.startswith(PROCESS_PREFIX)}
                if theirs - ours and ours - theirs:
                    return True
        return False

    async def _search(self) -> None:
        """Find the other versions that have suspended jobs, reading one record of each."""
        records, after = self._records, ""
        await list_unversioned_waits(records)
        ours = {}
        for queue, task in self._tasks().items():
            ours[CODE_PREFIX + keys.digest(queue)] = version_of(task.function)
            ours[HOLDER_PREFIX + keys.digest(queue)] = process_version()
        self._others, self._holders, self._retry_at = {}, {}, math.inf
        while page := await records.reader().scan_records(CODE_PREFIX, after, 1):
            index, listed, _ = page[0].key.rsplit("/", 2)
            prefix, (version, _, due) = f"{index}/{listed}/", listed.partition("@")
            if index in ours and version != ours[index]:
                if due and (pause := int(due) - page[0].read_at) > 0:
                    self._retry_at = min(self._retry_at, _time() + pause)
                else:
                    self._others[prefix] = version
            after = prefix + "~"

    async def _abandoned(self, grace: float) -> set[str]:
        """Return the other versions that no worker has run for `grace` seconds."""
        versions, reader = self._versions(), self._records.reader()
        known = list({self._holders[each] for each in versions & self._holders.keys()})
        alive = {each.record.key for each in await reader.get_previews(known, 1)} if known else ()
        self._holders = {version: key for version, key in self._holders.items() if key in alive}
        if versions - self._holders.keys():
            async for entry in self._records.scan(WORKER_PREFIX):
                self._holders |= dict.fromkeys(self._versions_in(entry), entry.key)
        now, absent = _time(), versions - self._holders.keys()
        self._absent_since = {each: self._absent_since.get(each, now) for each in absent}
        return {each for each, since in self._absent_since.items() if now - since >= grace}

    async def _resume(self, page: list[StoredRecord]) -> bool:
        """Resume the listed jobs, and delete outdated entries. Return whether anything changed.

        A job stays listed until it is claimed, so all workers together keep only one batch ready.
        """
        records, now, version = self._records, page[0].read_at, page[0].key.split("/")[2]
        found = await locate_waits(records, [each.owner or "" for each in page])
        waiting = {}
        async for listed in records.get_many([layout.wait(ref) for ref in found]):
            each = found[listed.owner or ""]
            wait = each.wait(now, listed)
            is_current = version in {version_in(listed), json.loads(listed.value).get("holder")}
            if wait and wait.reason not in PLACEHOLDERS and is_current:
                waiting[listed.owner] = each.job, wait, listed
        begun = await begin_checks(records, list(waiting.values())) if waiting else 0
        kept = {*waiting, *(ref for ref, (job, _) in found.items() if job.standing(now) == "ready")}
        if done := [(each.key, each.version) for each in page if each.owner not in kept]:
            await (await records.writer()).discard_records(done)
        return bool(done or begun)


def _time() -> float:
    return asyncio.get_running_loop().time()
