"""A timeout for waits that only a failing test would exceed."""

import asyncio


async def soon(awaitable):
    """Await a result for at most ten seconds."""
    async with asyncio.timeout(10):
        return await awaitable
