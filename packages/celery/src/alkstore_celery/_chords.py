"""A chord's stored progress: one counter, and one key for each finished header task."""

from __future__ import annotations

import asyncio
import contextlib
import math
import time
import uuid
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote

import attrs

from alkstore_celery._database import values
from alkstore_celery._stored_names import CHORD_PREFIX
from alkstore_core import AlkstoreError

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core import Store
    from alkstore_core.extensions import Entry

LEASE_S: Final = 10
"""How long a killed process keeps others from sending a chord's body to another broker."""

held_results: Final[ContextVar[list[HeldResult] | None]] = ContextVar("held_results", default=None)
"""If set, a result is added to this list, for the caller to write in its transaction."""


class StateChangedError(Exception):
    """A result would replace a stored state that has not been decoded. It carries both.

    A stored success must be kept, but only the application's serializer can recognize one, and it
    must not run in the transaction.
    """


@attrs.define(eq=False)
class HeldResult:
    """A header task's encoded result, which commits together with its effect on the chord."""

    name: str
    value: Any
    ttl: int | None
    old: Entry | None = None
    """The stored state that the result may replace."""

    async def write(self, tx: Any) -> None:
        """Replace `old`. If another state is stored, raise `StateChangedError`."""
        if not await values(tx).swap(self.name, self.old, self.value, self.ttl):
            raise StateChangedError(self, await values(tx).get(self.name))


@attrs.define
class Progress:
    """How many of a chord's header tasks are expected, and how many have finished."""

    size: int | None = None
    """The number of header tasks, or `None` until the last one is sent."""
    added: int = 0
    finished: int = 0
    is_closed: bool = False
    """Whether the chord's body has been sent, or marked as failed."""
    renewed_at: float = attrs.field(factory=time.time)

    @property
    def is_due(self) -> bool:
        """Whether the body should be sent now."""
        if self.is_closed or self.size is None:
            return False
        return self.finished >= self.size + self.added


class Chord:
    """Reads and writes the stored state of one chord. Each method takes a store or a transaction.

    The chord's counter expires `ttl` seconds after its last change. The outcomes of finished header
    tasks ("parts") live twice as long and are renewed once per `ttl`, so a slow chord does not lose
    them.
    """

    def __init__(self, key: str, ttl: int | None) -> None:
        self._key = CHORD_PREFIX + quote(key, safe="")
        self._parts = f"{self._key}/"
        self._ttl = ttl
        self._part_ttl = ttl and 2 * ttl + 60

    async def begin(self, target: Any, header: Any) -> None:
        """Prepare for a run of the chord, and save the header's structure if it is given.

        A frozen chord keeps its id when it is applied again, so first delete the counter that an
        earlier, finished run has left.
        """
        keys = values(target)
        if (entry := await keys.get(self._key)) and Progress(**entry.value).is_closed:
            await keys.delete(self._key)
        if header is not None:
            await keys.put(self._parts, header, self._part_ttl)
            await self.update(target, lambda _: None)

    async def update(self, target: Any, change: Callable[[Progress], object]) -> Progress:
        """Apply `change` to the chord's stored `Progress` atomically, and return the new value."""
        keys = values(target)
        while True:
            entry = await keys.get(self._key)
            progress = Progress(**entry.value) if entry else Progress()
            change(progress)
            if renews := time.time() - progress.renewed_at > (self._ttl or math.inf):
                progress.renewed_at = time.time()
            if await keys.swap(self._key, entry, attrs.asdict(progress), self._ttl):
                break
        for part in await keys.scan(self._parts) if renews else ():
            await keys.swap(part.key, part, part.value, self._part_ttl)
        return progress

    async def add_part(self, tx: Any, task_id: str, part: Any) -> Progress:
        """Save a header task's outcome, and count the task only once even if it runs again."""
        keys, key = values(tx), self._parts + task_id
        is_new = await keys.swap(key, None, part, self._part_ttl)

        def count(progress: Progress) -> None:
            progress.finished += is_new

        progress = await self.update(tx, count)
        if progress.is_closed:
            await keys.delete(key)
        return progress

    async def read(self, target: Any) -> tuple[Any, list[Any]] | None:
        """Return the header's saved structure, if any, and its outcomes. `None` means not due."""
        keys = values(target)
        found = {entry.key: entry.value for entry in await keys.scan(self._parts)}
        # Check afterwards, because closing the chord deletes the outcomes.
        if not ((entry := await keys.get(self._key)) and Progress(**entry.value).is_due):
            return None
        return found.pop(self._parts, None), list(found.values())

    async def lease(self, store: Store, owner: str) -> Callable[[], Awaitable[None]]:
        """Wait for the sole right to send the body. Return the function that releases it."""
        name = f"celery/chord/{uuid.uuid5(uuid.NAMESPACE_URL, self._key)}"  # Of bounded length.
        while not (lock := await store.try_lock(name, owner, LEASE_S)):  # noqa: ASYNC110
            await asyncio.sleep(0.1)

        async def renew() -> None:
            while store.is_open:
                await asyncio.sleep(LEASE_S / 4)
                with contextlib.suppress(AlkstoreError):
                    await lock.renew(LEASE_S)

        async def release() -> None:
            renewing.cancel()
            with contextlib.suppress(AlkstoreError):  # The lease expires by itself.
                await lock.release()

        renewing = asyncio.create_task(renew())
        return release

    async def close(self, tx: Any) -> bool:
        """If all header tasks have finished, mark the chord as closed and delete their outcomes.

        Return true if this call closed it. Only one caller gets true.
        """
        keys = values(tx)
        while (entry := await keys.get(self._key)) and Progress(**entry.value).is_due:
            if await keys.swap(self._key, entry, {**entry.value, "is_closed": True}, self._ttl):
                for part in await keys.scan(self._parts):
                    await keys.delete(part.key)
                return True
        return False
