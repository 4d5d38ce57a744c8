"""The queue server's HTTP API: validation, authentication, limits and connection handling."""

import asyncio
import json
import logging
import socket

import aiohttp
import pytest

from alkstore_localstores._queue.messages import text_payload
from alkstore_localstores._queue.protocol import BODY_LIMIT, write_request
from alkstore_localstores.client import LocalHttpQueue
from alkstore_localstores.owner._app import create_app
from alkstore_localstores.owner.owner import QueueOwner
from alkstore_localstores.owner.server import serving

pytestmark = pytest.mark.oldest

TEXT = {"type": "text", "data": "x"}


@pytest.fixture
def driver():
    """Only the sqlite3 driver, because the HTTP API does not depend on the driver."""
    return "sqlite3"


BAD = [
    b"",
    b"{",
    b"[]",
    b"null",
    b"\xff",
    b"[" * 100_000,
    b'{"operation":"sell"}',
    b'{"operation":["send"]}',
    b'{"message":{"type":"text","data":"x"}}',
    b'{"operation":"send"}',
    b'{"operation":"send","message":"x"}',
    b'{"operation":"send","message":{"type":"text"}}',
    b'{"operation":"send","message":{"type":"text","data":1}}',
    b'{"operation":"send","message":{"type":"xml","data":"x"}}',
    b'{"operation":"send","message":{"type":"json","data":NaN}}',
    b'{"operation":"send","message":{"type":"json","data":1e999}}',
    b'{"operation":"send","message":{"type":"json","data":"\\ud800"}}',
    b'{"operation":"send","message":{"type":"json","data":1,"more":1}}',
    b'{"operation":"send","message":{"type":"json","data":1},"delaySeconds":1}',
    b'{"operation":"sendBatch","messages":{}}',
    b'{"operation":"sendBatch","messages":[1]}',
    b'{"operation":"receive","maxMessages":0}',
    b'{"operation":"receive","maxMessages":11}',
    b'{"operation":"receive","maxMessages":1.5}',
    b'{"operation":"receive","maxMessages":true}',
    b'{"operation":"receive","maxMessages":"1"}',
    b'{"operation":"ack","receipt":1}',
    b'{"operation":"ackBatch","receipts":[1]}',
    b'{"operation":"renew","receipt":"x","durationSeconds":0}',
    b'{"operation":"renew","receipt":"x","durationSeconds":601}',
    b'{"operation":"renew","receipt":1,"durationSeconds":60}',
    b'{"operation":"purge","really":true}',
    write_request("sendBatch", messages=[TEXT] * 11),
    write_request("ackBatch", receipts=["x"] * 11),
    write_request("send", message={"type": "text", "data": "x" * 65_537}),
]


@pytest.mark.slow
@pytest.mark.parametrize("body", BAD, ids=lambda body: repr(body[:60]))
async def test_an_invalid_body_gets_400(served, body):
    """The queue server gets a request with an invalid body, such as broken JSON or an unknown
    operation. It answers with 400 and a JSON error, and the queue stays empty.
    """
    reply = await served.talk(served.head(len(body), "Connection: close") + body)
    head, _, content = reply.partition(b"\r\n\r\n")
    assert head.startswith(b"HTTP/1.1 400 ")
    envelope = json.loads(content)
    assert envelope["code"] in {"INVALID_INPUT", "BINDING_SETUP_FAILED"}
    assert 400 == envelope["httpStatusCode"]
    assert 0 == (await served.ask("stats"))[1]["total"]


async def test_an_oversized_message_or_receive_count_gets_the_code_binding_setup_failed(served):
    """One request to the queue server sends an oversized message, and another asks to receive 11
    messages when the limit is 10. Both responses have the error code BINDING_SETUP_FAILED, the same
    code that `LocalQueue` raises for these limits without a server.
    """
    large = {"type": "json", "data": "x" * 65_535}
    assert "BINDING_SETUP_FAILED" == (await served.ask("send", message=large))[1]["code"]
    assert "BINDING_SETUP_FAILED" == (await served.ask("receive", maxMessages=11))[1]["code"]


async def test_ten_of_the_largest_messages_fit_in_one_request(served):
    """A batch has ten messages of the maximum size, made of control characters that each take six
    bytes in JSON. The request still fits within the server's body size limit, and all ten messages
    are stored.
    """
    messages = [{"type": "text", "data": "\x01" * 65_536}] * 10
    body = json.dumps({"operation": "sendBatch", "messages": messages}).encode()
    assert 3_900_000 < len(body) < BODY_LIMIT
    status, outcomes = await served.ask("sendBatch", messages=messages)
    assert (200, [{"status": "sent"}] * 10) == (status, outcomes)
    status, received = await served.ask("receive", maxMessages=10)
    assert messages == [message["payload"] for message in received]


async def unauthorized(served, headers, endpoint=None, body=b'{"operation":"stats"}'):
    """Check that a request gets 401, and return the response's body and headers without Date."""
    async with (
        aiohttp.ClientSession() as session,
        session.post(endpoint or served.endpoint, data=body, headers=headers) as answer,
    ):
        content = await answer.read()
        assert 401 == answer.status
        assert "Bearer" == answer.headers["WWW-Authenticate"]
        assert "LOCAL_QUEUE_UNAUTHORIZED" == json.loads(content)["code"]
        return content, {k: v for k, v in answer.headers.items() if k != "Date"}


async def test_only_the_queues_own_token_is_accepted(served):
    """The server answers 401 to any request that lacks the right bearer token for its queue, even
    one with another queue's token. The response is always the same, and is also the one given for a
    queue that does not exist.
    """
    other = await served.owner.create("other")
    tokens = ["", "x", other, served.token[:-1], served.token + "x", served.token.swapcase(), "é"]
    headers = [{"Authorization": f"Bearer {token}"} for token in tokens]
    headers += [{}, {"Authorization": served.token}, {"Authorization": f"Basic {served.token}"}]
    answers = [await unauthorized(served, each) for each in headers]
    missing = f"{served.address}/queues/missing"
    answers.append(await unauthorized(served, {"Authorization": f"Bearer {served.token}"}, missing))
    answers.append(await unauthorized(served, headers[0], body=b"no JSON"))
    assert all(answer == answers[0] for answer in answers)


async def test_duplicate_authorization_headers_get_401(served):
    """A request with two Authorization headers gets 401, even if both have the right token."""
    extra = f"Authorization: Bearer {served.token}"
    reply = await served.talk(served.head(2, extra, "Connection: close") + b"{}")
    assert reply.startswith(b"HTTP/1.1 401 ")


async def test_the_bearer_scheme_is_case_insensitive(served):
    """An Authorization header is accepted with `Bearer` in any case and with extra spaces."""
    async with aiohttp.ClientSession() as session:
        headers = {"Authorization": f"bEARER  {served.token} "}
        async with session.post(
            served.endpoint, data=b'{"operation":"stats"}', headers=headers
        ) as answer:
            assert 200 == answer.status


@pytest.mark.slow
@pytest.mark.parametrize(
    "path",
    [
        "/queues/",
        "/queues/jobs/",
        "/queues//jobs",
        "/queues/../queues/jobs",
        "/queues/%2e%2e",
        "/queues/..%2fstate",
        "/queues/jobs%2f..%2fjobs",
        "/queues/jobs%00",
        "/queues/j%6Fbs%20",
        "/queues/" + "a" * 65,
        "/queues/%C3%A9",
        "/queues/.deleted-jobs",
        "//queues/jobs",
        "/",
        "/openapi.json/",
        "/docs",
        "/queues/jobs;x",
    ],
)
async def test_other_paths_get_401_or_404(served, tmp_path, path, snapshot):
    """A request goes to a path that the server does not serve, such as `/docs` or `/queues//jobs`.
    It gets a JSON error with the status 401 or 404, and the server creates no file.
    """
    before = snapshot(tmp_path)
    body = b'{"operation":"stats"}'
    request = served.head(len(body), "Connection: close", path=path) + body
    reply = await served.talk(request)
    status = int(reply.split()[1])
    assert status in {401, 404}
    json.loads(reply.partition(b"\r\n\r\n")[2])
    assert before.keys() == snapshot(tmp_path).keys()


async def test_a_path_may_be_percent_encoded(served):
    """A request for the queue `jobs` uses the path `/queues/%6aobs`, in which `%6a` encodes the
    letter j. The server finds the queue and answers with 200.
    """
    body = b'{"operation":"stats"}'
    request = served.head(len(body), "Connection: close", path="/queues/%6aobs") + body
    assert (await served.talk(request)).startswith(b"HTTP/1.1 200 ")


@pytest.mark.parametrize("method", ["GET", "PUT", "DELETE", "HEAD", "OPTIONS", "PATCH", "TRACE"])
async def test_methods_other_than_post_get_405(served, method):
    """Any method but POST on a queue's path gets 405 with `Allow: POST`."""
    request = served.head(0, "Connection: close", method=method)
    reply = await served.talk(request)
    assert reply.startswith(b"HTTP/1.1 405 ")
    assert b"\r\nallow: post\r\n" in reply.lower()


async def test_a_body_over_the_limit_gets_413(served):
    """The queue server gets a request whose body is larger than it allows. It answers with 413,
    whether the request has a Content-Length or is chunked.
    """
    for size in (BODY_LIMIT + 1, 2 * BODY_LIMIT):
        body = b"x" * size
        reply = await served.talk(served.head(size), body)
        assert reply.startswith(b"HTTP/1.1 413 ")
        assert b"connection: close" in reply.lower()
        chunked = (
            f"POST {served.path} HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {served.token}\r\n"
            f"Transfer-Encoding: chunked\r\n\r\n{size:x}\r\n"
        ).encode()
        reply = await served.talk(chunked, body, b"\r\n0\r\n\r\n")
        assert reply.startswith(b"HTTP/1.1 413 ")


async def test_a_huge_content_length_gets_413_at_once(served):
    """A request that declares a huge Content-Length gets 413 before any of its body is sent."""
    reply = await served.talk(served.head(10**12))
    assert reply.startswith(b"HTTP/1.1 413 ")
    assert "INVALID_INPUT" == json.loads(reply.partition(b"\r\n\r\n")[2])["code"]


async def test_a_body_at_the_limit_is_accepted(served):
    """The queue server gets a valid request whose body is padded with spaces to exactly the largest
    size allowed. It answers with 200.
    """
    body = b'{"operation":"stats"}'.ljust(BODY_LIMIT)
    reply = await served.talk(served.head(len(body), "Connection: close"), body)
    assert reply.startswith(b"HTTP/1.1 200 ")


@pytest.mark.slow
@pytest.mark.parametrize("part", [b"P", b"POST /queues/jobs HTTP/1.1\r\nHost: x\r\n", None])
async def test_a_stalled_request_gets_408(served, part):
    """A request that stalls in its headers or body gets 408, and the connection is closed."""
    reply = await served.talk(served.head(100) + b"{" if part is None else part)
    assert reply.startswith(b"HTTP/1.1 408 ")
    head, _, content = reply.partition(b"\r\n\r\n")
    assert b"connection: close" in head.lower()
    assert "INVALID_INPUT" == json.loads(content)["code"]


@pytest.mark.slow
async def test_a_stalled_pipelined_request_gets_408(served):
    """On one connection, a client sends a complete request and only the start of a second one, and
    then goes silent. The queue server answers the complete request, and then sends 408 for the
    incomplete one.
    """
    reply = await served.talk(served.head(2) + b"{}" + b"POST /")
    assert [b"400", b"408"] == [part[:3] for part in reply.split(b"HTTP/1.1 ")[1:]]


@pytest.mark.slow
async def test_a_408_waits_for_the_previous_response(served, monkeypatch):
    """On one connection, a client sends a complete request and only the start of a second. The
    second request times out while the server is still working on the first. The server sends 200
    for the first request before it sends 408 for the second.
    """
    going = asyncio.Event()

    async def wait(*_):
        await going.wait()
        return '"done"'

    monkeypatch.setitem(create_app.__globals__["_OPERATIONS"], "stats", (wait, str))
    body = b'{"operation":"stats"}'
    talk = asyncio.create_task(served.talk(served.head(len(body)) + body + b"POST /"))
    # Longer than a request may take to arrive.
    await asyncio.sleep(1.3)
    going.set()
    reply = await talk
    assert [b"200", b"408"] == [part[:3] for part in reply.split(b"HTTP/1.1 ")[1:]]
    assert b'"done"' in reply


@pytest.mark.slow
async def test_a_silent_connection_is_closed(served):
    """The server closes a connection that never sends a byte, without a response."""
    assert b"" == await served.talk()


@pytest.mark.slow
async def test_an_idle_connection_is_kept(served):
    """The queue server limits how long a request may take to arrive. A client makes one request,
    and then leaves its connection idle for longer than that limit. A second request on the same
    connection still gets 200.
    """
    body = b'{"operation":"stats"}'
    request = served.head(len(body)) + body
    reader, writer = await asyncio.open_connection(served.host, served.port)
    for _ in range(2):
        writer.write(request)
        assert b"200 OK" in await reader.readuntil(b"}")
        # Longer than a request may take.
        await asyncio.sleep(1.3)
    writer.close()
    await writer.wait_closed()


@pytest.mark.parametrize("endless", [b"x" * 70_000, b"X: y\r\n" * 12_000], ids=["one", "many"])
async def test_oversized_headers_get_431(served, endless):
    """A request with one huge header, or with very many headers, gets 431."""
    start = served.head(0)[:-2]
    reply = await served.talk(start, endless, endless, endless)
    assert reply.startswith(b"HTTP/1.1 431 ")
    assert "INVALID_INPUT" == json.loads(reply.partition(b"\r\n\r\n")[2])["code"]


async def test_expect_100_continue_depends_on_the_token(served):
    """A client sends a request's headers with `Expect: 100-continue`, and holds back the body. With
    a valid bearer token, the server answers "100 Continue". With a wrong token, it answers 401.
    """
    body = b'{"operation":"stats"}'
    head = served.head(len(body), "Expect: 100-continue", "Connection: close")
    reader, writer = await asyncio.open_connection(served.host, served.port)
    writer.write(head)
    assert (await reader.readuntil(b"\r\n\r\n")).startswith(b"HTTP/1.1 100 ")
    writer.write(body)
    assert (await reader.read()).startswith(b"HTTP/1.1 200 ")
    writer.close()
    await writer.wait_closed()
    reply = await served.talk(head.replace(served.token.encode(), b"wrong"))
    assert reply.startswith(b"HTTP/1.1 401 ")


async def test_a_truncated_send_stores_nothing(served):
    """If the client disconnects before the last byte of a `send` request, nothing is stored."""
    body = write_request("send", message=TEXT)
    for cut in (0, 1, len(body) // 2, len(body) - 1):
        assert b"" == await served.talk(served.head(len(body)) + body[:cut], end=True)
    head = served.head(len(body))
    assert b"" == await served.talk(head[: len(head) // 2], end=True)
    assert 0 == (await served.ask("stats"))[1]["total"]


async def test_a_complete_send_is_stored_after_a_disconnect(served):
    """A client writes a complete `send` request to the queue server, and disconnects without
    reading the response. The server still stores the message.
    """
    body = write_request("send", message=TEXT)
    _, writer = await asyncio.open_connection(served.host, served.port)
    writer.write(served.head(len(body)) + body)
    await writer.drain()
    writer.close()
    await writer.wait_closed()
    while not (await served.ask("stats"))[1]["total"]:
        pass


@pytest.mark.parametrize(
    "junk",
    [
        b"\x16\x03\x01\x02\x00\x01",
        b"GET\r\n\r\n",
        b"POST /queues/jobs HTTP/9.9\r\n\r\n",
        b"POST \xff HTTP/1.1\r\n\r\n",
        b"OPTIONS * HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n",
        b"POST /queues/jobs HTTP/1.1\r\nContent-Length: -1\r\n\r\n",
        b"POST /queues/jobs HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nxx",
        b"POST /x HTTP/1.1\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
    ],
    ids=lambda junk: repr(junk[:40]),
)
async def test_malformed_http_gets_a_json_error(served, junk):
    """Bytes that are not a valid HTTP request get a JSON error, and the server keeps serving."""
    reply = await served.talk(junk)
    head, _, content = reply.partition(b"\r\n\r\n")
    assert int(head.split()[1]) in {400, 401, 404}
    assert b"application/json" in head
    assert json.loads(content)["code"] in {"INVALID_INPUT", "LOCAL_QUEUE_UNAUTHORIZED"}
    assert 200 == (await served.ask("stats"))[0]


async def test_a_websocket_upgrade_is_not_accepted(served):
    """An HTTP request to the queue server asks to upgrade its connection to a WebSocket. The server
    answers with 200 or 400, and never with 101 Switching Protocols.
    """
    body = b'{"operation":"stats"}'
    offer = ("Upgrade: websocket", "Connection: Upgrade", "Sec-WebSocket-Key: x")
    reply = await served.talk(served.head(len(body), *offer) + body)
    assert int(reply.split()[1]) in {200, 400}


async def test_pipelined_requests_run_in_order(served):
    """Requests that are pipelined on one connection are all executed and answered in order."""
    bodies = [write_request("send", message={"type": "json", "data": n}) for n in range(20)]
    bodies.append(write_request("receive", maxMessages=10))
    requests = [served.head(len(body)) + body for body in bodies[:-1]]
    requests.append(served.head(len(bodies[-1]), "Connection: close") + bodies[-1])
    reply = await served.talk(b"".join(requests))
    assert 21 == reply.count(b"HTTP/1.1 200 ")
    received = json.loads(reply.rpartition(b"\r\n\r\n")[2])
    assert list(range(10)) == [message["payload"]["data"] for message in received]


@pytest.mark.slow
async def test_concurrent_clients_receive_each_message_once(served):
    """Two hundred HTTP clients send messages to one queue and receive from it, all at the same
    time. Each message is delivered exactly once.
    """

    async def work(n):
        async with LocalHttpQueue(served.endpoint, served.token) as queue:
            for part in range(3):
                await queue.send([n, part])
            taken = []
            while messages := await queue.receive(5):
                taken += [tuple(message.payload) for message in messages]
                outcomes = await queue.ack_batch([m.receipt_handle for m in messages])
                assert {"acknowledged"} == {outcome.status for outcome in outcomes}
            return taken

    found = await asyncio.gather(*(work(n) for n in range(200)))
    taken = [each for part in found for each in part]
    assert 600 == len(taken) == len(set(taken))
    assert 0 == (await served.ask("stats"))[1]["total"]


async def test_no_token_is_logged(served, caplog):
    """The queue server logs at DEBUG level while it handles successful and failing requests. No log
    record contains a request's bearer token, whether that token was right or wrong.
    """
    with caplog.at_level(logging.DEBUG):
        await served.ask("stats")
        await served.ask("stats", token="other-secret")
        await served.ask("ack", receipt="1:x")
        await served.talk(served.head(5)[:-4] + b"\x00\r\n\r\n")
        await served.talk(served.head(10**12))
        async with LocalHttpQueue(served.endpoint, served.token) as queue:
            await queue.send(1)
            assert served.token not in repr(queue)
    assert caplog.records
    for record in caplog.records:
        text = f"{record.getMessage()} {record.args} {record.exc_text}"
        assert served.token not in text
        assert "other-secret" not in text


async def test_the_openapi_document_needs_a_token(served):
    """`/openapi.json` gets 401 without a token, and is served with a queue's token."""
    url = f"{served.address}/openapi.json"
    async with aiohttp.ClientSession() as session:
        async with session.get(url) as answer:
            assert 401 == answer.status
        headers = {"Authorization": f"Bearer {served.token}"}
        async with session.get(url, headers=headers) as answer:
            assert 200 == answer.status
            document = await answer.json()
    assert {"/queues/{resource}", "/openapi.json"} == set(document["paths"])


async def test_an_unexpected_exception_gets_500_without_its_text(served, monkeypatch, caplog):
    """The server's code for an operation raises an unexpected exception. The client gets a 500
    response without the exception's message, which goes only to the server's log.
    """

    async def fail(*_):
        raise ZeroDivisionError("secrets of the house")

    monkeypatch.setitem(create_app.__globals__["_OPERATIONS"], "stats", (fail, str))
    status, envelope = await served.ask("stats")
    assert (500, True) == (status, envelope["internal"])
    assert "secrets" not in json.dumps(envelope)
    assert "secrets of the house" in caplog.text


async def test_a_queue_that_cannot_be_opened_gets_503(tmp_path, served):
    """The queue server refuses to open the queue `jobs`, because a directory from an older release,
    `queue/jobs`, exists. A request for that queue gets 503, with an error that names the old
    directory. Once the old directory is removed, the request gets 200.
    """
    await served.owner.close()
    legacy = tmp_path / "state" / "queue" / "jobs"
    legacy.mkdir(parents=True)
    await served.owner.start()
    status, envelope = await served.ask("stats")
    assert (503, "LOCAL_QUEUE_OWNER_NOT_READY") == (status, envelope["code"])
    assert str(legacy) in envelope["message"]
    assert "BINDING_SETUP_FAILED" == envelope["source"]["code"]
    legacy.rmdir()
    assert 200 == (await served.ask("stats"))[0]


async def test_a_zero_padded_content_length_is_accepted(served):
    """A Content-Length with 5,000 leading zeros, too long for `int()`, is still read correctly."""
    body = b'{"operation":"stats"}'
    lines = f"Content-Length: {'0' * 5000}{len(body)}"
    head = served.head(0, "Connection: close").replace(b"Content-Length: 0", lines.encode())
    assert (await served.talk(head + body)).startswith(b"HTTP/1.1 200 ")


async def test_deleting_a_queue_revokes_its_token_mid_request(served):
    """A client has sent all but the last byte of a `purge` request. The queue is then deleted,
    created again with a new bearer token, and given a message. When the last byte arrives, the
    request gets 401 and the message is not purged.
    """
    body = write_request("purge")
    reader, writer = await asyncio.open_connection(served.host, served.port)
    writer.write(served.head(len(body), "Connection: close") + body[:-1])
    await writer.drain()
    await served.ask("stats")
    await served.owner.delete("jobs")
    assert served.token != await served.owner.create("jobs")
    async with served.owner.use("jobs") as queue:
        await queue.send(1)
    writer.write(body[-1:])
    answer = await reader.read()
    writer.close()
    await writer.wait_closed()
    assert answer.startswith(b"HTTP/1.1 401 ")
    assert (await served.owner.stats("jobs")).total == 1


async def test_a_client_that_stops_reading_does_not_block_shutdown(tmp_path):
    """The server shuts down even while a client has stopped reading its responses."""
    async with QueueOwner(tmp_path / "state") as owner:
        token = await owner.create("jobs")
        async with owner.use("jobs") as queue:
            await queue.send_batch_text(["x" * 65_536] * 100)
        body = write_request("receive", maxMessages=10)
        head = f"POST /queues/jobs HTTP/1.1\r\nAuthorization: Bearer {token}\r\n"
        request = f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body
        with socket.socket() as client:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            async with asyncio.timeout(30), serving(owner, request_seconds=0.2) as address:
                host, port = address.removeprefix("http://").split(":")
                client.connect((host, int(port)))
                client.sendall(request * 10)
                client.setblocking(False)
                assert await asyncio.get_running_loop().sock_recv(client, 1) == b"H"


@pytest.mark.parametrize("line", [b"X: y\r\n", b"yyyyyy"])
async def test_endless_trailers_close_the_connection(served, line):
    """A client sends a chunked request, and follows its body with megabytes of trailers (headers
    that come after the body). The queue server closes the connection.
    """
    head = served.head(0).replace(b"Content-Length: 0", b"Transfer-Encoding: chunked")
    with pytest.raises(ConnectionError):
        await served.talk(head, b"0\r\nX: ", *[line * 100_000] * 60)


async def test_a_token_in_a_trailer_is_ignored(served):
    """A chunked request has a valid bearer token in a trailer (a header sent after the body). The
    server ignores the trailer: the request gets 200 if its ordinary headers have the token too, and
    401 if they do not.
    """
    body = b'{"operation":"stats"}'
    chunks = b"%x\r\n%s\r\n0\r\nAuthorization: Bearer %s\r\n\r\n"
    chunks = chunks % (len(body), body, served.token.encode())
    head = served.head(0, "Connection: close")
    head = head.replace(b"Content-Length: 0", b"Transfer-Encoding: chunked")
    assert (await served.talk(head + chunks)).startswith(b"HTTP/1.1 200 ")
    head = head.replace(f"Authorization: Bearer {served.token}\r\n".encode(), b"")
    assert (await served.talk(head + chunks)).startswith(b"HTTP/1.1 401 ")


async def test_an_h2c_upgrade_gets_400(served):
    """A request that asks to upgrade to HTTP/2 gets 400, with advice to send it without Upgrade."""
    body = write_request("purge")
    upgrade = ("Connection: Upgrade, HTTP2-Settings", "Upgrade: h2c", "HTTP2-Settings: AAMAAABk")
    answer = await served.talk(served.head(len(body), *upgrade) + body)
    assert answer.startswith(b"HTTP/1.1 400 ")
    assert b"without Upgrade" in answer


async def test_garbage_after_a_request_does_not_replace_its_response(served):
    """A client sends a valid `send` request, followed by garbage bytes on the same connection. The
    server stores the message and answers with 200. It sends no error response for the garbage.
    """
    body = write_request("send", message=text_payload("x"))
    answer = await served.talk(served.head(len(body)) + body + b"\x00\x01\r\n\r\n")
    assert answer.startswith(b"HTTP/1.1 200 ")
    assert answer.count(b"HTTP/1.1") == 1
    assert (await served.owner.stats("jobs")).total == 1
