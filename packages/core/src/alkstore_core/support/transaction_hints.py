"""The context variables that tell an engine about the transaction that is beginning."""

from __future__ import annotations

from contextvars import ContextVar
from typing import Final, NamedTuple


class LeaseId(NamedTuple):
    """Identifies one lease of a named lock."""

    name: str
    owner: str
    token: int


CURRENT_LEASE: Final[ContextVar[LeaseId | None]] = ContextVar("alkstore_lease", default=None)
"""The lock lease that the current task works under. The scheduler and stream consumers set it.

An engine may abort a transaction that began under a lease once that lease has expired, so that a
frozen holder cannot block its successor.
"""

SHORT_TRANSACTION: Final[ContextVar[bool]] = ContextVar("alkstore_short_transaction", default=False)
"""True while a transaction begins that runs no application code, and so ends as soon as a call.

It may use a connection that a pool keeps from the application's transactions.
"""

EXPECTED_EPOCH: Final[ContextVar[str | None]] = ContextVar("alkstore_expected_epoch", default=None)
"""Set while a transaction begins whose first call is `read_epoch`, to the likely answer.

An engine can confirm it together with the BEGIN, which saves that call's round trip.
"""
