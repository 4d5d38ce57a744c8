"""Work out which stored queue names (`TASK` or `TASK@QUEUE`) a worker claims jobs from."""

from __future__ import annotations

from typing import TYPE_CHECKING

from attrs import Factory, define

from alkstore_core._state.task_names import TaskNames
from alkstore_core.errors import InvalidName
from alkstore_core.support.names import split_task_queue, task_queue
from alkstore_core.tasks._definition import naming
from alkstore_core.worker._loop.state import QueueGroup, Route

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping, Sequence

    from alkstore_core.store import Store
    from alkstore_core.tasks._definition.definition import Definition
    from alkstore_core.worker._loop.state import Executor


@define
class Routing:
    """Selects which of an App's tasks and declared queues one worker serves.

    Any task can be enqueued in any queue that the App declares. Each combination of task and queue
    is stored under its own name, `TASK@QUEUE`, and gets its own `Route`. Jobs that are stored under
    just `TASK`, or under a queue that is no longer declared, are treated as being in the queue that
    the task's `queue=` option names now.
    """

    tasks: Mapping[str, Definition]
    named: Mapping[str, int | None]
    """The queues that the App declares, each with its concurrency limit or `None`."""
    handlers: Collection[str] = ()
    """The queues of the App's handlers."""
    chosen: Sequence[str] | None = None
    """The names of the tasks and declared queues to serve, or `None` to serve all."""
    excluded: Collection[str] = ()
    in_order: bool = False
    _groups: dict[tuple[str, str], QueueGroup] = Factory(dict)

    def serves(self, task: Definition, stored_under: str | None) -> bool:
        """Return whether this worker runs a task's jobs that are stored in queue `stored_under`.

        `None` stands for the task's own queue, which has the task's name.
        """
        names = (task.name, self._queue_of(task, stored_under))
        is_chosen = self.chosen is None or any(name in self.chosen for name in names)
        return is_chosen and not any(name in self.excluded for name in names)

    def routes(self, store: Store, executor_of: Callable[[Definition], Executor]) -> list[Route]:
        """Return a `Route` for each stored queue name, `TASK` or `TASK@QUEUE`, that is served.

        Raises:
            ValueError: `TASK@QUEUE`, the name under which a task's jobs in a named queue are
                stored, is also the name of a task or handler.

        """
        routes = []
        for task in self.tasks.values():
            for stored_under in (None, *self.named):
                name = task_queue(task.name, stored_under)
                if stored_under is not None and self._is_taken(name):
                    raise ValueError(
                        f"{name!r} names both a task or handler, and the jobs of task "
                        f"{task.name!r} in queue {stored_under!r}; rename one of them"
                    )
                if self.serves(task, stored_under):
                    try:
                        routes.append(
                            self._route(store, executor_of(task), task, stored_under, name)
                        )
                    except InvalidName:
                        continue  # The name is too long, so nothing can be enqueued under it.
        return routes

    async def former_routes(
        self, store: Store, executor_of: Callable[[Definition], Executor], known: Collection[str]
    ) -> list[Route]:
        """Return a `Route` for each outdated queue name under which a task's jobs are still stored.

        That is `TASK@QUEUE` for a queue that the App no longer declares, or the name that a task
        had when its module ran as a script.
        """
        found, renamed = {}, {}
        for name in await store.queues():
            if name in known or self._is_taken(name):
                continue
            task_name, stored_under = split_task_queue(name)
            if (task := self.tasks.get(task_name)) is not None:
                found[name] = task, stored_under
            elif (task := self._task_once_named(task_name)) is not None:
                renamed[name] = task, stored_under
        if not found and not renamed:
            return []
        # Require evidence that each queue holds this task's jobs: an unrelated queue or another
        # program's task may have the same name.
        names = await TaskNames.read(store)
        proven = {name: found[name] for name in await names.pairs(found)}
        for name, (task, stored_under) in renamed.items():
            is_declared = split_task_queue(name)[0] in names.defaults
            if (
                naming.is_in_script(task.function)
                if is_declared
                else await names.has_task_job(name)
            ):
                proven[name] = task, stored_under
        return [
            self._route(store, executor_of(task), task, stored_under, name)
            for name, (task, stored_under) in proven.items()
            if self.serves(task, stored_under)
        ]

    def _task_once_named(self, name: str) -> Definition | None:
        suffix = "." + name.rpartition(".")[2]
        tasks = [
            task
            for task in self.tasks.values()
            if task.name.endswith(suffix) and name in naming.other_names(task.name, task.function)
        ]
        return tasks[0] if len(tasks) == 1 else None

    def _is_taken(self, name: str) -> bool:
        return name in self.tasks or name in self.handlers

    def _queue_of(self, task: Definition, stored_under: str | None) -> str | None:
        return stored_under if stored_under in self.named else task.queue

    def _route(
        self,
        store: Store,
        executor: Executor,
        task: Definition,
        stored_under: str | None,
        name: str,
    ) -> Route:
        source = store.queue(name)
        is_usual = name == task_queue(task.name, task.queue)
        queue = self._queue_of(task, stored_under)
        order = (list(self.named) if self.chosen is None else self.chosen) if self.in_order else ()
        # Every task has a route in every named queue, so a listed queue must keep its own place.
        listed_as = queue if queue in order else task.name
        rank = order.index(listed_as) if listed_as in order else len(order)
        key = ("task", task.name) if queue is None else ("queue", queue)
        limit = None if queue is None else self.named[queue]
        group = self._groups.setdefault(key, QueueGroup(limit, rank))
        group.rank = min(group.rank, rank)
        names = [name for name in (task.name, queue, stored_under) if name is not None]
        return Route(source, executor, group, names, listed=is_usual)
