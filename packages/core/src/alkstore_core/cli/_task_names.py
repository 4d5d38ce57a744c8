"""Resolve the short task names on a command line, and report which task is used."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._state.task_names import TaskNames
from alkstore_core.cli._errors import Refused, invalid_argument_as, say
from alkstore_core.fleet._fleet import OptionalFleet
from alkstore_core.fleet._short_names import candidates, ending_in, full_names, is_served, only

if TYPE_CHECKING:
    from collections.abc import Collection

    from alkstore_core import Store


async def full_name(store: Store, name: str) -> str:
    """Return the task that `name` abbreviates, or `name` itself if it is in use or unknown.

    Raises:
        Refused: It abbreviates several tasks.

    """
    if not (found := await full_names(store, name)):
        await mention_full_name(store, name)
    return _only(name, found)


async def mention_full_name(store: Store, name: str) -> None:
    """Point out the tasks that `name` abbreviates, for a command that takes it literally.

    An empty queue leaves no trace in a store, so a script may well mean a queue of this name.
    """
    found = await candidates(await TaskNames.read(store), name)
    if found and not await is_served(store, name):
        tasks = " or ".join(map(repr, found))
        say(f"using queue {name!r}; this command needs a task's full name, such as {tasks}")


async def full_schedule_name(store: Store, name: str) -> str:
    """Return the periodic task that `name` abbreviates, unless a schedule has exactly this name."""
    saved = await OptionalFleet(store).task_schedules(prefix=name, limit=1)
    if name not in [each.name for each in saved] + [s.name for s in await store.schedules()]:
        return choose_task(name, [task.name for task in await OptionalFleet(store).periodic()])
    return name


def choose_task(short: str, tasks: Collection[str]) -> str:
    """Return the one of `tasks` that `short` abbreviates, as `full_name` does."""
    return _only(short, ending_in(short, tasks))


def _only(short: str, found: list[str]) -> str:
    with invalid_argument_as(Refused):
        name = only(short, found)
    if found:
        say(f"using task {name!r}")
    return name
