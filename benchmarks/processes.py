"""Run coroutines in several processes that start measuring together."""

import asyncio
import multiprocessing
from collections.abc import Callable, Coroutine
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass, replace
from threading import BrokenBarrierError
from typing import Any

CONTEXT = multiprocessing.get_context("forkserver")


@dataclass(frozen=True)
class Group:
    """Shared state. Each process may write `counts[index]` and read all of `counts`."""

    barrier: Any
    counts: Any
    index: int = 0

    async def ready(self) -> None:
        """Wait until every process has called this method."""
        await asyncio.to_thread(self.barrier.wait, 120)


Call = Callable[[Group], Coroutine[Any, Any, Any]]

_inherited: list[Group] = []


def _inherit(group: Group) -> None:
    _inherited.append(group)


def _run(call: Call, index: int) -> Any:
    group = replace(_inherited[0], index=index)
    try:
        return asyncio.run(call(group))
    except BaseException:
        group.barrier.abort()
        raise


async def in_processes(*calls: Call) -> list[Any]:
    """Run each picklable call in a new process and return the results."""
    group = Group(CONTEXT.Barrier(len(calls)), CONTEXT.RawArray("q", len(calls)))
    with ProcessPoolExecutor(len(calls), CONTEXT, _inherit, (group,)) as pool:
        futures = [pool.submit(_run, call, index) for index, call in enumerate(calls)]
        results = await asyncio.gather(*map(asyncio.wrap_future, futures), return_exceptions=True)
    if errors := [result for result in results if isinstance(result, BaseException)]:
        raise min(errors, key=lambda error: isinstance(error, BrokenBarrierError))
    return results
