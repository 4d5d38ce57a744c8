"""Repeat the transaction of `Call.send` until a job has the message, and wait for its reply."""

# ruff: noqa: ASYNC109, SLF001 - `timeout` matches `Call.ask`, and Apps and refs are internal to core.
from __future__ import annotations

import asyncio
import math
import time
from functools import partial
from typing import TYPE_CHECKING, Any

from alkstore_core._store.records import new_id
from alkstore_core._tasks.definition.annotations import codec_of
from alkstore_core._tasks.enqueuing.notices import (
    warn_of_dead_receiver,
    warn_of_unread_repeat,
)
from alkstore_core._tasks.enqueuing.producer import NewJob
from alkstore_core._tasks.refs.keyed_messages import Delivery, KeyedMessage
from alkstore_core._tasks.refs.published import Lookup, ReplyLookup, Timeout
from alkstore_core._tasks.refs.refs import TaskRef
from alkstore_core._tasks.running.context import check_enqueue, running_job, waiting_for
from alkstore_core._tasks.stores import destination, stores
from alkstore_core.errors import InvalidArgument
from alkstore_core.support.durations import check_duration_text, to_seconds
from alkstore_core.support.shards import DEFAULT, public_id

if TYPE_CHECKING:
    from alkstore_core._tasks.definition.catalog import Catalog
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._tasks.definition.fingerprints import Fingerprints
    from alkstore_core._tasks.enqueuing.call_options import CallOptions


class Request:
    """One call of `Call.send` or `Call.ask`."""

    def __init__(
        self,
        task: Definition,
        app: Catalog,
        payload: bytes,
        options: CallOptions,
        fingerprints: Fingerprints,
    ) -> None:
        check_enqueue()
        self._task, self._app, self._payload, self._options = task, app, payload, options
        self._message = partial(KeyedMessage, task, options, bound=fingerprints)
        self._tx, self._shard = options.get("tx"), options.get("shard", DEFAULT)

    async def send(self, topic: str, value: object) -> TaskRef[Any]:
        """Return the job that has got the message."""
        return (await self._deliver(self._message(topic, value)))[0]

    def send_sync(self, topic: str, value: object) -> TaskRef[Any]:
        """Call `send` from synchronous code."""
        return self._deliver_sync(self._message(topic, value))[0]

    async def ask(self, topic: str, value: object, kind: Any, timeout: Timeout) -> Any:
        """Return the job's reply."""
        ref, delivery = await self._deliver(message := self._question(topic, value, kind, timeout))
        return await ref._get(self._lookup(ref, delivery, message), kind)

    def ask_sync(self, topic: str, value: object, kind: Any, timeout: Timeout) -> Any:
        """Call `ask` from synchronous code."""
        ref, delivery = self._deliver_sync(message := self._question(topic, value, kind, timeout))
        return ref._get_sync(self._lookup(ref, delivery, message), kind)

    async def _deliver(self, message: KeyedMessage) -> tuple[TaskRef[Any], Delivery]:
        source = await destination.choose(self._app._source, self._tx, self._shard)
        target = await destination.find(source, self._tx)
        if message.is_request and await destination.is_in_transaction(target):
            raise self._cannot_wait()
        clock = stores.clock_of(target)
        job = await source.with_hooks(
            lambda: NewJob(self._task, self._payload, self._options, clock)
        )
        write = partial(message.write, job, clock)
        while True:
            async with self._app._mode.writing(source, target, refs := [job.ref]):
                delivery = await destination.write_all_or_nothing(target, write)
                refs.append(delivery.ref)
            if delivery.answer == "accepted":
                return self._ref(delivery, job, source), delivery
            in_transaction = await destination.is_in_transaction(target)
            with waiting_for(self._task.name):
                await asyncio.sleep(message.pause_after(delivery, in_transaction=in_transaction))

    def _deliver_sync(self, message: KeyedMessage) -> tuple[TaskRef[Any], Delivery]:
        source = destination.choose_sync(self._app._source, self._tx, self._shard)
        target = destination.find_sync(source, self._tx)
        if message.is_request and destination.is_in_transaction_sync(target):
            raise self._cannot_wait()
        job = NewJob(self._task, self._payload, self._options, clock := stores.clock_of(target))
        while True:
            with self._app._mode.writing_sync(source, target, refs := [job.ref]):
                delivery = destination.write_sync(target, partial(message.write, job, clock))
                refs.append(delivery.ref)
            if delivery.answer == "accepted":
                return self._ref(delivery, job, source), delivery
            in_transaction = destination.is_in_transaction_sync(target)
            with waiting_for(self._task.name):
                time.sleep(message.pause_after(delivery, in_transaction=in_transaction))

    def _question(self, topic: str, value: object, kind: Any, timeout: Timeout) -> KeyedMessage:
        """Build the message of `ask`. Reject a bad argument now, before anything is sent."""
        if (job := running_job.get(None)) and job.workflow and job.workflow.is_in_transaction():
            raise self._cannot_wait()
        codec_of(kind)
        check_duration_text("timeout", timeout)
        seconds = math.inf if timeout is None else float(to_seconds(timeout))
        return self._message(topic, value, timeout=seconds, reply=new_id())

    def _ref(self, delivery: Delivery, job: NewJob, source: stores.StoreSource) -> TaskRef[Any]:
        job_id = public_id(source.name, delivery.ref)
        if delivery.conflict:
            first = TaskRef[Any](self._task, self._app, job_id, True)
            raise delivery.conflict.error(self._task.name, first)
        if delivery.is_dead:
            warn_of_dead_receiver(self._app._source, self._task.name, job_id)
        if delivery.is_unread:
            warn_of_unread_repeat(self._task.name, job_id)
        is_duplicate = delivery.is_repeat if job.marker else delivery.ref != job.ref
        return TaskRef(self._task, self._app, job_id, is_duplicate)

    def _lookup(self, ref: TaskRef[Any], delivery: Delivery, message: KeyedMessage) -> Lookup:
        if delivery.reply is None:
            raise InvalidArgument(
                f"task {self._task.name!r}: send() has already used this idempotency_key, so "
                "there is no reply; give ask() another key only if the job is to get a second "
                "message"
            )
        seconds = message.seconds_left()
        lookup = ref._lookup(ReplyLookup, delivery.reply, None if seconds == math.inf else seconds)
        lookup.version = delivery.version
        return lookup

    def _cannot_wait(self) -> InvalidArgument:
        return InvalidArgument(
            f"task {self._task.name!r}: ask() cannot wait for a reply inside a transaction, "
            "which hides its message and keeps its locks; ask outside it, or use send()"
        )
