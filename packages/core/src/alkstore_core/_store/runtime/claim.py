"""Claim jobs, and release them if the caller is cancelled."""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING

from alkstore_core._store.runtime.lifecycle import quietly
from alkstore_core.spi import Claim, Claimed, Topic
from alkstore_core.support.spawning import start_task

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Collection, Sequence

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import Session, Share
    from alkstore_core.values import Job

_log = logging.getLogger("alkstore_core")


class TimedClaim(Claim):
    """A claim that also records when it was made.

    After a failover loses commits, a job can be claimed again with the same attempt number, and
    only the time tells the two claims apart. The object still unpacks and compares as the pair (id,
    attempt), so engines may ignore the time.
    """

    claimed_at: int | None = None


def claim_of(job: Job) -> Claim:
    """Return the claim under which an engine handed out `job`."""
    claim = tuple.__new__(TimedClaim, (job.id, job.attempts))
    claim.claimed_at = job.claimed_at
    return claim


async def claim(
    runtime: Runtime, session: Session, queue: Topic, worker: str, limit: int
) -> list[Job]:
    """Claim jobs of one queue."""

    async def call() -> Claimed:
        return Claimed(await session.claim(queue.name, worker, limit), ())

    return (await guarded(runtime, call)).jobs


async def claim_many(
    runtime: Runtime,
    shares: Sequence[Share],
    worker: str,
    max_bytes: int | None = None,
    excluded: Collection[str] | None = None,
    slots: int = 0,
) -> Claimed:
    """Claim jobs of several queues. The engine may stop once their payloads reach `max_bytes`.

    Pass `excluded` and `slots` to prefetch; see `Session.claim_ahead`.
    """
    if runtime.slot.taken:
        await runtime.wait_to_write("claim")
    session = runtime.session()

    def call() -> Awaitable[Claimed]:
        if excluded is not None:
            return session.claim_ahead(shares, worker, excluded, max_bytes=max_bytes, slots=slots)
        return session.claim_many(shares, worker, max_bytes=max_bytes)

    return await guarded(runtime, call)


async def guarded(runtime: Runtime, call: Callable[[], Awaitable[Claimed]]) -> Claimed:
    """Run a claim, and release its jobs if the caller is cancelled before it receives them.

    The engine may have claimed the jobs already when the cancellation arrives, so the claim runs in
    its own task, which is not cancelled. The result is passed through a future, because
    `asyncio.shield` would cost one more iteration of the event loop.
    """
    loop = asyncio.get_running_loop()
    answer: asyncio.Future[Claimed] = loop.create_future()
    claiming = start_task(_claim(runtime, call, answer))
    runtime.claiming.add(claiming)
    claiming.add_done_callback(runtime.claiming.discard)
    try:
        return await answer
    except asyncio.CancelledError:
        if answer.cancelled():
            runtime.adopt(claiming)
        elif answer.exception() is None:
            runtime.spawn(_release_unseen(runtime, answer.result().jobs))
        raise
    finally:
        # Break a reference cycle: the future holds the error, whose traceback holds this frame.
        del answer


async def _claim(
    runtime: Runtime, call: Callable[[], Awaitable[Claimed]], answer: asyncio.Future[Claimed]
) -> None:
    try:
        claimed = await call()
    except Exception as error:  # noqa: BLE001 - the caller raises it.
        if not answer.cancelled():
            answer.set_exception(error)
        else:
            _log.warning("a claim failed after it was cancelled: %s", error)
    except BaseException:
        answer.cancel()
        raise
    else:
        for job in claimed.jobs if runtime.releasing else ():
            runtime.releasing.pop(job.id, None)
        if not answer.cancelled():
            answer.set_result(claimed)
        else:
            await _release_unseen(runtime, claimed.jobs)


async def _release_unseen(runtime: Runtime, jobs: list[Job]) -> None:
    queues: dict[str, list[Claim]] = {}
    for job in jobs:
        queues.setdefault(job.queue, []).append(claim_of(job))
    for queue, claims in queues.items():
        await quietly(_release(runtime, Topic("queue", queue), claims))


async def _release(runtime: Runtime, queue: Topic, claims: list[Claim]) -> None:
    # Use the write lock and the engine directly. The runtime's methods raise once
    # the store is closing, but the jobs must be released then too.
    if runtime.slot.taken:
        await runtime.slot.turn("releasing a job", "wait", urgent=True)
    await runtime.engine.auto.release(queue.name, claims, unseen=True, wake=(queue,))
