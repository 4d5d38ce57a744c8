"""Detect a wait for a task whose message has not been committed.

When a message is sent in a transaction, a marker key is written in the same transaction. If another
connection cannot see the marker, the transaction is still open or was rolled back. This works for
every driver, even after the `using` block has ended.
"""

from __future__ import annotations

import contextvars
import time
import uuid
from collections import OrderedDict
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_celery._database import values
from alkstore_celery._stored_names import SENT_PREFIX

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from alkstore_celery._database import Database

MARKER_TTL: Final = 3600
REMEMBERED: Final = 10_000


class UncommittedTaskError(RuntimeError):
    """The caller waits for a task that it sent in a transaction that has not committed."""


class _Sent(NamedTuple):
    database: Database
    marker: str
    at: float


_publishing = contextvars.ContextVar[tuple[str, ...]]("publishing", default=())
_sent = contextvars.ContextVar[OrderedDict[str, _Sent] | None]("sent", default=None)
_has_backend = False


def enable() -> None:
    """Start writing a marker key with each message that is sent in a transaction.

    This package's result backend calls this, because nothing else reads the markers.
    """
    global _has_backend  # noqa: PLW0603
    _has_backend = True


def note_task_ids(body: Any, headers: dict[str, Any], **_: object) -> None:
    """Handle `before_task_publish`: remember the task ids that depend on the outgoing message.

    These are the task's own id and those of its callbacks, chain and chord.
    """
    if not _has_backend:
        return
    if isinstance(body, dict):  # Message protocol 1.
        own, canvas = body, [body.get(name) for name in ("callbacks", "errbacks", "chord")]
    else:
        own, canvas = headers, body[2:]
    first = () if own.get("ignore_result") else (str(own.get("id")),)
    ids = (*first, *_task_ids(canvas))
    _publishing.set(ids)
    if sent := _sent.get():
        for task_id in ids:
            sent.pop(task_id, None)


def mark(database: Database) -> None:
    """Write a marker key for the outgoing message in the caller's transaction.

    `check_committed` later looks for the key to learn whether that transaction has committed.
    """
    if not (ids := _publishing.get()):
        return
    _publishing.set(())
    entry = _Sent(database, SENT_PREFIX + uuid.uuid4().hex, time.monotonic())
    database.write(lambda tx: values(tx).put(entry.marker, 0, MARKER_TTL), join=True, hold=True)
    if (sent := _sent.get()) is None:
        _sent.set(sent := OrderedDict())
    sent.update(dict.fromkeys(ids, entry))
    while len(sent) > REMEMBERED:
        sent.popitem(last=False)


def check_committed(task_ids: Iterable[str]) -> None:
    """Raise `UncommittedTaskError` if the caller sent one of the tasks and has not committed."""
    if not (sent := _sent.get()):
        return
    oldest = time.monotonic() - MARKER_TTL / 2
    recent = {each: sent[each] for each in task_ids if each in sent and sent[each].at > oldest}
    for database in {entry.database for entry in recent.values()}:
        markers = {
            entry.marker: each for each, entry in recent.items() if entry.database is database
        }
        if missing := _missing(database, set(markers)):
            raise UncommittedTaskError(
                f"task {markers[missing.pop()]} was sent in a transaction that is still open or "
                "was rolled back, so no worker can see it. Wait for the result after the commit, "
                "or send the task inside `with alkstore_celery.using(tx=None)`."
            )


def _missing(database: Database, markers: set[str]) -> set[str]:
    if database.is_private:
        return markers
    return markers - database.call(lambda store: values(store).get_many(markers)).keys()


def _task_ids(canvas: object) -> Iterator[str]:
    if isinstance(canvas, dict):
        if task_id := canvas.get("task_id"):
            yield str(task_id)
        # For a plain task, search only its options: its arguments may contain unrelated task ids.
        is_plain = "task" in canvas and not canvas.get("subtask_type")
        canvas = [canvas.get("options")] if is_plain else list(canvas.values())
    if isinstance(canvas, (list, tuple)):
        for each in canvas:
            yield from _task_ids(each)
