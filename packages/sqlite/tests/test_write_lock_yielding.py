"""Back-to-back transactions pause now and then, so that other processes can get the write lock."""

import asyncio
import sqlite3

import pytest
from sqlalchemy import text

from alkstore_core.sql.drivers.fairness import SharedPause
from alkstore_sqlite import _prepare as prepare
from alkstore_sqlite import _transactions as transactions
from alkstore_sqlite._prepare import BEGIN

WITHOUT_GAPS = [(0.06, 0.0, 4, 3), (0.02, 0.0, 4, 1)]
POOLED = pytest.mark.parametrize(
    ("seconds", "gap", "count", "pauses"),
    [*WITHOUT_GAPS, (0.06, 0.004, 4, 0), (0.002, 0.001, 60, 0)],
    ids=["each is long", "together they are long", "long gaps", "enough of short gaps"],
)


class Time:
    """A manual clock that records the pauses requested."""

    def __init__(self):
        self.now = 1_000.0
        self.pauses = []

    def monotonic(self):
        """Return the current time."""
        return self.now

    def slept(self, _, seconds):
        """Record a pause, and advance the clock instead of sleeping."""
        self.pauses.append(seconds)
        self.now += seconds


@pytest.fixture
def time(monkeypatch):
    """Replace the clock by which engines and stores decide to pause."""
    time = Time()
    monkeypatch.setattr(prepare, "time", time)
    monkeypatch.setattr(prepare, "_sleep", time.slept)
    monkeypatch.setattr(transactions, "time", time)
    return time


async def transact(owner, kind, time, seconds):
    """Run a transaction that lasts `seconds` on an application's session or connection."""
    begun = owner.execute(text("SELECT 1")) if kind.endswith("Session") else owner.begin()
    if kind.startswith("Async"):
        await begun
    time.now += seconds
    ended = owner.commit()
    if ended is not None:
        await ended


@POOLED
@pytest.mark.parametrize("kind", ["AsyncSession", "Session"])
async def test_sessions_of_a_prepared_engine_yield_the_write_lock(
    path, ways, time, kind, seconds, gap, count, pauses
):
    """A session of a SQLAlchemy engine set up with `prepare_engine` runs transactions back to back.
    Once they have held the write lock for a long time, the session pauses for 3 ms so that other
    processes can write. With enough idle time between transactions, it does not pause.
    """
    async with ways.owner_of(kind, path) as owner:
        for _ in range(count):
            await transact(owner, kind, time, seconds)
            time.now += gap

    assert pytest.approx([0.003] * pauses) == time.pauses


@POOLED
@pytest.mark.parametrize("kind", ["AsyncConnection", "Connection"])
async def test_a_long_lived_connection_yields_the_write_lock(
    path, ways, time, kind, seconds, gap, count, pauses
):
    """One connection of a SQLAlchemy engine set up with `prepare_engine` runs transactions back to
    back. Once they have held the write lock for a long time, the connection pauses for 3 ms so that
    other processes can write. With enough idle time between transactions, it does not pause.
    """
    async with ways.owner_of(kind, path) as owner:
        for _ in range(count):
            await transact(owner, kind, time, seconds)
            time.now += gap

    assert pytest.approx([0.003] * pauses) == time.pauses


@POOLED
@pytest.mark.parametrize("end", ["commit", "rollback"])
async def test_the_stores_transactions_yield_the_write_lock(
    store, monkeypatch, time, end, seconds, gap, count, pauses
):
    """When back-to-back `begin_tx` transactions hold the write lock for a long time, the store
    pauses for 3 ms so that other processes can write. With enough idle time between the
    transactions, it does not pause.
    """
    asked = []
    fairness = store._runtime.engine._transactions._fairness
    pause = fairness.pause
    monkeypatch.setattr(fairness, "pause", lambda now: asked.append(pause(now)) or asked[-1])
    for _ in range(count):
        tx = await store.begin_tx()
        time.now += seconds
        await getattr(tx, end)()
        time.now += gap

    assert pytest.approx([0.003] * pauses) == [seconds for seconds in asked if seconds]


async def test_waiting_for_the_write_lock_resets_the_time_held(path, ways, time):
    """A SQLAlchemy session is made to pause once its transactions have held SQLite's write lock for
    too long without a break. Here the session has to wait between two transactions, because another
    connection holds the lock. That wait counts as a break, so alkstore adds no pause of its own.
    """
    other = sqlite3.connect(path, isolation_level=None)

    def let_go(_, seconds):
        time.pauses.append(seconds)
        time.now += 0.01
        other.execute("ROLLBACK")

    async with ways.owner_of("Session", path) as owner:
        await transact(owner, "Session", time, 0.04)
        other.execute(BEGIN)
        prepare._sleep = let_go
        await transact(owner, "Session", time, 0.02)
        await transact(owner, "Session", time, 0.02)
        await transact(owner, "Session", time, 0.02)
    other.close()

    assert 1 == len(time.pauses)


@pytest.mark.parametrize("kind", ["Session", "Connection"])
async def test_a_slow_commit_counts_as_holding_the_write_lock(path, ways, time, kind):
    """A connection is made to pause once it has held SQLite's write lock for too long without a
    break. Here a connection runs four short transactions back to back, each with a slow commit. The
    commits count as time holding the lock, so there is a 3 ms pause between transactions.
    """
    async with ways.owner_of(kind, path) as owner:
        dialect = owner.get_bind().dialect if kind == "Session" else owner.dialect
        commit = dialect.do_commit

        def slowly(connection):
            time.now += 0.02
            commit(connection)

        dialect.do_commit = slowly
        for _ in range(4):
            await transact(owner, kind, time, 0.04)

    assert pytest.approx([0.003] * 3) == time.pauses


async def test_a_heartbeat_does_not_wait_for_the_shared_pause(store, monkeypatch):
    """Processes that compete for SQLite's write lock regularly pause together, so that other
    programs can get it. An enqueue waits for such a pause to end. A job's heartbeat succeeds during
    the pause.
    """
    queue = store.queue("mail")
    await queue.enqueue(1)
    handle = await queue.claim_one("worker")
    with monkeypatch.context() as patch:
        patch.setattr(SharedPause, "pause", lambda *_: 30)
        enqueue = asyncio.ensure_future(queue.enqueue(2))
        done, _ = await asyncio.wait([enqueue], timeout=0.1)
        assert not done
        assert await asyncio.wait_for(handle.heartbeat(60), 20)
    await enqueue


async def test_a_transaction_waits_for_the_shared_pause(store, monkeypatch):
    """Processes that compete for SQLite's write lock regularly pause together, so that other
    programs can get it. When `store.transaction` is called during such a pause, the transaction
    begins only after the pause has ended.
    """
    monkeypatch.setattr(SharedPause, "pause", lambda *_: 0.05)
    now = asyncio.get_running_loop().time
    began = now()
    async with store.transaction():
        assert now() - began >= 0.04
