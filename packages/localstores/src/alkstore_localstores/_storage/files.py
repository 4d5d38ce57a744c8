"""Run durable operations on an open store file."""

from __future__ import annotations

import asyncio
import os
import time
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Self, TypeVar

from alkstore_core.completion import to_the_end
from alkstore_core.errors import DatabaseError
from alkstore_core.sql.drivers.group_commit import Runner
from alkstore_core.sql.op import Mode
from alkstore_core.support.spawning import start_task
from alkstore_localstores._storage.drivers import BUSY_SECONDS
from alkstore_localstores._storage.formats import COMPILER
from alkstore_localstores._storage.opening import Opener
from alkstore_localstores._storage.process_locks import check_platform
from alkstore_localstores.errors import BINDING_SETUP_FAILED, INVALID_INPUT, LocalStoreError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from alkstore_core.sql.op import Op
    from alkstore_core.sql.ops.batching import Merge
    from alkstore_localstores._storage.drivers import DriverName
    from alkstore_localstores._storage.formats import Format

T = TypeVar("T")


def unix_milliseconds() -> int:
    """Return the system time in Unix milliseconds."""
    return time.time_ns() // 1_000_000


class StoreFile:
    """The database file of a key-value store or a queue. Open it with `open` or `async with`.

    `run` executes an operation (see `alkstore_core.sql.op`). Concurrent calls share a transaction,
    and each returns after its commit. A statement's `now` parameter receives Unix milliseconds from
    `clock`.
    """

    def __init__(
        self,
        data_dir: str | os.PathLike[str],
        format_: Format,
        *,
        driver: DriverName = "sqlite3",
        clock: Callable[[], int] | None = None,
        merges: Mapping[Callable[..., Op[Any]], Merge] = MappingProxyType({}),
    ) -> None:
        """Configure the file without opening it. `merges` lists operations that can be batched.

        Raises:
            LocalStoreError: The driver is unknown, or `data_dir` is not a path.

        """
        check_platform()
        try:
            self.data_dir = os.path.abspath(os.fsdecode(data_dir))  # noqa: PTH100
        except TypeError as error:
            raise LocalStoreError(
                INVALID_INPUT, f"data_dir must be a path, not {type(data_dir).__name__}"
            ) from error
        self.path = os.path.join(self.data_dir, format_.file)  # noqa: PTH118
        self.format = format_
        self.read_clock = unix_milliseconds if clock is None else clock
        self._merges = merges
        self._opener = Opener(self.path, format_, driver)
        # True from the start of `open` until the end of `close`.
        self._is_open = False
        self._opening: asyncio.Task[None] | None = None
        self._closing: asyncio.Task[None] | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._writer = self._runner(
            "BEGIN IMMEDIATE", gives_way=format_.multiprocess, checkpoint=self._opener.checkpoint
        )
        # On Turso, reads take the same lock as writes, so a busy reader must pause too.
        reader = self._runner("BEGIN", gives_way=self._opener.dbapi.is_turso)
        self._reader = reader if format_.multiprocess else None

    async def open(self) -> None:
        """Create or validate the file and connect. On failure, nothing is left open.

        Raises `BINDING_SETUP_FAILED`, leaving the file unchanged, if it has another format, is
        damaged or is in use by an incompatible driver. Raises `LOCAL_FILESYSTEM_ERROR` if the
        directory or file is inaccessible.
        """
        if self._is_open:
            raise LocalStoreError(BINDING_SETUP_FAILED, f"this store is already open: {self.path}")
        self._is_open = True
        self._loop = asyncio.get_running_loop()
        self._opener.forget()
        self._opening = start_task(self._start())
        try:
            await to_the_end(self._opening)
        except BaseException as error:
            await self.close()
            if isinstance(error, DatabaseError):
                raise LocalStoreError(BINDING_SETUP_FAILED, str(error)) from error
            raise

    async def close(self) -> None:
        """Finish pending operations and close the file. Idempotent.

        Cancellation takes effect only afterwards, so the file is never left half closed.
        """
        if not self._is_open:
            return
        if self._closing is None:
            self._closing = start_task(self._end())
        await to_the_end(self._closing)

    async def __aenter__(self) -> Self:
        await self.open()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def run(self, mode: Mode, op: Callable[..., Op[T]], *args: Any) -> T:
        """Run an operation atomically. Reads use a separate connection if there is one.

        Raises `LocalStoreError` with the format's failure code. Nothing was written, unless the
        message says that the outcome is unknown.
        """
        if self._loop is not asyncio.get_running_loop() and self._is_open:
            raise self.failed(
                f"{self.path} was opened in another event loop; nothing was done",
                hint="open a store in each loop that uses one",
                retryable=False,
            )
        runner = self._writer
        if mode is Mode.READ and self._reader is not None:
            runner = self._reader
        try:
            return await runner.run(mode, op, *args)
        except DatabaseError as error:
            raise self._failed(error) from error

    async def _start(self) -> None:
        await self._writer.start()
        if self._reader is not None:
            await self._reader.start()

    async def _end(self) -> None:
        try:
            if self._opening is not None and not self._opening.done():
                await asyncio.wait((self._opening,))
            try:
                if self._reader is not None:
                    await self._reader.close()
            finally:
                await self._writer.close()
        finally:
            self._opening = self._closing = None
        self._is_open = False

    def failed(self, message: str, **fields: Any) -> LocalStoreError:
        """Return a `KV_OPERATION_FAILED` or `QUEUE_OPERATION_FAILED` error, as fits this file."""
        return LocalStoreError(self.format.failure, message, **fields)

    def _failed(self, error: DatabaseError) -> LocalStoreError:
        context = {"file": self.path}
        # Replace alkstore_core's message for a lock timeout. It gives advice about `join`, which
        # local stores do not have.
        if str(error).startswith(f"{self.path} stayed locked"):
            return self.failed(
                f"{self.path} stayed locked by another process for {BUSY_SECONDS:g} s; nothing "
                "was done",
                context=context,
                hint="find and end the long-running transaction",
            )
        return self.failed(str(error), context=context)

    def _runner(self, begin: str, **extra: Any) -> Runner:
        return Runner(
            self._opener.connect,
            COMPILER,
            self.read_clock,
            begin=begin,
            check=self._opener.check,
            busy_timeout=BUSY_SECONDS,
            classify=self._opener.dbapi.classify,
            describe=self.path,
            merges=self._merges,
            **extra,
        )
