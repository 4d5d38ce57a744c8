"""Store each `django.tasks` result in a key-value record that is kept after its job is deleted."""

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

from alkstore_core._state import keys
from alkstore_core._store.records import record
from alkstore_core.django._tasks_api import (
    InvalidTask,
    Task,
    TaskError,
    new_result,
    normalize_json,
)
from alkstore_core.support.stored_names import DJANGO_PART

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._store.records import Records
    from alkstore_core.spi import Session

State = dict[str, Any]
"""A result's state: the job's `call`, plus the `TaskResult` fields that attempts have set.

It is stored in the database as JSON, so changes to it must be backward compatible.
"""

DECLARED: Final[dict[str, Any]] = {}
"""The tasks that a backend has validated in this process, by path."""


def find_task(path: str) -> Any:
    """Return the task at a dotted path, importing its module only if it is in an installed app.

    Raises:
        InvalidTask: The path does not name a function declared with `@task`.

    """
    module, _, name = path.rpartition(".")
    if path not in DECLARED and "__main__" not in module and apps.get_containing_app_config(module):
        with contextlib.suppress(ModuleNotFoundError):
            importlib.import_module(module)
    found = DECLARED.get(path) or getattr(sys.modules.get(module), "__dict__", {}).get(name)
    if path not in DECLARED and not isinstance(found, Task):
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
    """Merge the fields that `change` returns into a result's stored state, and return that state.

    `first` is the state to start from if none is stored. A successful state is never changed, so an
    overlapping attempt cannot overwrite it.
    """
    key = keys.job(ref, DJANGO_PART)
    while True:
        stored = await records.get(key)
        state: State = json.loads(stored.value) if stored else first
        if state["status"] == "SUCCESSFUL":
            return state
        state = {**state, **change(state)}
        # Make the job the record's owner, which keeps the record from expiring while the job
        # exists, live or dead. After a success, remove the owner, so that only the TTL applies.
        owner = None if state["status"] == "SUCCESSFUL" else ref
        if await records.replace(stored, record(key, state, ttl, owner)):
            return state


async def has_kept_success(ref: str, session: Session) -> bool:
    """Return false if a successful result has gone back to an earlier state. It may expire."""
    found = await session.get_records((keys.job(ref, DJANGO_PART),))
    return all(json.loads(each.value)["status"] == "SUCCESSFUL" for each in found)


async def read_state(records: Records, ref: str) -> State | None:
    """Return the state of a job, or `None` if the ref is not that of a Django task."""
    # Read the job before the state record. A worker writes the record before it deletes the job, so
    # in this order at least one of the two is found.
    key = keys.job(ref, DJANGO_PART)
    job = await records.locate_job(ref)
    stored = await records.get(key)
    if job is not None and stored is None:
        # No attempt has written a record yet, so load the job's payload, which holds the call.
        job = await records.find_job(ref)
        if job is None or job.attempts:
            stored = await records.get(key)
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
        # The job has ended without a recorded failure, because its attempt crashed, timed out or
        # never started. Build the failure from the job.
        reason = (job and job.last_error) or f"the job is {standing}"
        state["errors"].append(("alkstore_core.worker.TaskFailed", reason))
        state.update(status="FAILED", finished_at=job and job.died_at)
    return state


def to_result(ref: str, state: State, task: Any = None) -> Any:
    """Build Django's `TaskResult` from a result's stored state."""
    call = state["call"]
    return new_result(
        task=task
        or dataclasses.replace(
            find_task(call["task"]),
            backend=call["backend"],
            queue_name=call["queue_name"],
            priority=call["priority"],
            run_after=_time(call["run_after"]),
        ),
        id=ref,
        status=state["status"],
        enqueued_at=_time(call["enqueued_at"]),
        started_at=_time(state.get("started_at")),
        last_attempted_at=_time(state.get("last_attempted_at")),
        finished_at=_time(state.get("finished_at")),
        args=call["args"],
        kwargs=call["kwargs"],
        backend=call["backend"],
        errors=[TaskError(exception_class_path=c, traceback=text) for c, text in state["errors"]],
        worker_ids=list(state["worker_ids"]),
        return_value=state.get("return_value"),
    )


def _time(seconds: float | None) -> datetime | None:
    zone = UTC if settings.USE_TZ else None
    return None if seconds is None else datetime.fromtimestamp(seconds, zone)
