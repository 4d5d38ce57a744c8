"""Validate and encode callers' arguments for the engine interface.

These functions do no I/O. They are shared by auto-commit calls, transaction handles and the results
of `store.join`. Each returns the arguments of one `Session` method, in order.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from alkstore_core._store.plain_jobs import Batch, encode_job
from alkstore_core._store.queues import Queue, unwrapped
from alkstore_core.errors import PayloadTooLarge
from alkstore_core.headers import encode_headers, with_unset
from alkstore_core.integers import check_i64
from alkstore_core.payload import encode_message, encode_messages, encode_payload
from alkstore_core.spi import Entry, ScheduleEntry, Topic
from alkstore_core.support.names import backing_queue, check_label, check_name
from alkstore_core.support.policy.interval import parse_every
from alkstore_core.support.policy.options import OUTBOX, PLAIN
from alkstore_core.values import ScheduleOpts

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.jobspec import JobSpec
    from alkstore_core.values import EnqueueOpts

SCHEDULES = Topic("schedules", "")


class InsertJobs(NamedTuple):
    """Arguments of `Session.insert_jobs`."""

    queue: str
    payloads: Sequence[bytes]
    spec: JobSpec
    wake: tuple[Topic, ...]


class Append(NamedTuple):
    """Arguments of `Session.append`. Callers skip the call if `entries` is empty."""

    stream: str
    entries: Sequence[Entry]
    wake: tuple[Topic, ...]


class Read(NamedTuple):
    """Arguments of `Session.read`. Callers skip the call if `limit` is 0 or less."""

    stream: str
    after: int
    limit: int


class ReadFrom(NamedTuple):
    """Arguments of `Session.read_from`. Callers skip the call if `limit` is 0 or less."""

    stream: str
    consumer: str
    limit: int


def enqueue(
    queue: str | Queue, payload: Any, opts: EnqueueOpts | None, runtime: Runtime
) -> InsertJobs:
    """Validate and encode one job.

    If `queue` is a `Queue`, its options apply. If it is a name, the default options apply.
    """
    name, spec = _queue_and_spec(queue, opts, runtime)
    data, spec = encode_job(payload, spec)
    return InsertJobs(name, (data,), spec, (Topic("queue", name),))


def enqueue_many(
    queue: str | Queue, payloads: Iterable[Any], opts: EnqueueOpts | None, runtime: Runtime
) -> Batch:
    """Prepare several jobs, as `enqueue` does for one."""
    name, spec = _queue_and_spec(queue, opts, runtime)
    return Batch.encode(name, payloads, spec)


def _queue_and_spec(
    queue: str | Queue, opts: EnqueueOpts | None, runtime: Runtime
) -> tuple[str, JobSpec]:
    if isinstance(queue, Queue):
        return queue.name, queue.spec(opts, runtime)
    return check_name("queue", queue), PLAIN.resolve(opts)


def outbox_enqueue(outbox: str, payload: Any, opts: EnqueueOpts | None) -> InsertJobs:
    """Prepare one outbox message, with the default options of outboxes."""
    queue = backing_queue(check_name("outbox", outbox))
    data, spec = encode_job(payload, OUTBOX.resolve(opts))
    return InsertJobs(queue, (data,), spec, (Topic("queue", queue),))


def publish(stream: str, payload: Any, headers: dict[str, str] | None) -> Append:
    """Prepare one event without a key."""
    return publish_with_key(stream, None, payload, headers)


def publish_with_key(
    stream: str, key: str | None, payload: Any, headers: dict[str, str] | None
) -> Append:
    """Prepare one event with a key."""
    name = check_name("stream", stream)
    label = None if key is None else check_label("key", key)
    data, unset = encode_message(payload)
    entry = Entry(data, label, encode_headers(with_unset(headers, unset)))
    return Append(name, (entry,), (Topic("stream", name),))


def publish_many(stream: str, payloads: Iterable[Any]) -> Append:
    """Prepare several events without a key."""
    name = check_name("stream", stream)
    entries = [
        Entry(data, None, unset and encode_headers(with_unset(None, unset)))
        for data, unset in zip(*encode_messages(payloads), strict=True)
    ]
    return Append(name, entries, (Topic("stream", name),))


def notify(channel: str, payload: Any, limit: int | None) -> tuple[Topic, ...]:
    """Return the topic to signal. The payload is validated but never sent to listeners.

    Raises:
        PayloadTooLarge: more than `limit` bytes; nothing was sent.

    """
    topic = Topic("channel", check_name("channel", channel))
    size = len(encode_payload(payload))
    if limit is not None and size > limit:
        raise PayloadTooLarge(limit, size)
    return (topic,)


def save_offset(stream: str, consumer: str, offset: int) -> tuple[str, str, int]:
    """Validate an offset to save. A negative one becomes 0, the offset of a new consumer."""
    name = check_name("stream", stream)
    reader = check_label("consumer", consumer)
    return name, reader, max(check_i64("offset", offset), 0)


def get_offset(stream: str, consumer: str) -> tuple[str, str]:
    """Validate the names of a stream and its consumer."""
    return check_name("stream", stream), check_label("consumer", consumer)


def get_job(queue: str | Queue, job_id: int, runtime: Runtime) -> tuple[str, int]:
    """Validate a job's queue and id."""
    queue = unwrapped(queue)
    if isinstance(queue, Queue):
        queue._check_store(runtime)  # noqa: SLF001 - internal to core.
        queue = queue.name
    return check_name("queue", queue), check_i64("job_id", job_id)


def read_since(stream: str, offset: int, limit: int) -> Read:
    """Validate a request for the events after an offset."""
    name = check_name("stream", stream)
    return Read(name, check_i64("offset", offset), check_i64("limit", limit))


def read_from_consumer(stream: str, consumer: str, limit: int) -> ReadFrom:
    """Validate a request for the events after a consumer's saved offset."""
    name = check_name("stream", stream)
    return ReadFrom(name, check_label("consumer", consumer), check_i64("limit", limit))


def schedule(
    name: str, spec: str, queue: str, payload: Any, opts: ScheduleOpts | None
) -> ScheduleEntry:
    """Validate and encode a schedule.

    It cannot enqueue into an outbox, because the names of outbox queues are reserved.
    """
    label = check_name("schedule", name)
    every = parse_every(spec)
    target = check_name("queue", queue)
    data, resolved = encode_job(payload, PLAIN.resolve_scheduled(opts))
    given = ScheduleOpts() if opts is None else opts
    return ScheduleEntry(
        name=label,
        spec=str(spec),
        every=every,
        queue=target,
        payload=data,
        priority=resolved.priority,
        max_attempts=None if given.max_attempts is None else resolved.max_attempts,
        expires=resolved.expires,
        headers=resolved.headers,
    )
