"""Fail a call on a joined connection whose event loop is blocked, as by a blocking test client.

Nothing tells us what a blocked loop waits for, so a deadlock is recognized by its length. The call
is submitted only after the loop has answered, so one that raises here can never run later.
"""

from __future__ import annotations

import concurrent.futures
import logging
import time
from typing import TYPE_CHECKING, Final

from alkstore_core.errors import InvalidArgument
from alkstore_core.support.background import wait_for_future
from alkstore_core.support.logs import event

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Iterator

CHECK_S: Final = 0.5

WARNING_CHECKS: Final = 20
"""After this many idle checks, log a warning. The loop may only be in a slow blocking call."""

IDLE_CHECKS: Final = 600
"""A loop is deadlocked once this many checks have found no answer from it, and the process idle."""

IDLE_CPU_S: Final = CHECK_S / 10
"""A process that uses less CPU time than this between two checks is idle."""

_ADVICE: Final = (
    "if a test client blocks it to wait for this call, use httpx.AsyncClient with ASGITransport, "
    "or `await asyncio.to_thread(client.post, ...)`"
)

_log = logging.getLogger("alkstore_core.worker.tasks")


async def wait_for_loop(loop: asyncio.AbstractEventLoop) -> None:
    """Wait until another thread's event loop responds, or raise `InvalidArgument`."""
    for answer in _checks(loop):
        await wait_for_future(answer, CHECK_S)


def wait_for_loop_sync(loop: asyncio.AbstractEventLoop) -> None:
    """Call `wait_for_loop` from synchronous code."""
    for answer in _checks(loop):
        concurrent.futures.wait([answer], CHECK_S)


def _checks(loop: asyncio.AbstractEventLoop) -> Iterator[concurrent.futures.Future[None]]:
    """Yield a future to wait for, repeatedly, until the loop has completed it."""
    answer: concurrent.futures.Future[None] = concurrent.futures.Future()
    loop.call_soon_threadsafe(answer.set_result, None)
    idle_checks = 0
    while not answer.done():
        if idle_checks == IDLE_CHECKS:
            raise InvalidArgument(
                "this call was not made, because the event loop of the connection in use_store() "
                f"has been blocked for {IDLE_CHECKS * CHECK_S:g} s; {_ADVICE}"
            )
        before = time.process_time()
        yield answer
        if time.process_time() - before < IDLE_CPU_S:
            idle_checks += 1
            if idle_checks == WARNING_CHECKS:
                _log.warning(
                    "a call has waited %g s for the blocked event loop of the connection in "
                    "use_store(), and fails after %g s; %s",
                    *(WARNING_CHECKS * CHECK_S, IDLE_CHECKS * CHECK_S, _ADVICE),
                    extra=event("join.loop_blocked"),
                )
