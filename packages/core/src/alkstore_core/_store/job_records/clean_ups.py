"""The records of a workflow's clean-ups, and of the work that those must wait for.

A clean-up is enqueued in the transaction that deletes its cancelled job. That job's work can go on
for longer, in its children and in threads. Each such piece has a *busy record* under the job, and
workers do not start the clean-up while one is left; see `_state/flows/unstopped.py`.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from attrs import asdict

from alkstore_core._store.job_records.ids import digest, inbox_of, new_id, parent_of, ref_of
from alkstore_core.headers import is_ref
from alkstore_core.jobspec import JobSpec
from alkstore_core.spi import FollowUp, RecordWrite
from alkstore_core.support.stored_names import (
    BUSY_PREFIX,
    NAMED_ON_CANCEL_PART,
    ON_CANCEL_PART,
    STEP_PREFIX,
    UNDOES_HEADER,
)

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core.spi import StoredRecord
    from alkstore_core.values import Job

NO_REF: Final = "0" * 32
"""Stands for the ref of a stored clean-up, so that every run stores the same text."""

BUSY_CHILD_TTL: Final = 7 * 86_400
"""The seconds for which a clean-up can wait for a cancelled child and its descendants."""

_TIME_LEFT: Final = ",expires="
"""In `UNDOES_HEADER`, precedes the seconds that were left when the clean-up began to wait."""


def clean_up_key(ref: str, name: str | None = None) -> str:
    """Return the key of one of a job's clean-ups. That of the unnamed one is a prefix of all."""
    part = ON_CANCEL_PART if name is None else NAMED_ON_CANCEL_PART + digest(name)
    return f"{STEP_PREFIX}{ref}/{part}"


def encode_clean_up(job: FollowUp | None) -> str:
    """Return the JSON for the field `value` of that record."""
    return json.dumps(job and [job.queue, job.payload.decode(), asdict(job.spec)])


def is_set(stored: StoredRecord | RecordWrite) -> bool:
    """Return whether such a record has a job. `on_cancel(None)` leaves one without."""
    return json.loads(stored.value)["value"] is not None


def clean_up_jobs(cancelled: Job, stored: Iterable[StoredRecord | RecordWrite]) -> list[FollowUp]:
    """Return the jobs that a cancelled job's records describe, with new refs."""
    # An inherited clean-up undoes the work of predecessors, whose threads count under the inbox.
    undoes = ",".join(sorted({ref_of(cancelled), inbox_of(cancelled)}))
    jobs = []
    for value in filter(None, (json.loads(each.value)["value"] for each in stored)):
        queue, payload, spec = value
        headers = spec["headers"].replace(NO_REF, new_id(), 1)
        spec["headers"] = f'{headers[:-1]},"{UNDOES_HEADER}":"{undoes}"}}'
        jobs.append(FollowUp(queue, payload.encode(), JobSpec(**spec)))
    return jobs


def undone_by(job: Job) -> list[str]:
    """Return the refs of the jobs whose work a clean-up undoes, or none for any other job."""
    return list(filter(is_ref, (job.headers or {}).get(UNDOES_HEADER, "").split(",")))


def has_expiry(job: Job) -> bool:
    """Return whether a job is a clean-up with `expires`, which a copy replaces if it must wait."""
    undoes = (job.headers or {}).get(UNDOES_HEADER)
    return undoes is not None and (job.expires_at is not None or _TIME_LEFT in undoes)


def replacement(job: Job, *, must_wait: bool) -> FollowUp | None:
    """Return the copy that stops or restarts the expiry of a claimed clean-up, if it needs one.

    Engines cannot change a job's expiry. The copy has the same ref.
    """
    headers = job.headers or {}
    undoes, _, left = headers[UNDOES_HEADER].partition(_TIME_LEFT)
    if must_wait and job.expires_at is not None:
        # Expiry is in whole seconds, so a single one could end before the next claim.
        seconds = max(job.expires_at - (job.claimed_at or job.run_at), 2)
        undoes, expires = f"{undoes}{_TIME_LEFT}{seconds}", None
    elif not must_wait and left.isdecimal():
        expires = int(left)
    else:
        return None
    spec = JobSpec(
        priority=job.priority,
        delay=None,
        run_at=min(job.run_at, job.created_at),
        expires=expires,
        max_attempts=job.max_attempts - (job.attempts - 1),
        visibility_timeout_s=job.visibility_timeout_s,
        backoff_base_s=job.backoff_base_s,
        dead_letter_retention_s=job.dead_letter_retention_s,
        headers=json.dumps(
            headers | {UNDOES_HEADER: undoes}, ensure_ascii=False, separators=(",", ":")
        ),
    )
    return FollowUp(job.queue, job.payload, spec)


def busy_prefix(ref: str) -> str:
    """Return the key prefix of a job's busy records."""
    return f"{BUSY_PREFIX}{ref}/"


def unstopped_child_record(parent: str, child: str) -> RecordWrite:
    """Build the busy record for a cancelled child that, or whose descendants, may still run."""
    return RecordWrite(busy_prefix(parent) + child, "null", new_id(), BUSY_CHILD_TTL)


def leases(job: Job, owners: Iterable[str], token: str, seconds: int) -> list[RecordWrite]:
    """Build the busy records for code of `job` that runs without a claim.

    They expire like a claim, in case its worker is killed. `owners` are the job and its ancestors.
    """
    value = json.dumps({"queue": job.queue, "id": job.id, "worker": job.worker_id})
    return [RecordWrite(busy_prefix(ref) + token, value, token, seconds) for ref in owners]


def claim_leases(job: Job, seconds: int) -> list[RecordWrite]:
    """Build the leases that stand for the claim of a job which is deleted while it runs.

    They are named after the claim, so that a run whose claim was lost earlier cannot delete them.
    A failover can repeat an attempt's number, so the name also has the claim's time.
    """
    token = f"claim-{job.id}-{job.attempts}-{job.claimed_at}"
    return leases(job, filter(None, (inbox_of(job), parent_of(job))), token, seconds)
