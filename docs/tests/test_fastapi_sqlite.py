"""The example of an existing application on SQLite, with a real server and a real worker."""

import asyncio
import os
import socket

import httpx
from test_fastapi_orders import TIMEOUT_S, WORKER, process

from wheelhouse import ROOT


async def issued(client, seats):
    """Wait until the server is up and lists these seats as issued."""
    while True:
        try:
            if (await client.get("/tickets")).json() == seats:
                return
        except httpx.ConnectError:
            pass
        await asyncio.sleep(0.05)


async def test_concurrent_requests_succeed_beside_a_worker(tmp_path):
    """Fifty requests read and then write while a worker commits. None fails with a lock error,
    each of the 40 seats is sold once, and every ticket gets its job.
    """
    environment = {
        **os.environ,
        "DATABASE_URL": f"sqlite+aiosqlite:///{tmp_path}/tickets.db",
        "PYTHONPATH": str(ROOT / "docs/examples/fastapi-sqlite"),
        "PYTHONDONTWRITEBYTECODE": "1",
    }
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = str(free.getsockname()[1])
    client = httpx.AsyncClient(
        base_url=f"http://127.0.0.1:{port}", timeout=TIMEOUT_S, trust_env=False
    )
    with process(environment, "-m", "uvicorn", "tickets:app", "--port", port):
        async with client, asyncio.timeout(TIMEOUT_S):
            await issued(client, [])
            with process(environment, *WORKER[:2], "tickets:tasks"):
                await client.post("/tickets?name=first")
                await issued(client, [1])
                answers = await asyncio.gather(*(client.post("/tickets?name=x") for _ in range(49)))
                assert sorted(each.status_code for each in answers) == [200] * 39 + [409] * 10
                await issued(client, list(range(1, 41)))
