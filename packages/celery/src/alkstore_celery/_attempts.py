"""Follow each task in the worker's main process, and report when it starts and how it ends."""

from __future__ import annotations

import functools
import itertools
import weakref
from typing import TYPE_CHECKING, Any, Final

from attrs import evolve
from billiard.einfo import ExceptionWithTraceback  # type: ignore[import-untyped]
from celery.exceptions import Ignore, Retry, TimeLimitExceeded
from celery.utils.serialization import get_pickled_exception

from alkstore_celery._calls import call_of, ref_of_task
from alkstore_celery._messages import from_payload
from alkstore_celery._outages import is_terminating
from alkstore_celery._stored_names import CANCELLED_FIELD, TASK_ID_HEADER

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_celery._leases import Lease
    from alkstore_core import Job
    from alkstore_core.worker import ExternalWorker

REPLACED: Final = "Replaced by new task"
"""The text of the `Ignore` that `Task.replace` raises."""

# By the identity of the message's properties, which is all that `task_revoked` has of a message.
_attempts: weakref.WeakValueDictionary[int, Attempt] = weakref.WeakValueDictionary()


def note_revoked(request: Any, terminated: bool, expired: bool, **_: object) -> None:
    """Handle the signal `task_revoked`."""
    if attempt := _attempts.get(id(getattr(request, "properties", None))):
        reason = "expired" if expired else "terminated" if terminated else "revoked"
        attempt.revoked(request.id, reason)


def describe(job: Job) -> tuple[Job, str, Any]:
    """Return a finished job as it should be kept, its task's name and its arguments."""
    if not (message := from_payload(job.payload)) or not (call := call_of(message)):
        return job, job.queue, {}
    match message["properties"].get(CANCELLED_FIELD):
        case [int(id_), int(created_at), int(priority)]:
            job = evolve(job, id=id_, created_at=created_at, priority=priority)
    return (
        evolve(call.with_retries(job), headers={TASK_ID_HEADER: call.id}),
        call.task,
        call.arguments,
    )


class Attempt:
    """One delivery of a task's message. It lives as long as that message."""

    def __init__(self, reports: ExternalWorker, message: Any, lease: Lease) -> None:
        self.lease, self._reports, self._job = lease, reports, lease.handle.job
        self.discards = itertools.count()
        self._has_started = self._has_ended = False
        self._revoked: str | None = None
        self._task: str | None = None
        self._run_time: float | None = None
        message.alkstore_attempt = _attempts[id(message.properties)] = self

    def follow(self, request: Any, options: dict[str, Any]) -> None:
        """Wrap the callbacks in the options with which a task is submitted to the pool."""
        for name, wrapper in (
            ("accept_callback", self._accepted),
            ("callback", self._returned),
            ("error_callback", self._failed),
            ("timeout_callback", self._timed_out),
        ):
            options[name] = functools.partial(wrapper, request, options[name])

    def guard(self, request: Any, target: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        """Run a task in this process. Its pool reports nothing usable if Celery's tracer raises."""
        try:
            return target(*args, **kwargs)
        except BaseException as error:
            package = type(error).__module__.partition(".")[0]
            if package == "greenlet" and not is_terminating():
                self._revoked = "terminated"  # The greenlet can end before `task_revoked` is sent.
            if package != "gevent":  # The pool does report gevent's `Timeout`.
                self._fail(request, error)
            raise

    def revoked(self, task_id: str, reason: str) -> None:
        """End a task that has not started. Another runs until the pool reports its end."""
        self._revoked = reason
        if not self._has_started:
            self._end("cancelled", task_id, reason)

    def _accepted(self, request: Any, callback: Any, *args: Any) -> None:
        if not self._has_ended:
            self._has_started, self._task = True, request.task.name
            ref = None if request.task.acks_late else self._ref(request.id)
            self._reports.started(self._job, ref=ref)
        callback(*args)

    def _returned(self, request: Any, callback: Any, outcome: Any) -> None:
        if not isinstance(outcome, tuple):  # The pool has caught a `BaseException`.
            self._observe(request, lambda: callback(outcome), outcome.exception)
        elif outcome[0]:
            info = outcome[1]
            self._observe(request, lambda: callback(outcome), info.exception, info.traceback)
        else:
            # This process hears late of a prefork task's start and end, so use Celery's own time.
            self._run_time = outcome[2]
            self._end("succeeded", request.id)
            callback(outcome)

    def _failed(self, request: Any, callback: Any, info: Any) -> None:
        self._observe(request, lambda: callback(info), info.exception, info.traceback)

    def _timed_out(self, request: Any, callback: Any, soft: bool, timeout: float) -> None:
        if soft:
            callback(soft, timeout)
        else:
            self._observe(request, lambda: callback(soft, timeout), TimeLimitExceeded(timeout))

    def _observe(
        self, request: Any, handle: Callable[[], Any], error: Any, trace: str = ""
    ) -> None:
        """Let Celery handle an error, and report what it decided.

        That depends on many settings and on Celery's version. The request names its decision in
        calls of `send_event`, even if events are off.
        """
        events, send = set(), request.send_event

        def note(type: str, **fields: Any) -> None:  # noqa: A002 - Celery's name.
            events.add(type)
            send(type, **fields)

        request.send_event = note
        try:
            handle()
        finally:
            vars(request).pop("send_event", None)
            error = error.exc if isinstance(error, ExceptionWithTraceback) else error
            if "task-succeeded" in events:  # Its process was lost after it had stored a result.
                self._end("succeeded", request.id)
            elif events & {"task-retried", "task-rejected"}:
                cause = error.exc if isinstance(error, Retry) else error
                self._end("failed", None, cause and get_pickled_exception(cause))
            elif not isinstance(error, Ignore):
                self._fail(request, get_pickled_exception(error), trace)
            elif self._has_started:  # Otherwise it was revoked, or another worker has taken it.
                # A replacement inherits the task's id, and is kept under it.
                suffix = f"/{self._job.id}" if error.args == (REPLACED,) else ""
                self._end("succeeded", f"{request.id}{suffix}", error)

    def _fail(self, request: Any, error: BaseException, trace: str = "") -> None:
        if self._revoked:
            self._end("cancelled", request.id, self._revoked)
        else:
            task_id = request.id if request.acknowledged else None
            try:
                is_expected = isinstance(error, request.task.throws)
            except TypeError:  # Celery does not check `throws` when the task is declared.
                is_expected = False
            self._end("failed", task_id, error, trace, is_fault=not is_expected)

    def _ref(self, task_id: str | None) -> str | None:
        return ref_of_task(str(task_id)) if task_id and self._reports.retention else None

    def _end(
        self,
        state: Any,
        task_id: str | None,
        error: Any = None,
        trace: str = "",
        *,
        is_fault: bool = False,
    ) -> None:
        """Report the first outcome. Without `task_id`, the task is still a pending or dead job."""
        if not self._has_ended:
            self._has_ended = True
            self._reports.ended(
                self._job,
                state,
                ref=self._ref(task_id),
                error=error,
                traceback=trace or "",
                task=self._task,
                run_time=self._run_time,
                is_fault=is_fault,
            )
