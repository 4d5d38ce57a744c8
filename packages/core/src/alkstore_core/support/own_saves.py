"""Tell the offsets that a consumer's handler saves from those that other code saves."""

from __future__ import annotations

from contextvars import ContextVar
from typing import TYPE_CHECKING, Final

from attrs import define

if TYPE_CHECKING:
    from collections.abc import Callable


@define
class OwnSaves:
    """The highest offset that a consumer's handler has saved under that consumer's name."""

    stream: str
    consumer: str
    offset: int = 0

    def limit_to(self, offset: int) -> None:
        """Forget the saves above `offset`."""
        self.offset = min(self.offset, offset)


OWN_SAVES: Final[ContextVar[OwnSaves | None]] = ContextVar("alkstore_own_saves", default=None)
"""Those of the consumer whose handler is running."""


def note_save(stream: str, consumer: str, offset: int) -> Callable[[], None] | None:
    """Note a save before it is sent. If it is a handler's own, return a function to undo that."""
    own = OWN_SAVES.get()
    if own is None or (own.stream, own.consumer) != (stream, consumer):
        return None
    before, own.offset = own.offset, max(own.offset, offset)
    return lambda: own.limit_to(before)
