"""Tells an engine that a transaction is one of alkstore's own."""

from __future__ import annotations

from contextvars import ContextVar
from typing import Final

SHORT_TRANSACTION: Final[ContextVar[bool]] = ContextVar("alkstore_short_transaction", default=False)
"""True while a transaction begins that runs no application code, and so ends as soon as a call.

It may use a connection that a pool keeps from the application's transactions.
"""
