"""Let workflows wait briefly for a message in their slots, which saves a claim and a replay."""

from __future__ import annotations

import asyncio
import contextlib
import time
from typing import TYPE_CHECKING, Final

from alkstore_core._store.job_records import layout
from alkstore_core._store.process.timers import Retrier
from alkstore_core._store.records import PAGE
from alkstore_core.errors import AlkstoreError
from alkstore_core.spi import Fired
from alkstore_core.support.capabilities import MayPoll

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._store.records import Records
    from alkstore_core._worker.state import Run
    from alkstore_core.spi import StoredRecord

WAIT_S: Final = 0.25
"""The most real seconds for which a `receive` waits before it suspends its job."""

POLL_S: Final = 0.01
"""Seconds between a waiting job's checks whether it must give up its slot."""

READ_S: Final = 0.1
"""Seconds between reads if the store polls, because its next poll may come after `WAIT_S`."""


class Receivers:
    """The jobs of one worker that are waiting for a message. One read serves them all.

    Args:
        records: The worker's store.
        can_spare: Returns whether the worker can do without a job's slot.

    """

    def __init__(self, records: Records, can_spare: Callable[[Run], bool]) -> None:
        self._records = records
        self.can_spare = can_spare
        self._waiting: dict[asyncio.Future[StoredRecord], str] = {}
        self._must_read = asyncio.Event()
        self._read_at = 0.0

    async def wait(
        self, run: Run, prefix: str, is_interrupted: Callable[[], bool]
    ) -> StoredRecord | None:
        """Return the first message with a key prefix, or `None` if the job must be suspended."""
        end, message = time.monotonic() + WAIT_S, asyncio.Future["StoredRecord"]()
        self._waiting[message] = prefix
        self._must_read.set()
        try:
            while self.can_spare(run) and not is_interrupted():
                if message.done():
                    return message.result()
                if time.monotonic() >= end:
                    break
                if time.monotonic() >= self._read_at + READ_S and self._is_polling():
                    self._must_read.set()
                await asyncio.wait((message,), timeout=POLL_S)
            return None
        finally:
            del self._waiting[message]

    def _is_polling(self) -> bool:
        signals = self._records.runtime.engine.signals
        return isinstance(signals, MayPoll) and signals.is_polling

    def head_start(self) -> float:
        """Return the seconds for which `Watcher` should pause, so that waiting jobs read first."""
        return POLL_S if self._waiting else 0

    async def listen(self) -> None:
        """Request a read whenever a message may have been sent, from the first wait on."""
        await self._must_read.wait()
        retrier, fired = Retrier(), Fired.SIGNALLED
        while fired is not Fired.CLOSED:
            async with retrier, self._records.listen(layout.WATCH_CHANNEL) as wakes:
                while fired is not Fired.CLOSED:
                    self._must_read.set()
                    fired = await wakes.wait()

    async def run(self) -> None:
        """Read messages for the waiting jobs until cancelled. After an error they time out."""
        while await self._must_read.wait():
            self._must_read.clear()
            self._read_at = time.monotonic()
            waiting = {each: prefix for each, prefix in self._waiting.items() if not each.done()}
            with contextlib.suppress(AlkstoreError):
                prefixes = list(waiting.values())[:PAGE]
                pages = await self._records.reader().scan_prefixes(prefixes, 1) if prefixes else []
                for message, page in zip(waiting, pages, strict=False):
                    if page:
                        message.set_result(page[0])
