"""Remember the sessions that were logged out, because their signed cookies stay valid."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._store.records import OptionalRecords, Records, record
from alkstore_core._tasks.stores.stores import call
from alkstore_core.errors import AlkstoreError
from alkstore_core.support.shards import MAIN
from alkstore_core.support.stored_names import LOGOUT_PREFIX

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Coroutine, Mapping

    from alkstore_core._store.store import Store

    Openers = Mapping[str | None, Callable[[], Coroutine[Any, Any, Store]]]
    """For each shard, a function that returns its open store. `None` is the main store."""

SAVE_TIMEOUT_S: Final = 10.0
"""How long a logout waits for a database, in seconds."""


class Logouts:
    """The ids of ended sessions.

    Every shard stores them all, so that its pages do not depend on another shard. This process also
    keeps its own in memory, in case its role cannot write.
    """

    def __init__(self, openers: Openers) -> None:
        self._openers = openers
        self._own: set[str] = set()

    async def has(self, session_id: str, shard: str | None) -> bool:
        """Return whether a session has ended. For an unknown shard, ask the first store.

        Raises:
            DatabaseError: The store cannot tell, so the session must not be admitted.

        """
        if session_id in self._own:
            return True
        store = await (self._openers.get(shard) or next(iter(self._openers.values())))()
        key = LOGOUT_PREFIX + session_id
        return await call(store, lambda _: OptionalRecords(store).get(key)) is not None

    async def add(self, session_ids: Collection[str], ttl: int) -> list[str]:
        """End sessions for `ttl` seconds. Return a description of each store's failure."""
        if not session_ids:
            return []
        writes = [record(LOGOUT_PREFIX + each, None, ttl) for each in session_ids]

        async def write(store: Store) -> None:
            await (await Records(store).writer()).put_records(writes)

        async def save(shard: str | None) -> str | None:
            try:
                async with asyncio.timeout(SAVE_TIMEOUT_S):
                    store = await self._openers[shard]()
                    await call(store, lambda _: write(store))
            except (AlkstoreError, TimeoutError) as error:
                return f"store {shard or MAIN!r}: {str(error) or 'no answer'}"
            return None

        self._own.update(session_ids)
        return [each for each in await asyncio.gather(*map(save, self._openers)) if each]
