"""Run one attempt of a `django.tasks` task in a worker's thread."""

from __future__ import annotations

import contextlib
import time
import traceback
from typing import TYPE_CHECKING, Any

from django.tasks import TaskContext
from django.tasks.exceptions import InvalidTask
from django.tasks.signals import task_finished, task_started

from alkstore_core._joined_store import JoinedStore
from alkstore_core._policy.error_text import storable_error
from alkstore_core.django._results import State, as_json, new_state, to_result, update_state
from alkstore_core.errors import CodecError, DatabaseError
from alkstore_core.worker import Fail, Retry, Snooze, current_job
from alkstore_core.worker._tasks.executor import KEPT_ERRORS, TRACEBACK_CHARS, _undecodable
from alkstore_core.worker._tasks.stores import call_sync

if TYPE_CHECKING:
    from collections.abc import Callable

_RETRY_PAUSES_S = (0.1, 1, 2, 4, 8)


def run_task(call: dict[str, Any]) -> Any:
    """Call the task that a job names, record the attempt and send Django's signals."""
    job, first = current_job(), new_state(call)
    try:
        task = to_result(job.id, first).task
    except InvalidTask as error:
        # During a deploy, a newer worker may know the task.
        raise _undecodable(job.job, CodecError(str(error))) from error
    backend = task.get_backend()

    def save(change: Callable[[State], State]) -> Any:
        ttl = backend.keep_result
        state = call_sync(job.store, lambda r: update_state(r, job.id, first, ttl, change))
        return to_result(job.id, state, task)

    try:
        result = save(_started(job.job.worker_id or ""))
    except DatabaseError as error:
        raise Snooze(1) from error
    if result.is_finished:
        # An earlier attempt succeeded, and its worker died before the acknowledgement.
        return result.return_value
    task_started.send_robust(type(backend), task_result=result)
    context = (TaskContext(task_result=result),) if task.takes_context else ()
    try:
        value = as_json(task.call(*context, *result.args, **result.kwargs))
    except Snooze:
        save(lambda state: {"status": "READY", "worker_ids": state["worker_ids"][:-1]})
        raise
    except BaseException as error:
        retried = isinstance(error, Retry) or backend.retries_errors
        final = isinstance(error, (Fail, CodecError)) or job.attempt >= job.job.max_attempts
        result = _insist(save, _failed(error, final=final or not retried))
        if result.status == "FAILED":
            # Inside the `except` block, so that receivers can read `sys.exc_info()`.
            task_finished.send_robust(type(backend), task_result=result)
        if retried or isinstance(error, Fail):
            raise
        raise Fail(storable_error(error)) from error
    done = {"status": "SUCCESSFUL", "finished_at": time.time(), "return_value": value}
    task_finished.send_robust(type(backend), task_result=_insist(save, lambda _: done))
    return value


def _insist(save: Callable[..., Any], change: Callable[[State], State]) -> Any:
    """Retry storing an outcome, because the task runs again without it."""
    for pause in () if isinstance(current_job().store, JoinedStore) else _RETRY_PAUSES_S:
        with contextlib.suppress(DatabaseError):
            return save(change)
        time.sleep(pause)
    return save(change)


def _started(worker_id: str) -> Callable[[State], State]:
    now = time.time()
    return lambda state: {
        "status": "RUNNING",
        "started_at": state.get("started_at", now),
        "last_attempted_at": now,
        "finished_at": None,
        "worker_ids": [*state["worker_ids"], worker_id],
    }


def _failed(error: BaseException, *, final: bool) -> Callable[[State], State]:
    kind = f"{type(error).__module__}.{type(error).__qualname__}"
    text = "".join(traceback.format_exception(error))[-TRACEBACK_CHARS:]
    return lambda state: {
        "status": "FAILED" if final else "READY",
        "finished_at": time.time() if final else None,
        "errors": [*state["errors"], (kind, text)][-KEPT_ERRORS:],
    }
