"""Resolve a short task name, such as `send_invoice`, to the task's name, `shop.send_invoice`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._state.deaths import horizon_key
from alkstore_core._state.selection import select
from alkstore_core._state.serving import read_servers
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import OptionalRecords, Records
from alkstore_core.errors import InvalidArgument
from alkstore_core.support.names import split_task_queue, task_queue

if TYPE_CHECKING:
    from collections.abc import Collection

    from alkstore_core._store.store import Store


async def full_names(store: Store, name: str, more_tasks: Collection[str] = ()) -> list[str]:
    """Return the tasks that `name` abbreviates, or none if a task or queue has this very name."""
    found = await candidates(await TaskNames.read(store), name, more_tasks)
    return [] if not found or await is_in_use(store, name) else found


async def candidates(names: TaskNames, name: str, more_tasks: Collection[str] = ()) -> list[str]:
    """Return the tasks that `name` would abbreviate if it were not a queue's."""
    short, named = split_task_queue(name)
    tasks = {*names.defaults, *more_tasks}
    for queue in names.stored:
        # A task that no worker has declared yet is known only by its jobs.
        if f".{short}" in queue and await names.has_task_job(queue):
            tasks.add(split_task_queue(queue)[0])
    return [task_queue(task, named) for task in ending_in(short, tasks)]


def ending_in(short: str, tasks: Collection[str]) -> list[str]:
    """Return those of `tasks` that `short` abbreviates, unless it is one of them."""
    return [] if short in tasks else sorted(task for task in tasks if task.endswith(f".{short}"))


def only(short: str, found: list[str]) -> str:
    """Return the one name found, or else `short`. Raise `InvalidArgument` if there are several."""
    if found[1:]:
        raise InvalidArgument(f"{short!r} is ambiguous; use one of: {', '.join(map(repr, found))}")
    return found[0] if found else short


async def is_in_use(store: Store, name: str) -> bool:
    """Return whether a queue has this name, even one that is empty now."""
    if (await select(store, name)).exists or any(s.queue == name for s in await store.schedules()):
        return True
    return await is_served(store, name)


async def is_served(store: Store, name: str) -> bool:
    """Return whether a worker takes the jobs of the queue with this name, or did recently."""
    is_live = any(name in each.queues for each in await read_servers(Records(store)) or ())
    # Workers, also Celery's, leave this record for a month in each queue that they serve.
    return is_live or await OptionalRecords(store).get(horizon_key(name)) is not None
