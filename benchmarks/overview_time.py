"""Print the seconds that each load of the overview takes."""

import asyncio
import json
import sys
import time

import httpx

from alkstore_core import open_store
from alkstore_core.web import status_app


async def main(url: str, loads: int) -> None:
    """Load the page repeatedly."""
    seconds = []
    async with open_store(url) as store:
        transport = httpx.ASGITransport(status_app(store, token=None, insecure_without_token=True))
        async with httpx.AsyncClient(transport=transport, base_url="http://test") as client:
            for _ in range(loads):
                start = time.perf_counter()
                (await client.get("/")).raise_for_status()
                seconds.append(time.perf_counter() - start)
    sys.stdout.write(json.dumps(seconds))


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1], int(sys.argv[2])))
