"""Enqueue many task calls in one transaction. The calls may be to different tasks."""

# ruff: noqa: SLF001 - a batch is the bulk form of `Call.enqueue`.
from __future__ import annotations

import functools
import itertools
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from alkstore_core._store.records import new_ids
from alkstore_core._tasks.api.calls import Call
from alkstore_core._tasks.enqueuing.producer import NewJob, write_many
from alkstore_core._tasks.running.context import check_enqueue
from alkstore_core._tasks.stores import destination, stores
from alkstore_core.errors import InvalidArgument
from alkstore_core.support.quoting import quoted
from alkstore_core.support.shards import DEFAULT, MAIN

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_core._tasks.definition.catalog import Catalog
    from alkstore_core._tasks.refs.refs import TaskRef

R = TypeVar("R")


class Batch(Generic[R]):
    """Calls that share a store and a transaction. All are validated before any is written."""

    def __init__(self, app: Catalog, calls: Iterable[Call[R]], tx: object) -> None:
        self._source = source = app._source
        self._mode = app._mode
        self._calls = list(calls)
        for position, call in enumerate(self._calls):
            if not isinstance(call, Call):
                raise TypeError(f"calls[{position}] is {quoted(call)}; make it with task.bind(...)")
            if call._source is not source and call._source.configured != source.configured:
                raise InvalidArgument(
                    f"calls[{position}]: task {call.name!r} belongs to an App with another store"
                )
            if (own := call._options.get("tx")) is not None:
                if tx is not None and own is not tx:
                    raise InvalidArgument(
                        f"calls[{position}]: task {call.name!r} is using(tx={own!r}), but the "
                        f"batch is enqueued in {tx!r}; pass one transaction"
                    )
                tx = own
        self._tx = tx
        self._shards = {call._options.get("shard", DEFAULT) for call in self._calls}

    async def enqueue(self) -> list[TaskRef[R]]:
        """Write the jobs, and return their refs in order."""
        if not self._calls:
            return []
        check_enqueue()
        source = _only({await destination.choose(self._source, self._tx, s) for s in self._shards})
        target = await destination.find(source, self._tx)
        jobs = await source.with_hooks(lambda: self._jobs(target))
        has_markers = any(job.marker for job in jobs)
        write = destination.write_all_or_nothing if has_markers else destination.write
        async with self._mode.writing(source, target, refs := [job.ref for job in jobs]):
            holders = await write(target, functools.partial(write_many, jobs=jobs))
            refs += holders
        return list(map(Call._ref, self._calls, jobs, holders, itertools.repeat(source)))

    def enqueue_sync(self) -> list[TaskRef[R]]:
        """Call `enqueue` from synchronous code."""
        if not self._calls:
            return []
        check_enqueue()
        source = _only({destination.choose_sync(self._source, self._tx, s) for s in self._shards})
        jobs = self._jobs(target := destination.find_sync(source, self._tx))
        with self._mode.writing_sync(source, target, refs := [job.ref for job in jobs]):
            holders = destination.write_sync(target, functools.partial(write_many, jobs=jobs))
            refs += holders
        return list(map(Call._ref, self._calls, jobs, holders, itertools.repeat(source)))

    def _jobs(self, target: object) -> list[NewJob]:
        clock = stores.clock_of(target)
        refs = new_ids(len(self._calls))
        return [call._job(clock, ref) for call, ref in zip(self._calls, refs, strict=True)]


def transactions_of_batch(app: Catalog, args: Any, kwargs: Any) -> list[object]:
    """Return the transactions of a call of `enqueue_many`, without consuming an iterator."""
    tx, calls = kwargs.get("tx"), args[0] if args else kwargs["calls"]
    if tx is None and isinstance(calls, list | tuple):
        own = (call._options.get("tx") for call in calls if isinstance(call, Call))
        tx = next((each for each in own if each is not None), None)
    return app._source.transactions(tx)


def _only(sources: set[stores.StoreSource]) -> stores.StoreSource:
    if len(sources) > 1:
        names = " and ".join(sorted(repr(source.name or MAIN) for source in sources))
        raise InvalidArgument(
            f"the calls belong to the shards {names}, but a transaction cannot span shards; "
            "enqueue each shard's calls separately"
        )
    return sources.pop()
