"""The queue's wire protocol: requests and responses read back as they were written."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from alkstore_localstores._queue.jsontext import parse
from alkstore_localstores._queue.messages import (
    ACKNOWLEDGED,
    SENT,
    AckOutcome,
    QueueMessage,
    QueueStats,
    SendOutcome,
    json_payload,
    text_payload,
)
from alkstore_localstores._queue.protocol import (
    BODY_LIMIT,
    Request,
    read_acked,
    read_messages,
    read_null,
    read_request,
    read_sent,
    read_stats,
    write_messages,
    write_outcomes,
    write_request,
    write_stats,
)
from alkstore_localstores.owner._openapi import document

texts = st.text(st.characters(exclude_categories=["Cs"]))
integers = st.integers(-(2**63), 2**64 - 1)
scalars = st.none() | st.booleans() | integers | st.floats(allow_nan=False, allow_infinity=False)
values = st.recursive(
    scalars | texts,
    lambda inner: st.lists(inner, max_size=4) | st.dictionaries(texts, inner, max_size=4),
    max_leaves=20,
)
payloads = values.map(json_payload) | texts.map(text_payload)


def nested(depth):
    """Return `depth` nested lists."""
    value = 0
    for _ in range(depth):
        value = [value]
    return value


@pytest.mark.slow
@given(payloads, st.lists(payloads, max_size=10))
def test_send_requests_round_trip(payload, many):
    """A `send` or `sendBatch` request with arbitrary payloads is encoded by `write_request`.
    `read_request` decodes it to the same operation and the same payloads.
    """
    assert Request("send", (payload,)) == read_request(write_request("send", message=payload))
    assert Request("sendBatch", (many,)) == read_request(write_request("sendBatch", messages=many))


@given(texts, st.lists(texts, max_size=10), st.integers(1, 10), st.integers(1, 600))
def test_requests_other_than_sends_round_trip(receipt, receipts, count, seconds):
    """`write_request` encodes a request to the queue server, such as `ack`, `receive` or `purge`.
    `read_request` decodes it to the same operation and the same arguments.
    """
    for operation in ("ack", "nack"):
        written = write_request(operation, receipt=receipt)
        assert Request(operation, (receipt,)) == read_request(written)
    written = write_request("ackBatch", receipts=receipts)
    assert Request("ackBatch", (receipts,)) == read_request(written)
    written = write_request("receive", maxMessages=count)
    assert Request("receive", (count,)) == read_request(written)
    written = write_request("renew", receipt=receipt, durationSeconds=seconds)
    assert Request("renew", (receipt, seconds)) == read_request(written)
    for operation in ("purge", "stats"):
        assert Request(operation) == read_request(write_request(operation))


@given(st.lists(st.builds(QueueMessage, st.just("json"), values, texts, st.integers(1, 2**63))))
@pytest.mark.slow
def test_received_messages_round_trip(messages):
    """Arbitrary messages are encoded as the response to a `receive` request, and decoded again.
    Each message keeps its payload, its receipt and its attempt number.
    """
    found = read_messages(parse(write_messages(messages)))
    assert [(m.payload_type, m.receipt_handle, m.attempt) for m in messages] == [
        (m.payload_type, m.receipt_handle, m.attempt) for m in found
    ]
    expected = [json_payload(message.payload) for message in messages]
    assert expected == [json_payload(message.payload) for message in found]


def test_a_message_at_the_depth_limit_round_trips():
    """A payload is nested as deeply as a message may be. It survives encoding and decoding in a
    `send` request and a `receive` response, although both wrap it in further levels of JSON.
    """
    deepest = nested(127)
    payload = json_payload(deepest)
    assert Request("send", (payload,)) == read_request(write_request("send", message=payload))
    message = QueueMessage("json", deepest, "1:x", 1)
    assert [message] == read_messages(parse(write_messages([message])))


def test_batch_outcomes_and_stats_round_trip():
    """The per-message outcomes of a batch send or batch ack are encoded as a response and decoded
    again. They come back unchanged, error codes included. So do a queue's statistics.
    """
    sent = [SENT, SendOutcome("rejected", "C", "m"), SendOutcome("unknown", "C", "m")]
    assert sent == read_sent(parse(write_outcomes(sent)))
    acked = [ACKNOWLEDGED, AckOutcome("failed", "C", "m")]
    assert acked == read_acked(parse(write_outcomes(acked)))
    stats = QueueStats(6, 1, 2, 3)
    assert stats == read_stats(parse(write_stats(stats)))
    assert {"total": 6, "visible": 1, "inFlight": 2, "delayed": 3} == json.loads(write_stats(stats))


@pytest.mark.parametrize(
    ("read", "answer"),
    [
        (read_null, False),
        (read_null, []),
        (read_messages, None),
        (read_messages, [{}]),
        (
            read_messages,
            [{"payload": {"type": "text", "data": 1}, "receiptHandle": "x", "attempt": 1}],
        ),
        (
            read_messages,
            [{"payload": {"type": "xml", "data": ""}, "receiptHandle": "x", "attempt": 1}],
        ),
        (
            read_messages,
            [{"payload": {"type": "json", "data": 1}, "receiptHandle": 1, "attempt": 1}],
        ),
        (
            read_messages,
            [{"payload": {"type": "json", "data": 1}, "receiptHandle": "x", "attempt": None}],
        ),
        (read_sent, [{"status": "acknowledged"}]),
        (read_sent, [{"status": "unknown"}]),
        (read_acked, [{"status": "sent"}]),
        (read_acked, {"status": "acknowledged"}),
        (read_stats, {"total": 1}),
        (read_stats, {"total": "1", "visible": 1, "inFlight": 0, "delayed": 0}),
        (read_stats, None),
    ],
)
def test_a_malformed_response_is_rejected(read, answer):
    """The client decodes a queue server's response in which a field is missing or a value has the
    wrong type. Decoding raises `ValueError`.
    """
    with pytest.raises(ValueError, match=r"^expected "):
        read(answer)


def test_ten_of_the_largest_messages_fit_in_one_request():
    """A `sendBatch` request holds ten messages of the maximum size, made only of characters that
    JSON must escape. The encoded request is still smaller than `BODY_LIMIT`, the largest body that
    the queue server accepts.
    """
    payload = text_payload("\x01" * 65_536)
    assert len(write_request("sendBatch", messages=[payload] * 10)) < BODY_LIMIT


def test_the_openapi_document_lists_every_operation():
    """The queue server's OpenAPI document describes all nine operations that a client can request,
    such as `send`, `receive` and `ack`, and no others.
    """
    schemas = document()["components"]["schemas"]
    described = {
        option["properties"]["operation"]["const"] for option in schemas["Request"]["oneOf"]
    }
    operations = {"send", "sendBatch", "receive", "ack", "ackBatch", "nack", "renew"}
    assert operations | {"purge", "stats"} == described
