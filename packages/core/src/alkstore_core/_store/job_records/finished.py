"""Convert a job to its row in the table of finished jobs, and back.

The columns `arguments` and `headers` must never break anybody's SQL query. If a value could, the
column gets a harmless form of it, and `details` has the exact bytes.
"""

from __future__ import annotations

import base64
import functools
import json
import reprlib
from math import ceil
from typing import TYPE_CHECKING, Any, Final, Literal

from alkstore_core._codec import accelerated
from alkstore_core.errors import CodecError
from alkstore_core.integers import I64_MAX
from alkstore_core.payload import decode_payload, encode_payload
from alkstore_core.spi import FinishedJob, PlainFinish
from alkstore_core.support.stored_names import HEADER_PREFIX, KEEP_HEADER, REF_HEADER
from alkstore_core.values import Job, JobState

if TYPE_CHECKING:
    from collections.abc import Mapping

NEVER: Final = "0"
"""The `KEEP_HEADER` of a job that must not be kept."""

MAX_BYTES: Final = 64 * 2**20
"""The largest payload that is kept whole. Of a larger one, only the short arguments are kept."""

_SHORT: Final = 1000
"""The most bytes of a short argument."""
_OWN_HEADERS: Final = 2
_MAX_DEPTH: Final = 500
_BACKSLASH, _BRACKET, _BRACE = b"\\[{"
_NUL: Final = b"\\u0000"


def finished_job(
    job: Job,
    state: Literal["succeeded", "failed", "cancelled"],
    task: str,
    queue: str | None,
    retention: int,
    started_at: float | None,
    finished_at: float,
    call: tuple[str, dict[str, Any]] | None = None,
    timeline: Any = None,
) -> FinishedJob:
    """Build the row of a task's job. Never raise, whatever the job holds.

    Args:
        job: The job, with its payload.
        state: How it ended.
        task: The name of its task.
        queue: Its named queue.
        retention: The seconds for which to keep it.
        started_at: When its last attempt began, if that attempt ended it.
        finished_at: When it ended.
        call: The task name and arguments to show instead, as from `Hooks.call_of`. The stored
            queue, which such tasks share, then counts as the named queue.
        timeline: JSON data to store as `details["timeline"]`.

    """
    headers, payload = job.headers or {}, job.payload
    more: dict[str, Any] = {"timeline": timeline} if timeline else {}
    if call is None and _is_plain(payload):
        arguments = payload
    else:
        arguments = _arguments(payload, call)
        if arguments != payload:
            more["payload"] = base64.b64encode(payload).decode() if _fits(payload) else None
    shown = "{}"
    if len(headers) > 1 + (KEEP_HEADER in headers):
        shown = _split_headers(headers, more)
    options = (job.max_attempts, job.visibility_timeout_s, job.backoff_base_s)
    details = _details(job.queue, *options, job.dead_letter_retention_s)
    if more:
        details = _extended(details, more)
    if call is not None:
        task, queue = _text(call[0]), job.queue
    row = (
        *(headers[REF_HEADER], job.id, task, queue, state),
        *(arguments.decode(), shown, job.priority, job.attempts, job.worker_id, job.last_error),
        job.created_at,
        None if started_at is None else round(started_at * 1000) / 1000,
        round(finished_at * 1000) / 1000,
        min(ceil(finished_at) + retention, I64_MAX),
        details,
    )
    return tuple.__new__(FinishedJob, row)  # Faster than the named tuple's own constructor.


def plain_finish(
    job: Job, task: str, queue: str | None, retention: int, started_at: float, finished_at: float
) -> PlainFinish | None:
    """Describe a successful job more cheaply than `finished_job`. Return `None` if it is unusual.

    The job's payload must have been decoded without an error.
    """
    headers, payload = job.headers or {}, job.payload
    # Only a producer sets `KEEP_HEADER`, and its JSON is harmless unless it has an escaped NUL.
    if KEEP_HEADER not in headers or (_BACKSLASH in payload and b"\\u" in payload):
        return None
    shared = _shared(
        task,
        queue,
        ceil(finished_at) + retention,
        job.queue,
        job.max_attempts,
        job.visibility_timeout_s,
        job.backoff_base_s,
        job.dead_letter_retention_s,
    )
    if len(headers) > _OWN_HEADERS:
        # Options such as a unique key add headers of our own, which go into `details`.
        more: dict[str, Any] = {}
        if not all(name.startswith(HEADER_PREFIX) for name in headers):
            return None
        _split_headers(headers, more)
        shared = (*shared[:3], _extended(shared[3], more))
    started_at, finished_at = round(started_at * 1000) / 1000, round(finished_at * 1000) / 1000
    return tuple.__new__(PlainFinish, (headers[REF_HEADER], job, started_at, finished_at, shared))


def as_job(finished: FinishedJob) -> Job:
    """Return a kept job as it was in its queue, with its exact payload, headers and options.

    The payload is empty if it was larger than `MAX_BYTES`. `state` and `run_at` have no meaning.
    """
    details = json.loads(finished.details or "{}")
    default = ("@".join(filter(None, (finished.task, finished.queue))), 3, 60, 5, None)
    queue, max_attempts, visibility_timeout, backoff, keep_dead = details.get("options", default)
    headers = json.loads(finished.headers) | details.get("headers", {})
    if "exact_headers" in details:
        headers = json.loads(base64.b64decode(details["exact_headers"]))
    payload = finished.arguments.encode()
    if "payload" in details:
        payload = base64.b64decode(details["payload"] or "")
    return Job(
        id=finished.job_id,
        queue=queue,
        payload=payload,
        headers={REF_HEADER: finished.ref, **headers},
        state=JobState.PROCESSING,
        priority=finished.priority,
        run_at=finished.enqueued_at,
        created_at=finished.enqueued_at,
        expires_at=None,
        attempts=finished.attempts,
        max_attempts=max_attempts,
        visibility_timeout_s=visibility_timeout,
        backoff_base_s=backoff,
        dead_letter_retention_s=keep_dead,
        worker_id=finished.worker,
        claimed_at=None if finished.started_at is None else int(finished.started_at),
        claim_expires_at=None,
        last_error=finished.error,
        died_at=None,
    )


@functools.lru_cache(maxsize=1024)
def _shared(
    task: str, queue: str | None, keep_until: int, *options: object
) -> tuple[str, str | None, int, str]:
    return task, queue, min(keep_until, I64_MAX), _details(*options)


@functools.lru_cache(maxsize=4096)
def _details(*options: object) -> str:
    return f'{{"options":{encode_payload(list(options)).decode()}}}'


def _extended(details: str, more: dict[str, Any]) -> str:
    return f"{details[:-1]},{_harmless(json.dumps(more).encode()).decode()[1:]}"


def _split_headers(headers: Mapping[str, str], details: dict[str, Any]) -> str:
    """Return the application's headers as JSON, and add the others to `details`."""
    given = {k: v for k, v in headers.items() if k != REF_HEADER and k != KEEP_HEADER}  # noqa: PLR1714
    if reserved := {k: v for k, v in given.items() if k.startswith(HEADER_PREFIX)}:
        details["headers"] = reserved
    if (clean := _clean(given)) != given:
        details["exact_headers"] = base64.b64encode(json.dumps(given).encode()).decode()
    return encode_payload({k: v for k, v in clean.items() if k not in reserved}).decode()


def _fits(payload: bytes) -> bool:
    return len(payload) <= MAX_BYTES


def _is_plain(payload: bytes) -> bool:
    """Return whether a payload can certainly be stored as it is. This is only a fast check."""
    if len(payload) > MAX_BYTES or (_BACKSLASH in payload and _NUL in payload):
        return False
    is_nested = _BRACKET in payload or payload.find(_BRACE, 1) > 0
    if is_nested and payload.count(_BRACKET) + payload.count(_BRACE) > _MAX_DEPTH:
        return False
    try:
        return accelerated.encode(accelerated.decode(payload)) == payload
    except accelerated.REJECTED:
        return False


def _arguments(payload: bytes, call: tuple[str, dict[str, Any]] | None) -> bytes:
    """Return JSON that every database accepts. That is the payload itself if `enqueue` wrote it."""
    try:
        value = decode_payload(payload) if call is None else call[1]
        if not _fits(payload):
            pairs = value.items() if isinstance(value, dict) else ()
            value = {k: v for k, v in pairs if len(encode_payload(v)) <= _SHORT}
        try:
            return _harmless(encode_payload(value))
        except CodecError:
            return encode_payload(_clean(value))
    except (CodecError, RecursionError):
        if call:  # The payload may have values that the call hides.
            payload = reprlib.repr(call[1]).encode(errors="replace")
        return encode_payload(_text(payload[:MAX_BYTES].decode(errors="replace")))


def _harmless(data: bytes) -> bytes:
    """Remove the escapes of NUL and lone surrogates from JSON, which Postgres cannot query."""
    return encode_payload(_clean(decode_payload(data))) if _NUL in data or b"\\ud" in data else data


def _clean(value: Any) -> Any:
    if isinstance(value, dict):
        return dict(zip(map(_text, value), map(_clean, value.values()), strict=True))
    if isinstance(value, list | tuple):
        return list(map(_clean, value))
    return _text(value) if isinstance(value, str) else value


def _text(text: str) -> str:
    r"""Write NUL and lone surrogates as `\x00` and `\udc80`, as stored errors have them."""
    return text.replace("\0", "\\x00").encode("utf-8", "backslashreplace").decode()
