"""Delay and merge a queue's notifications while this store's claims keep finding it empty.

NOTIFY wakes every receiver, but only one gets the job. Workers with the same queues avoid this by
taking turns, but with other receivers the server's load would grow with receivers times jobs. So
after repeated empty claims, each further empty claim starts a cooldown: a short random time during
which notifications are delayed. No notification is dropped, and one successful claim ends the
cooldown.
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
"""Delay notifications after this many empty claims in a row. Even a single worker has a few."""

STEP: Final = 0.01
LONGEST: Final = 0.2
"""A cooldown lasts a random time of up to `STEP` seconds per empty claim beyond `FREE_MISSES`, and
never more than `LONGEST` seconds.
"""


class Cooldown:
    """Forwards notifications to subscribers, with a delay for queues that are often empty."""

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

    def reset(self) -> None:
        """Reset all counts of empty claims. Workers that take turns to claim need no cooldown."""
        self._misses.clear()

    def prune(self) -> None:
        """Forget the queues that have no subscribers left."""
        for topic in {*self._misses, *self._held}.difference(self._hub.topics):
            self._misses.pop(topic, None)
            if topic in self._held:
                self._held.pop(topic).cancel()

    def _fire(self, topic: Topic) -> None:
        self._held.pop(topic).cancel()
        self._hub.fire(topic)
