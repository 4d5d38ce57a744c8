"""Work out which stored queue names (`TASK` or `TASK@QUEUE`) a worker claims jobs from."""

from __future__ import annotations

import contextlib
import sys
from typing import TYPE_CHECKING, Any

from attrs import Factory, define

from alkstore_core._state.serving import is_selected
from alkstore_core._state.task_names import TaskNames
from alkstore_core._tasks.definition import naming
from alkstore_core._worker.state import QueueGroup, Route
from alkstore_core.errors import InvalidName
from alkstore_core.support.names import split_task_queue, task_queue

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

    from alkstore_core._store.store import Store
    from alkstore_core._tasks.definition.definition import Definition
    from alkstore_core._worker.state import Executor


@define
class Routing:
    """Selects which of an App's tasks and declared queues one worker serves.

    Any task can be enqueued in any queue that the App declares. Each combination of task and queue
    is stored under its own name, `TASK@QUEUE`, and gets its own `Route` once it is in use. Jobs
    that are stored under just `TASK`, or under a queue that is no longer declared, are treated as
    being in the queue that the task's `queue=` option names now.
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
    app: str | None = None
    _groups: dict[tuple[str, str], QueueGroup] = Factory(dict)

    def serves(self, task: Definition, stored_under: str | None) -> bool:
        """Return whether this worker runs a task's jobs that are stored in queue `stored_under`.

        `None` stands for the task's own queue, which has the task's name.
        """
        queue = self._queue_of(task, stored_under)
        return is_selected(task.name, queue, self.chosen, self.excluded)

    def served_tasks(self) -> list[Definition]:
        """Return the tasks whose jobs this worker runs, from at least one queue.

        Raises:
            ValueError: `TASK@QUEUE`, the name under which a task's jobs in a named queue are
                stored, is also the name of a task or handler.

        """
        for name in (*self.tasks, *self.handlers):
            task_name, queue = split_task_queue(name)
            if task_name in self.tasks and queue in self.named:
                raise ValueError(
                    f"{name!r} names both a task or handler, and the jobs of task "
                    f"{task_name!r} in queue {queue!r}; rename one of them, "
                    "the newer one, because existing jobs keep the name"
                )
        # If a task is served from any named queue, it is served from the first of these.
        queues = [queue for queue in self.named if queue not in self.excluded]
        first = sorted(queues, key=lambda queue: queue not in (self.chosen or ()))[:1]
        tasks = self.tasks.values()
        return [task for task in tasks if any(self.serves(task, q) for q in (None, *first))]

    def selection(self) -> list[list[str]]:
        """Return the names that determine which pairs of a task and a queue are served."""
        return [sorted(self.named), sorted(self.chosen or ()), sorted(self.excluded)]

    def report(self) -> dict[str, Any]:
        """Return the fields of `Server` that say which jobs this worker takes, and their limits."""
        tasks = self.served_tasks()
        limits = {task.name: (task.rate, task.global_concurrency) for task in tasks}
        return {
            "tasks": {task.name: task.queue for task in tasks},
            "app": self.app,
            "periodic": [name for name, task in self.tasks.items() if task.timetable],
            "named": sorted(self.named),
            "chosen": None if self.chosen is None else sorted(self.chosen),
            "excluded": sorted(self.excluded),
            "limits": {name: both for name, both in limits.items() if any(both)},
            "shared_limits": {task.name: task.shared_limit for task in tasks if task.shared_limit},
        }

    def named_groups(self) -> list[QueueGroup]:
        return [self._group("queue", queue, limit) for queue, limit in self.named.items()]

    def usual_names(self) -> list[str]:
        """Return the stored queue name that each task uses by default."""
        return [task_queue(task.name, task.queue) for task in self.tasks.values()]

    def possible_names(self) -> list[str]:
        """Return the stored queue name of every combination of a task and a declared queue."""
        return [task_queue(task, queue) for task in self.tasks for queue in (None, *self.named)]

    def routes(
        self, store: Store, executor_of: Callable[[Definition], Executor], names: Iterable[str]
    ) -> list[Route]:
        """Return a `Route` for each of `names` that is a served `TASK` or declared `TASK@QUEUE`."""
        routes = []
        for name in names:
            task_name, queue = (name, None) if name in self.tasks else split_task_queue(name)
            task = self.tasks.get(task_name)
            if task and (queue is None or queue in self.named) and self.serves(task, queue):
                # Nothing can be enqueued under a name that is too long.
                with contextlib.suppress(InvalidName):
                    routes.append(self._route(store, executor_of(task), task, queue, name))
        return routes

    async def former_routes(
        self, store: Store, executor_of: Callable[[Definition], Executor], names: Iterable[str]
    ) -> list[Route]:
        """Return a `Route` for each of `names` that is outdated, but still holds a task's jobs.

        That is `TASK@QUEUE` for a queue that the App no longer declares, or the name that a task
        had when its module ran as a script.
        """
        found, renamed = {}, {}
        for name in names:
            task_name, stored_under = split_task_queue(name)
            is_taken = name in self.tasks or name in self.handlers
            if is_taken or (task_name in self.tasks and stored_under in self.named):
                continue
            if (task := self.tasks.get(task_name)) is not None:
                found[name] = task, stored_under
            elif (task := self._task_once_named(task_name)) is not None:
                renamed[name] = task, stored_under
        if not found and not renamed:
            return []
        # Require evidence that each queue holds this task's jobs: an unrelated queue or another
        # program's task may have the same name.
        known = await TaskNames.read(store)
        proven = {name: found[name] for name in await known.pairs(found)}
        for name, (task, stored_under) in renamed.items():
            is_declared = split_task_queue(name)[0] in known.defaults
            if (
                naming.is_in_script(task.function)
                if is_declared
                else await known.has_task_job(name)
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

    def _group(self, kind: str, name: str, limit: int | None) -> QueueGroup:
        return self._groups.setdefault((kind, name), QueueGroup(limit, sys.maxsize))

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
        # Rank by the queue if it is listed, and only otherwise by the task. All tasks share the
        # queue's group, so a listed task would otherwise raise the whole queue's rank.
        listed_as = queue if queue in order else task.name
        rank = order.index(listed_as) if listed_as in order else len(order)
        if queue is None:
            group = self._group("task", task.name, None)
        else:
            group = self._group("queue", queue, self.named[queue])
        group.rank = min(group.rank, rank)
        names = [name for name in (task.name, queue, stored_under) if name is not None]
        return Route(source, executor, group, names, listed=is_usual)
