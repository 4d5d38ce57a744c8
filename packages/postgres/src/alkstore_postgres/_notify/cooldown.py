"""Merge the wakes of a store whose claims keep finding a queue empty.

NOTIFY wakes every idle worker and only one gets the job, so the server's load would grow with
workers times jobs. A store that keeps losing holds back notifications for a short random time
after each empty claim. None is dropped, and one successful claim ends the cooldown.
"""

from __future__ import annotations

import asyncio
import random
import time
from typing import TYPE_CHECKING, Final

from alkstore_core.spi import Topic

if TYPE_CHECKING:
    from alkstore_core.hub import Hub

FREE_MISSES: Final = 4
"""Consecutive empty claims that cause no cooldown. Even a single worker has a few."""

STEP: Final = 0.01
LONGEST: Final = 0.2
"""Seconds that each further empty claim adds to the longest cooldown, and their limit."""


class Cooldown:
    """Passes notifications on to a hub, at once or when their queue's cooldown ends."""

    def __init__(self, hub: Hub) -> None:
        self._hub = hub
        self._misses: dict[Topic, tuple[int, float]] = {}
        self._held: dict[Topic, asyncio.TimerHandle] = {}

    def claimed(self, queue: str, count: int) -> None:
        """Record how many jobs a claim returned."""
        topic = Topic("queue", queue)
        misses = self._misses.pop(topic, (0, 0.0))[0] + 1
        if count:
            if topic in self._held:
                self._fire(topic)
        elif topic in self._hub.topics:
            longest = min(STEP * (misses - FREE_MISSES), LONGEST)
            self._misses[topic] = misses, time.monotonic() + longest * random.random()  # noqa: S311

    def notified(self, topic: Topic) -> None:
        """Wake the topic's subscribers, now or within `LONGEST` seconds."""
        if topic in self._held:
            return
        if topic in self._misses and (left := self._misses[topic][1] - time.monotonic()) > 0:
            self._held[topic] = asyncio.get_running_loop().call_later(left, self._fire, topic)
        else:
            self._hub.fire(topic)

    def prune(self) -> None:
        """Forget the queues that have no subscribers left."""
        for topic in self._misses.keys() - self._hub.topics:
            del self._misses[topic]
            if topic in self._held:
                self._held.pop(topic).cancel()

    def _fire(self, topic: Topic) -> None:
        self._held.pop(topic).cancel()
        self._hub.fire(topic)
