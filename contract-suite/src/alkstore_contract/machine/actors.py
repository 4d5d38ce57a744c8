"""Long-lived asyncio tasks ("actors") that make the store calls of a randomized test.

The calling task matters, because single-writer engines track which task holds the write lock.
"""

from __future__ import annotations

import asyncio
import contextlib
from typing import TYPE_CHECKING, Any

from attrs import frozen

from alkstore_contract._time_limits import scaled
from alkstore_contract.expect import UnmetError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    Work = Callable[[], Awaitable[Any]]

TIMEOUT_SECONDS = 10.0
"""Seconds of real time after which a call is considered hung."""


@frozen
class Answer:
    """The return value or the exception of a call."""

    value: Any = None
    error: BaseException | None = None


class Actor:
    """An asyncio task that makes calls one at a time."""

    def __init__(self, name: str) -> None:
        self._inbox: asyncio.Queue[tuple[Work, asyncio.Future[Answer]]] = asyncio.Queue()
        self._task = asyncio.get_running_loop().create_task(self._serve(), name=name)

    def start(self, work: Work) -> asyncio.Future[Answer]:
        """Start a call in this task. The previous call must have finished."""
        answer = asyncio.get_running_loop().create_future()
        self._inbox.put_nowait((work, answer))
        return answer

    async def end(self) -> None:
        """Stop the task."""
        self._task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await self._task

    async def _serve(self) -> None:
        while True:
            work, answer = await self._inbox.get()
            result = await attempt(work)
            if not answer.done():
                answer.set_result(result)
            # Drop these references while idle. They could keep a transaction object alive, and the
            # `Transacting.drop` test step needs that object to be garbage-collected.
            del work, answer, result


async def attempt(work: Work) -> Answer:
    """Make a call and capture its result, or its exception without the traceback."""
    try:
        return Answer(await work())
    except asyncio.CancelledError as error:
        task = asyncio.current_task()
        if task is not None and task.cancelling():
            raise
        return Answer(error=_bare(error))
    except Exception as error:  # noqa: BLE001 - compared with the model later
        return Answer(error=_bare(error))


def _bare(error: BaseException) -> BaseException:
    link: BaseException | None = error
    while link is not None:
        link.__traceback__ = None
        link = link.__cause__ or link.__context__
    return error


async def settled(answer: asyncio.Future[Answer], what: str) -> Answer:
    """Wait for a call's result, and fail after `TIMEOUT_SECONDS`."""
    await asyncio.wait((answer,), timeout=scaled(TIMEOUT_SECONDS))
    if not answer.done():
        raise UnmetError(f"{what} did not return within {scaled(TIMEOUT_SECONDS):g} seconds")
    return answer.result()
