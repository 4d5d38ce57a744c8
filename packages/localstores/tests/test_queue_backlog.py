"""`LocalQueue.receive` with a backlog keeps the specified order without reading all of it."""

import asyncio
import contextlib
import random
import sqlite3
from types import SimpleNamespace

import pytest
from queue_rows import LEASE, payloads, rows

from alkstore_localstores._queue import ops as queue_ops
from alkstore_localstores._queue.local import LocalQueue
from alkstore_localstores._storage.formats import COMPILER, QUEUE
from alkstore_localstores._storage.opening import make_tables

pytestmark = pytest.mark.oldest

BACKLOG = 600
SPECIFIED = "SELECT id FROM messages WHERE visible_at <= :at ORDER BY enqueued_at, id LIMIT :count"


async def send(queue, count):
    """Send the numbers below `count`."""
    await asyncio.gather(*map(queue.send, range(count)))


async def test_a_backlog_is_received_in_the_specified_order(queue, clock):
    """That holds with leases, redeliveries and a clock that goes both ways."""
    rng = random.Random(0)
    await send(queue, BACKLOG)
    for step in range(120):
        clock.now += rng.choice((0, 1, 7, LEASE // 3))
        if step in {60, 90}:
            # This message is older than all others, although its id is the highest.
            now, clock.now = clock.now, 1000 - step
            await send(queue, 1)
            clock.now = now
        await send(queue, rng.randint(0, 4))
        count = rng.randint(1, 10)
        expected = [id_ for (id_,) in await rows(queue, SPECIFIED, at=clock.now, count=count)]

        receipts = [message.receipt_handle for message in await queue.receive(count)]

        assert [int(receipt.split(":")[0]) for receipt in receipts] == expected
        for receipt in receipts[: rng.randint(0, 2)]:
            await rng.choice((queue.ack, queue.nack))(receipt)


async def test_a_reopened_queue_checks_the_order_of_another_file(tmp_path, driver, clock):
    """What it knew about the ids of the old file does not apply."""
    queue = LocalQueue(tmp_path / "queue", driver=driver, clock=clock)
    async with queue:
        await send(queue, BACKLOG + 1)
        await queue.receive()
    (tmp_path / "queue").rename(tmp_path / "old")
    async with queue:
        await send(queue, BACKLOG)
        clock.now -= 1
        await queue.send("oldest")
        clock.now += 1
        assert payloads(await queue.receive()) == ["oldest"]


def steps_of_second_receive(size):
    """Count SQLite's instructions, for a backlog whose clock went back before its first row."""
    with contextlib.closing(sqlite3.connect(":memory:", isolation_level=None)) as connection:
        make_tables(connection, QUEUE)
        connection.executemany(
            "INSERT INTO messages VALUES (NULL, 'text', '', ?1, ?1, 0, NULL)",
            [(time,) for time in (9, *[1] * size)],
        )

        def receive(ordered):
            op, result = queue_ops.receive(1, (), ordered), None
            try:
                while True:
                    statement, given = op.send(result)
                    request = COMPILER.request(statement, {**given, "now": 10})
                    found = connection.execute(request.sql, request.arguments).fetchall()
                    result = SimpleNamespace(rows=found)
            except StopIteration as stop:
                return stop.value

        ordered, steps = receive(queue_ops.Ordered()).ordered, []
        connection.execute("DELETE FROM messages WHERE id = 1")
        connection.set_progress_handler(lambda: steps.append(1), 1)
        assert len(receive(ordered).messages) == 1
        return len(steps)


def test_the_work_of_a_receive_does_not_grow_with_the_backlog():
    """A clock that went back matters only while messages from before that remain."""
    assert steps_of_second_receive(10 * BACKLOG) == steps_of_second_receive(BACKLOG)


async def test_a_queue_remembers_which_rows_it_has_checked(queue):
    """Otherwise each receive would check the order of the whole backlog."""
    await send(queue, BACKLOG)
    await queue.receive()
    assert queue._ordered.last == BACKLOG
