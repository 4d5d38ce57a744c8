"""Track which of the workers that serve the same queues is on duty to claim new jobs first."""

from __future__ import annotations

import enum
import math
import os
from bisect import bisect_left, bisect_right
from typing import Final, NamedTuple

FEW: Final = 4
"""With up to this many workers, all of them respond to every notification of new jobs."""

HELLO_S: Final = 60.0
"""Seconds between the `HELLO` messages by which a worker announces itself to the others.

They forget a worker that fails to send two in a row.
"""

STEP_S: Final = 0.05
LONGEST_S: Final = 0.3
"""The most seconds that a standby worker waits after a job notification before claiming.

The first standby worker in line waits `STEP_S`, the second twice that, the fourth three times that,
the eighth four times that, and so on.
"""


class Kind(enum.StrEnum):
    """What a message says about its sender."""

    HELLO = "hello"
    STAY = "stay"
    """The sender found every queue empty, and will be the first to claim the next job."""
    PASS = "pass"  # noqa: S105 - not a password
    """The sender is busy, so the next worker in the order should claim the next job."""
    LEAVE = "leave"


class Message(NamedTuple):
    """A message between workers. Its text must stay readable by workers of other releases."""

    kind: Kind
    sender: str
    backlog: int = 0
    """A bit mask: bit N is set if the Nth queue, sorted by name, may still have jobs."""

    def __str__(self) -> str:
        return f"{self.kind} {self.sender} {self.backlog:x}"

    @classmethod
    def parse(cls, text: str) -> Message | None:
        """Parse a message's text. Return `None` if it is malformed."""
        try:
            kind, sender, backlog = text.split(" ")
            return cls(Kind(kind), sender, int(backlog, 16))
        except ValueError:
            return None


class Rotation:
    """One worker's view of the order in which workers respond to notifications of new jobs.

    Workers are ordered by their random tokens. Their views may differ. At worst, two workers then
    respond to the same notification, or the response is briefly delayed.
    """

    def __init__(self) -> None:
        self.token = os.urandom(8).hex()
        self.others: dict[str, float] = {}
        """The time of the last message from each other worker, by its token."""
        self.rank: int | None = None
        """How many workers respond to a job notification before this one. 0 means "on duty".

        `None` means that this worker is not on duty, but responds to every notification anyway.
        """
        self._reporter = ""
        self._passed = False
        self._backlogs = 0

    @property
    def is_crowded(self) -> bool:
        """Whether there are enough workers to take turns responding to job notifications."""
        return len(self.others) >= FEW

    @property
    def delay(self) -> float:
        """The seconds that a worker on standby waits for the workers ahead of it to respond."""
        return min(STEP_S * (1 + math.log2(self.rank or 1)), LONGEST_S)

    def hear(self, message: Message, now: float) -> None:
        """Apply a worker's message to the list of known workers, and recompute this one's rank."""
        kind, sender, backlog = message
        if kind is Kind.LEAVE:
            self.others.pop(sender, None)
            self._passed |= sender == self._reporter
        elif sender != self.token:
            self.others[sender] = now
        if kind in {Kind.HELLO, Kind.LEAVE}:
            if self.rank and kind is Kind.LEAVE:
                self.rank = self._count_ahead()
            return
        self._reporter, self._passed = sender, kind is Kind.PASS
        self._backlogs = self._backlogs + 1 if backlog else 0
        ahead = self._count_ahead()
        # `called` is how many workers should leave standby to help with a backlog. It doubles with
        # each consecutive message that reports a backlog.
        called = 1 << min(self._backlogs - 1, 30) if backlog else 0
        if not ahead and called <= len(self.others):
            self.rank = 0
        elif ahead < called or (backlog and self.rank is None):
            self.rank = None
        else:
            self.rank = ahead

    def forget_silent(self, now: float) -> None:
        """Forget the workers that have gone silent without sending `LEAVE`, as after a crash."""
        self.others = {token: at for token, at in self.others.items() if now - at < 2.5 * HELLO_S}

    def _count_ahead(self) -> int:
        tokens = sorted({self.token, *self.others})
        first = (bisect_right if self._passed else bisect_left)(tokens, self._reporter)
        return (bisect_left(tokens, self.token) - first) % len(tokens)
