"""The exceptions that alkstore raises.

An empty queue, a lost race and an expired claim are reported by return values, not exceptions.
Messages name the bad value and the remedy, and never include a payload or a password. Every
exception can be pickled.
"""

from __future__ import annotations

from typing import Any

from alkstore_core.support.quoting import quoted, shortened

__all__ = [
    "AlkstoreError",
    "Closed",
    "CodecError",
    "CopyRefused",
    "DatabaseError",
    "IdempotencyConflict",
    "InvalidArgument",
    "InvalidName",
    "InvalidSpec",
    "LeadershipLost",
    "NotSupported",
    "PayloadTooLarge",
    "ReservedName",
]


class AlkstoreError(Exception):
    """The base of every error this library raises."""

    def __str__(self) -> str:
        return shortened(super().__str__())  # A message can quote a name or a value of any size.

    def __repr__(self) -> str:
        return shortened(super().__repr__())


class PayloadTooLarge(AlkstoreError):  # noqa: N818 - the contract defines these names.
    """A notification's payload exceeds the engine's limit. Nothing was sent.

    `limit` and `size` are bytes of the encoded payload. The transaction stays usable.
    """

    def __init__(self, limit: int, size: int) -> None:
        super().__init__(limit, size)
        self.limit = limit
        self.size = size

    def __str__(self) -> str:
        return (
            f"the encoded payload is {self.size} bytes and this engine's limit is {self.limit}; "
            "store the data and notify its key"
        )


class InvalidName(AlkstoreError):  # noqa: N818
    """A name is empty, too long or not storable; nothing was written."""

    def __init__(self, kind: str, name: Any, problem: str) -> None:
        super().__init__(kind, name, problem)
        self.kind = kind
        self.name = name
        self.problem = problem

    def __str__(self) -> str:
        return f"{self.kind} {_shown(self.name)} {self.problem}"


class ReservedName(AlkstoreError):  # noqa: N818
    """A name starts with the reserved prefix `__alkstore_`. Nothing was written."""

    def __init__(self, kind: str, name: str) -> None:
        super().__init__(kind, name)
        self.kind = kind
        self.name = name

    def __str__(self) -> str:
        return (
            f"{self.kind} {_shown(self.name)} is reserved: names that start with "
            "'__alkstore_' belong to the library; choose another"
        )


class InvalidSpec(AlkstoreError):  # noqa: N818
    """A schedule's spec is invalid. Nothing was written."""

    def __init__(self, spec: Any) -> None:
        super().__init__(spec)
        self.spec = spec

    def __str__(self) -> str:
        return (
            f"invalid schedule spec {_shown(self.spec)}: expected '@every <n><unit>', such as "
            "'@every 15m', where n is a positive integer, unit is one of s, m, h, d, and the "
            "interval is at most 2**63-1 seconds; cron expressions are not supported here"
        )


class Closed(AlkstoreError):  # noqa: N818
    """The store has not been opened yet, or has been closed."""


class CodecError(AlkstoreError):
    """A value cannot be encoded as JSON, or stored JSON does not match the requested type."""


class DatabaseError(AlkstoreError):
    """A database operation failed or the database is unreachable. See `__cause__` for details."""

    not_written: bool = False
    """True if the failed call certainly changed nothing, so that it is safe to repeat.

    If false, the call may have taken effect, in whole or in part.
    """

    is_outage: bool | None = None
    """Set by an engine: true if the database is down or busy, false if waiting cannot help.

    If it is `None`, as on the bundled engines, core classifies the error by its `__cause__`.
    """


class InvalidArgument(DatabaseError):  # noqa: N818
    """An argument has the wrong type or value. Nothing was written, and a retry cannot succeed.

    Catch it before `DatabaseError` to tell a bug in the caller from a database outage.
    """

    not_written = True


class IdempotencyConflict(InvalidArgument):
    """An earlier call had this `idempotency_key` with other arguments. Nothing was written."""

    ref: Any = None
    """The `TaskRef` of the first call's job, or `None` if both calls were in the same batch."""

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), self.args  # A ref belongs to its App, which cannot be pickled.


class NotSupported(DatabaseError):  # noqa: N818
    """The feature needs a newer engine or schema. The message names what is missing."""

    not_written = True


class LeadershipLost(AlkstoreError):  # noqa: N818
    """A lock's block or `run_schedules` lost its lease. Acquire the lock, or call it, again."""


class CopyRefused(AlkstoreError):  # noqa: N818
    """A copy could not start or is incomplete. Fix the reported problem and run it again."""


def _shown(value: object) -> str:
    # The repr of another type could be huge or contain secrets, so show only the type.
    return quoted(value) if isinstance(value, str) else f"of type {type(value).__name__}"
