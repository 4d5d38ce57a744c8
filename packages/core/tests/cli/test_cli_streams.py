"""The `alkstore stream` commands."""

import contextlib
import json

import pytest

from alkstore_core import DatabaseError
from alkstore_core.cli._commands import consumers as commands
from alkstore_core.cli._commands import streams
from alkstore_core.spi import Session


@pytest.fixture
def consumers(store, monkeypatch):
    """Return the command `stream consumers`, on the test's store."""

    @contextlib.asynccontextmanager
    async def opened(url):
        yield store

    monkeypatch.setattr(commands, "opened", opened)
    monkeypatch.setattr(streams, "opened", opened)
    return lambda name: commands.consumers.callback.__wrapped__(name, "", as_json=True)


@pytest.mark.parametrize("name", ["s", None])
async def test_listing_consumers_does_not_count_jobs(store, engine, consumers, capsys, name):
    """`alkstore stream consumers` prints the offset and lag of each stream consumer. To do so, it
    does not ask the database for the job counts of queues, which it does not need.
    """
    await store.queue("q").enqueue(1)
    await store.stream("s").publish_many(range(5))
    await store.stream("s").save_offset("c", 2)
    engine.calls.clear()

    await consumers(name)

    place = {"stream": "s", "name": "c", "offset": 2, "lag": 3}
    (listed,) = json.loads(capsys.readouterr().out)["consumers"]
    assert place.items() <= listed.items()
    assert "bounds" in engine.calls
    assert "stats" not in engine.calls
    assert (name is None) == ("names" in engine.calls)


async def test_an_unknown_stream_gets_a_spelling_suggestion(store, consumers, capsys):
    """A store has a stream "orders" without consumers. `alkstore stream consumers order` asks "did
    you mean 'orders'?". With the correct name, the command makes no suggestion, although it has no
    consumers to list.
    """
    await store.stream("orders").publish(1)

    await consumers("order")
    await consumers("orders")

    assert 1 == capsys.readouterr().err.count("did you mean 'orders'?")


@pytest.mark.usefixtures("consumers")
async def test_following_stops_when_a_printed_event_was_lost(store, monkeypatch):
    """`alkstore stream read --follow` has printed an event, and the database then loses that event,
    as can happen in a failover. The command stops with `DatabaseError`. If it went on, it could
    miss a new event that reuses the lost event's offset.
    """

    async def has_lost(_, progress):
        return progress.event is not None

    monkeypatch.setattr(Session, "has_lost", has_lost)
    await store.stream("s").publish_many([1, 2])

    with pytest.raises(DatabaseError, match="lost commits at or before offset 2"):
        await streams._read("", "s", None, None, None, follow=True, as_json=True)
