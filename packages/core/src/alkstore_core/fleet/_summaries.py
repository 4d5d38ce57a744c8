"""Describe live, dead and finished jobs in one form, and decide whether they match a filter."""

from __future__ import annotations

import json
import math
import os
import re
from typing import TYPE_CHECKING, Any, Final

from attrs import frozen

from alkstore_core._codec import accelerated
from alkstore_core._job_records.cancellation import django_call
from alkstore_core._state import keys
from alkstore_core._state.status import TASK_STATES
from alkstore_core._store.records import ref_of
from alkstore_core.errors import CodecError
from alkstore_core.fleet._filter import readings
from alkstore_core.payload import decode_payload
from alkstore_core.support.names import outbox_behind, task_queue
from alkstore_core.tasks._definition.signature import CALL_KEY

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_core._state.status import State
    from alkstore_core.fleet._filter import JobFilter
    from alkstore_core.fleet._reasons import WaitReason
    from alkstore_core.spi import FinishedJob
    from alkstore_core.values import Job

# Characters that no JSON encoder escapes, and that do not separate values.
_PLAIN: Final = re.compile(r"[A-Za-z0-9_.@-]{1,100}")


@frozen(kw_only=True)
class JobSummary:
    """A job that `Fleet.search` has found. Times are Unix seconds."""

    ref: str | None
    """The `TaskRef.id`, or `None` for a job that was enqueued directly on a queue."""
    id: int
    task: str | None
    """The task's name, or `None` for a job of a plain queue or an outbox."""
    queue: str | None
    """The named queue, plain queue or outbox; `None` for a job in its task's own queue."""
    engine_queue: str
    """The queue as it is stored, such as `TASK@QUEUE`."""
    state: State
    arguments: Any
    """The arguments by name, as JSON values. For a job without a ref, its whole payload."""
    headers: dict[str, str]
    """The application's headers, without those of alkstore."""
    enqueued_at: float
    started_at: float | None
    """When the current or last attempt began, or `None` while the job waits."""
    finished_at: float | None
    attempts: int
    worker: str | None
    error: str | None
    """The error of the last attempt that failed."""
    waiting_for: WaitReason | None = None
    cursor: str = ""
    """The job's place in the results. Pass it as `after` for the next page."""

    @property
    def kept(self) -> bool:
        """Whether this is an entry in the table of finished jobs."""
        return self.state in {"succeeded", "cancelled"}


def summarize(job: Job, task: str | None, queue: str | None, now: int) -> JobSummary:
    """Describe a live or dead job. `task` and `queue` are those that its stored queue implies."""
    ref, standing, arguments = ref_of(job), job.standing(now), _decoded(job.payload)
    if task is None:
        task, queue = (job.queue, None) if ref else (None, outbox_behind(job.queue) or job.queue)
    if call := _inner_call(arguments):
        queue, (task, arguments) = job.queue, call
    return JobSummary(
        ref=ref or None,
        id=job.id,
        task=task,
        queue=queue,
        engine_queue=job.queue,
        state=TASK_STATES.get(standing, "pending"),
        arguments=_without_call(arguments) if ref else arguments,
        headers={k: v for k, v in (job.headers or {}).items() if not keys.is_reserved(k)},
        enqueued_at=job.created_at,
        started_at=job.claimed_at if standing in TASK_STATES else None,
        finished_at=job.expires_at if standing == "expired" else job.died_at,
        attempts=job.attempts,
        worker=job.worker_id if standing in TASK_STATES else None,
        error="expired" if standing == "expired" else job.last_error,
    )


def summarize_finished(job: FinishedJob) -> JobSummary:
    """Describe a finished job."""
    return JobSummary(
        ref=job.ref,
        id=job.job_id,
        task=job.task,
        queue=job.queue,
        engine_queue=task_queue(job.task, job.queue),
        state=job.state,
        arguments=_without_call(_decoded(job.arguments.encode())),
        headers={} if job.headers == "{}" else json.loads(job.headers),
        enqueued_at=job.enqueued_at,
        started_at=job.started_at,
        finished_at=job.finished_at,
        attempts=job.attempts,
        worker=job.worker,
        error=job.error,
    )


def names_its_task(payload: bytes) -> bool:
    """Return whether a payload is of a queue that carries the jobs of many tasks."""
    return _inner_call(_decoded(payload)) is not None


def _inner_call(payload: Any) -> tuple[str, Any] | None:
    """Return the task and arguments in a job of `django.tasks` or a message of Celery."""
    match payload:
        case {"headers": {"task": str(name)}, "properties": {"delivery_info": _}}:
            return name, payload
    return django_call(payload)


def _decoded(payload: bytes) -> Any:
    try:
        return decode_payload(payload)
    except CodecError:
        return payload.decode(errors="replace")


def _without_call(arguments: Any) -> Any:
    if isinstance(arguments, dict):
        arguments.pop(CALL_KEY, None)
    return arguments


class Matcher:
    """Decides exactly whether a job matches a filter.

    `var_keywords` has the name of the `**` parameter of each task that a worker has declared.
    """

    def __init__(self, wanted: JobFilter, now: int, var_keywords: dict[str, str | None]) -> None:
        self._wanted, self._var_keywords = wanted, var_keywords
        self.since, self.until = wanted.period(now)
        self._arguments = {name: readings(value) for name, value in wanted.arguments.items()}

    def __call__(self, job: JobSummary, *, has_run: bool = False) -> bool:
        """Return whether the job matches. `has_run` says that an attempt ended after `since`."""
        wanted = self._wanted
        return (
            (not wanted.state or job.state in wanted.state)
            and wanted.task in {None, job.task or job.engine_queue}
            and wanted.queue in {None, job.queue, job.engine_queue}
            and job.enqueued_at < self.until
            and (has_run or self._is_recent(job))
            and wanted.headers.items() <= job.headers.items()
            and (not self._arguments or self._has_arguments(job))
            and (wanted.text is None or _has_text(job, wanted.text.lower()))
        )

    def needles(self) -> list[str]:
        """Return the `Scan.needles` that every matching job has, longest first."""
        found = words_of(self._wanted.text)
        headers = ((name, [value]) for name, value in self._wanted.headers.items())
        for name, values in (*self._arguments.items(), *headers):
            starts = [_start_of(value) for value in values]
            start = os.path.commonprefix(starts)  # noqa: RUF071 - these are not paths.
            found.append(f"{name}:{start}" if _PLAIN.fullmatch(name) else start)
        return sorted(map(_needle, filter(None, found)), key=len, reverse=True)

    def _is_recent(self, job: JobSummary) -> bool:
        if job.kept:
            return (job.finished_at or 0) >= self.since
        # These times are rounded down to whole seconds.
        latest = max(job.enqueued_at, job.finished_at or 0)
        return job.state == "running" or latest >= math.floor(self.since)

    def _has_arguments(self, job: JobSummary) -> bool:
        if not isinstance(given := job.arguments, dict):
            return False
        if isinstance(more := given.get(self._var_keywords.get(job.task or "", "kwargs")), dict):
            given = more | given
        return all(
            name in given and any(_equal(given[name], value) for value in values)
            for name, values in self._arguments.items()
        )


def words_of(text: str | None) -> list[str]:
    """Return the parts of a text that can be `Scan.needles`, however its JSON was escaped."""
    return [_needle(word) for word in _PLAIN.findall(text or "")]


def _needle(text: str) -> str:
    return text.lower().replace(".", ",")


def _start_of(value: object) -> str:
    """Return the start of every JSON form of a value, with a comma if it ends a word there."""
    if isinstance(value, str):
        start = found[0] if (found := _PLAIN.match(value)) else ""
        return f"{start}," if start == value else start
    if value is None or isinstance(value, bool):
        return f"{json.dumps(value)},"
    # Other numbers may be written with an exponent, or as -0.0.
    if isinstance(value, int | float) and 1 <= abs(value) < accelerated.PLAIN_FLOATS[1]:
        return f"{int(value)},"
    return ""


def _equal(one: Any, other: Any) -> bool:
    """Compare JSON values. Unlike in Python, `true` is not 1."""
    if one != other:
        return False
    if isinstance(one, dict):
        return all(_equal(item, other[key]) for key, item in one.items())
    if isinstance(one, list):
        return all(map(_equal, one, other))
    return isinstance(one, bool) == isinstance(other, bool)


def _has_text(job: JobSummary, text: str) -> bool:
    return any(text in each.lower() for each in _texts([job.error or "", job.arguments]))


def _texts(values: list[Any]) -> Iterator[str]:
    """Yield each key, string and number in JSON values."""
    while values:
        value = values.pop()
        if isinstance(value, dict):
            values += (*value, *value.values())
        elif isinstance(value, list):
            values += value
        else:
            yield value if isinstance(value, str) else json.dumps(value)
