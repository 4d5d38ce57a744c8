"""Make and read the ids that task state uses: refs, versions, digests and channel names."""

from __future__ import annotations

import hashlib
import os
import time
from typing import TYPE_CHECKING

from alkstore_core.headers import is_ref
from alkstore_core.spi import Topic
from alkstore_core.support.names import RESERVED_PREFIX
from alkstore_core.support.stored_names import INBOX_HEADER, PARENT_HEADER, REF_HEADER

if TYPE_CHECKING:
    from alkstore_core.values import Job


def new_id() -> str:
    """Return a unique id, for use as a job's ref (its stable id) or a record's version.

    It starts with the time, so that consecutive ids are inserted close together in an index.
    """
    return f"{time.time_ns() // 1_000_000:012x}{os.urandom(10).hex()}"


def ref_of(job: Job) -> str:
    """Return a job's ref (the stable id in its headers), or an empty string if it has none."""
    ref = job.headers.get(REF_HEADER, "") if job.headers else ""
    return ref if is_ref(ref) else ""


def inbox_of(job: Job) -> str:
    """Return the ref of the first job in a job's chain. It names the inbox that they all share."""
    inherited = (job.headers or {}).get(INBOX_HEADER, "")
    return inherited if is_ref(inherited) else ref_of(job)


def parent_of(job: Job) -> str | None:
    """Return the ref of the workflow that started a job."""
    ref = job.headers.get(PARENT_HEADER) if job.headers else None
    return ref if ref and is_ref(ref) else None


def digest(text: str) -> str:
    """Return a fixed-length key segment for any text."""
    return hashlib.sha256(text.encode("utf-8", "surrogatepass")).hexdigest()[:32]


def channel(name: str) -> Topic:
    """Return an internal notification channel."""
    return Topic("channel", RESERVED_PREFIX + name)
