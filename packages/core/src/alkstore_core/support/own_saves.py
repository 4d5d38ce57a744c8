"""Tell the offsets that a consumer's handler saves from those that other code saves."""

from __future__ import annotations

from contextvars import ContextVar
from typing import Final

from attrs import define


@define
class OwnSaves:
    """The highest offsets that a consumer's handler has saved under that consumer's name."""

    stream: str
    consumer: str
    offset: int = 0
    """That of `save_offset`. If the handler then fails, its event is still retried."""
    in_tx: int = 0
    """That of `save_offset_tx`. If it has committed, the event is never retried."""


OWN_SAVES: Final[ContextVar[OwnSaves | None]] = ContextVar("alkstore_own_saves", default=None)
"""Those of the consumer whose handler is running."""


def note_save(stream: str, consumer: str, offset: int, *, in_tx: bool = False) -> None:
    """Note a save before it is sent, if it is a handler's own."""
    own = OWN_SAVES.get()
    if own is None or (own.stream, own.consumer) != (stream, consumer):
        return
    if in_tx:
        own.in_tx = max(own.in_tx, offset)
    else:
        own.offset = max(own.offset, offset)
