"""Transactions that follow each other closely leave the lock to other processes now and then."""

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
    """A clock that stands still until a test moves it, and the pauses that were asked for."""

    def __init__(self):
        self.now = 1_000.0
        self.pauses = []

    def monotonic(self):
        """The moment."""
        return self.now

    def slept(self, _, seconds):
        """A pause that takes no time."""
        self.pauses.append(seconds)
        self.now += seconds


@pytest.fixture
def time(monkeypatch):
    """The time by which engines and stores give way."""
    time = Time()
    monkeypatch.setattr(prepare, "time", time)
    monkeypatch.setattr(prepare, "_sleep", time.slept)
    monkeypatch.setattr(transactions, "time", time)
    return time


async def transact(owner, kind, time, seconds):
    """One transaction of so many seconds on an application's session or connection."""
    begun = owner.execute(text("SELECT 1")) if kind.endswith("Session") else owner.begin()
    if kind.startswith("Async"):
        await begun
    time.now += seconds
    ended = owner.commit()
    if ended is not None:
        await ended


@POOLED
@pytest.mark.parametrize("kind", ["AsyncSession", "Session"])
async def test_a_prepared_engine_gives_way(path, ways, time, kind, seconds, gap, count, pauses):
    """After each transaction its connection goes back to the pool."""
    async with ways.owner_of(kind, path) as owner:
        for _ in range(count):
            await transact(owner, kind, time, seconds)
            time.now += gap

    assert pytest.approx([0.003] * pauses) == time.pauses


@POOLED
@pytest.mark.parametrize("kind", ["AsyncConnection", "Connection"])
async def test_a_kept_connection_gives_way(path, ways, time, kind, seconds, gap, count, pauses):
    """A connection that never returns to the pool pauses in the same way."""
    async with ways.owner_of(kind, path) as owner:
        for _ in range(count):
            await transact(owner, kind, time, seconds)
            time.now += gap

    assert pytest.approx([0.003] * pauses) == time.pauses


@POOLED
@pytest.mark.parametrize("end", ["commit", "rollback"])
async def test_a_store_gives_way(store, monkeypatch, time, end, seconds, gap, count, pauses):
    """Its own transactions do, however they end."""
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


async def test_who_had_to_wait_has_given_way(path, ways, time):
    """Others had the lock just then."""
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
async def test_a_slow_commit_is_no_gap(path, ways, time, kind):
    """On a slow disk others wait for its end as well."""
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


async def test_a_heartbeat_ends_the_shared_pause(store, monkeypatch):
    """Other writes wait for its end, but a claim must not expire because of it."""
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


async def test_a_transaction_joins_the_shared_pause(store, monkeypatch):
    """Jobs that write in transactions would otherwise fill it."""
    monkeypatch.setattr(SharedPause, "pause", lambda *_: 0.05)
    now = asyncio.get_running_loop().time
    began = now()
    async with store.transaction():
        assert now() - began >= 0.04
