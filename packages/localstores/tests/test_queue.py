"""`LocalQueue` on both drivers: sending, receiving, leases and receipts."""

import asyncio
import json
import uuid
from datetime import timedelta

import pytest
from conftest import code_of
from queue_rows import LEASE, change, payloads, rows

from alkstore_localstores import LocalStoreError
from alkstore_localstores._queue.local import LocalQueue
from alkstore_localstores._queue.messages import QueueMessage, QueueStats

pytestmark = pytest.mark.oldest


async def test_a_value_comes_back_as_it_was_sent(queue):
    """One message is sent as JSON with `send`, and one as text with `send_text`. `receive` returns
    both payloads unchanged, with the payload types "json" and "text", and with attempt number 1.
    """
    value = {"b": [1, 2.5, None, True], "a": "é\x00😀"}
    await queue.send(value)
    await queue.send_text("null")
    first, second = await queue.receive(10)
    assert ("json", value, 1) == (first.payload_type, first.payload, first.attempt)
    assert ("text", "null", 1) == (second.payload_type, second.payload, second.attempt)


async def test_send_stores_canonical_json_and_send_text_stores_text_unchanged(queue):
    """`LocalQueue.send` stores its payload in the database as compact JSON with sorted keys.
    `send_text` stores its string unchanged, even if that string is JSON with extra spaces.
    """
    await queue.send({"b": 1e-6, "a": ["é", 0.00001, 2**64]})
    await queue.send_text(' {"x" : 1} ')
    found = await rows(queue, "SELECT payload_type, payload_data FROM messages ORDER BY id")
    assert [
        ("json", '{"a":["é",0.00001,1.8446744073709552e+19],"b":1e-6}'),
        ("text", ' {"x" : 1} '),
    ] == [tuple(row) for row in found]


async def test_a_sent_row_is_due_at_once(queue, clock):
    """After `send`, the message's row has the current time in `enqueued_at` and `visible_at`, an
    attempt count of 0 and no receipt handle.
    """
    await queue.send(1)
    found = await rows(
        queue, "SELECT enqueued_at, visible_at, attempt, receipt_handle FROM messages"
    )
    assert [(clock.now, clock.now, 0, None)] == [tuple(row) for row in found]


async def test_messages_come_in_the_order_they_were_sent(queue, clock):
    """Twelve messages are sent to a queue, several of them in the same millisecond. `receive`
    returns them in the order in which they were sent.
    """
    for step in range(3):
        await asyncio.gather(*(queue.send([step, n]) for n in range(4)))
        clock.now += 1
    assert [[step, n] for step in range(3) for n in range(4)][:10] == payloads(
        await queue.receive(10)
    )
    assert [[2, 2], [2, 3]] == payloads(await queue.receive(10))


async def test_send_time_takes_precedence_over_id(queue, clock):
    """A message is sent, the clock is set back, and a second message is sent. `receive` returns the
    second message first, because its timestamp is earlier.
    """
    await queue.send("later")
    clock.now -= 1000
    await queue.send("earlier")
    clock.now += 1000
    assert ["earlier", "later"] == payloads(await queue.receive(10))


async def test_a_redelivered_message_keeps_its_place(queue, clock):
    """One message is received, and a second message is sent. The first is then returned to the
    queue with `nack`. The next `receive` delivers the first message ahead of the second.
    """
    await queue.send("first")
    (first,) = await queue.receive()
    clock.now += 1
    await queue.send("second")
    await queue.nack(first.receipt_handle)
    assert ["first", "second"] == payloads(await queue.receive(10))


async def test_a_leased_message_is_hidden_for_thirty_seconds(queue, clock):
    """A message is received and not acknowledged. `receive` does not return it again until exactly
    30 seconds have passed, and then returns it with a new receipt.
    """
    await queue.send("x")
    (first,) = await queue.receive()
    clock.now += LEASE - 1
    assert [] == await queue.receive()
    clock.now += 1
    (second,) = await queue.receive()
    assert 2 == second.attempt
    assert first.receipt_handle != second.receipt_handle


async def test_a_receipt_is_the_id_and_the_uuid_of_the_row(queue):
    """A received message comes with a receipt, the string with which it is acknowledged. That
    string is `<row id>:<UUID>`, and both parts match the message's row in the database.
    """
    await queue.send("x")
    (message,) = await queue.receive()
    ((id_, stored),) = await rows(queue, "SELECT id, receipt_handle FROM messages")
    assert f"{id_}:{stored}" == message.receipt_handle
    assert str(uuid.UUID(stored)) == stored


async def test_receive_returns_one_to_ten_messages(queue):
    """A queue has 12 messages. `receive()` returns one of them, and `receive(10)` returns ten. A
    count that is not an integer from 1 to 10 raises an error.
    """
    for n in range(12):
        await queue.send(n)
    for count in (0, 11, -1, 1.0, True, "1", None):
        assert "BINDING_SETUP_FAILED" == await code_of(queue.receive(count))
    assert [0] == payloads(await queue.receive())
    assert 10 == len(await queue.receive(10))
    assert [11] == payloads(await queue.receive(10))
    assert [] == await queue.receive(10)


async def test_ack_deletes_the_message(queue, clock):
    """A message is received and acknowledged with `ack`. Thirty seconds later, when an
    unacknowledged message would be delivered again, the queue is empty.
    """
    await queue.send("x")
    (message,) = await queue.receive()
    await queue.ack(message.receipt_handle)
    clock.now += LEASE
    assert [] == await queue.receive()
    assert QueueStats(0, 0, 0, 0) == await queue.stats()


async def test_ack_is_idempotent(queue):
    """A message is received and acknowledged with `ack`. Calling `ack` again, or `nack`, with the
    same receipt raises no error.
    """
    await queue.send("x")
    (message,) = await queue.receive()
    await queue.ack(message.receipt_handle)
    await queue.ack(message.receipt_handle)
    await queue.nack(message.receipt_handle)


async def test_a_late_ack_succeeds_until_redelivery(queue, clock):
    """A message is received, and its 30-second lease expires. As long as nobody has received the
    message again, `ack` with the original receipt still deletes it.
    """
    await queue.send("x")
    (message,) = await queue.receive()
    clock.now += 10 * LEASE
    await queue.ack(message.receipt_handle)
    assert [] == await queue.receive()


@pytest.mark.parametrize("operation", ["ack", "nack"])
async def test_a_stale_receipt_is_refused(queue, clock, operation):
    """A message is received, its lease expires, and it is received again with a new receipt. `ack`
    or `nack` with the first receipt raises, and the message stays leased to the second receiver.
    """
    await queue.send("x")
    (old,) = await queue.receive()
    clock.now += LEASE
    (new,) = await queue.receive()
    assert "QUEUE_OPERATION_FAILED" == await code_of(getattr(queue, operation)(old.receipt_handle))
    assert QueueStats(1, 0, 1, 0) == await queue.stats()
    await queue.ack(new.receipt_handle)


@pytest.mark.parametrize("operation", ["ack", "nack"])
async def test_a_receipt_with_a_wrong_uuid_is_refused(queue, operation):
    """A receipt consists of a message's id and a UUID. `ack` and `nack` raise for a receipt that
    has a real id and a made-up UUID, both before and after that message is received.
    """
    await queue.send("x")
    handle = f"1:{uuid.uuid4()}"
    assert "QUEUE_OPERATION_FAILED" == await code_of(getattr(queue, operation)(handle))
    (message,) = await queue.receive()
    assert "QUEUE_OPERATION_FAILED" == await code_of(getattr(queue, operation)(handle))
    await queue.ack(message.receipt_handle)


# A random UUID would give each xdist worker different test ids.
SOME_UUID = "6b8f2c52-8f0e-4a58-9d0e-0a6c4c1f7a11"


@pytest.mark.parametrize(
    "handle",
    [
        "",
        ":",
        "1",
        "1:",
        "1:not-a-uuid",
        f"x:{SOME_UUID}",
        f"1:{SOME_UUID}:1",
        f" 1:{SOME_UUID}",
        f"99999999999999999999:{SOME_UUID}",
        f"9223372036854775808:{SOME_UUID}",
        f"1:{SOME_UUID}\n",
        "\x00",
        "é",
    ],
)
async def test_a_malformed_receipt_is_ignored_by_ack_and_nack(queue, handle):
    """A receipt is the `<id>:<UUID>` string that comes with a received message. Given a string that
    does not have this form, `ack` and `nack` do nothing and raise no error. `renew` raises
    QUEUE_OPERATION_FAILED.
    """
    await queue.send("x")
    await queue.ack(handle)
    await queue.nack(handle)
    assert ["acknowledged"] == [outcome.status for outcome in await queue.ack_batch([handle])]
    assert "QUEUE_OPERATION_FAILED" == await code_of(queue.renew(handle, 1))
    assert QueueStats(1, 1, 0, 0) == await queue.stats()


async def test_a_non_string_receipt_is_rejected(queue):
    """`ack`, `nack` and `renew` raise INVALID_INPUT for a receipt that is not a string."""
    for handle in (None, 1, b"1:x"):
        assert "INVALID_INPUT" == await code_of(queue.ack(handle))
        assert "INVALID_INPUT" == await code_of(queue.nack(handle))
        assert "INVALID_INPUT" == await code_of(queue.renew(handle, 1))


async def test_nack_makes_a_message_visible_at_once(queue):
    """A received message is returned to its queue with `nack`. The next `receive` delivers it again
    without any delay, as attempt 2.
    """
    await queue.send("x")
    (first,) = await queue.receive()
    await queue.nack(first.receipt_handle)
    assert QueueStats(1, 1, 0, 0) == await queue.stats()
    (second,) = await queue.receive()
    assert 2 == second.attempt
    await queue.nack(second.receipt_handle)
    await queue.ack(second.receipt_handle)
    assert [] == await queue.receive()


async def test_renew_counts_from_now(queue, clock):
    """`renew(receipt, seconds)` makes a received message's lease end `seconds` after the call. A
    renewal for 1 second therefore shortens a lease that had longer to run.
    """
    await queue.send("x")
    (message,) = await queue.receive()
    clock.now += LEASE - 1
    await queue.renew(message.receipt_handle, 600)
    clock.now += 599_999
    assert [] == await queue.receive()
    await queue.renew(message.receipt_handle, 1)
    clock.now += 999
    assert [] == await queue.receive()
    clock.now += 1
    assert 2 == (await queue.receive())[0].attempt


async def test_renew_fails_once_a_messages_lease_has_ended(queue, clock):
    """A received message is hidden from other receivers for a time (its lease), which `renew`
    extends. After the lease has ended, by expiry, `ack` or `nack`, `renew` raises
    QUEUE_OPERATION_FAILED.
    """
    await queue.send("x")
    assert "QUEUE_OPERATION_FAILED" == await code_of(queue.renew(f"1:{uuid.uuid4()}", 1))
    (old,) = await queue.receive()
    clock.now += LEASE
    assert "QUEUE_OPERATION_FAILED" == await code_of(queue.renew(old.receipt_handle, 1))
    (new,) = await queue.receive()
    assert "QUEUE_OPERATION_FAILED" == await code_of(queue.renew(old.receipt_handle, 1))
    await queue.nack(new.receipt_handle)
    assert "QUEUE_OPERATION_FAILED" == await code_of(queue.renew(new.receipt_handle, 1))
    (new,) = await queue.receive()
    await queue.ack(new.receipt_handle)
    assert "QUEUE_OPERATION_FAILED" == await code_of(queue.renew(new.receipt_handle, 1))


async def test_renew_rejects_a_duration_outside_1_to_600_seconds(queue, clock):
    """A message is received, and `renew` is called to keep it hidden from other receivers for
    longer. A duration that is not a whole number of seconds from 1 to 600 raises INVALID_INPUT, and
    the message stays hidden.
    """
    await queue.send("x")
    (message,) = await queue.receive()
    for seconds in (0, 601, -1, 1.5, True, "1", None):
        assert "INVALID_INPUT" == await code_of(queue.renew(message.receipt_handle, seconds))
    clock.now += LEASE - 1
    assert QueueStats(1, 0, 1, 0) == await queue.stats()


async def test_purge_deletes_all_messages_including_received_ones(queue):
    """A queue has three messages, one of which has been received but not acknowledged. `purge`
    deletes all three. A later `ack` of the received message raises no error.
    """
    for n in range(3):
        await queue.send(n)
    (message,) = await queue.receive()
    await queue.purge()
    assert QueueStats(0, 0, 0, 0) == await queue.stats()
    await queue.ack(message.receipt_handle)


async def test_ids_are_never_used_again(queue):
    """A message is received, the queue is purged, and a second message is sent. The second gets a
    higher id than the first, so an `ack` with the first one's receipt does not delete it.
    """
    await queue.send("before")
    (message,) = await queue.receive()
    await queue.purge()
    await queue.send("after")
    await queue.ack(message.receipt_handle)
    (after,) = await queue.receive()
    assert int(message.receipt_handle.split(":")[0]) < int(after.receipt_handle.split(":")[0])


async def test_stats_counts_messages_by_state(queue, clock):
    """A queue has two messages that can be received now, one that was just received, and one that
    is due later. `stats` counts two visible, one in flight and one delayed. Thirty seconds later,
    with none acknowledged, it counts all four as visible.
    """
    for n in range(3):
        await queue.send(n)
    await queue.receive()
    await change(
        queue,
        "INSERT INTO messages (payload_type, payload_data, enqueued_at, visible_at)"
        " VALUES ('text', 'x', :now, :later)",
        later=clock.now + 1,
    )
    assert QueueStats(total=4, visible=2, in_flight=1, delayed=1) == await queue.stats()
    clock.now += LEASE
    assert QueueStats(total=4, visible=4, in_flight=0, delayed=0) == await queue.stats()


async def test_a_message_may_have_at_most_65536_bytes(queue):
    """A message that takes exactly 65,536 bytes once encoded is sent and received unchanged.
    Sending a message that is one byte longer raises an error.
    """
    await queue.send("x" * 65_534)
    await queue.send_text("é" * 32_768)
    assert "BINDING_SETUP_FAILED" == await code_of(queue.send("x" * 65_535))
    assert "BINDING_SETUP_FAILED" == await code_of(queue.send_text("é" * 32_768 + "x"))
    assert "BINDING_SETUP_FAILED" == await code_of(queue.send("\x00" * 10_923))
    assert ["x" * 65_534, "é" * 32_768] == payloads(await queue.receive(10))


async def test_an_unencodable_payload_is_rejected(queue):
    """`send` and `send_text` raise INVALID_INPUT for values they cannot encode, and
    store nothing.
    """
    for value in (float("nan"), object(), {1: 2}, "\ud800"):
        assert "INVALID_INPUT" == await code_of(queue.send(value))
    for value in (1, None, b"x", "\ud800"):
        assert "INVALID_INPUT" == await code_of(queue.send_text(value))
    assert QueueStats(0, 0, 0, 0) == await queue.stats()


async def test_send_text_accepts_an_empty_string(queue):
    """An empty string that is sent with `send_text` is delivered."""
    await queue.send_text("")
    assert [""] == payloads(await queue.receive())


async def test_a_failed_receive_leases_nothing(queue):
    """A queue has three messages, and a trigger makes the database reject the update that leases
    the second. `receive(10)` raises and leases none of them, so all three can still be received.
    """
    await queue.send_batch(range(3))
    await change(
        queue,
        "CREATE TRIGGER refuse BEFORE UPDATE ON messages WHEN old.id = 2"
        " BEGIN SELECT RAISE(ABORT, 'no'); END",
    )
    assert "QUEUE_OPERATION_FAILED" == await code_of(queue.receive(10))
    assert QueueStats(3, 3, 0, 0) == await queue.stats()
    await change(queue, "DROP TRIGGER refuse")
    assert [0, 1, 2] == payloads(await queue.receive(10))


async def test_a_failed_send_does_not_affect_concurrent_sends(queue):
    """Six concurrent `send` calls are written in one transaction, and a trigger rejects one of
    their messages. Only that call raises, and the other five messages are stored.
    """
    await change(
        queue,
        "CREATE TRIGGER refuse BEFORE INSERT ON messages WHEN new.payload_data = '3'"
        " BEGIN SELECT RAISE(ABORT, 'no'); END",
    )
    results = await asyncio.gather(*(queue.send(n) for n in range(6)), return_exceptions=True)
    assert [False, False, False, True, False, False] == [
        isinstance(result, LocalStoreError) for result in results
    ]
    assert [0, 1, 2, 4, 5] == payloads(await queue.receive(10))


async def test_messages_and_leases_survive_reopening(tmp_path, driver, clock):
    """A queue has two messages, and one is received, which hides it for 30 seconds (its lease).
    After the queue is closed and reopened, it has both messages, and the received one is still
    hidden. When the lease ends, that message is delivered again as attempt 2.
    """
    async with LocalQueue(tmp_path, driver=driver, clock=clock) as queue:
        await queue.send_batch(["a", "b"])
        (leased,) = await queue.receive()
    async with LocalQueue(tmp_path, driver=driver, clock=clock) as queue:
        assert QueueStats(2, 1, 1, 0) == await queue.stats()
        clock.now += LEASE
        first, _ = await queue.receive(10)
        assert ("a", 2) == (first.payload, first.attempt)
        assert "QUEUE_OPERATION_FAILED" == await code_of(queue.ack(leased.receipt_handle))


async def test_a_queue_can_switch_drivers(tmp_path, driver, clock):
    """A queue's file is written with the sqlite3 driver and reopened with Turso, or the other way
    round. Its messages are still there, and receipts from before the switch still work.
    """
    other = {"sqlite3": "turso", "turso": "sqlite3"}[driver]
    async with LocalQueue(tmp_path, driver=driver, clock=clock) as queue:
        await queue.send({"a": "é\x00😀"})
        await queue.send_batch_text(["b", "c"])
        first, second = await queue.receive(2)
    async with LocalQueue(tmp_path, driver=other, clock=clock) as queue:
        await queue.ack(first.receipt_handle)
        await queue.renew(second.receipt_handle, 1)
        (third,) = await queue.receive(10)
        assert ("c", 1) == (third.payload, third.attempt)
        await queue.purge()
        await queue.send({"a": "é\x00😀"})
    async with LocalQueue(tmp_path, driver=driver, clock=clock) as queue:
        (last,) = await queue.receive(10)
        assert first.payload == last.payload
        assert "4" == last.receipt_handle.split(":")[0]


async def test_a_closed_queue_rejects_calls(tmp_path, driver):
    """After a queue is closed, `send`, `receive`, `ack` and `stats` raise QUEUE_OPERATION_FAILED.
    Closing the queue a second time raises no error.
    """
    queue = LocalQueue(tmp_path, driver=driver)
    async with queue:
        await queue.send(1)
    await queue.close()
    for call in (queue.send(1), queue.receive(), queue.ack(f"1:{uuid.uuid4()}"), queue.stats()):
        with pytest.raises(LocalStoreError, match="closed") as caught:
            await call
        assert "QUEUE_OPERATION_FAILED" == caught.value.code


async def test_concurrent_receivers_get_each_message_once(tmp_path, driver, clock):
    """Ten `LocalQueue` objects are open on one file with 200 messages, and all receive from it at
    once. Each message is delivered exactly once.
    """
    handles = [LocalQueue(tmp_path, driver=driver, clock=clock) for _ in range(10)]
    for handle in handles:
        await handle.open()
    try:
        await asyncio.gather(*(h.send_batch(range(20)) for h in handles))

        async def take(handle):
            taken = []
            while messages := await handle.receive(3):
                taken += [message.receipt_handle for message in messages]
                assert {1} == {message.attempt for message in messages}
            return taken

        taken = await asyncio.gather(*(take(h) for h in handles for _ in range(3)))
        found = [receipt for each in taken for receipt in each]
        assert 200 == len(found) == len({receipt.split(":")[0] for receipt in found})
        outcomes = await handles[0].ack_batch(found)
        assert {"acknowledged"} == {outcome.status for outcome in outcomes}
    finally:
        for handle in handles:
            await handle.close()


async def test_a_cancelled_receive_leases_all_or_nothing(queue, clock):
    """A queue has five messages, and a `receive(5)` call is cancelled while it runs. The call never
    leaves only some of the messages leased (hidden from other receivers). Thirty seconds later, all
    five can be received.
    """
    await queue.send_batch(range(5))
    task = asyncio.create_task(queue.receive(5))
    await asyncio.sleep(0)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    stats = await queue.stats()
    assert (stats.visible, stats.in_flight) in {(5, 0), (0, 5)}
    clock.now += LEASE
    assert list(range(5)) == payloads(await queue.receive(10))


async def test_a_message_compares_by_its_fields_and_shows_its_payload(queue):
    """A received message equals a `QueueMessage` that is built from the same field values. Its repr
    shows the payload.
    """
    await queue.send({"a": 1})
    (message,) = await queue.receive()
    assert QueueMessage("json", {"a": 1}, message.receipt_handle, 1) == message
    assert json.dumps({"a": 1}) in repr(message).replace("'", '"')


@pytest.mark.parametrize("huge", [10**5000, -(10**5000)], ids=["above", "below"])
async def test_receive_and_renew_reject_huge_integers_as_out_of_range(queue, huge):
    """An integer such as 10**5000, which Python refuses to convert to text, is passed to `receive`
    as a count and to `renew` as a duration. Each call raises its ordinary error for an out-of-range
    argument, instead of failing while it formats the error message.
    """
    assert await code_of(queue.receive(huge)) == "BINDING_SETUP_FAILED"
    assert await code_of(queue.renew("1:x", huge)) == "INVALID_INPUT"


async def test_a_stale_receipt_is_a_retryable_failure(queue):
    """A message is received twice, which makes the receipt from the first delivery stale. Given
    that receipt, `ack`, `nack` and `renew` each raise QUEUE_OPERATION_FAILED with `retryable` set
    to true.
    """
    await queue.send(1)
    [first] = await queue.receive()
    await queue.nack(first.receipt_handle)
    await queue.receive()
    for call in (queue.ack, queue.nack, lambda receipt: queue.renew(receipt, timedelta(minutes=1))):
        with pytest.raises(LocalStoreError) as caught:
            await call(first.receipt_handle)
        assert ("QUEUE_OPERATION_FAILED", True) == (caught.value.code, caught.value.retryable)
