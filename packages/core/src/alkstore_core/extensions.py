"""Building blocks for packages that run another framework on a store, such as `alkstore-celery`."""

# ruff: noqa: SLF001 - this module wraps private APIs for other packages.
from __future__ import annotations

import contextlib
import json
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote, unquote

from attrs import frozen

from alkstore_core._records import PAGE, Records, record, segment
from alkstore_core.completion import Attaching
from alkstore_core.errors import CodecError, InvalidArgument
from alkstore_core.integers import check_duration
from alkstore_core.spi import Topic
from alkstore_core.store import Store
from alkstore_core.support.names import check_name
from alkstore_core.wakes import WakeReceiver

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Iterable
    from datetime import timedelta

    from alkstore_core._tx_methods import TxOps
    from alkstore_core.spi import RecordWrite, Session, StoredRecord

__all__ = ["Entry", "KeyValues", "prune_expired", "stream_wakes"]

_MAX_KEY: Final = 1024


@frozen(kw_only=True)
class Entry:
    """A stored value. Its `version` changes with every write."""

    key: str
    value: Any
    version: str


class KeyValues:
    """JSON values under text keys, with optional expiry and compare-and-swap.

    Methods raise `InvalidArgument` for a key of more than about 1,000 characters once it is
    percent-encoded, `CodecError` for a value that is not JSON, and `DatabaseError` if the database
    fails. A `ttl` is in seconds, and `None` keeps the value.

    Args:
        target: A store, where each call commits on its own, or an asynchronous transaction handle.
            In synchronous code, use it inside `call` of the store, transaction or joined object.
        namespace: Separates these keys from those of other packages.

    """

    def __init__(self, target: Store | TxOps, namespace: str) -> None:
        self._target = target
        self._prefix = f"extension/{segment(namespace)}/"

    async def get(self, key: str) -> Entry | None:
        """Return the entry with a key, or `None` if it is absent or has expired."""
        return (await self.get_many((key,))).get(key)

    async def get_many(self, keys: Iterable[str]) -> dict[str, Entry]:
        """Return the entries that exist, by key."""
        wanted, found = list(map(self._key, keys)), []
        for start in range(0, len(wanted), PAGE):
            async with self._session(writes=False) as session:
                found += await session.get_records(wanted[start : start + PAGE])
        return {entry.key: entry for entry in map(self._entry, found)}

    async def scan(self, prefix: str) -> list[Entry]:
        """Return all the entries whose keys start with a prefix."""
        found: list[StoredRecord] = []
        while True:
            after = found[-1].key if found else ""
            async with self._session(writes=False) as session:
                page = await session.scan_records(self._key(prefix), after, PAGE)
            found += page
            if len(page) < PAGE:
                return list(map(self._entry, found))

    async def put(self, key: str, value: Any, ttl: int | timedelta | None = None) -> None:
        """Create or replace an entry."""
        write = self._write(key, value, ttl)
        async with self._session(writes=True) as session:
            await session.put_records((write,))

    async def swap(
        self, key: str, old: Entry | None, value: Any, ttl: int | timedelta | None = None
    ) -> bool:
        """Write a value and return true, unless the key has changed since `old` was read.

        If `old` is `None`, the key must be absent.
        """
        write = self._write(key, value, ttl)
        async with self._session(writes=True) as session:
            if old is None:
                return await session.add_records((write,)) == 1
            return await session.swap_record(write, old.version)

    async def delete(self, key: str) -> bool:
        """Delete an entry and return whether it existed."""
        stored = self._key(key)
        async with self._session(writes=True) as session:
            return await session.delete_record(stored, None)

    def _key(self, key: str) -> str:
        stored = self._prefix + quote(key, errors="surrogatepass")
        if len(stored) > _MAX_KEY:
            raise InvalidArgument(
                f"the key that starts with {key[:40]!r} takes {len(stored)} characters and the "
                f"limit is {_MAX_KEY}; use a shorter one"
            )
        return stored

    def _entry(self, stored: StoredRecord) -> Entry:
        key = unquote(stored.key.removeprefix(self._prefix), errors="surrogatepass")
        return Entry(key=key, value=json.loads(stored.value), version=stored.version)

    def _write(self, key: str, value: Any, ttl: int | timedelta | None) -> RecordWrite:
        stored, seconds = self._key(key), None if ttl is None else check_duration("ttl", ttl)
        try:
            return record(stored, value, seconds)
        except (TypeError, ValueError) as error:
            raise CodecError(f"the value of {key!r} is not JSON: {error}") from error

    @contextlib.asynccontextmanager
    async def _session(self, *, writes: bool) -> AsyncGenerator[Session]:
        if isinstance(self._target, Store):
            records = Records(self._target)
            yield await records.writer() if writes else records.reader()
        else:
            async with self._target._use_session() as session:
                yield session


async def prune_expired(store: Store) -> bool:
    """Free the space of up to 500 expired entries, and return whether more may remain.

    Workers that run tasks do this on their own.
    """
    return await (await Records(store).writer()).prune_records(PAGE) == PAGE


def stream_wakes(store: Store, stream: str) -> Attaching[WakeReceiver]:
    """Subscribe to wakes that signal new events, for a reader that keeps its offset in memory.

    Unlike `Store.listen`, this works through a transaction pooler.
    """
    name = check_name("stream", stream)

    async def attach() -> WakeReceiver:
        store.check()
        subscription = await store._runtime.engine.signals.subscribe(Topic("stream", name))
        return WakeReceiver(store._runtime, subscription, None, name)

    return Attaching(attach)
