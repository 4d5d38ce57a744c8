"""Check that a task is still waiting, without sleeping."""

from __future__ import annotations

import asyncio
import contextlib
from typing import TYPE_CHECKING, Any

from alkstore_contract.expect import expect

if TYPE_CHECKING:
    from alkstore_core import EventReceiver, Store, WakeReceiver

_WITNESS = "the suite's observer"


async def let_tasks_run() -> None:
    """Yield to the event loop a few times, so that tasks that need no I/O can finish."""
    for _ in range(10):
        await asyncio.sleep(0)


async def expect_waiting(task: asyncio.Future[Any], what: str) -> None:
    """Fail with the message `what` if `task` finishes without further I/O."""
    await let_tasks_run()
    expect(not task.done(), what)


async def end(task: asyncio.Future[Any]) -> None:
    """Cancel `task` and wait for it to finish."""
    task.cancel()
    with contextlib.suppress(asyncio.CancelledError):
        await task


async def expect_no_wake(
    receiver: WakeReceiver | EventReceiver, store: Store, writer: Store, what: str
) -> None:
    """Check that none of `writer`'s commits so far woke `receiver`, which belongs to `store`.

    To avoid sleeping, `writer` notifies a separate channel and we wait for that notification. If an
    earlier commit had woken `receiver`, that would have happened by then.
    """
    waiting = asyncio.ensure_future(receiver.recv())
    async with store.listen(_WITNESS) as witness:
        await let_tasks_run()
        await writer.notify(_WITNESS)
        await witness.recv()
    await expect_waiting(waiting, what)
    await end(waiting)
