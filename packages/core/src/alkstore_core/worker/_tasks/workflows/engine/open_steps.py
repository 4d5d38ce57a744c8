"""Keep track of the steps whose writes the job commits only after they have returned.

Such a step's value is saved at once, to keep its place among the checkpoints, with an `uncommitted`
flag that is removed after the commit. The job fails if a run ends before the commit, or finds a
flag that a crash left behind. The value is then deleted, so that a redrive repeats the step.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from alkstore_core._attempts.deliberate import imposed_failure

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from alkstore_core._attempts.exceptions import Fail
    from alkstore_core.spi import RecordWrite, Settlement, StoredRecord
    from alkstore_core.worker._tasks.late_commits import LateCommit

_FLAG: Final = ', "uncommitted": true}'


class OpenSteps:
    """The step values of one job that are flagged as `uncommitted`."""

    def __init__(self) -> None:
        self._own: dict[str, tuple[RecordWrite, list[LateCommit]]] = {}
        self._found: list[StoredRecord] = []

    def __bool__(self) -> bool:
        return bool(self._own or self._found)

    def add(self, write: RecordWrite, commits: list[LateCommit]) -> RecordWrite:
        """Return the record to store for a step until its transactions have committed."""
        self._own[write.key] = write, commits
        return write._replace(value=write.value[:-1] + _FLAG)

    def find(self, records: Iterable[StoredRecord]) -> None:
        """Note the values that an earlier run has left flagged."""
        self._found = [each for each in records if each.value.endswith(_FLAG)]

    def take_committed(
        self, saved: Mapping[str, StoredRecord | RecordWrite], *, is_over: bool
    ) -> list[RecordWrite]:
        """Return unflagged records for the steps in `saved` whose writes have been committed."""
        writes = []
        for key, (write, commits) in list(self._own.items()):
            if key in saved and all(c.is_committed or (is_over and c.stays_open) for c in commits):
                self._own.pop(key, None)
                if saved[key].version == write.version:  # Otherwise another delivery saved it.
                    writes.append(write)
        return writes

    def failure(self, *, may_commit: bool) -> Fail | None:
        """Return an error if a step's writes are lost. `may_commit` allows open transactions."""
        for stored in self._found:
            return _failure(stored, "its run was interrupted, so check whether that has committed")
        for write, commits in list(self._own.values()):
            if not all(
                (c.is_open if may_commit else c.stays_open) or c.is_committed for c in commits
            ):
                return _failure(write, "the job has not committed that before it waited or ended")
        return None

    def without_values(self, settlement: Settlement) -> Settlement:
        """Make the settlement that ends a job delete the values that are still flagged."""
        flagged = {each.key: each.version for each in self._found}
        flagged |= {key: write.version for key, (write, _) in self._own.items()}
        # Also drop the records of a wait that followed the step but never began, because they would
        # keep a redrive from repeating the step.
        dropped = (*flagged, ".until", ".waited")
        return settlement._replace(
            records=[each for each in settlement.records if not each.key.endswith(dropped)],
            deletions=(*settlement.deletions, *flagged.items()),
        )


def _failure(value: StoredRecord | RecordWrite, problem: str) -> Fail:
    return imposed_failure(
        f"step {json.loads(value.value)['name']!r}: it returned with a transaction still open, and "
        f"{problem}; a redrive repeats the step; commit in the step, or use "
        "job.transaction with its name"
    )
