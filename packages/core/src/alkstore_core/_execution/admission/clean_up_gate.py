"""Delay a claimed clean-up while the work that it undoes may still be running.

A job that has taken its unique key from a cancelled job waits for that job in the same way.

The worker that delays a clean-up polls that work, and makes the job ready once it has stopped. The
delay itself is short, so that another worker takes over if this one stops.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from itertools import chain
from typing import TYPE_CHECKING, Final

from attrs import define

from alkstore_core._state.flows.unstopped import find_unstopped
from alkstore_core._state.waits import end_waits, locate_waits
from alkstore_core._store.job_records.clean_ups import replacement, undone_by
from alkstore_core._store.records import PAGE
from alkstore_core.errors import DatabaseError
from alkstore_core.spi import NewWait, RecordWrite, Settlement
from alkstore_core.support.logs import job_event
from alkstore_core.support.stored_names import WAITING_CLEAN_UP_PREFIX

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from alkstore_core._state.flows.unstopped import Unstopped
    from alkstore_core._store.records import Records
    from alkstore_core._worker.state import Run

DELAY_S: Final = 15
"""The longest delay, after which any worker claims the clean-up and checks again."""
SHORT_DELAY_S: Final = 2
"""The delay for work that has no claim or lease, and only needs a worker to cancel it."""
FIRST_POLL_S: Final = 0.02
LAST_POLL_S: Final = 1.0
"""The pause between polls grows from `FIRST_POLL_S` to this many real seconds."""
LONG_S: Final = 60
"""After this many seconds, a worker warns of a delayed clean-up, and a burst stops waiting."""

_log = logging.getLogger("alkstore_core.worker.tasks")


@define
class _Waiting:
    undone: list[str]
    since: float
    """The event loop's time when this worker first delayed the clean-up."""
    is_logged: bool = False


class CleanUpGate:
    """The clean-ups that one worker has delayed."""

    def __init__(self, records: Records) -> None:
        self._records = records
        self._waiting: dict[str, _Waiting] = {}
        self._added = asyncio.Event()
        self._pause = FIRST_POLL_S

    def expects_job(self) -> bool:
        """Return whether a clean-up has been delayed so recently that it may soon be ready."""
        now = asyncio.get_running_loop().time()
        return any(now - each.since < LONG_S for each in self._waiting.values())

    async def too_early(self, runs: Sequence[Run]) -> dict[Run, Settlement]:
        """Return a settlement that delays or replaces each clean-up which may not start yet."""
        search = await find_unstopped(self._records, (r for e in runs for r in undone_by(e.job)))
        delayed = {}
        for run in runs:
            work = search.first_of(undone_by(run.job))
            if copy := replacement(run.job, must_wait=work is not None):
                delayed[run] = Settlement(copy.queue, run.handle.claim, "ack", jobs=(copy,))
            elif work:
                delayed[run] = self._delay(run, undone_by(run.job), work)
            else:
                self._waiting.pop(run.ref, None)
        return delayed

    async def delay_for(self, cancelled: Mapping[Run, list[str]]) -> dict[Run, Settlement]:
        """Return a settlement that delays each job whose cancelled jobs have yet to stop."""
        search = await find_unstopped(self._records, chain.from_iterable(cancelled.values()))
        delayed = {}
        for run, refs in cancelled.items():
            if work := search.first_of(refs):
                delayed[run] = self._delay(run, refs, work)
            else:
                self._waiting.pop(run.ref, None)
        return delayed

    async def run(self) -> None:
        """Make the delayed clean-ups ready as their jobs' work stops, until cancelled."""
        while await self._added.wait():
            await asyncio.sleep(self._pause)
            self._pause = min(1.5 * self._pause, LAST_POLL_S)
            with contextlib.suppress(DatabaseError):  # The delay runs out in any case.
                await self._poll()
            if not self._waiting:
                self._added.clear()

    def _delay(self, run: Run, undone: list[str], work: Unstopped) -> Settlement:
        job, ref = run.job, run.ref
        if ref not in self._waiting:
            # `drain` on a blocking connection has no event loop, and does not poll.
            loop = asyncio._get_running_loop()  # noqa: SLF001 - documented, and does not raise.
            self._waiting[ref] = _Waiting(undone, loop.time() if loop else 0)
            self._pause = FIRST_POLL_S
            self._added.set()
        self._waiting[ref].undone = undone
        if (job.claimed_at or 0) - job.created_at >= LONG_S and not self._waiting[ref].is_logged:
            self._waiting[ref].is_logged = True
            _log.warning(
                "%s: job %d still waits for %s; if that hangs, restart its worker",
                *(run.route.executor.label, job.id, work.text),
                extra=job_event("workflow.clean_up_waits", job),
            )
        delay = min(work.seconds, DELAY_S) if work.seconds and work.seconds > 0 else SHORT_DELAY_S
        # With the shortest TTL, the record is pruned soon after its job is gone.
        listed = RecordWrite(WAITING_CLEAN_UP_PREFIX + ref, "null", ref, 1, ref)
        wait = NewWait("cancelled_work", job.created_at)
        return Settlement(
            job.queue, run.handle.claim, "release", delay, records=(listed,), wait=wait
        )

    async def _poll(self) -> None:
        records, waiting = self._records, dict(self._waiting)
        search = await find_unstopped(records, (r for e in waiting.values() for r in e.undone))
        await records.discard(search.obsolete, 4 * PAGE)
        located, now, ready = await locate_waits(records, waiting), await records.store.now(), []
        for ref, each in waiting.items():
            found = located.get(ref)
            if found and found.job.standing(now) in {"ready", "processing"}:
                continue  # Its delay has run out, or is not committed yet.
            if not (found and (wait := found.wait(now)) and wait.reason == "cancelled_work"):
                self._waiting.pop(ref, None)
            elif search.first_of(each.undone) is None:
                ready.append((found.job, wait))
        await end_waits(records, ready)
