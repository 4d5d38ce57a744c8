"""A payload class, a placeholder handler and job readers for the tests of `Worker`."""

import asyncio

import attrs


@attrs.frozen
class Mail:
    """A typed payload."""

    to: str


def job(engine, number=1):
    """Return the stored job with this id, or `None`."""
    return engine.data.jobs.get(number)


async def until_quiet(engine):
    """Let every task run until it is blocked."""
    for _ in range(50):
        await asyncio.sleep(0)


async def returned_coroutine():
    """Stand in for a handler or coroutine that must never run."""
    raise AssertionError
