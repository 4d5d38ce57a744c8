"""A payload class, a placeholder handler and job readers for the tests of `Worker`."""

import asyncio

import attrs


@attrs.frozen
class Mail:
    """A payload."""

    to: str


def job(engine, number=1):
    """The job as it is stored, or `None`."""
    return engine.data.jobs.get(number)


async def until_quiet(engine):
    """Let everything run that does not wait for anything."""
    for _ in range(50):
        await asyncio.sleep(0)


async def returned_coroutine():
    """What a handler may forget to await."""
    raise AssertionError
