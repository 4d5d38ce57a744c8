"""The stored state of a held job: a workflow that waits until its code or its data is corrected.

The job waits for the reason `held`, without a time limit. Its `last_error` starts with `PREFIX`.

| Key | Value |
|---|---|
| `step/REF/wait` | has the field `held`: the `reason`, and whether a deploy retries the job |
| `held/REF` | the job's stored queue; it lists the job, and may outlast the hold |
| `step/REF/changes` | for each checkpoint, the mismatch that `job.changed` has excused |
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._state.flows import layout
from alkstore_core._store.records import ref_of
from alkstore_core.spi import RecordWrite

if TYPE_CHECKING:
    from alkstore_core.spi import Settlement
    from alkstore_core.values import Job

HELD: Final = "held/"
PREFIX: Final = "held: "


class Hold(NamedTuple):
    """Why a job is held."""

    reason: str
    ends_with_deploy: bool
    """False if another run may repeat an effect, so that only an operator may start it."""


def changes_key(ref: str) -> str:
    """Return the key of the record of the mismatches that `job.changed` has excused."""
    return f"{layout.steps(ref)}changes"


def with_hold(settlement: Settlement, job: Job) -> Settlement:
    """List a job as held."""
    ref = ref_of(job)
    # With the shortest TTL, the record is pruned soon after its job is gone.
    listed = RecordWrite(HELD + ref, json.dumps(job.queue), ref, 1, ref)
    return settlement._replace(records=(*settlement.records, listed))


def without_hold(settlement: Settlement, job: Job) -> Settlement:
    """Note that a job which was held has got further."""
    ref, error = ref_of(job), job.last_error or ""
    if settlement.action == "release" and settlement.error is None and error.startswith(PREFIX):
        # An engine can replace a job's last error, but cannot remove it.
        settlement = settlement._replace(error=f"no longer {error}")
    return settlement._replace(deletions=(*settlement.deletions, (HELD + ref, ref)))
