"""Warn a caller whose call has been accepted, but will not have the effect that it expects."""

from __future__ import annotations

import logging
import weakref
from typing import Final

from alkstore_core.support.logs import event

_log = logging.getLogger("alkstore_core.worker.tasks")

_REMEMBERED: Final = 1024
_given: Final[weakref.WeakKeyDictionary[object, set[tuple[str, str]]]] = weakref.WeakKeyDictionary()
"""The task and the subject of each warning that an App has logged."""


def warn_of_cancelled_holder(app: object, task: str, ref: str) -> None:
    """Report a call that was dropped in favor of a job that is being cancelled."""
    if _is_first(app, task, "cancelled"):
        _log.warning(
            "task %r: a call was dropped, because job %s is being cancelled and holds its "
            "unique_key until it has stopped; wait until that job's status is finished, and then "
            "enqueue again",
            *(task, ref),
            extra=event("enqueue.cancelled_holder", queue=task, ref=ref),
        )


def warn_of_dead_receiver(app: object, task: str, ref: str) -> None:
    """Report a message that waits for a redrive."""
    if _is_first(app, task, ref):
        _log.warning(
            "task %r: job %s is dead, and keeps the messages for its unique_key; redrive it to "
            "handle them, or delete it to drop them and start afresh",
            *(task, ref),
            extra=event("enqueue.dead_receiver", queue=task, ref=ref),
        )


def _is_first(app: object, task: str, subject: str) -> bool:
    given = _given.setdefault(app, set())
    if len(given) > _REMEMBERED:
        given.clear()
    is_first = (task, subject) not in given
    given.add((task, subject))
    return is_first
