"""Reads make no more engine calls than their answers need."""

import pytest

from alkstore_core import App
from alkstore_core._state import consumer_details
from alkstore_core.fleet import Fleet
from alkstore_core.overview import overview, stream_overview
from alkstore_core.prometheus import metrics_text

on_sql = pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True)


@pytest.fixture
async def statements(store, monkeypatch):
    """Every SQL operation that reads from now on."""
    driver = type(store._runtime.session()._reads)
    sent, run = [], driver.run
    monkeypatch.setattr(driver, "run", lambda *a: sent.append(a[2]) or run(*a))
    return sent


async def add_streams(store, numbers):
    """Give stream N three events, a consumer with a lag of N % 3, and one that has read nothing."""
    async with store.transaction() as tx:
        offsets = {n: [] for n in numbers}
        for _ in range(3):
            for n in numbers:
                offsets[n].append(await tx.publish_tx(f"s{n:02}", n))
        for n in numbers:
            await tx.save_offset_tx(f"s{n:02}", "ledger", offsets[n][2 - n % 3])
            await tx.save_offset_tx(f"s{n:02}", "new", 0)


@on_sql
@pytest.mark.parametrize("read", [overview, metrics_text, lambda store: Fleet(store).consumers()])
async def test_statements_do_not_grow_with_the_streams(store, statements, read):
    """Thirty streams with lagging consumers take as many statements as three."""
    counts = []
    for numbers in (range(3), range(3, 30)):
        await add_streams(store, numbers)
        await read(store)
        statements.clear()
        await read(store)
        counts.append(len(statements))
    assert 0 < counts[1] <= counts[0]


@on_sql
async def test_each_page_of_streams_has_the_right_lags(store, monkeypatch):
    """Reading many streams at once gives what reading each of them gives."""
    monkeypatch.setattr(consumer_details, "PAGE", 4)
    await add_streams(store, range(10))
    streams = (await overview(store)).streams
    assert [[c.lag for c in each.consumers] for each in streams] == [[n % 3, 3] for n in range(10)]
    for each in streams:
        alone = await stream_overview(store, each.name)
        assert (each, each.details) == (alone, alone.details)


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_status_reads_the_clock_only_if_it_matters(store, clock, monkeypatch):
    """A waiting job needs no clock. One that can expire, or has a claim, does."""
    task = App(store).task(lambda: None, name="work")
    claimed = await task.enqueue()
    await store.queue("work").claim_one("w")
    waiting, expiring = await task.enqueue(), await task.using(expires=5).enqueue()
    assert (await claimed.status()).state == "running"
    await clock.advance(3600)
    assert [(await ref.status()).state for ref in (claimed, expiring)] == ["pending", "failed"]
    monkeypatch.setattr(type(store), "now", None)
    assert (await waiting.status()).state == "pending"
