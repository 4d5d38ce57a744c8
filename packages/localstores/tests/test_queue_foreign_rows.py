"""`LocalQueue.receive` with rows that another program wrote, including undecodable ones."""

import logging

import pytest
from queue_rows import change, payloads, rows

from alkstore_core.sql.op import Mode
from alkstore_localstores._queue import ops as queue_ops
from alkstore_localstores._queue.local import LocalQueue
from alkstore_localstores._queue.messages import QueueStats

pytestmark = pytest.mark.oldest


FOREIGN = [
    ("protobuf", "x"),
    ("JSON", "1"),
    ("json", "{"),
    ("json", "NaN"),
    ("json", ""),
    ("json", '"\\ud800"'),
    ("json", "[" * 128 + "]" * 128),
    ("json", "9" * 400),
]


@pytest.mark.parametrize(("kind", "data"), FOREIGN)
async def test_a_row_that_cannot_be_decoded_blocks_nothing(queue, caplog, kind, data):
    """Three rows whose payloads cannot be decoded are inserted into a queue's table, ahead of two
    valid messages. `receive` delivers the valid messages. It leaves the three rows unchanged, and
    logs one warning for each.
    """
    insert = (
        "INSERT INTO messages (payload_type, payload_data, enqueued_at, visible_at)"
        " VALUES (:kind, :data, 0, 0)"
    )
    for _ in range(3):
        await change(queue, insert, kind=kind, data=data)
    await queue.send("good")
    await queue.send("also good")
    with caplog.at_level(logging.WARNING):
        assert ["good"] == payloads(await queue.receive())
        assert ["also good"] == payloads(await queue.receive(10))
        assert [] == await queue.receive(10)
    assert 3 == len([r for r in caplog.records if "cannot be decoded" in r.getMessage()])
    found = await rows(queue, "SELECT visible_at, attempt, receipt_handle FROM messages LIMIT 3")
    assert [(0, 0, None)] * 3 == [tuple(row) for row in found]
    assert QueueStats(5, 3, 2, 0) == await queue.stats()
    await queue.purge()
    await queue.send("after")
    assert ["after"] == payloads(await queue.receive(10))


@pytest.mark.parametrize("attempt", [1.5, "many", -1, 2**63 - 1])
async def test_a_row_with_an_invalid_attempt_blocks_nothing(queue, attempt):
    """A row is inserted directly into a queue's table with an invalid attempt count, such as -1 or
    "many", and a valid message is sent after it. `receive` skips that row and delivers the valid
    message.
    """
    await change(
        queue,
        "INSERT INTO messages (payload_type, payload_data, enqueued_at, visible_at, attempt)"
        " VALUES ('text', 'x', 0, 0, :attempt)",
        attempt=attempt,
    )
    await queue.send("good")
    assert ["good"] == payloads(await queue.receive(10))
    assert QueueStats(2, 1, 1, 0) == await queue.stats()


async def test_receive_returns_a_full_batch_despite_many_undecodable_rows(queue):
    """A queue's table has 35 rows whose payloads are not valid JSON, ahead of 25 valid messages.
    `receive(10)` skips the invalid rows and still returns ten messages.
    """
    insert = (
        "INSERT INTO messages (payload_type, payload_data, enqueued_at, visible_at)"
        " VALUES ('json', '?', 0, 0)"
    )
    for _ in range(35):
        await change(queue, insert)
    await queue.send_batch(range(25))
    for expected in (range(10), range(10, 20), range(20, 25)):
        assert list(expected) == payloads(await queue.receive(10))


async def test_a_row_with_invalid_utf8_blocks_nothing(tmp_path, clock):
    """Three rows that contain invalid UTF-8 are inserted directly into a queue's table, and a valid
    message is sent after them. `receive` skips the three rows and delivers the valid message.
    """
    async with LocalQueue(tmp_path, clock=clock) as queue:
        columns = "payload_type, payload_data, enqueued_at, visible_at, attempt"
        for values in (
            "'text', CAST(x'80' AS TEXT), 0, 0, 0",
            "CAST(x'ff' AS TEXT), 'x', 0, 0, 0",
            "'text', 'x', 0, 0, CAST(x'80' AS TEXT)",
        ):
            sql = f"INSERT INTO messages ({columns}) VALUES ({values})"
            await change(queue, sql)
        await queue.send("good")
        assert ["good"] == payloads(await queue.receive(10))


async def test_non_canonical_stored_json_is_delivered(queue):
    """JSON that another program stored with spaces and unsorted keys is decoded and delivered."""
    await change(
        queue,
        "INSERT INTO messages (payload_type, payload_data, enqueued_at, visible_at)"
        " VALUES ('json', :data, 0, 0)",
        data=' {"b": 1, "a" : [1E2]} ',
    )
    (message,) = await queue.receive()
    assert {"b": 1, "a": [100.0]} == message.payload


class Growing(set):
    """A set of ids that grows right after its length has been taken."""

    def __len__(self) -> int:
        found = super().__len__()
        self.update(range(1, 6))
        return found


async def test_receive_finds_a_message_while_another_call_records_undecodable_rows(queue):
    """A queue remembers the ids of rows that it cannot decode, so that it can skip them. Its table
    has five such rows, followed by a valid message. In the middle of a `receive`, the five ids are
    added to the remembered ones, as by a concurrent call. The `receive` still returns the valid
    message.
    """
    await queue.send_batch(range(6))
    await change(queue, "UPDATE messages SET payload_type = 'odd' WHERE id < 6")
    found = await queue._file.run(Mode.WRITE, queue_ops.receive, 1, Growing(), queue_ops.Ordered())
    assert [message.payload for message in found.messages] == [5]
