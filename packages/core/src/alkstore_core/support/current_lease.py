"""The lease that the current task works under."""

from __future__ import annotations

from contextvars import ContextVar
from typing import Final, NamedTuple


class LeaseId(NamedTuple):
    """Identifies one lease of a named lock."""

    name: str
    owner: str
    token: int


CURRENT_LEASE: Final[ContextVar[LeaseId | None]] = ContextVar("alkstore_lease", default=None)
"""Set by the scheduler and by consumers.

An engine may abort a transaction that began under a lease once that lease has expired, so that a
frozen holder cannot block its successor.
"""
