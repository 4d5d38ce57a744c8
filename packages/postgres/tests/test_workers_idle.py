"""Idle workers do little work, and miss no job because of it."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from waiting import until

from alkstore_core.spi import Topic
from alkstore_postgres._connection import driver
from alkstore_postgres._notify import cooldown

pytestmark = pytest.mark.slow

TOPIC = Topic("queue", "q")


class RecordingHub:
    """A hub with one subscribed queue."""

    def __init__(self):
        self.topics, self.fired = {TOPIC}, []
        self.fire = self.fired.append


@pytest.fixture
def cooling(monkeypatch):
    """A hub and its cooldown, which always draws the longest time."""
    monkeypatch.setattr(cooldown.random, "random", lambda: 1.0)
    monkeypatch.setattr(cooldown, "time", SimpleNamespace(monotonic=lambda: 0.0))
    hub = RecordingHub()
    return hub, cooldown.Cooldown(hub)


async def test_notifications_are_merged_after_repeated_empty_claims(cooling):
    """An idle worker is repeatedly notified of new jobs on a queue, but finds no job to claim each
    time. The first few notifications each wake the worker at once. To avoid more useless claims,
    the next ten notifications cause only one wake, after a delay.
    """
    hub, wakes = cooling
    for _ in range(cooldown.FREE_MISSES + 10):
        wakes.claimed("q", 0)
        wakes.notified(TOPIC)
    assert len(hub.fired) == cooldown.FREE_MISSES
    await until(lambda: len(hub.fired) == cooldown.FREE_MISSES + 1)


async def test_a_successful_claim_stops_the_delaying_of_notifications(cooling):
    """After 100 claims have found a queue empty, a notification of new jobs is held back to avoid
    more useless claims. When a claim then finds a job, the held notification is delivered at once.
    The next notification is not held back either.
    """
    hub, wakes = cooling
    for _ in range(100):
        wakes.claimed("q", 0)
    wakes.notified(TOPIC)
    assert hub.fired == []
    wakes.claimed("q", 1)
    wakes.notified(TOPIC)
    assert hub.fired == [TOPIC, TOPIC]


async def test_an_empty_claim_is_one_statement(store, sql, monkeypatch):
    """A claim that finds nothing because the only job is locked by another transaction sends a
    single statement.
    """
    queue, execute = store.queue("q"), Mock(wraps=driver.execute)
    await queue.enqueue(1)
    monkeypatch.setattr(driver, "execute", execute)
    async with sql.transaction():
        await sql.execute("SELECT FROM alkstore.__alkstore_jobs FOR UPDATE")
        assert await queue.claim_one("w") is None
    assert execute.call_count == 1
