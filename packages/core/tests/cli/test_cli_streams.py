"""The `alkstore stream` commands."""

import contextlib
import json

import pytest

from alkstore_core import DatabaseError
from alkstore_core.cli._commands import streams
from alkstore_core.spi import Session


@pytest.fixture
def consumers(store, monkeypatch):
    """Return the command `stream consumers`, on the test's store."""

    @contextlib.asynccontextmanager
    async def opened(url):
        yield store

    monkeypatch.setattr(streams, "opened", opened)
    return lambda name: streams._consumers("", name, as_json=True)


@pytest.mark.parametrize("name", ["s", None])
async def test_listing_consumers_does_not_count_jobs(store, engine, consumers, capsys, name):
    """`stream consumers` prints offsets and lags without querying queue statistics, for one stream
    or for all.
    """
    await store.queue("q").enqueue(1)
    await store.stream("s").publish_many(range(5))
    await store.stream("s").save_offset("c", 2)
    engine.calls.clear()

    await consumers(name)

    place = {"stream": "s", "name": "c", "offset": 2, "lag": 3}
    assert {"consumers": [place]} == json.loads(capsys.readouterr().out)
    assert "bounds" in engine.calls
    assert "stats" not in engine.calls
    assert (name is None) == ("names" in engine.calls)


async def test_an_unknown_stream_gets_a_spelling_suggestion(store, consumers, capsys):
    """`stream consumers` suggests a similar name for an unknown stream, but not for a stream that
    merely has no consumers.
    """
    await store.stream("orders").publish(1)

    await consumers("order")
    await consumers("orders")

    assert 1 == capsys.readouterr().err.count("did you mean 'orders'?")


@pytest.mark.usefixtures("consumers")
async def test_following_stops_when_a_printed_event_was_lost(store, monkeypatch):
    """`alkstore stream read --follow` has printed an event, and the database then loses that
    event's commit, as can happen in a failover. The command raises `DatabaseError`, because new
    events could reuse the lost offset and be missed.
    """

    async def has_lost(_, progress):
        return progress.event is not None

    monkeypatch.setattr(Session, "has_lost", has_lost)
    await store.stream("s").publish_many([1, 2])

    with pytest.raises(DatabaseError, match="lost commits at or before offset 2"):
        await streams._read("", "s", None, None, None, follow=True, as_json=True)
