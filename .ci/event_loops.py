"""A pytest plugin that runs the async tests with the eager task factory, or on uvloop."""

import asyncio
import importlib
from collections.abc import Callable

import pytest


def _eager() -> asyncio.AbstractEventLoop:
    loop = asyncio.new_event_loop()
    loop.set_task_factory(asyncio.eager_task_factory)
    return loop


def _uvloop() -> asyncio.AbstractEventLoop:
    return importlib.import_module("uvloop").new_event_loop()


LOOPS = {"eager": _eager, "uvloop": _uvloop}


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add `--loop`."""
    parser.addoption("--loop", choices=LOOPS, help="the event loop of the async tests")


def pytest_asyncio_loop_factories(config: pytest.Config) -> dict[str, Callable[[], object]]:
    """Return the chosen loop."""
    name = config.getoption("loop")
    return {name: LOOPS[name]}
