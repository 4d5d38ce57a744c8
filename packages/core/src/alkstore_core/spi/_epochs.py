"""The engine interface that tells workers when the database may have lost commits."""

# ruff: noqa: ARG002 - the defaults ignore their arguments.
from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi._records import RecordWrite


class EpochSession:
    """The `Session` methods that read the epoch, or write only in a given one.

    An *epoch* is a period in which one server loses no commit. An engine that has epochs also sets
    `Claimed.epoch`, and obeys `Settlement.epoch`.

    Each write here checks the epoch in the transaction that writes. In another epoch it *declines*:
    it changes nothing, and leaves the transaction usable. The defaults always decline, and core
    then calls `read_epoch` and the plain method in one transaction.
    """

    async def read_epoch(self) -> str | None:
        """Return the epoch of the server that runs this call, or `None` if it cannot tell.

        The text must change whenever commits may have been lost, and must differ between two
        servers. A change without a loss is harmless.
        """
        return None

    async def add_records_in(self, epoch: str, writes: Sequence[RecordWrite]) -> int | None:
        """Call `add_records` in this epoch. In another, write nothing and return `None`."""
        return None

    async def swap_records_in(
        self, epoch: str, swaps: Sequence[tuple[RecordWrite, str]]
    ) -> set[str] | None:
        """Call `swap_records` in this epoch. In another, write nothing and return `None`."""
        return None

    async def put_records_in(self, epoch: str, writes: Sequence[RecordWrite]) -> bool:
        """Call `put_records` in this epoch and return true. In another, only return false."""
        return False

    async def discard_records_in(
        self, epoch: str, versions: Sequence[tuple[str, str]]
    ) -> int | None:
        """Call `discard_records` in this epoch, and return how many records it has deleted.

        In another epoch, write nothing and return `None`.
        """
        return None
