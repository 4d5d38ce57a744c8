"""An operator controls a transactional consumer whose processes are killed and frozen."""

import asyncio
import contextlib
import random
import signal

import pytest
from sqlalchemy import text

from alkstore_core import open_store
from alkstore_core.fleet import Fleet

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("blocking_calls"), pytest.mark.preloaded]

LEASE_S = 3
WAIT_S = 60
LEDGER = ("orders", "ledger")
FAULTS = [
    (signal.SIGSTOP, "pause"),
    (signal.SIGKILL, "pause"),
    (signal.SIGKILL, "skip"),
    (signal.SIGSTOP, "resume"),
    (signal.SIGKILL, "resume"),
    (signal.SIGSTOP, "skip"),
]
"""A signal for the active process, and the operator's action that follows it."""


class Crew:
    """Runs the consumer's processes, and kills or freezes the one that holds the lock."""

    def __init__(self, spawn, url, store):
        self._spawn, self._url, self._store = spawn, url, store
        self._children = {}

    def join(self):
        """Start a process."""
        child = self._spawn("controlled_consumer.py", self._url, LEASE_S)
        self._children[child.process.pid] = child
        return child

    @contextlib.asynccontextmanager
    async def disturbed(self, number):
        """Run a block after sending a signal, if any. A freeze lasts until the lease expires."""
        if number is None:
            yield
            return
        child = await until(self._holder)
        if number == signal.SIGKILL:
            child.kill()
            self.join()
            yield
        else:
            child.process.send_signal(number)
            # The block may wait for the frozen process's transaction, so it cannot end the freeze.
            thawing = asyncio.create_task(self._thaw(child))
            try:
                yield
            finally:
                await thawing

    async def _holder(self):
        for lock in await self._store.locks():
            for pid, child in self._children.items():
                if f":{pid}:" in lock.owner and child.process.poll() is None:
                    return child
        return None

    async def _thaw(self, child):
        async def has_lost_lock():
            return await self._holder() is not child

        await until(has_lost_lock)
        child.process.send_signal(signal.SIGCONT)


async def until(condition):
    """Poll an async function until it returns a true value, and return that value."""
    async with asyncio.timeout(WAIT_S):
        while not (value := await condition()):  # noqa: ASYNC110 - other processes change it
            await asyncio.sleep(0.01)
    return value


async def operate(store, crew, dice, fault):
    """Publish events, and move the consumer back among them before it reaches one to skip.

    Return the offset and kind of each event that the consumer should have passed, in order.
    """
    fleet, orders = Fleet(store), store.stream("orders")
    signals = {fault[1]: fault[0]}
    kinds = [*dice.choices(["good", "poisoned"], [5, 1], k=40), "blocking", "good"]
    offsets = await orders.publish_many(kinds)
    reached, blocking = dice.randrange(10, 25), offsets[-2]

    async def has_passed(offset):
        return await orders.get_offset("ledger") >= offset

    async def is_blocked():
        (ledger,) = await fleet.consumers("orders")
        return ledger.failure is not None and ledger.failure.offset == blocking

    await until(lambda: has_passed(offsets[reached]))
    async with crew.disturbed(signals.get("pause")):
        assert await fleet.pause_consumer(*LEDGER)
        move = await fleet.move_consumer(*LEDGER, dice.choice(offsets[:reached]), timeout=WAIT_S)
    assert move.offset == await orders.get_offset("ledger")
    async with crew.disturbed(signals.get("resume")):
        assert await fleet.resume_consumer(*LEDGER)
    await until(is_blocked)
    async with crew.disturbed(signals.get("skip")):
        assert await fleet.skip_event(*LEDGER, blocking)
        assert not await fleet.skip_event(*LEDGER, blocking)
    await until(lambda: has_passed(offsets[-1]))

    events = list(zip(offsets, kinds, strict=True))
    before = [(offset, kind) for offset, kind in events if offset <= move.previous]
    return before + [(offset, kind) for offset, kind in events if offset > move.offset]


@pytest.mark.timeout(400)
@pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True)
async def test_each_event_takes_effect_once_per_pass_despite_kills_and_freezes(
    url, spawn_script, scaled
):
    """While an operator pauses, moves back, resumes and skips, the active process is killed or
    frozen. Each time that the consumer passes an event, in stream order, a good one leaves one row,
    a poisoned one leaves one dead letter, and a skipped one leaves nothing.
    """
    dice, passed = random.Random(96), []
    # On SQLite, a frozen process can hold the write lock, for which the operator has to wait.
    options = f"?timeout={WAIT_S}" if url.startswith("sqlite:") else ""
    async with open_store(url + options) as store:
        async with store.transaction() as tx:
            await tx.connection.execute(text("CREATE TABLE effects (place INTEGER, event INTEGER)"))
        crew = Crew(spawn_script, url, store)
        for child in [crew.join(), crew.join()]:
            await child.expect("ready")
        for fault in scaled(FAULTS[:3], FAULTS * 4):
            passed += await operate(store, crew, dice, fault)

        async with store.transaction() as tx:
            rows = await tx.connection.execute(text("SELECT event FROM effects ORDER BY place"))
            effects = list(rows.scalars())
        letters = [job.payload_as(dict) for job in await store.queue("failed").jobs(limit=10_000)]

    assert [offset for offset, kind in passed if kind == "good"] == effects
    poisoned = [offset for offset, kind in passed if kind == "poisoned"]
    assert poisoned == [letter["offset"] for letter in letters]
    assert len(set(poisoned)) < len(poisoned), "no move has repeated a poisoned event"
