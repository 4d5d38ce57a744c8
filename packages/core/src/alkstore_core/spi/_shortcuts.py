"""The engine interface for storing one job together with its records, in one round trip."""

# ruff: noqa: ARG002 - the defaults ignore their arguments.
from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi._records import RecordWrite
    from alkstore_core.spi._settlements import FollowUp
    from alkstore_core.spi._signals import Topic


class ShortcutSession:
    """Atomic calls that may decline, as the defaults do. Core then makes separate calls."""

    async def try_insert_unique(
        self, job: FollowUp, key: RecordWrite, *, lock: bool = False, wake: Sequence[Topic] = ()
    ) -> str | None:
        """Insert a job unless another one holds a unique key. Return the ref of the key's holder.

        The version and owner of a key's record are a job's ref. If the record is absent, or its job
        no longer exists, store `key` and `job`. If its job is neither dead nor expired, as
        `locate_latest` would show it, store nothing, and with `lock` do as `lock_record` does.
        In any other case, or to decline, store nothing and return `None`. The TTL of `key` is
        short, so it cannot overflow.

        Decline if there is a record `cancel/HOLDER`, or if the holder has the header
        `alkstore-inbox`. Such a job may have been cancelled, and must then lose its key.
        """
        return None

    async def try_insert_once(
        self, job: FollowUp, key: RecordWrite, *, wake: Sequence[Topic] = ()
    ) -> str | None:
        """Insert a job unless its idempotency key has been used. Return the record's version.

        If the record is absent, store `key` and `job`. If it is present, change nothing. To
        decline, store nothing and return `None`. `key` has no owner, and its TTL cannot overflow.
        """
        return None

    async def try_replace_unique(
        self, job: FollowUp, key: RecordWrite, unless: Sequence[str], *, wake: Sequence[Topic] = ()
    ) -> str | None:
        """Like `try_insert_unique` with `lock`, but overwrite a live holder, which keeps its ref.

        Decline if `replace_jobs` would skip the holder, if it may have a wait, if its queue or
        other headers differ from those of `job`, or if a record's key is one of the prefixes
        `unless` followed by its ref.
        """
        return None

    async def try_insert_in_line(
        self, job: FollowUp, place: RecordWrite, other: RecordWrite, *, wake: Sequence[Topic] = ()
    ) -> bool:
        """Insert a job that has a `wait`, and two new records that have no TTL.

        Append the job's id, padded with zeros to 19 digits, to the key of `place`. To decline,
        store nothing and return false.
        """
        return False
