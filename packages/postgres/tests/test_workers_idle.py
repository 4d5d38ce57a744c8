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
    """A store is repeatedly notified of new jobs on a queue, but every claim finds the queue empty.
    At first, each notification wakes the store's workers at once. After several empty claims, ten
    further notifications are merged into one delayed wake.
    """
    hub, wakes = cooling
    for _ in range(cooldown.FREE_MISSES + 10):
        wakes.claimed("q", 0)
        wakes.notified(TOPIC)
    assert len(hub.fired) == cooldown.FREE_MISSES
    await until(lambda: len(hub.fired) == cooldown.FREE_MISSES + 1)


async def test_a_successful_claim_stops_the_delaying_of_notifications(cooling):
    """After 100 claims have found a queue empty, a store delays waking its workers for that queue,
    to avoid more useless claims. As soon as a claim finds a job, the delayed wake is delivered. The
    next notification of new jobs also wakes the workers at once.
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
    """A queue's only job is locked by another transaction. `claim_one` returns None after a single
    SQL statement, without sending further queries to look for a job.
    """
    queue, execute = store.queue("q"), Mock(wraps=driver.execute)
    await queue.enqueue(1)
    monkeypatch.setattr(driver, "execute", execute)
    async with sql.transaction():
        await sql.execute("SELECT FROM alkstore.__alkstore_jobs FOR UPDATE")
        assert await queue.claim_one("w") is None
    assert execute.call_count == 1
