"""Log each dead message, and fail its task so that nothing waits for it forever."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING, Any, Final

from celery import states
from celery.app.task import Context
from celery.backends.base import DisabledBackend
from celery.exceptions import NotRegistered, TaskError
from kombu.exceptions import KombuError, OperationalError
from kombu.serialization import prepare_accept_content

from alkstore_celery._backend import Backend
from alkstore_celery._background import log
from alkstore_celery._database import UnavailableError, values
from alkstore_celery._leases import REJECTED
from alkstore_celery._messages import from_payload
from alkstore_celery._stored_names import DEATH_PREFIX

if TYPE_CHECKING:
    from alkstore_core import Job, Store
    from alkstore_core.extensions import Deaths

LOGGED_TTL: Final = 7 * 86_400


class DeadMessageError(TaskError):
    """The result of a task whose message became a dead job, for example after too many requeues."""

    __module__ = "alkstore_celery"  # Stored results name the class.


def report(consumer: Any, channel: Any, deaths: Deaths, listed: Job) -> None:
    """Report a death, unless another worker does. Call it in the thread of Celery's `consumer`.

    The death is marked as reported last. If this worker fails or is killed before that, any worker
    tries again after `visibility_timeout`.
    """
    key = f"{DEATH_PREFIX}{listed.created_at}/{listed.id}"

    async def begin(store: Store) -> Job | None:
        timeout = channel.options.visibility_timeout
        if not await values(store).swap(key, None, 0, timeout) or await deaths.is_reported(listed):
            return None
        return await store.queue(listed.queue).get_job(listed.id)

    try:
        if (job := channel.database.call(begin)) is None:
            return
        request = _request(consumer.app, channel, job)
        text = f"job {job.id} of queue {job.queue!r} is dead after {job.attempts} of "
        text += f"{job.max_attempts} deliveries: {job.last_error}"
        if not channel.database.call(lambda store: values(store).get(f"{key}/logged")):
            log.error("%s%s", f"Task {request.task}[{request.id}]: " if request else "", text)
            channel.database.call(lambda store: values(store).put(f"{key}/logged", 0, LOGGED_TTL))
        if request:
            _fail(consumer, request, DeadMessageError(text), rejected=job.last_error == REJECTED)
        channel.database.call(lambda _: deaths.mark_reported(job))
    except Exception as error:  # noqa: BLE001 - any result backend or errback may have raised it.
        log.warning("cannot report dead job %d, trying again later: %r", listed.id, error)


def _request(app: Any, channel: Any, job: Job) -> Any:
    """Return the request that a message's task would have had, or `None` if it names no task."""
    fields: dict[str, Any] = {}
    # A message may have died because it is malformed. Use as much of it as can be read.
    with contextlib.suppress(KombuError, ValueError, TypeError, LookupError, AttributeError):
        message = channel.Message(from_payload(job.payload), channel=channel)
        message.accept = prepare_accept_content(app.conf.accept_content)
        fields |= message.headers
        fields |= {name: message.properties.get(name) for name in ("reply_to", "correlation_id")}
        fields["delivery_info"] = message.delivery_info
        body = message.decode()
        if isinstance(body, dict):  # Message protocol 1.
            fields |= {"group": body.get("taskset"), **body}
        else:
            fields |= {"args": body[0], "kwargs": body[1], **(body[2] or {})}
    is_task = all(isinstance(fields.get(name), str) for name in ("id", "task"))
    return Context(fields) if is_task else None


def _fail(consumer: Any, request: Any, error: Exception, *, rejected: bool) -> None:
    """Fail a task, its chain and its chord, and call its errbacks, unless Celery has done so."""
    task = consumer.app.tasks.get(request.task)
    backend = task.backend if task else consumer.app.backend
    is_stored = not request.ignore_result or not task or task.store_errors_even_if_ignored
    # Only the caller can read an `rpc://` result.
    is_readable = not (isinstance(backend, DisabledBackend) or backend.as_uri() == "rpc://")
    meta = backend.get_task_meta(request.id, cache=False) if is_readable else {}
    state, result = meta.get("status", states.PENDING), meta.get("result")
    if isinstance(result, NotRegistered):
        error = result  # Celery has failed this task, but not its chain or chord.
    elif state in states.READY_STATES and not isinstance(result, DeadMessageError):
        # The worker may have crashed before it told the chord. Our backend counts a task only once.
        if request.chord and isinstance(backend, Backend):
            backend.on_chord_part_return(request, state, result)
        return
    # Celery rejects some tasks after failing them. Without a stored result, assume that it has.
    has_failed = rejected and task and not (is_stored and is_readable)
    backend.mark_as_failure(
        request.id, error, request=request, store_result=is_stored, call_errbacks=False
    )
    if request.errbacks and not has_failed:
        _call_errbacks(backend, request, error)
    if consumer.event_dispatcher:
        consumer.event_dispatcher.send("task-failed", uuid=request.id, exception=repr(error))


def _call_errbacks(backend: Any, request: Any, error: Exception) -> None:
    """Call or send a task's errbacks, and raise only for an outage.

    Celery before 5.7 does not catch an errback's exception. The report would be repeated for days,
    and call the errbacks each time.
    """
    call = backend._call_task_errbacks  # noqa: SLF001 - no public method calls only the errbacks.
    try:
        call(request, error, None)
    except (OperationalError, UnavailableError):
        raise
    except Exception:  # noqa: BLE001 - raised by the application's code.
        log.exception("an errback of task %s[%s] raised", request.task, request.id)
