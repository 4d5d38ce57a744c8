"""What a workload works with."""

import asyncio
import dataclasses
from random import Random

from alkstore_core import Store

from .log import Log
from .transactions import Transactions


@dataclasses.dataclass(frozen=True)
class Actor:
    """One task of a process. It has its own random numbers, so other tasks do not shift them."""

    store: Store
    transactions: Transactions
    log: Log
    random: Random
    is_postgres: bool

    def split(self):
        """Return an actor for a new task."""
        return dataclasses.replace(self, random=Random(self.random.random()))

    def chance(self, probability):
        """Return true with this probability."""
        return self.random.random() < probability

    async def pause(self, longest):
        """Sleep for up to `longest` seconds. Most pauses are short, and the mean is a quarter."""
        await asyncio.sleep(longest * self.random.random() ** 3)

    async def pause_in_transaction(self):
        """Let other transactions overtake this one. On SQLite they can only wait, so be brief."""
        await self.pause(0.3 if self.is_postgres else 0.01)
