"""Remember the objects that a run has got as arguments, or as the values of its checkpoints.

Every run decodes these anew, so a replay lacks any change that a finished step has made to them.
"""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Any

from alkstore_core._codec.defaults import CONTAINERS
from alkstore_core._codec.fields import LEAVES, has_fields, state_of

if TYPE_CHECKING:
    from alkstore_core._tasks.running.job_context import JobContext


class Received:
    """A set of objects by identity, which includes the objects inside those that were added."""

    def __init__(self, context: JobContext) -> None:
        self._context = context
        self._unvisited: list[Any] = []
        self._lock = threading.Lock()
        self._found: dict[int, object] = {}

    def add(self, value: object) -> None:
        """Add a value. Few runs ask for one, so its parts are visited only then."""
        if type(value) not in LEAVES:
            self._unvisited.append(value)

    def __contains__(self, wanted: object) -> bool:
        if not (isinstance(wanted, CONTAINERS) or has_fields(type(wanted))):
            return False
        with self._lock:  # A task's steps can be in several threads.
            self._unvisited.append(self._context.arguments)
            self._visit()
        return id(wanted) in self._found

    def _visit(self) -> None:
        while self._unvisited:
            value = self._unvisited.pop()
            if type(value) in LEAVES or id(value) in self._found:
                continue
            self._found[id(value)] = value
            if isinstance(value, CONTAINERS):
                self._unvisited += value.values() if isinstance(value, dict) else value
            elif has_fields(type(value)):
                self._unvisited += state_of(value).values()
