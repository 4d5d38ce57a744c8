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
    """That of a save after which a failed event is still retried, such as `save_offset`."""
    in_tx: int = 0
    """That of a `save_offset_tx` which is final: once it has committed, there is no retry."""
    has_read: bool = False
    """Whether this attempt has read the saved offset, as a handler does to detect a repeat."""


OWN_SAVES: Final[ContextVar[OwnSaves | None]] = ContextVar("alkstore_own_saves", default=None)
"""Those of the consumer whose handler is running."""


def note_save(stream: str, consumer: str, offset: int, *, in_tx: bool = False) -> None:
    """Note a save before it is sent, if it is a handler's own.

    A save in a transaction is final, so that a retry cannot repeat that transaction's writes. It is
    not if the handler has read its offset, and so can skip those writes and repeat only what has
    failed. Nor is it after a plain save, which would hide that the transaction has rolled back.
    """
    if (own := _own_saves(stream, consumer)) is None:
        return
    if in_tx and not own.has_read and own.offset < offset:
        own.in_tx = max(own.in_tx, offset)
    else:
        own.offset = max(own.offset, offset)


def note_read(stream: str, consumer: str) -> None:
    """Note a read of a consumer's offset, if it is that of the running handler."""
    if own := _own_saves(stream, consumer):
        own.has_read = True


def _own_saves(stream: str, consumer: str) -> OwnSaves | None:
    own = OWN_SAVES.get()
    return own if own and (own.stream, own.consumer) == (stream, consumer) else None
