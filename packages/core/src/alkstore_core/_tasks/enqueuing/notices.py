"""Warn a caller whose call has been accepted, but will not have the effect that it expects."""

from __future__ import annotations

import logging
import weakref
from typing import Final

from alkstore_core.support.frames import caller_place, is_first_at
from alkstore_core.support.logs import event

_log = logging.getLogger("alkstore_core.worker.tasks")

_REMEMBERED: Final = 1024
_given: Final[weakref.WeakKeyDictionary[object, set[tuple[str, str]]]] = weakref.WeakKeyDictionary()
"""The task and the subject of each warning that an App has logged."""


def warn_of_dead_receiver(app: object, task: str, ref: str) -> None:
    """Report a message that waits for a redrive."""
    if _is_first(app, task, ref):
        _log.warning(
            "task %r: job %s is dead, and keeps the messages for its unique_key; redrive it to "
            "handle them, or delete it to drop them and start afresh",
            *(task, ref),
            extra=event("enqueue.dead_receiver", queue=task, ref=ref),
        )


def warn_of_unread_repeat(task: str, ref: str) -> None:
    """Report a repeat of a message that no job has read or will read."""
    if is_first_at(place := caller_place(), "unread", task):
        _log.warning(
            "%s: task %r: nothing was sent, because this idempotency_key belongs to a message for "
            "job %s that was set aside unread; to have that message handled, send it with one "
            "new key, and use that key for all its retries",
            *(place, task, ref),
            extra=event("enqueue.unread_repeat", queue=task, ref=ref, place=place),
        )


def warn_of_unknown_chain(place: str, ref: str) -> None:
    """Report a cancel that has found no chain, although the chain may still run."""
    if is_first_at(place, "unknown chain"):
        _log.warning(
            "%s: nothing was cancelled, because the id %.200r is unknown. Its chain may still run, "
            "since only the first job's id lasts as long as the chain; get the current job with "
            "task.find(key), and cancel its chain",
            *(place, ref),
            extra=event("cancel.unknown_id", ref=ref, place=place),
        )


def _is_first(app: object, task: str, subject: str) -> bool:
    given = _given.setdefault(app, set())
    if len(given) > _REMEMBERED:
        given.clear()
    is_first = (task, subject) not in given
    given.add((task, subject))
    return is_first
