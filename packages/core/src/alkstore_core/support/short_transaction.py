"""Tells an engine that a transaction is one of alkstore's own."""

from __future__ import annotations

from contextvars import ContextVar
from typing import Final

SHORT_TRANSACTION: Final[ContextVar[bool]] = ContextVar("alkstore_short_transaction", default=False)
"""True while a transaction begins that runs no application code, and so ends as soon as a call.

It may use a connection that a pool keeps from the application's transactions.
"""

EXPECTED_EPOCH: Final[ContextVar[str | None]] = ContextVar("alkstore_expected_epoch", default=None)
"""Set while a transaction begins whose first call is `read_epoch`, to the likely answer.

An engine can confirm it together with the BEGIN, which saves that call's round trip.
"""
