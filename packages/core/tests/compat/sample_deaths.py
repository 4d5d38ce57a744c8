"""Schedules, jobs and workers that keep failing, through the 0.9 public API."""

import asyncio
import contextlib

from sample_flows import Flows

from alkstore_core import Fail, StopToken

MINUTE = 60
STREAM = "örders"
CONSUMERS = ("saved", "skipped")
"""Both save their own offset and then fail."""


class Deaths(Flows):
    """The sample App, whose tasks fail while `is_broken`. Only a bad worker fails `fragile io`."""

    def __init__(self, store, *, recording=False, is_bad=False):
        super().__init__(store, recording=recording, prefetch=False)
        self.is_broken, self._is_bad = recording, is_bad
        self._declare("fragile io", self._write, max_attempts=1, concurrency=2)
        if is_bad:
            return
        self._declare("report", self._report, max_attempts=1)
        self._declare("periodic", self._periodic, max_attempts=1, every=MINUTE)
        self.app.handler("reports")(self._handle)
        for name in CONSUMERS if recording else ():
            self._add_consumer(name)

    @contextlib.asynccontextmanager
    async def working(self):
        """Run a worker that also fires the queue schedules."""
        stop = StopToken()
        scheduler = asyncio.create_task(self.store.run_schedules(stop))
        try:
            async with super().working():
                yield
        finally:
            stop.stop()
            await scheduler

    def _add_consumer(self, name):
        @self.app.consumer(STREAM, name)
        async def consume(offset: int) -> None:
            await self.store.stream(STREAM).save_offset(name, offset)
            raise OSError("nö route")

    async def _write(self) -> None:
        await asyncio.sleep(0.5)  # Fills this worker's slots, so that the other gets jobs too.
        if self._is_bad:
            raise OSError("bäd disk")

    async def _report(self, label: str) -> None:
        if self.is_broken and label == "deliberate":
            raise Fail("déclined")
        if self.is_broken and label != "healthy":
            raise OSError(f"nö {label}")

    async def _periodic(self) -> None:
        await self._report("periodic")

    async def _handle(self, label: str) -> None:
        await self._report(label)
