"""Access to a store's records, for tasks and fleet control."""

from __future__ import annotations

import contextlib
import json
import os
import time
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote

from alkstore_core.headers import REF_HEADER, is_ref
from alkstore_core.spi import RecordWrite, Topic
from alkstore_core.support.names import RESERVED_PREFIX

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, AsyncIterator

    from alkstore_core._runtime.lifecycle import Runtime
    from alkstore_core.spi import Session, StoredRecord, Subscription
    from alkstore_core.store import Store
    from alkstore_core.values import Job

PAGE: Final = 500


def new_id() -> str:
    """Return a job ref or record version. The leading time keeps index inserts together."""
    return f"{time.time_ns() // 1_000_000:012x}{os.urandom(10).hex()}"


def ref_of(job: Job) -> str:
    """Return a job's ref, or an empty string if it has none."""
    ref = job.headers.get(REF_HEADER, "") if job.headers else ""
    return ref if is_ref(ref) else ""


def segment(name: str) -> str:
    """Escape a name for use in a record key. The result is ASCII and has no slash."""
    return quote(name, safe="")


def record(key: str, value: Any, ttl: int | None = None, owner: str | None = None) -> RecordWrite:
    """Build a write of a JSON value with a fresh version."""
    return RecordWrite(key, json.dumps(value), new_id(), ttl, owner)


def channel(name: str) -> Topic:
    """Return an internal notification channel."""
    return Topic("channel", RESERVED_PREFIX + name)


class Records:
    """Auto-commit record calls on an open store. Use it on the store's event loop."""

    def __init__(self, store: Store) -> None:
        self.store: Store = store
        self.runtime: Runtime = store._runtime  # noqa: SLF001 - records are not public API

    def reader(self) -> Session:
        """Return the session for one read."""
        return self.runtime.session()

    async def writer(self) -> Session:
        """Wait for the write lock if a transaction holds it; return the session for one write."""
        if self.runtime.slot.taken:
            await self.runtime.turn("this call")
        return self.runtime.session()

    @contextlib.asynccontextmanager
    async def transaction(self) -> AsyncGenerator[Session]:
        """Provide a session whose writes commit together at the end of the block."""
        async with self.store.transaction() as tx, tx._turn() as session:  # noqa: SLF001
            yield session

    async def get(self, key: str) -> StoredRecord | None:
        """Read one record."""
        return next(iter(await self.reader().get_records((key,))), None)

    async def scan(self, prefix: str, after: str = "") -> AsyncIterator[StoredRecord]:
        """Read every record with a prefix, in key order."""
        while True:
            page = await self.reader().scan_records(prefix, after, PAGE)
            for stored in page:
                yield stored
            if len(page) < PAGE:
                return
            after = page[-1].key

    async def replace(self, old: StoredRecord | None, new: RecordWrite) -> bool:
        """Write a record unless it has changed since `old` was read."""
        session = await self.writer()
        if old is None:
            return await session.add_records((new,)) == 1
        return await session.swap_record(new, old.version)

    async def is_my_turn(self, chore: str, interval: int) -> bool:
        """Return true to one caller among all processes in each `interval` seconds."""
        key = f"chore/{chore}"
        return await self.get(key) is None and await self.replace(None, record(key, 0, interval))

    async def prune(self) -> None:
        """Delete expired records, in batches."""
        while await (await self.writer()).prune_records(PAGE) == PAGE:
            pass

    async def find_job(self, ref: str) -> Job | None:
        """Read the live or dead job with a ref."""
        return next(iter(await self.reader().find_jobs((ref,))), None)

    @contextlib.asynccontextmanager
    async def listen(self, topic: Topic) -> AsyncGenerator[Subscription]:
        """Subscribe to a topic for the length of the block."""
        self.store.check()
        with contextlib.closing(await self.runtime.engine.signals.subscribe(topic)) as wakes:
            yield wakes
