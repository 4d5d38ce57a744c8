"""Collect what one run of a workflow waits for, and store it when the job is suspended."""

from __future__ import annotations

import logging
import math
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._state.flows.holds import Hold, with_hold
from alkstore_core._state.flows.notices import with_failed_branches
from alkstore_core._state.waits import identity, workflow_reason
from alkstore_core._store.job_records import layout
from alkstore_core._store.job_records.history import short_error
from alkstore_core._store.records import Records, record
from alkstore_core._workflows.deploys import holder_version
from alkstore_core._workflows.listings import listing
from alkstore_core._workflows.versions import version_of
from alkstore_core.spi import NewWait
from alkstore_core.support.logs import job_event
from alkstore_core.support.stored_names import HOLDER_PREFIX

if TYPE_CHECKING:
    from collections.abc import Mapping

    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import Settlement, StoredRecord

ERRORS: Final = 20
"""How many failed branches are stored with their error. The others have only their name."""

_log = logging.getLogger("alkstore_core.worker.tasks")


class Waits:
    """The checkpoints at which the branches of one run are waiting."""

    def __init__(self) -> None:
        self.checkpoints: list[list[str]] = []
        self.failures: dict[str, str] = {}
        """The error of each branch whose `map` or `parallel` still waits for other branches."""
        self.hold: Hold | None = None
        """Why the job is held, instead of waiting at these checkpoints."""
        self.rejected: dict[str, str] = {}
        """The name of each signal that the hold rejects, by its wait. Resending ends the hold."""
        self.discardable: tuple[str, str, StoredRecord] | None = None
        """The message or signal that holds the job until discarded, after its kind and name."""
        self.closes: tuple[str, str, float] | None = None
        """The topic, name and deadline of a `receive` outside branches that closes its topic."""
        self.turn: int | None = None
        """If branches are waiting, the number of the last turn that their fork has used."""
        self._signals: list[str] = []
        self._topics: list[str] = []
        self._children: dict[str, int] = {}
        self._due = math.inf

    def add(
        self, kind: str, name: str, due: float, signal: str | None, children: tuple[str, int] | None
    ) -> None:
        """Add a wait for a signal, children, or the time `due` by `Store.mark`."""
        self.checkpoints.append([kind, name])
        if signal is not None:
            (self._topics if kind == "receive" else self._signals).append(signal)
        self._children.update([children] if children else [])
        self._due = min(self._due, due)

    def end_by(self, due: float) -> None:
        """Make the job run again no later than the time `due` by `Store.mark`."""
        self._due = min(self._due, due)

    def suspend(
        self,
        context: JobContext,
        task: Definition,
        run: Run,
        before: Mapping[str, Any],
        settlement: Settlement,
    ) -> Settlement:
        """Return `settlement` with the job's delay and a record of what it is waiting for.

        `before` is the same record from the job's previous suspension.
        """
        if (hold := self.hold) is not None:
            self.checkpoints = [["wait_for", name] for name in self.rejected]
            self._signals, self._children, self._due = list(self.rejected.values()), {}, math.inf
        left = min(self._due - context.store.mark(), layout.FOREVER_S)
        delay = max(math.ceil(round(left, 6)), 0)
        claimed_at, version = context.job.claimed_at or 0, version_of(task.function)
        wait: dict[str, Any] = {
            **identity(context.job, stored=Records(context.store).runtime.engine.stores_waits),
            "since": claimed_at,
            "until": claimed_at + delay,
            "for": self.checkpoints,
            "signals": self._signals,
            "children": self._children,
            "version": version,
        }
        if hold is None and self.turn is not None:
            wait["turn"] = self.turn
        if hold is None and self._topics:
            wait["topics"] = self._topics
            wait |= {"closes": self.closes} if self.closes else {}
        elif hold is not None and self.discardable:
            kind, name, message = self.discardable
            wait |= {"for": [[kind, name]], "message": [message.key, message.version]}
        records = [listing(context.job.queue, version, context.ref)]
        if hold is not None and hold.ends_with_deploy:
            retries = before.get("retries", -1) + 1 if before.get("version") == version else 0
            wait |= {"retries": retries, "holder": holder_version(retries, claimed_at)}
            records.append(listing(context.job.queue, wait["holder"], context.ref, HOLDER_PREFIX))
        if hold is not None:
            # A deploy resumes only the jobs whose wait has the version under which they are listed.
            wait |= {"held": hold._asdict(), "version": version if hold.ends_with_deploy else None}
            settlement = with_hold(settlement, context.job)
            _report_hold(run, hold, before)
        known = before.get("failures", {})
        if self.failures or known:
            wait["failures"] = failures = self._report_failures(run, known)
            settlement = with_failed_branches(settlement, context.ref, failures)
        records.append(record(layout.wait(context.ref), wait, task.status_ttl, context.ref))
        if self._signals or self._children or self._topics or self.discardable:
            records.append(layout.watch(layout.JOB + context.ref))
        why = NewWait(workflow_reason(wait)) if delay else None
        return settlement._replace(delay=delay, wait=why, records=(*settlement.records, *records))

    def _report_failures(self, run: Run, known: dict[str, str]) -> dict[str, str | None]:
        """Log the failures that are not yet `known`, and return all failures in stored form."""
        stored: dict[str, str | None] = {}
        for name, error in self.failures.items():
            stored[name] = short_error(error) if len(stored) < ERRORS else None
            if name not in known:
                _log.warning(
                    "%s: job %d: branch %r has failed, and the job waits for the others: %s",
                    *(run.route.executor.label, run.job.id, name, error),
                    extra=job_event("branch.failed", run.job, branch=name, error=error),
                )
        return stored


def _report_hold(run: Run, hold: Hold, before: Mapping[str, Any]) -> None:
    """Log a hold, unless the job was already held for the same reason."""
    if before.get("held") != hold._asdict():
        extra = job_event("workflow.held", run.job, reason=hold.reason)
        label = run.route.executor.label
        _log.error("%s: job %d is held: %s", label, run.job.id, hold.reason, extra=extra)
