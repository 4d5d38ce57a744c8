"""The step that saves the calls of a `batch` in pages, so that no list has to fit in memory.

Each attempt of the step uses a new ref prefix, and no child starts until one attempt has succeeded.
So neither a crash nor a query whose result changes can repeat or skip a call.
"""

# ruff: noqa: SLF001 - calls and jobs are internal to core.
from __future__ import annotations

import asyncio
import contextlib
import copy
import inspect
import json
from collections.abc import AsyncGenerator, AsyncIterable, Generator, Iterable
from functools import partial
from tempfile import SpooledTemporaryFile
from typing import IO, TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core._state import keys
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import new_id
from alkstore_core._tasks.enqueuing.producer import NewJob
from alkstore_core._tasks.stores import stores
from alkstore_core._workflows.engine import children
from alkstore_core._workflows.engine.current import inside
from alkstore_core.errors import AlkstoreError
from alkstore_core.spi import RecordWrite
from alkstore_core.support.coroutines import run_blocking
from alkstore_core.support.stored_names import CALLS_PREFIX

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.api.calls import Call
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core.spi import StoredRecord

PAGE_CALLS: Final = 1000
PAGE_BYTES: Final = 2**20
"""A page ends with the call that takes its payloads to this size."""
SPOOLED_BYTES: Final = 16 * 2**20
"""Pages that cannot be stored yet move from memory to a temporary file at this size."""
MAX_CALLS: Final = 16**6
"""A child's ref has six hexadecimal digits for its index."""


class SavedCall(NamedTuple):
    """One call in a page."""

    job: NewJob
    at_most_once: bool


def page_key(base: str, start: int | None = None) -> str:
    """Return the key of the page that begins with child `start`, or the prefix of all pages."""
    return f"{CALLS_PREFIX}{base}/{'' if start is None else f'{start:06x}'}"


def calls_in(page: StoredRecord) -> list[SavedCall]:
    """Parse a page."""
    return [SavedCall(NewJob.load(job), is_once) for job, is_once in json.loads(page.value)]


def save_calls(function: Callable[..., Any], *args: Any) -> Any:
    """Save the calls of `function(*args)`, and return their number, task and ref prefix.

    This is the step's function, so its name is stored. If `function` is async, return a coroutine.
    """
    calls = function(*args)
    if inspect.isawaitable(calls) or isinstance(calls, AsyncIterable):
        return _save_async(inside.get(), calls)
    point = copy.copy(inside.get())
    point.blocks = True  # Even in an async workflow, this thread has no event loop.
    with _spool() as spool:
        pages = _Pages(point, spool)
        with _closing(calls):
            for given in _iterable(point, calls):
                if pages.add(children.checked_call(point, given)):
                    run_blocking(pages.end_page())
        return run_blocking(pages.close())


async def _save_async(point: Checkpoint, calls: Any) -> dict[str, Any]:
    with _spool() as spool:
        pages = _Pages(point, spool)
        async with contextlib.aclosing(_each(point, calls)) as listed:
            async for given in listed:
                call = children.checked_call(point, given)
                if await call._source.with_hooks(partial(pages.add, call)):
                    await pages.end_page()
        return await pages.close()


def _spool() -> SpooledTemporaryFile[str]:
    return SpooledTemporaryFile(SPOOLED_BYTES, "w+", encoding="ascii")


async def _each(point: Checkpoint, given: Any) -> AsyncGenerator[object]:
    """Yield the items of an async iterator, or of whatever a coroutine returns."""
    calls = await given if inspect.isawaitable(given) else given
    if not isinstance(calls, AsyncIterable):
        with _closing(calls):
            for call in _iterable(point, calls):
                yield call
        return
    try:
        async for call in calls:
            yield call
    finally:
        if isinstance(calls, AsyncGenerator):
            await calls.aclose()


def _iterable(point: Checkpoint, calls: object) -> Iterable[object]:
    if not isinstance(calls, Iterable):
        point.fail(
            f"its function must yield calls such as task.bind(...), not return {calls!r:.100}"
        )
    return calls


def _closing(calls: object) -> contextlib.AbstractContextManager[object]:
    """Make a generator release its connection, even if the step ends before it does."""
    return contextlib.closing(calls) if isinstance(calls, Generator) else contextlib.nullcontext()


class _Pages:
    """Collects the calls of one attempt, and saves a page at a time.

    With a single writer, pages wait in `spool` until the function has ended. It may hold the write
    lock, or have read in a transaction that could not write after another commit.
    """

    def __init__(self, point: Checkpoint, spool: IO[str]) -> None:
        self.point, self._spool = point, spool
        self._clock = stores.clock_of(point.store)
        self._pacer = point.store._runtime.pacer()
        self._base = layout.new_base()
        self._total = self._size = 0
        self._page: list[tuple[list[Any], bool]] = []
        self._groups: set[str | None] = set()
        self._tasks: set[str] = set()

    def add(self, call: Call[Any]) -> bool:
        """Add a call, and return whether its page is full."""
        if self._total == MAX_CALLS:
            self.point.fail(f"it has more than {MAX_CALLS} calls; give each child several items")
        ref, parent = layout.child(self._base, self._total), self.point.ref
        task, payload, options = call._task, call._payload, call._options
        try:
            job = NewJob(task, payload, options, self._clock, ref, parent=parent, in_batch=True)
        except (AlkstoreError, ValueError, TypeError) as error:
            self.point.fail(str(error))
        self._page.append((job.dump(), task.at_most_once))
        self._groups.add(job._group)
        self._tasks.add(call.name)
        self._total += 1
        self._size += len(payload)
        return len(self._page) == PAGE_CALLS or self._size >= PAGE_BYTES

    async def end_page(self) -> None:
        """Save the calls that have been added since the last page."""
        self._check_stop()
        await children.check_groups(self.point, self._groups)
        key, text = page_key(self._base, self._total - len(self._page)), json.dumps(self._page)
        if self.point.store._runtime.engine.single_writer:
            self._spool.write(f"{key} {text}\n")
        else:
            await self._store(key, text)
        if not self.point.blocks:
            await asyncio.sleep(0)  # The function may never await.
        self._page, self._size, self._groups = [], 0, set()

    def _check_stop(self) -> None:
        context = self.point.workflow.context
        if context.accept_cancel() or context.accept_overdue():
            raise InterruptedError("it was stopped before all its calls were saved")

    async def _store(self, key: str, text: str) -> None:
        point = self.point
        write = RecordWrite(key, text, new_id(), keys.STATUS_TTL, point.ref)

        async def put(records: Records) -> None:
            async with self._pacer:
                await (await records.writer()).put_records((write,))

        await point.on_store(put)
        if point.workflow.basis is not None:
            # The step's value must not be saved if a failover has lost a page.
            point.workflow.basis.add_records((write,))

    async def close(self) -> dict[str, Any]:
        """Store the remaining pages, and return the step's value."""
        if self._page:
            await self.end_page()
        self._spool.seek(0)
        for line in self._spool:
            self._check_stop()
            await self._store(*line.rstrip().split(" ", 1))
        # Tools show a child's task from this, once nothing else is left of the child.
        only_task = self._tasks.pop() if len(self._tasks) == 1 else None
        return {"count": self._total, "task": only_task, "base": self._base}
