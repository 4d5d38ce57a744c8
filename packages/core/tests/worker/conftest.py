"""Fixtures for the tests of workers."""

import asyncio

import pytest


@pytest.fixture
async def start():
    """Return a function that runs a coroutine in a task, which is cancelled when the test ends."""
    tasks = []

    def begin(coroutine):
        tasks.append(asyncio.create_task(coroutine))
        return tasks[-1]

    yield begin
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
