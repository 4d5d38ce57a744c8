"""Pass a worker's byte limit to the engine without changing the signature of `claim`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.spi import CLAIM_BYTES

if TYPE_CHECKING:
    from alkstore_core.jobs import JobHandle
    from alkstore_core.queues import JobSource


async def claim_within(queue: JobSource, worker_id: str, n: int, max_bytes: int) -> list[JobHandle]:
    """Claim up to `n` jobs; the engine may stop once their payloads reach `max_bytes`."""
    token = CLAIM_BYTES.set(max_bytes)
    try:
        return await queue.claim_batch(worker_id, n)
    finally:
        CLAIM_BYTES.reset(token)
