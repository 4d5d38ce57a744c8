"""Recognize a call that has the key of a different request, so that it must not count as a repeat.

A write only reports a conflict, and its caller raises afterwards. An exception inside the write
would leave the application's transaction unusable.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Literal, NamedTuple

from alkstore_core.errors import IdempotencyConflict, InvalidArgument
from alkstore_core.support.stored_names import TENANT_HEADER

if TYPE_CHECKING:
    from alkstore_core.spi import RecordWrite, StoredRecord
    from alkstore_core.values import Job


class Conflict(NamedTuple):
    """How a call differs from the one that has its key."""

    kind: Literal["arguments", "tenant"]
    ref: str = ""
    """The job of the first call, if it is stored and the caller may see it."""

    def error(self, task: str, first_job: object = None) -> InvalidArgument:
        """Return the exception to raise. `first_job` is the `TaskRef` for `ref`."""
        if self.kind == "tenant":
            return InvalidArgument(
                f"task {task!r}: another tenant has used this unique_key or idempotency_key; put "
                "the tenant into the key, or call without a tenant if all are to share a job"
            )
        first = f"job {self.ref}" if self.ref else "an earlier call of this batch"
        error = IdempotencyConflict(
            f"task {task!r}: {first} has this idempotency_key with other arguments, so nothing was "
            "written; give each request its own key, and pass only arguments that stay the same "
            "when a request is repeated"
        )
        error.ref = first_job if self.ref else None
        return error


def with_marker(own: RecordWrite, first: RecordWrite | StoredRecord, ref: str) -> Conflict | None:
    """Compare a call's idempotency marker with that of the first call, which has reached `ref`."""
    # An old marker has no digests, and may be `null`.
    new, old = (json.loads(each.value) or {} for each in (own, first))
    if _are_other_tenants(new.get("tenant", ""), old.get("tenant", "")):
        return Conflict("tenant")
    digests, earlier = new.get("digests"), old.get("digests")
    if digests and earlier and set(digests).isdisjoint(earlier):
        return Conflict("arguments", ref)
    return None


def with_holder(tenant: str, holder: Job) -> Conflict | None:
    """Compare a call's tenant with that of the job which holds its unique key."""
    other = (holder.headers or {}).get(TENANT_HEADER, "")
    return Conflict("tenant") if _are_other_tenants(tenant, other) else None


def _are_other_tenants(first: str, second: str) -> bool:
    """Compare two results of `Hooks.tenant`.

    A request and a job may describe one tenant with different attributes, so only those that both
    have count.
    """
    ours, theirs = (dict(part.split("=", 1) for part in each.split()) for each in (first, second))
    return any(ours[name] != theirs[name] for name in ours.keys() & theirs.keys())
