"""Run one attempt of a `django.tasks` task in a worker's thread."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import inspect
import time
from typing import TYPE_CHECKING, Any

from alkstore_core._attempts.decision import describe, ending_of
from alkstore_core._attempts.groups import decisive
from alkstore_core._attempts.stacks import watch_coroutine
from alkstore_core._state.statistics.failures import KEPT_ERRORS
from alkstore_core._store.fencing import fenced
from alkstore_core._store.joined import JoinedStore
from alkstore_core._tasks.running.once import stopping_after_loss
from alkstore_core._tasks.running.undecodable import undecodable
from alkstore_core._tasks.stores.stores import call_sync
from alkstore_core.django._backend_hooks import call_around, logging_death_once
from alkstore_core.django._connections import in_worker
from alkstore_core.django._results import (
    State,
    as_json,
    has_kept_success,
    new_state,
    to_result,
    update_state,
)
from alkstore_core.django._tasks_api import InvalidTask, TaskContext, task_finished, task_started
from alkstore_core.errors import CodecError, DatabaseError
from alkstore_core.support.policy.error_text import storable_error
from alkstore_core.worker import Fail, Outcome, Retry, Snooze, current_job

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._store.basis import Basis
    from alkstore_core._tasks.running.job_context import JobContext

_RETRY_PAUSES_S = (0.1, 1, 2, 4, 8)


def run_task(call: dict[str, Any]) -> Any:
    """Call the task that a job names, record the attempt and send Django's signals."""
    job, first = current_job(), new_state(call)
    try:
        task = to_result(job.id, first).task
    except InvalidTask as error:
        # This process does not know the task. Report it as undecodable, because during a deploy a
        # newer worker may be able to run it.
        raise undecodable(job.job, CodecError(str(error))) from error
    backend = task.get_backend()
    attempt = job._stored()  # noqa: SLF001 - internal.

    def save(change: Callable[[State], State], basis: Basis | None = None) -> Any:
        ttl = backend.keep_result
        update = fenced(lambda r: update_state(r, attempt.ref, first, ttl, change), basis)
        return to_result(job.id, call_sync(job.store, update), task)

    try:
        result = save(_started(job.job.worker_id or ""))
    except DatabaseError as error:
        raise Snooze(1) from error
    if result.is_finished:
        # An earlier attempt saved its result, but its worker died before acknowledging the job.
        attempt.skip_checkpoints()
        return result.return_value
    task_started.send_robust(type(backend), task_result=result)
    context = (TaskContext(task_result=result),) if task.takes_context else ()
    attempt.arguments = result.args, result.kwargs
    try:
        task = _watched(task, attempt)
        value = as_json(call_around(lambda: task.call(*context, *result.args, **result.kwargs)))
        attempt.check_return()
    except BaseException as error:
        # A wait or a hold stops the function with another exception than the one that ends the run.
        ending = attempt.workflow and attempt.workflow.ending
        if isinstance(leaf := decisive(error), Snooze) or isinstance(ending, Snooze):
            save(lambda state: {"status": "READY", "worker_ids": state["worker_ids"][:-1]})
            raise
        if (basis := attempt.basis()) and basis.is_lost:
            raise  # As after a crash, the result follows from what becomes of the job.
        retried = isinstance(leaf, Retry) or backend.retries_errors
        final = ending_of(job.job, error, policy=attempt.policy).outcome is Outcome.DEAD
        result = _insist(save, _failed(error, final=final))
        if result.status == "FAILED":
            # Send the signal inside `except`, so that receivers can read `sys.exc_info()`.
            with logging_death_once():
                task_finished.send_robust(type(backend), task_result=result)
        if retried or isinstance(leaf, Fail) or in_worker() or backend.app._is_eager:  # noqa: SLF001
            raise
        # This is a test using `drain`, which re-raises any exception other than `Fail`. Django
        # expects a task's error in its result instead, so convert the error to `Fail`.
        raise Fail(storable_error(error)) from error
    _succeed(attempt, save, value, type(backend))
    return value


def _succeed(attempt: JobContext, save: Callable[..., Any], value: Any, sender: type) -> None:
    """Save the result that makes later attempts skip the task, unless commits have been lost."""
    if attempt.overdue_seen or attempt.cancel_seen:
        return  # It may have left work undone. Its result follows from what becomes of the job.
    done = {"status": "SUCCESSFUL", "finished_at": time.time(), "return_value": value}
    basis = attempt.basis()
    # A plain task's success counts even after its claim has expired, so that it does not run again.
    fence = basis if basis is not None and basis.has_records else None
    with stopping_after_loss(attempt):
        result = _insist(functools.partial(save, basis=fence), lambda _: done)
    if basis is not None:
        # If this write were lost and the job acknowledged, its result would show a failure.
        basis.conditions.append(functools.partial(has_kept_success, attempt.ref))
    task_finished.send_robust(sender, task_result=result)


def _watched(task: Any, attempt: JobContext) -> Any:
    """Return a task whose coroutine the worker follows, although `Task.call` hides it."""
    attempt.function = task.func
    # In eager mode, a test's patch of `call` would notice the copy.
    if not inspect.iscoroutinefunction(task.func) or task.get_backend().app._is_eager:  # noqa: SLF001
        return task

    @functools.wraps(task.func)
    async def watched(*args: Any, **kwargs: Any) -> Any:
        watch_coroutine(work := task.func(*args, **kwargs))
        return await attempt.follow_on_own_loop(lambda: work)

    # `copy` and `replace` would validate the copy, which declares it in the place of the task.
    clone = object.__new__(type(task))
    state = {each.name: getattr(task, each.name, None) for each in dataclasses.fields(task)}
    for name, value in {**getattr(task, "__dict__", {}), **state, "func": watched}.items():
        object.__setattr__(clone, name, value)
    return clone


def _insist(save: Callable[..., Any], change: Callable[[State], State]) -> Any:
    """Save an attempt's outcome by calling `save(change)`, and retry on database errors.

    If the outcome were not saved, the task would run again.
    """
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
    text = describe(error).traceback
    return lambda state: {
        "status": "FAILED" if final else "READY",
        "finished_at": time.time() if final else None,
        "errors": [*state["errors"], (kind, text)][-KEPT_ERRORS:],
    }
