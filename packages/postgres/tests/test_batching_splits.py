"""When concurrent calls are sent as one statement, and when they are split over two."""

import asyncio
from types import SimpleNamespace

import pytest

from alkstore_postgres._connection import batching as coalescing
from alkstore_postgres._connection.batching import SHARED, SWIFT, Batching, Coalescer

MANY = 2 * SHARED


def op(key, value):
    """A call that can be merged with others of its key."""


def together(calls):
    """The batch form of `op`."""


class Lease:
    """A stand-in for a pooled connection."""

    async def give_back(self):
        pass


class Server:
    """A fake server whose statements end when the test says so, after a chosen duration."""

    def __init__(self, monkeypatch):
        self.now = 0.0
        monkeypatch.setattr(coalescing, "time", SimpleNamespace(perf_counter=lambda: self.now))
        self.under_way = []
        self.coalescer = Coalescer(
            {op: Batching(lambda args: args[0], together, lambda _: 1)},
            self.take,
            self.perform,
            asyncio.ensure_future,
            lambda error: error,
        )

    async def take(self):
        return Lease()

    async def perform(self, _lease, _mode, performed, calls):
        assert performed is together
        answer = asyncio.get_running_loop().create_future()
        self.under_way.append((len(calls), answer))
        await answer
        return [value for _, value in calls]

    def call(self, count, key="key"):
        return asyncio.gather(*(self.coalescer.call(op, (key, n)) for n in range(count)))

    async def sizes(self):
        """Return the number of calls in each running statement, once all have started."""
        for _ in range(20):
            await asyncio.sleep(0)
        return [size for size, _ in self.under_way]

    def end(self, seconds):
        self.now += seconds
        for _, answer in self.under_way:
            answer.set_result(None)
        self.under_way.clear()


@pytest.fixture
def server(monkeypatch):
    """Return a server that a coalescer works on."""
    return Server(monkeypatch)


async def after(server, seconds):
    """Run a batch that takes `seconds` per call, then start the same calls again."""
    first = server.call(MANY)
    assert [MANY] == await server.sizes()
    server.end(seconds * MANY)
    assert list(range(MANY)) == await first
    return server.call(MANY)


async def test_calls_are_split_over_two_statements_after_a_fast_batch(server):
    """A store merges concurrent calls into batches. When the database answered the previous batch
    quickly, a batch of 40 calls is sent as two statements of 20. This lets the client work on one
    half while the server works on the other.
    """
    second = await after(server, SWIFT / 2)
    assert [MANY / 2, MANY / 2] == await server.sizes()
    server.end(0)
    assert list(range(MANY)) == await second


async def test_calls_share_one_statement_after_a_slow_batch(server):
    """A store merges concurrent calls into batches, and splits a batch over two statements only if
    commits are cheap. The previous batch was slow, as on a slow disk, so the next 40 calls are all
    sent as one statement.
    """
    second = await after(server, SWIFT * 2)
    assert [MANY] == await server.sizes()
    server.end(0)
    assert list(range(MANY)) == await second


async def test_a_batch_after_a_fast_split_batch_is_split_too(server):
    """A store merges concurrent calls into one SQL statement, but for speed splits them over two
    when the database has been answering quickly. Forty calls are split in this way. Their duration
    counts as quick because it is divided by all 40 calls, not by the 20 of one statement. So the
    next 40 calls are split too.
    """
    second = await after(server, SWIFT / 2)
    assert [MANY / 2, MANY / 2] == await server.sizes()
    (_, one), (_, other) = server.under_way
    server.under_way.clear()
    server.now += SWIFT * 0.9 * MANY
    one.set_result(None)
    await server.sizes()
    other.set_result(None)
    await second
    third = server.call(MANY)
    assert [MANY / 2, MANY / 2] == await server.sizes()
    server.end(0)
    await third


async def test_a_batch_of_fewer_than_20_calls_is_not_split(server):
    """A store merges concurrent calls into one SQL statement, but for speed splits them over two
    when the database has been answering quickly. Nineteen concurrent calls are too few to split, so
    they are sent as one statement even then.
    """
    first = await after(server, SWIFT / 2)
    await server.sizes()
    server.end(0)
    await first
    few = server.call(SHARED - 1)
    assert [SHARED - 1] == await server.sizes()
    server.end(0)
    await few


async def test_calls_are_not_split_while_other_calls_are_waiting(server):
    """A store merges concurrent calls into one SQL statement, but for speed splits them over two
    when the database has been answering quickly. Here two groups of 40 calls, which cannot be
    merged with each other, are waiting at once. Each group is sent as one statement, without being
    split.
    """
    second = await after(server, SWIFT / 2)
    others = server.call(MANY, "other")
    assert [MANY, MANY] == await server.sizes()
    server.end(0)
    assert list(range(MANY)) == await second == await others
