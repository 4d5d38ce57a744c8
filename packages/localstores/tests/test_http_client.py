"""`LocalHttpQueue`, the queue's HTTP client. It never repeats a request."""

import asyncio
import contextlib
import json
import socket
import struct

import pytest
import pytest_asyncio

from alkstore_localstores import LocalStoreError
from alkstore_localstores._queue.messages import QueueMessage, QueueStats
from alkstore_localstores.client import LocalHttpQueue

pytestmark = [pytest.mark.interpreter, pytest.mark.oldest]

TOKEN = "secret-token"


@pytest.fixture
def driver():
    """Only the sqlite3 driver, because the client does not depend on the driver."""
    return "sqlite3"


class Wire:
    """A TCP server that records requests and answers each with the next step of `script`."""

    def __init__(self) -> None:
        self.requests = []
        self.connections = 0
        self.script = []
        self.address = None

    async def talk(self, reader, writer) -> None:
        """Serve a connection."""
        self.connections += 1
        try:
            while True:
                head = await reader.readuntil(b"\r\n\r\n")
                length = int(head.lower().partition(b"content-length: ")[2].split(b"\r\n")[0])
                self.requests.append((head, await reader.readexactly(length)))
                if not await self.script.pop(0)(writer):
                    break
        except (asyncio.IncompleteReadError, ConnectionError):
            pass
        finally:
            writer.close()


def reply(body=b"null", status="200 OK", head=b"", length=None):
    """Return a step that sends a response. `length` overrides its Content-Length."""

    async def send(writer) -> bool:
        size = len(body) if length is None else length
        writer.write(
            f"HTTP/1.1 {status}\r\nContent-Length: {size}\r\n".encode() + head + b"\r\n" + body
        )
        await writer.drain()
        return True

    return send


def then(first, last):
    """Return a step that runs two steps in order and then closes the connection."""

    async def both(writer) -> bool:
        if first is not None:
            await first(writer)
        await last(writer)
        return False

    return both


async def _reset(writer) -> None:
    sock = writer.get_extra_info("socket")
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    writer.transport.abort()


async def _close(writer) -> None:
    writer.close()


def raw(content):
    """Return a step that sends raw bytes."""

    async def send(writer) -> bool:
        writer.write(content)
        await writer.drain()
        return True

    return send


FAULTS = {
    "reset before the reply": then(None, _reset),
    "closed before the reply": then(None, _close),
    "reset in the head": then(raw(b"HTTP/1.1 200 OK\r\nContent-"), _reset),
    "closed in the head": then(raw(b"HTTP/1.1 200 OK\r\nContent-"), _close),
    "reset in the body": then(reply(b"nu", length=4), _reset),
    "half a body": then(reply(b"nu", length=4), _close),
    "half a chunk": then(
        raw(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nnu"), _close
    ),
    "no HTTP": then(raw(b"hello\r\n\r\n"), _close),
    "no JSON": reply(b"oops"),
    "nothing": reply(b""),
    "another value": reply(b'"done"'),
    "no content": reply(b"", status="204 No Content"),
    "a redirect": reply(status="307 Temporary Redirect", head=b"Location: /elsewhere\r\n"),
    "a permanent redirect": reply(status="308 Permanent Redirect", head=b"Location: /other\r\n"),
    "somebody else's error": reply(b'{"detail": "x"}', status="500 Internal Server Error"),
    "somebody else's page": reply(b"<html>", status="502 Bad Gateway"),
    "a proxy's refusal": reply(b'"slow down"', status="503 Service Unavailable"),
    "a wish to retry": reply(b"[]", status="429 Too Many Requests", head=b"Retry-After: 0\r\n"),
}


@pytest_asyncio.fixture
async def wire():
    """A server whose answers the test decides."""
    wire = Wire()
    server = await asyncio.start_server(wire.talk, "127.0.0.1", 0)
    host, port = server.sockets[0].getsockname()
    wire.address = f"http://{host}:{port}/queues/jobs"
    yield wire
    server.close()


@pytest_asyncio.fixture
async def queue(wire):
    """A client of the scripted server."""
    async with LocalHttpQueue(wire.address, TOKEN) as queue:
        yield queue


@pytest.mark.parametrize("fresh", [True, False], ids=["new connection", "kept connection"])
@pytest.mark.parametrize("fault", FAULTS)
async def test_a_failed_send_is_not_retried_and_its_outcome_is_unknown(wire, queue, fault, fresh):
    """The server gives a broken or unexpected response to `send`. The client raises an error that
    says it is unknown whether the message was accepted. It makes no second request, since the
    message may have been stored.
    """
    if not fresh:
        wire.script.append(reply())
        await queue.send("first")
    # A retry would get the second, successful response, and the call would not raise.
    wire.script += [FAULTS[fault], reply()]
    before = len(wire.requests)
    with pytest.raises(LocalStoreError, match="unknown") as caught:
        await queue.send("x")
    error = caught.value
    assert ("QUEUE_OPERATION_FAILED", "unknown") == (error.code, error.context["acceptance"])
    assert 1 == len(wire.requests) - before
    causes = f"{error.__cause__!r} {error.__context__!r}"
    assert TOKEN not in f"{error!r} {error} {error.envelope()} {causes}"


@pytest.mark.parametrize("fault", FAULTS)
async def test_no_operation_is_retried(wire, queue, fault):
    """The server gives a broken or unexpected response to a call such as `receive`, `ack` or
    `stats`. The client raises an error after that one request, even where a retry would be
    harmless.
    """
    calls = (
        queue.receive,
        lambda: queue.ack("1:x"),
        lambda: queue.nack("1:x"),
        lambda: queue.renew("1:x", 60),
        queue.purge,
        queue.stats,
    )
    for call in calls:
        wire.script[:] = [FAULTS[fault], reply()]
        before = len(wire.requests)
        with pytest.raises(LocalStoreError, match="unknown"):
            await call()
        assert 1 == len(wire.requests) - before


@pytest.mark.parametrize("fault", FAULTS)
async def test_a_failed_batch_request_affects_only_its_own_items(wire, queue, fault):
    """The HTTP client's `send_batch` splits 25 messages into three requests, and the second request
    fails. That request's ten messages get the status "unknown", and the other 15 get "sent". A
    failed request of `ack_batch` likewise affects only its own items.
    """
    ten, five = (b"[%s]" % b",".join([b'{"status":"sent"}'] * count) for count in (10, 5))
    wire.script += [reply(ten), FAULTS[fault], reply(five)]
    outcomes = await queue.send_batch(range(25))
    assert ["sent"] * 10 + ["unknown"] * 10 + ["sent"] * 5 == [o.status for o in outcomes]
    assert 3 == len(wire.requests)
    acked = b'[{"status":"acknowledged"}]'
    wire.script[:] = [FAULTS[fault], reply(acked)]
    receipts = [f"{n}:x" for n in range(11)]
    outcomes = await queue.ack_batch(receipts)
    assert ["failed"] * 10 + ["acknowledged"] == [outcome.status for outcome in outcomes]
    assert 5 == len(wire.requests)


@pytest.mark.parametrize(
    "answer",
    [
        b"[]",
        b'[{"status":"sent"}]',
        b'[{"status":"sent"},{"status":"sent"},{"status":"sent"}]',
        b'[{"status":"sent"},{"status":"great"}]',
        b'[{"status":"sent"},{"status":"rejected"}]',
        b'[{"status":"acknowledged"},{"status":"acknowledged"}]',
        b"[1,2]",
        b"null",
        b'{"status":"sent"}',
    ],
)
async def test_a_malformed_batch_response_affects_every_item(wire, queue, answer):
    """The client sends a batch of two items, and the server's response has the wrong length or
    shape. `send_batch` and `ack_batch` report the error code QUEUE_BATCH_RESPONSE_INVALID for both
    items.
    """
    wire.script.append(reply(answer))
    outcomes = await queue.send_batch([1, 2])
    assert [("unknown", "QUEUE_BATCH_RESPONSE_INVALID")] * 2 == [
        (outcome.status, outcome.code) for outcome in outcomes
    ]
    wire.script.append(reply(answer.replace(b"acknowledged", b"sent")))
    outcomes = await queue.ack_batch(["1:x", "2:x"])
    assert [("failed", "QUEUE_BATCH_RESPONSE_INVALID")] * 2 == [
        (outcome.status, outcome.code) for outcome in outcomes
    ]


async def test_a_reset_after_the_response_causes_no_retry(wire):
    """The server resets the TCP connection right after it responds to `send`. The client does not
    send the message a second time.
    """
    for number in range(10):
        wire.script[:] = [then(reply(), _reset), reply()]
        async with LocalHttpQueue(wire.address, TOKEN) as queue:
            with contextlib.suppress(LocalStoreError):
                await queue.send(number)
        assert number + 1 == len(wire.requests)


async def test_a_cancelled_calls_response_does_not_reach_the_next_call(wire, queue):
    """A `send` is cancelled before the server's slow response to it arrives. A second `send` on the
    same client gets its own response, and not the late response to the first.
    """
    asked = asyncio.Event()

    async def late(writer) -> bool:
        asked.set()
        await asyncio.sleep(0.05)
        return await reply(b'"for another"')(writer)

    wire.script += [late, reply()]
    call = asyncio.create_task(queue.send("x"))
    await asked.wait()
    call.cancel()
    with pytest.raises(asyncio.CancelledError):
        await call
    await queue.send("y")
    assert 2 == len(wire.requests)


async def test_the_timeout_covers_the_whole_response(wire):
    """The server responds to `send` one byte at a time, too slowly to finish within the client's
    timeout. `send` times out although bytes keep arriving, and its error says it is unknown whether
    the message was accepted.
    """
    async with LocalHttpQueue(wire.address, TOKEN, timeout=0.3) as queue:

        async def drip(writer) -> bool:
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n")
            while not writer.is_closing():
                writer.write(b" ")
                await writer.drain()
                await asyncio.sleep(0.01)
            return False

        wire.script += [drip, reply()]
        with pytest.raises(LocalStoreError, match=r"no response within 0\.3 s") as caught:
            await queue.send("x")
        assert "unknown" == caught.value.context["acceptance"]
        assert 1 == len(wire.requests)


async def test_a_refused_connection_is_an_unknown_outcome(unused_tcp_port):
    """If no server listens on the endpoint's port, `send` raises QUEUE_OPERATION_FAILED. The error
    calls the outcome unknown, and suggests checking that the server is running.
    """
    async with LocalHttpQueue(f"http://127.0.0.1:{unused_tcp_port}/queues/x", TOKEN) as queue:
        with pytest.raises(LocalStoreError, match="unknown") as caught:
            await queue.send("x")
    assert "QUEUE_OPERATION_FAILED" == caught.value.code
    assert "the queue server is running" in str(caught.value)


async def test_a_connection_that_was_closed_while_idle_is_not_used(wire, queue):
    """The server closes the connection after it answers one `send`. The client's next `send` opens
    a new connection, and makes exactly one request.
    """
    wire.script += [then(reply(), _close), reply()]
    await queue.send("x")
    await asyncio.sleep(0.05)
    await queue.send("y")
    assert (2, 2) == (len(wire.requests), wire.connections)


async def test_consecutive_calls_share_a_connection(wire, queue):
    """Five `send` calls in a row use one TCP connection."""
    wire.script += [reply()] * 5
    for n in range(5):
        await queue.send(n)
    assert (5, 1) == (len(wire.requests), wire.connections)


async def test_send_posts_the_documented_request(wire, queue):
    """The HTTP client's `send` makes a POST request to the queue's URL, with the client's bearer
    token. The JSON body names the operation "send" and contains the message, whose type is "json".
    With `send_text`, the type is "text".
    """
    wire.script += [reply()] * 2
    await queue.send({"b": 1, "a": "é"})
    await queue.send_text('"')
    (head, body), (_, text) = wire.requests
    assert head.startswith(b"POST /queues/jobs HTTP/1.1\r\n")
    assert f"\r\nAuthorization: Bearer {TOKEN}\r\n".encode() in head
    assert b"\r\nContent-Type: application/json\r\n" in head
    assert '{"operation":"send","message":{"type":"json","data":{"a":"é","b":1}}}' == body.decode()
    assert {"operation": "send", "message": {"type": "text", "data": '"'}} == json.loads(text)


async def test_the_endpoint_url_is_not_normalized(wire):
    """A client's endpoint URL contains a double slash and percent escapes such as `%2F`. The
    client's request uses that path and query exactly as they were given.
    """
    endpoint = wire.address.replace("/queues/jobs", "/a%2Fb/%7e//c/?x=%20")
    async with LocalHttpQueue(endpoint, TOKEN) as queue:
        wire.script.append(reply())
        await queue.send(1)
    assert wire.requests[0][0].startswith(b"POST /a%2Fb/%7e//c/?x=%20 HTTP/1.1\r\n")


async def test_proxy_variables_and_netrc_are_ignored(wire, monkeypatch, tmp_path):
    """The environment names an HTTP proxy, and a netrc file with a password for the queue server.
    The client ignores both: it connects directly, and sends the bearer token that it was given.
    """
    monkeypatch.setenv("HTTP_PROXY", "http://127.0.0.1:1")
    monkeypatch.setenv("ALL_PROXY", "http://127.0.0.1:1")
    (tmp_path / "netrc").write_text("machine 127.0.0.1 login me password other\n")
    monkeypatch.setenv("NETRC", str(tmp_path / "netrc"))
    async with LocalHttpQueue(wire.address, TOKEN) as queue:
        wire.script.append(reply())
        await queue.send(1)
    assert f"Bearer {TOKEN}".encode() in wire.requests[0][0]


async def test_invalid_arguments_are_rejected_without_a_request(wire, queue):
    """The client rejects oversized messages and invalid arguments without contacting the server."""
    for call, code in (
        (queue.send("x" * 65_535), "BINDING_SETUP_FAILED"),
        (queue.send(float("nan")), "INVALID_INPUT"),
        (queue.send_text(1), "INVALID_INPUT"),
        (queue.receive(11), "BINDING_SETUP_FAILED"),
        (queue.renew("x", 601), "INVALID_INPUT"),
        (queue.ack(None), "INVALID_INPUT"),
    ):
        with pytest.raises(LocalStoreError) as caught:
            await call
        assert code == caught.value.code
    assert ["rejected"] == [o.status for o in await queue.send_batch_text([""])]
    assert [] == await queue.send_batch([])
    assert [] == wire.requests


async def test_a_server_error_is_raised_with_all_its_fields(wire, queue):
    """The server answers `ack` with a JSON error that has a code, a message, a hint and other
    fields. The client raises a `LocalStoreError` with the same fields.
    """
    sent = LocalStoreError(
        "QUEUE_OPERATION_FAILED", "stale", hint="h", context={"a": 1}, retryable=False
    )
    wire.script.append(reply(json.dumps(sent.envelope()).encode(), status="502 Bad Gateway"))
    with pytest.raises(LocalStoreError) as caught:
        await queue.ack("1:x")
    assert sent.envelope() == caught.value.envelope()


async def test_a_closed_client_sends_nothing(wire):
    """Before the client is opened and after it is closed, `send` raises without connecting."""
    queue = LocalHttpQueue(wire.address, TOKEN)
    with pytest.raises(LocalStoreError, match="nothing was sent"):
        await queue.send(1)
    async with queue:
        pass
    await queue.close()
    with pytest.raises(LocalStoreError, match="nothing was sent"):
        await queue.send(1)
    assert 0 == wire.connections


async def test_every_operation_works_against_a_real_server(served, clock):
    """`LocalHttpQueue` is connected to a real queue server. Sending, receiving, renewing,
    acknowledging and purging messages all take effect, while a client with a wrong bearer token
    gets LOCAL_QUEUE_UNAUTHORIZED.
    """
    async with LocalHttpQueue(served.endpoint, served.token) as queue:
        await queue.send({"a": [1, "é"]})
        await queue.send_text("x")
        assert ["sent"] * 12 == [o.status for o in await queue.send_batch(range(12))]
        assert ["sent", "rejected"] == [o.status for o in await queue.send_batch_text(["t", ""])]
        assert QueueStats(15, 15, 0, 0) == await queue.stats()
        first, second = await queue.receive(2)
        assert QueueMessage("json", {"a": [1, "é"]}, first.receipt_handle, 1) == first
        assert ("text", "x") == (second.payload_type, second.payload)
        await queue.renew(first.receipt_handle, 60)
        clock.now += 30_000
        (again,) = await queue.receive()
        assert ("x", 2) == (again.payload, again.attempt)
        outcomes = await queue.ack_batch([second.receipt_handle, again.receipt_handle])
        assert ["failed", "acknowledged"] == [outcome.status for outcome in outcomes]
        await queue.nack(first.receipt_handle)
        with pytest.raises(LocalStoreError) as caught:
            await queue.renew(first.receipt_handle, 60)
        assert ("QUEUE_OPERATION_FAILED", 502) == (caught.value.code, caught.value.http_status_code)
        await queue.purge()
        assert QueueStats(0, 0, 0, 0) == await queue.stats()
        big = ["\x01" * 65_536] * 10
        assert ["sent"] * 10 == [o.status for o in await queue.send_batch_text(big)]
        assert big == [message.payload for message in await queue.receive(10)]
    async with LocalHttpQueue(served.endpoint, "other") as queue:
        with pytest.raises(LocalStoreError) as caught:
            await queue.stats()
        assert "LOCAL_QUEUE_UNAUTHORIZED" == caught.value.code


@pytest.mark.parametrize("endpoint", ["http://[::1]x/", "http://h\\x/"])
def test_an_unparsable_endpoint_is_rejected(endpoint):
    """`LocalHttpQueue(endpoint, token)` is given an endpoint that is not a valid URL. It raises
    BINDING_CONFIG_INVALID.
    """
    with pytest.raises(LocalStoreError) as caught:
        LocalHttpQueue(endpoint, TOKEN)
    assert caught.value.code == "BINDING_CONFIG_INVALID"


async def test_close_fails_pending_calls_with_an_error(wire):
    """Calls that are pending when the client closes raise `LocalStoreError`, not
    `CancelledError`.
    """
    queue = LocalHttpQueue(wire.address, TOKEN)
    await queue.open()
    asked = asyncio.Event()

    async def hold(_) -> bool:
        asked.set()
        await asyncio.Event().wait()

    wire.script = [hold] * 200
    calls = [asyncio.create_task(queue.purge()) for _ in range(150)]
    await asked.wait()
    await queue.close()
    for outcome in await asyncio.gather(*calls, return_exceptions=True):
        assert isinstance(outcome, LocalStoreError)
        assert outcome.context == {"operation": "purge", "acceptance": "unknown"}


async def test_cancelling_a_call_raises_cancelled_error(wire, queue):
    """An HTTP client's `purge` call is waiting for the server's response when its asyncio task is
    cancelled. The call raises `CancelledError`, not a connection error.
    """
    asked = asyncio.Event()

    async def hold(_) -> bool:
        asked.set()
        await asyncio.Event().wait()

    wire.script = [hold]
    call = asyncio.create_task(queue.purge())
    await asked.wait()
    call.cancel()
    with pytest.raises(asyncio.CancelledError):
        await call


async def test_a_call_from_another_event_loop_is_rejected(wire, queue):
    """A client is opened in one event loop, and `purge` is called on it from a second loop. The
    call raises QUEUE_OPERATION_FAILED and sends no request.
    """

    async def purge():
        await queue.purge()

    with pytest.raises(LocalStoreError, match="another event loop") as caught:
        await asyncio.to_thread(asyncio.run, purge())
    assert caught.value.code == "QUEUE_OPERATION_FAILED"
    assert wire.requests == []
