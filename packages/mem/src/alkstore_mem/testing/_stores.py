"""A store that a synchronous fixture can provide to an async test."""

from __future__ import annotations

from typing import TYPE_CHECKING, final

from alkstore_core.support.coroutines import run_blocking
from alkstore_core.testing_support import Runtime, loop_is_running
from alkstore_mem._database import MemDatabase
from alkstore_mem.store import MemStore

if TYPE_CHECKING:
    import asyncio

    from alkstore_core import Clock
    from alkstore_core.spi import Session


class _SelfOpening(Runtime):
    """Opens the store on first use, on the caller's event loop.

    A fixture cannot know that loop, because each async test plugin manages its own.
    """

    @property
    def home(self) -> asyncio.AbstractEventLoop | None:
        """The event loop on which the store is open, or `None`."""
        return self._home if self.is_open else None

    def check_open(self) -> None:
        """Open the store on first use here too, because `enqueue` calls this before `session`."""
        if self._state == "new" and loop_is_running():
            self.session()
        super().check_open()

    def session(self) -> Session:
        """Return the auto-commit session, opening the store on first use."""
        if self._state == "new":
            # This cannot block the event loop, because opening a memory store never waits.
            run_blocking(self.open())
        return super().session()


@final
class SelfOpeningStore(MemStore):
    """A store with a database of its own, which is open as soon as it is used."""

    def __init__(self, clock: Clock | None = None) -> None:
        self._own = MemDatabase()
        super().__init__(clock=clock, database=self._own)
        self._opening = _SelfOpening(self._runtime.engine)
        self._runtime = self._opening

    def finish(self) -> None:
        """Close the store if its event loop is still usable, and discard the data."""
        loop = self._opening.home
        if loop is not None and not loop.is_closed() and not loop.is_running():
            loop.run_until_complete(self.close())
        self._own.discard()
