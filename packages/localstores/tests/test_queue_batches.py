"""`LocalQueue`'s batch operations, which return one outcome for each item."""

import pytest
from queue_rows import LEASE, change, payloads

from alkstore_localstores._queue.messages import QueueStats

pytestmark = pytest.mark.oldest


async def test_a_batch_has_an_outcome_for_each_input(queue):
    """`send_batch` returns one outcome for each input, in order, and stores only the
    valid inputs.
    """
    values = [*range(23), float("nan"), "x" * 70_000, 23]
    outcomes = await queue.send_batch(iter(values))
    assert ["sent"] * 23 + ["rejected"] * 2 + ["sent"] == [outcome.status for outcome in outcomes]
    assert ["INVALID_INPUT", "QUEUE_MESSAGE_SIZE_INVALID"] == [o.code for o in outcomes[23:25]]
    assert {"status": "sent"} == outcomes[0].as_json()
    assert {"status", "code", "message"} == set(outcomes[23].as_json())
    found = []
    while messages := await queue.receive(10):
        found += payloads(messages)
    assert list(range(24)) == found


async def test_send_batch_text_rejects_empty_and_oversized_texts(queue):
    """`send_batch_text` accepts texts of 1 to 65,536 bytes, and marks the others as rejected."""
    outcomes = await queue.send_batch_text(["", "x", "x" * 65_536, "x" * 65_537])
    assert ["rejected", "sent", "sent", "rejected"] == [outcome.status for outcome in outcomes]
    assert "QUEUE_MESSAGE_SIZE_INVALID" == outcomes[0].code == outcomes[3].code


async def test_an_empty_batch_returns_no_outcomes(queue):
    """`send_batch`, `send_batch_text` and `ack_batch` return an empty list for empty input."""
    assert [] == await queue.send_batch([])
    assert [] == await queue.send_batch_text([])
    assert [] == await queue.ack_batch([])


async def test_ack_batch_fails_only_stale_receipts(queue, clock):
    """A message is received but not acknowledged in time, and is then received again, which makes
    the receipt from its first delivery stale. `ack_batch` is given that stale receipt together with
    valid receipts of other messages. It reports only the stale one as "failed".
    """
    await queue.send_batch(range(12))
    stale = (await queue.receive())[0].receipt_handle
    clock.now += LEASE
    current = [m.receipt_handle for m in await queue.receive(10)]
    current += [m.receipt_handle for m in await queue.receive(10)]
    assert 12 == len(current)
    outcomes = await queue.ack_batch([*current[1:], current[1], stale, "unknown"])
    assert ["acknowledged"] * 12 + ["failed", "acknowledged"] == [o.status for o in outcomes]
    assert "QUEUE_OPERATION_FAILED" == outcomes[12].code
    assert {"status": "acknowledged"} == outcomes[0].as_json()
    assert QueueStats(1, 0, 1, 0) == await queue.stats()


async def test_a_failed_chunk_of_a_batch_affects_only_its_own_items(queue):
    """`send_batch` stores 25 messages in chunks of ten, and an insert in the second chunk fails.
    That chunk's ten messages get the status "unknown", and the other 15 are stored.
    """
    await change(
        queue,
        "CREATE TRIGGER refuse BEFORE INSERT ON messages WHEN new.payload_data = '15'"
        " BEGIN SELECT RAISE(ABORT, 'no'); END",
    )
    outcomes = await queue.send_batch(range(25))
    assert ["sent"] * 10 + ["unknown"] * 10 + ["sent"] * 5 == [o.status for o in outcomes]
    assert "QUEUE_OPERATION_FAILED" == outcomes[15].code
    assert QueueStats(15, 15, 0, 0) == await queue.stats()
