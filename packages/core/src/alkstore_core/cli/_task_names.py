"""Resolve a short task name, such as `send_invoice`, to the task's name, `shop.send_invoice`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._state.deaths import horizon_key
from alkstore_core._state.selection import select
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import OptionalRecords
from alkstore_core.cli._errors import Refused, say
from alkstore_core.fleet._fleet import OptionalFleet
from alkstore_core.support.names import split_task_queue, task_queue

if TYPE_CHECKING:
    from collections.abc import Collection

    from alkstore_core import Store


async def full_name(store: Store, name: str, more_tasks: Collection[str] = ()) -> str:
    """Return the task that `name` abbreviates, or `name` itself if it is in use or unknown.

    Raises:
        Refused: It abbreviates several tasks.

    """
    return _only(name, await _full_names(store, name, more_tasks))


async def mention_full_name(store: Store, name: str) -> None:
    """Point out the tasks that `name` abbreviates, for a command that takes it literally.

    An empty queue leaves no trace in a store, so a script may well mean a queue of this name.
    """
    if found := await _full_names(store, name):
        tasks = " or ".join(map(repr, found))
        say(f"using queue {name!r}; this command needs a task's full name, such as {tasks}")


async def _full_names(store: Store, name: str, more_tasks: Collection[str] = ()) -> list[str]:
    names = await TaskNames.read(store)
    short, named = split_task_queue(name)
    tasks = {*names.defaults, *more_tasks}
    for queue in names.stored:
        # A task that no worker has declared yet is known only by its jobs.
        if f".{short}" in queue and await names.has_task_job(queue):
            tasks.add(split_task_queue(queue)[0])
    if not (found := _matches(short, tasks)) or await _is_in_use(store, name):
        return []
    return [task_queue(task, named) for task in found]


async def full_schedule_name(store: Store, name: str) -> str:
    """Return the periodic task that `name` abbreviates, unless a schedule has exactly this name."""
    saved = await OptionalFleet(store).task_schedules(prefix=name, limit=1)
    if name not in [each.name for each in saved] + [s.name for s in await store.schedules()]:
        return choose_task(name, [task.name for task in await OptionalFleet(store).periodic()])
    return name


def _matches(short: str, tasks: Collection[str]) -> list[str]:
    return [] if short in tasks else sorted(task for task in tasks if task.endswith(f".{short}"))


def choose_task(short: str, tasks: Collection[str]) -> str:
    """Return the one of `tasks` that `short` abbreviates, as `full_name` does."""
    return _only(short, _matches(short, tasks))


def _only(short: str, found: list[str]) -> str:
    if not found:
        return short
    if found[1:]:
        raise Refused(f"{short!r} is ambiguous; use one of: {', '.join(map(repr, found))}")
    say(f"using task {found[0]!r}")
    return found[0]


async def _is_in_use(store: Store, name: str) -> bool:
    """Return whether a queue has this name, even one that is empty now."""
    if (await select(store, name)).exists or any(s.queue == name for s in await store.schedules()):
        return True
    # Workers, also Celery's, leave this record for a month in each queue that they serve.
    served = {
        queue.name for worker in await OptionalFleet(store).workers() for queue in worker.queues
    }
    return name in served or await OptionalRecords(store).get(horizon_key(name)) is not None
