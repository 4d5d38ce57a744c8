"""`LocalKv`: a key-value store in one file, for any number of processes of one host."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Self, TypeVar

import attrs

from alkstore_core.sql.op import Mode
from alkstore_localstores._kv import ops as kv_ops
from alkstore_localstores._kv.tokens import (
    I64_MAX,
    cursor_after,
    read_cursor,
    read_version,
    version_token,
)
from alkstore_localstores._kv.validation import (
    SCAN_LIMIT,
    check_key,
    check_limit,
    check_value,
    invalid,
    milliseconds,
)
from alkstore_localstores._storage.files import StoreFile
from alkstore_localstores._storage.formats import KV
from alkstore_localstores.bindings import kv_binding

if TYPE_CHECKING:
    import os
    from collections.abc import AsyncIterator, Callable, Mapping
    from datetime import timedelta
    from types import TracebackType

    from alkstore_core.sql.op import Op
    from alkstore_localstores._kv.ops import Row
    from alkstore_localstores._kv.tokens import Version
    from alkstore_localstores._storage.drivers import DriverName
    from alkstore_localstores.errors import LocalStoreError

T = TypeVar("T")


@attrs.frozen
class KvEntry:
    """A key, its value, and the version to pass as `if_version` in a conditional write."""

    key: str
    value: bytes
    version: str = attrs.field(repr=False)


@attrs.frozen
class KvPage:
    """A page of entries in key order. `next_cursor` is `None` on the last page."""

    items: tuple[KvEntry, ...]
    next_cursor: str | None


class LocalKv:
    """A key-value store in `data_dir`. Open it with `open` or `async with`.

    Keys are 1 to 512 of the characters `A-Z a-z 0-9 - _ : .`, and values are 0 to 24,576 bytes. A
    write is durable when it returns. Any number of stores and processes can share a directory if
    they use the same driver. If conditional writes race, exactly one succeeds.

    An expired entry is treated as missing. `get`, `exists` and `purge_expired` delete it.
    """

    def __init__(
        self,
        data_dir: str | os.PathLike[str],
        *,
        driver: DriverName = "sqlite3",
        clock: Callable[[], int] | None = None,
        multiprocess: bool = True,
    ) -> None:
        """Configure the store without opening it.

        Args:
            data_dir: the directory that contains `localkv.sqlite`; created if missing.
            driver: `"sqlite3"` or `"turso"`.
            clock: a function that returns Unix milliseconds. Defaults to the host's clock.
            multiprocess: pass False when one process owns the store. The store then uses one
                connection, and Turso runs in single-process mode, which locks out other processes.
                The file format is the same.

        Raises:
            LocalStoreError: the driver is unknown, or `data_dir` is not a path.

        """
        format_ = attrs.evolve(KV, multiprocess=multiprocess)
        self._file = StoreFile(data_dir, format_, driver=driver, clock=clock)

    @classmethod
    def from_binding(
        cls,
        name: str,
        environ: Mapping[str, str] | None = None,
        *,
        driver: DriverName = "sqlite3",
    ) -> Self:
        """Return the store configured in the environment variable `ALIEN_<NAME>_BINDING`.

        Raises:
            LocalStoreError: `BINDING_NOT_CONFIGURED`, `BINDING_CONFIG_INVALID`.

        """
        return cls(kv_binding(name, environ), driver=driver)

    @property
    def data_dir(self) -> str:
        """The absolute path of the directory that contains the database file."""
        return self._file.data_dir

    async def open(self) -> None:
        """Open the database file, creating it if it is missing.

        Raises:
            LocalStoreError: the file is inaccessible, damaged, in another format, or in use by an
                incompatible driver. It is left unchanged.

        """
        await self._file.open()

    async def close(self) -> None:
        """Wait for pending operations and close the file. Idempotent."""
        await self._file.close()

    async def __aenter__(self) -> Self:
        await self.open()
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        await self.close()

    async def get(self, key: str) -> KvEntry | None:
        """Return a key's entry, or `None` if it is missing or has expired.

        Raises:
            LocalStoreError: `INVALID_INPUT` if the key is invalid; `KV_OPERATION_FAILED` if the
                read fails or the stored row is malformed.

        """
        check_key(key)
        row = await self._read(kv_ops.find, key)
        if row is None or not await self._is_live(key, row.expires_at):
            return None
        return self._entry(row)

    async def exists(self, key: str) -> bool:
        """Return whether a key exists and has not expired, without reading its value.

        Raises:
            LocalStoreError: as `get`.

        """
        check_key(key)
        found = await self._read(kv_ops.find_expiry, key)
        return found is not None and await self._is_live(key, found[0])

    async def put(
        self,
        key: str,
        value: bytes,
        *,
        ttl: float | timedelta | None = None,
        if_absent: bool = False,
        if_version: str | None = None,
    ) -> bool:
        """Write an entry. Return `False` if a condition was not met, and `True` otherwise.

        `ttl` is in seconds, with millisecond precision. By default the entry never expires, and
        with 0 it expires immediately. `if_absent` writes only if the key is missing or expired.
        `if_version` writes only if an unexpired entry still has that version. Every successful
        write gives the entry a new version.

        Raises:
            LocalStoreError: `INVALID_INPUT` if an argument is invalid; `KV_OPERATION_FAILED` if the
                write fails. Nothing was written, unless the message says that the outcome is
                unknown.

        """
        check_key(key)
        check_value(value)
        if if_absent and if_version is not None:
            raise invalid("if_absent and if_version are mutually exclusive")
        version = None if if_version is None else read_version(if_version, key)
        now = self._file.read_clock()
        expires_at = None if ttl is None else min(now + milliseconds(ttl), I64_MAX)
        if version is not None:
            if _is_over(version, now):
                return False
            return await self._write(kv_ops.put_if_version, key, value, expires_at, version.backend)
        op = kv_ops.put_if_absent if if_absent else kv_ops.put
        return await self._write(op, key, value, expires_at)

    async def delete(self, key: str, *, if_version: str | None = None) -> bool:
        """Delete an entry. Return `False` only if the `if_version` condition was not met.

        Raises:
            LocalStoreError: as `put`.

        """
        check_key(key)
        if if_version is None:
            return await self._write(kv_ops.remove, key)
        version = read_version(if_version, key)
        if _is_over(version, self._file.read_clock()):
            return False
        return await self._write(kv_ops.remove_if_version, key, version.backend)

    async def scan_prefix(
        self, prefix: str, *, limit: int = SCAN_LIMIT, cursor: str | None = None
    ) -> KvPage:
        """Return a page of the unexpired entries whose keys start with `prefix`, in key order.

        The prefix must be a valid key. To continue, pass the previous page's `next_cursor` as
        `cursor`, with the same prefix. Concurrent writes never cause other keys to be repeated or
        skipped. A limit of 0 returns an empty page with the same cursor.

        Raises:
            LocalStoreError: `INVALID_INPUT` if an argument is invalid; `KV_OPERATION_FAILED` if the
                read fails or a stored row is malformed.

        """
        check_key(prefix, "prefix")
        check_limit(limit)
        after = None if cursor is None else read_cursor(cursor, prefix)
        if limit == 0:
            return KvPage((), cursor)
        # Read one extra row to find out whether there is another page.
        rows = await self._read(kv_ops.page, prefix, after, min(limit, I64_MAX - 1) + 1)
        entries = tuple(self._entry(row) for row in rows[:limit])
        is_last = len(rows) <= limit
        return KvPage(entries, None if is_last else cursor_after(prefix, entries[-1].key))

    async def scan(self, prefix: str) -> AsyncIterator[KvEntry]:
        """Iterate over the unexpired entries whose keys start with `prefix`, in key order.

        Reads a page at a time, so keys that are put or deleted meanwhile may or may not be seen.

        Raises:
            LocalStoreError: as `scan_prefix`.

        """
        next_cursor = None
        while True:
            page = await self.scan_prefix(prefix, cursor=next_cursor)
            for entry in page.items:
                yield entry
            next_cursor = page.next_cursor
            if next_cursor is None:
                return

    async def len(self) -> int:
        """Return the number of unexpired entries.

        Raises:
            LocalStoreError: `KV_OPERATION_FAILED` if the read fails.

        """
        return await self._read(kv_ops.count)

    async def keys(self) -> list[str]:
        """Return all unexpired keys in ascending order, from a single read.

        Raises:
            LocalStoreError: `KV_OPERATION_FAILED` if the read fails or a stored key is not text.

        """
        found = await self._read(kv_ops.keys)
        for key in found:
            if not isinstance(key, str):
                raise self._bad_value_error(repr(key), "key", key, "text")
        return found

    async def clear(self) -> None:
        """Delete every entry.

        Raises:
            LocalStoreError: `KV_OPERATION_FAILED`, as `put`.

        """
        await self._write(kv_ops.clear)

    async def purge_expired(self) -> int:
        """Delete the expired entries, and return how many were deleted.

        Goes through all keys once, in short transactions, so the store can stay in use. An entry
        that expires meanwhile may be left for the next call.

        Raises:
            LocalStoreError: `KV_OPERATION_FAILED` if a write fails. Earlier batches stay deleted.

        """
        total = 0
        after: str | None = ""
        while after is not None:
            deleted, after = await self._write(kv_ops.purge_batch, after)
            total += deleted
        return total

    async def _read(self, op: Callable[..., Op[T]], *args: Any) -> T:
        return await self._file.run(Mode.READ, op, *args)

    async def _write(self, op: Callable[..., Op[T]], *args: Any) -> T:
        return await self._file.run(Mode.WRITE, op, *args)

    async def _is_live(self, key: str, expires_at: Any) -> bool:
        """Return whether a row is unexpired, and delete it if it has expired."""
        self._check_expiry(key, expires_at)
        if expires_at is None or expires_at > self._file.read_clock():
            return True
        await self._write(kv_ops.drop_expired, key)
        return False

    def _entry(self, row: Row) -> KvEntry:
        if not isinstance(row.key, str):
            raise self._bad_value_error(repr(row.key), "key", row.key, "text")
        if not isinstance(row.value, bytes):
            raise self._bad_value_error(row.key, "value", row.value, "a blob")
        self._check_expiry(row.key, row.expires_at)
        if not isinstance(row.version, str):
            raise self._bad_value_error(row.key, "version", row.version, "text")
        return KvEntry(row.key, row.value, version_token(row.key, row.version, row.expires_at))

    def _check_expiry(self, key: str, expires_at: Any) -> None:
        if expires_at is not None and not isinstance(expires_at, int):
            raise self._bad_value_error(key, "expires_at", expires_at, "an integer")

    def _bad_value_error(
        self, key: str, column: str, value: object, wanted: str
    ) -> LocalStoreError:
        return self._file.failed(
            f"the {column} stored for {key!r} in {self._file.path} is of type "
            f"{type(value).__name__}, but must be {wanted}",
            context={"file": self._file.path, "key": key},
            hint="put the key again, or delete it",
            retryable=False,
        )


def _is_over(version: Version, now: int) -> bool:
    return version.expires_at is not None and version.expires_at <= now
