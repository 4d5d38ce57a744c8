"""Present the sessions of an older engine or schema as the current interface.

The defaults of `Session` emulate most missing methods. Records cannot be emulated, so a feature
that needs them raises `NotSupported`, and code that can do without them uses `optional`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, cast

from alkstore_core.errors import NotSupported
from alkstore_core.spi.compat.spellings import limiting_claims, older_job, older_settlement

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_core.spi import Engine, FollowUp, Session, Settlement

_WITHOUT_RECORDS: Final[dict[str, Callable[..., object]]] = {
    "get_records": lambda *_: [],
    "get_previews": lambda *_: [],
    "scan_records": lambda *_: [],
    "scan_previews": lambda *_: [],
    "scan_prefixes": lambda prefixes, _: [[] for _ in prefixes],
    "put_records": lambda _: None,
    "add_records": len,
    "delete_record": lambda *_: False,
}
"""Computes a method's result from its arguments, in a store that forgets every record at once."""


class SessionAdapter:
    """A session whose engine or schema may lack records."""

    def __init__(self, session: Any) -> None:
        self.adapted = session
        self.found_records = False

    def __getattr__(self, name: str) -> Any:
        """Forward what needs no adapting."""
        return getattr(self.adapted, name)


class _OlderEngine(SessionAdapter):
    """A session that also predates the named fields."""

    async def settle(self, settlements: Sequence[Settlement], **options: Any) -> Any:
        return await self.adapted.settle(list(map(older_settlement, settlements)), **options)

    async def insert_many(self, jobs: Sequence[FollowUp], **options: Any) -> Any:
        return await self.adapted.insert_many(list(map(older_job, jobs)), **options)

    async def claim_many(self, *args: Any, max_bytes: int | None = None) -> Any:
        with limiting_claims(max_bytes):
            return await self.adapted.claim_many(*args)

    async def claim_ahead(self, *args: Any, max_bytes: int | None = None, slots: int = 0) -> Any:
        del slots  # An engine may stop early, so it need not use them.
        with limiting_claims(max_bytes):
            return await self.adapted.claim_ahead(*args)


class _Optional(SessionAdapter):
    """A session that works without records."""

    def __getattr__(self, name: str) -> Any:
        method = getattr(self.adapted, name)

        async def call(*args: Any) -> Any:
            # Try each time, because another process may upgrade the schema.
            try:
                return await method(*args)
            except NotSupported:
                return _WITHOUT_RECORDS[name](*args)

        return call if name in _WITHOUT_RECORDS else method


def reads_named_fields(engine: Engine) -> bool:
    """Return whether the engine's own class sets the flag. A subclass may predate its base."""
    return "reads_named_fields" in vars(type(engine)) and engine.reads_named_fields


def adapter_for(engine: Engine) -> Callable[[Any], Any] | None:
    """Return the adapter for an open engine's sessions, or `None` if they are current."""
    if not reads_named_fields(engine):
        return _OlderEngine
    return None if engine.stores_waits and engine.keeps_finished else SessionAdapter


def unadapted(session: Session) -> Session:
    """Return the engine's own session."""
    return session.adapted if isinstance(session, SessionAdapter) else session


def optional(session: Session) -> Session:
    """Return a session that, if the store has no records, finds none and drops those written.

    Do not use it in a loop that repeats until a write takes effect.
    """
    return cast("Session", _Optional(session)) if isinstance(session, SessionAdapter) else session


async def supports_records(session: Session) -> bool:
    """Return whether the store can keep records by now."""
    if isinstance(session, SessionAdapter) and not session.found_records:
        try:
            await session.adapted.get_records(("probe",))
        except NotSupported:
            return False
        session.found_records = True
    return True
