"""The part of an App that its tasks, calls and refs refer to."""

from __future__ import annotations

import weakref
from typing import TYPE_CHECKING, Final

from alkstore_core._tasks.definition.run_mode import RunMode

if TYPE_CHECKING:
    from alkstore_core._tasks.definition.definition import Definition, TaskOptions
    from alkstore_core._tasks.definition.hooks import Hooks
    from alkstore_core._tasks.stores.stores import StoreSource

CATALOGS: Final[weakref.WeakSet[Catalog]] = weakref.WeakSet()
"""The Apps of this process. A `TaskRef` that a step returns may belong to any of them."""


class Catalog:
    """The stores, named queues, hooks and task definitions of an `App`, which subclasses this."""

    def __init__(self, source: StoreSource, queues: dict[str, int | None], hooks: Hooks) -> None:
        self._source = source
        self._queues = queues
        self._hooks = hooks
        self._tasks: dict[str, Definition] = {}
        self._keep_finished: int | None = None
        self._keep_logs = False
        self._task_defaults: TaskOptions = {}
        self._modes: list[RunMode] = [RunMode()]
        self._import_path: str | None = None
        CATALOGS.add(self)

    @property
    def _mode(self) -> RunMode:
        return self._modes[-1]

    def _identity(self) -> str | None:
        """Return the name that the App keeps from one deploy to the next, if it has one."""
        return self._import_path

    def _default_timezone(self) -> str | None:
        """Return the default time zone of periodic tasks and schedules. `None` means UTC."""
        return None

    def _in_default_zone(self, options: TaskOptions) -> TaskOptions:
        if options.get("cron") is None or (zone := self._default_timezone()) is None:
            return options
        return {"timezone": zone, **options}
