"""`serve` runs the status page in its own server, and shuts down cleanly."""

import asyncio
import signal

import httpx
import pytest

from alkstore_core import InvalidArgument
from alkstore_core.web import serve

OPEN = {"token": None, "insecure_without_token": True}


@pytest.fixture
async def serving(store):
    """A task that serves the page on a free local port, and the page's URL."""
    address = asyncio.get_running_loop().create_future()
    task = asyncio.create_task(serve(store, "127.0.0.1", 0, **OPEN, started=address.set_result))
    yield task, await address
    task.cancel()
    await asyncio.wait((task,))


@pytest.mark.parametrize("leaves", [False, True])
async def test_a_half_sent_form_does_not_delay_shutdown(serving, caplog, leaves):
    """`serve` is running the status page, and a client has sent only part of a login form. When
    `serve` is cancelled, it ends promptly and logs no error, whether or not the client is still
    connected.
    """
    task, address = serving
    url = httpx.URL(address)
    reader, writer = await asyncio.open_connection(url.host, url.port)
    head = [
        "POST /login HTTP/1.1",
        f"Host: {url.host}",
        "Content-Type: application/x-www-form-urlencoded",
        "Content-Length: 1000",
        "Expect: 100-continue",
    ]
    writer.write("\r\n".join([*head, "", "tok"]).encode())
    assert b"100 Continue" in await reader.readline()
    if leaves:
        writer.close()
        await writer.wait_closed()
    task.cancel()
    done, _ = await asyncio.wait((task,), timeout=5)

    assert {task} == done
    assert leaves or b"is incomplete" in await reader.read()
    assert [] == [record for record in caplog.records if record.levelname == "ERROR"]
    writer.close()


async def test_shutdown_finishes_requests_in_progress(engine, serving):
    """`serve` is running the status page, and is cancelled while a request is in progress. That
    request still gets its response. After `serve` has ended, new connections are refused.
    """
    task, address = serving
    gate = engine.hold("before", "names")
    async with httpx.AsyncClient(base_url=address) as client:
        look = asyncio.create_task(client.get("/"))
        await gate.reached.wait()
        task.cancel()
        await asyncio.sleep(0)
        assert not task.done()
        gate.open()
        assert 200 == (await look).status_code
        with pytest.raises(asyncio.CancelledError):
            await task
        with pytest.raises(httpx.ConnectError):
            await client.get("/")


async def test_serving_keeps_the_signal_handlers(store):
    """While `serve` runs the status page, uvicorn does not replace the process's
    SIGTERM handler.
    """
    before = signal.getsignal(signal.SIGTERM)
    address = asyncio.get_running_loop().create_future()
    task = asyncio.create_task(serve(store, "127.0.0.1", 0, **OPEN, started=address.set_result))
    try:
        async with httpx.AsyncClient(timeout=60, trust_env=False) as client:
            assert (await client.get(await address)).status_code == 200
        assert signal.getsignal(signal.SIGTERM) is before
    finally:
        task.cancel()
        await asyncio.wait((task,))


async def test_serving_without_a_token_must_be_asked_for(store):
    """`serve` refuses `token=None` without `insecure_without_token`, even on localhost."""
    with pytest.raises(InvalidArgument, match="needs a token"):
        await serve(store, "127.0.0.1", 0, token=None, started=pytest.fail)
