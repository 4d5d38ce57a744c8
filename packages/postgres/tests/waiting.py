"""Wait for a condition that nothing signals."""

import asyncio
import inspect

BLOCKED = (
    "SELECT count(*) FROM pg_stat_activity "
    "WHERE datname = current_database() AND wait_event_type = 'Lock'"
)


async def until(condition):
    """Poll a plain or async function until it returns a true value, and return that."""
    async with asyncio.timeout(25):
        while True:
            value = condition()
            if inspect.isawaitable(value):
                value = await value
            if value:
                return value
            await asyncio.sleep(0.01)
