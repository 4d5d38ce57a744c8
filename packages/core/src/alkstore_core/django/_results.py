"""Store and read what a `django.tasks` result shows. It outlives the job, in one record."""

from __future__ import annotations

import contextlib
import dataclasses
import importlib
import json
import sys
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

from django.apps import apps
from django.conf import settings
from django.tasks.base import Task, TaskError, TaskResult, TaskResultStatus
from django.tasks.exceptions import InvalidTask
from django.utils.json import normalize_json

from alkstore_core._records import record
from alkstore_core.worker._tasks import keys

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._records import Records

State = dict[str, Any]
"""The job's `call`, plus the fields of `TaskResult` that attempts have set. It is stored data."""

DECLARED: Final[dict[str, Any]] = {}
"""The tasks that a backend has validated in this process, by path."""


def find_task(path: str) -> Any:
    """Return the task with a stored path. Only modules of installed apps are imported for it.

    Raises:
        InvalidTask: The path does not name a function declared with `@task`.

    """
    module, _, name = path.rpartition(".")
    if path not in DECLARED and "__main__" not in module and apps.get_containing_app_config(module):
        with contextlib.suppress(ModuleNotFoundError):
            importlib.import_module(module)
    found = DECLARED.get(path) or getattr(sys.modules.get(module), "__dict__", {}).get(name)
    if not isinstance(found, Task):
        raise InvalidTask(
            f"{path!r} is not declared with @task in this process; if its module is outside the "
            "installed apps, add it to ALKSTORE['IMPORTS']"
        )
    return found


def as_json(value: object) -> Any:
    """Return a value as it reads after a round trip through JSON."""
    return json.loads(json.dumps(normalize_json(value), allow_nan=False))


def new_state(call: dict[str, Any]) -> State:
    """Return the state of a job that has not started."""
    return {"call": call, "status": "READY", "worker_ids": [], "errors": []}


async def update_state(
    records: Records, ref: str, first: State, ttl: int, change: Callable[[State], State]
) -> State:
    """Apply a change and return the new state. A success is final, even if attempts overlap."""
    key = keys.job(ref, "django")
    while True:
        stored = await records.get(key)
        state: State = json.loads(stored.value) if stored else first
        if state["status"] == "SUCCESSFUL":
            return state
        state = {**state, **change(state)}
        # With an owner, the record is kept as long as the job, live or dead.
        owner = None if state["status"] == "SUCCESSFUL" else ref
        if await records.replace(stored, record(key, state, ttl, owner)):
            return state


async def read_state(records: Records, ref: str) -> State | None:
    """Return the state of a job, or `None` if the ref is not that of a Django task."""
    # The job comes first: its record is always written before it is deleted.
    job = await records.find_job(ref)
    stored = await records.get(keys.job(ref, "django"))
    match json.loads(stored.value if stored else job.payload if job else "null"):
        case {"call": {"task": str(), "backend": str()} as call} as found:
            state = {**new_state(call), **found}
        case _:
            return None
    standing = job.standing(await records.store.now()) if job else "deleted"
    if state["status"] == "SUCCESSFUL":
        return state
    if standing not in {"dead", "expired", "deleted"}:
        if standing != "processing":
            state.update(status="READY", finished_at=None)
    elif state["status"] != "FAILED":
        # The attempt could not report this itself: it crashed, timed out or never started.
        reason = (job and job.last_error) or f"the job is {standing}"
        state["errors"].append(("alkstore_core.worker.TaskFailed", reason))
        state.update(status="FAILED", finished_at=job and job.died_at)
    return state


def to_result(ref: str, state: State, task: Any = None) -> Any:
    """Build the `TaskResult` of a state."""
    call = state["call"]
    result = TaskResult(
        task=task
        or dataclasses.replace(
            find_task(call["task"]),
            backend=call["backend"],
            queue_name=call["queue_name"],
            priority=call["priority"],
            run_after=_time(call["run_after"]),
        ),
        id=ref,
        status=TaskResultStatus(state["status"]),
        enqueued_at=_time(call["enqueued_at"]),
        started_at=_time(state.get("started_at")),
        last_attempted_at=_time(state.get("last_attempted_at")),
        finished_at=_time(state.get("finished_at")),
        args=call["args"],
        kwargs=call["kwargs"],
        backend=call["backend"],
        errors=[TaskError(exception_class_path=c, traceback=text) for c, text in state["errors"]],
        worker_ids=list(state["worker_ids"]),
    )
    object.__setattr__(result, "_return_value", state.get("return_value"))
    return result


def _time(seconds: float | None) -> datetime | None:
    zone = UTC if settings.USE_TZ else None
    return None if seconds is None else datetime.fromtimestamp(seconds, zone)
