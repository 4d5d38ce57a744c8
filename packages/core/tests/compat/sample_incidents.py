"""Tasks that keep failing or snoozing and consumers in each state, through the 0.8 public API."""

from collections import defaultdict

from sample_flows import WAIT, Flows

from alkstore_core import Fail, Retry, Snooze

STREAM = "örders"
CONSUMERS = ("running", "failing", "paused", "moved", "pause unnoticed", "dead letter")
"""The consumer `stopped` ends its worker, so it is recorded with another one."""
REPEATS = 6
"""Enough failures or snoozes for a finding."""


class Incidents(Flows):
    """The sample App, which fails only if `recording`. `handled` has each consumer's events."""

    def __init__(self, store, *, recording=False, consumers=CONSUMERS):
        super().__init__(store, recording=recording)
        self.handled, self._snoozes = defaultdict(list), 0
        self._declare("failing", self._fail)
        self._declare("snoozing", self._snooze)
        for name in consumers:
            self._add_consumer(name)

    def _add_consumer(self, name):
        @self.app.consumer(STREAM, name, dead_letter="failed" if name == "dead letter" else None)
        async def consume(number: int) -> None:
            if self.recording and number == 1:
                if name == "failing":
                    raise OSError("nö route")
                if name in {"stopped", "dead letter"}:
                    raise Fail("déclined")
            self.handled[name].append(number)

    async def _fail(self) -> None:
        if self.recording:
            try:
                int("ünreadable")
            except ValueError as error:
                raise Retry("ünreadable", delay=WAIT) from error

    async def _snooze(self) -> None:
        if self.recording:
            self._snoozes += 1
            raise Snooze(0 if self._snoozes < REPEATS else WAIT)
