"""The processes that serve a status page accept the same forms, and stop on a signal."""

import asyncio
import contextlib
import os
import re
import signal
import socket
import subprocess
import sys

import httpx
import pytest

from alkstore_core.fleet import Fleet
from alkstore_core.web import status_app


async def test_form_from_one_status_page_instance_is_accepted_by_another(store):
    """Two instances of the status page serve one database, as behind a load balancer. A browser
    loads a form from one instance and posts it to the other, which accepts it. The post gets status
    403 if its CSRF token was issued to a different browser, or if it comes from another site.
    """
    await Fleet(store).pause("q")
    async with contextlib.AsyncExitStack() as stack:
        clients = []
        for _ in range(3):
            app = status_app(store, token=None, insecure_without_token=True, actions=True)
            client = httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://a.test")
            clients.append(await stack.enter_async_context(client))
        first, second, other = clients
        pages = await asyncio.gather(first.get("/queue?queue=q"), other.get("/queue?queue=q"))
        own, foreign = (
            {"form_token": re.search(r'name="form_token" value="(\w+)"', page.text)[1]}
            for page in pages
        )
        second.cookies = first.cookies
        for form, site in ((foreign, "none"), ({"a": "b"}, "none"), (own, "same-site")):
            headers = {"sec-fetch-site": site}
            answer = await second.post("/resume?queue=q", data=form, headers=headers)
            assert (answer.status_code, list(await Fleet(store).paused())) == (403, ["q"])
        answer = await second.post("/resume?queue=q", data=own)
        assert "The queue was resumed." in (await first.get(answer.headers["location"])).text


@pytest.mark.slow
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
@pytest.mark.repeat_on("^15$")
def test_a_signal_stops_the_status_page_while_the_server_is_unresponsive(number):
    """`alkstore web` is connecting to a database server that never answers. One SIGINT or SIGTERM
    makes the command exit with status 0 and no output.
    """
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(60)
        url = f"postgresql://me:hunter2@127.0.0.1:{silent.getsockname()[1]}/x"
        process = subprocess.Popen(
            [sys.executable, "-c", "from alkstore_core.cli import main; main()", "web"],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env={**os.environ, "ALKSTORE_URL": url},
        )
        with process:
            try:
                connection, _ = silent.accept()
                # asyncpg logs a stray error if it is cancelled before it has sent anything.
                connection.recv(1)
                process.send_signal(number)
                out, err = process.communicate(timeout=20)
                connection.close()
            finally:
                process.kill()

    assert (0, "", "") == (process.returncode, out, err)
