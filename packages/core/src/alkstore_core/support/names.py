"""Validate names. The rules are the same on every engine."""

from __future__ import annotations

import functools
import os
import platform
import re
import uuid
from typing import Any, Literal

from alkstore_core.errors import InvalidName, ReservedName

NameKind = Literal["channel", "stream", "queue", "outbox", "lock", "schedule"]
LabelKind = Literal["worker id", "owner", "consumer", "key", "lock"]

RESERVED_PREFIX = "__alkstore_"
RECONNECTED = "__alkstore_listener_reconnected__"
SCHEDULER_LOCK = "__alkstore_scheduler"
MAX_NAME_BYTES = 255
_OUTBOX = f"{RESERVED_PREFIX}outbox:"


def check_name(kind: NameKind, name: Any) -> str:
    """Validate a name and return it as a plain `str`. Case and whitespace are preserved.

    Raises:
        InvalidName: not a str, empty, only whitespace, with a NUL or a lone surrogate, or
            longer than 255 bytes in UTF-8.
        ReservedName: it starts with `__alkstore_`.

    """
    if not isinstance(name, str):
        raise InvalidName(kind, name, "is not a str")
    return _accepted_name(kind, name)


def check_label(kind: LabelKind, value: Any) -> str:
    """Validate a worker id, owner, consumer or key. Unlike a name, it may start with `__alkstore_`.

    Raises:
        InvalidName: as `check_name`.

    """
    if not isinstance(value, str):
        raise InvalidName(kind, value, "is not a str")
    return _accepted_label(kind, value)


def backing_queue(outbox: str) -> str:
    """Return the name of an outbox's queue. It is reserved, so no other queue can have it."""
    return f"{_OUTBOX}{outbox}"


def outbox_behind(queue: str) -> str | None:
    """Return the name of the outbox that a queue backs, or `None` for an ordinary queue."""
    return queue.removeprefix(_OUTBOX) if queue.startswith(_OUTBOX) else None


def task_queue(task: str, named_queue: str | None) -> str:
    """Return the stored queue name for a task's jobs: `TASK@QUEUE`, or `TASK` if no queue."""
    return task if named_queue is None else f"{task}@{named_queue}"


def split_task_queue(queue: str) -> tuple[str, str | None]:
    """Split `TASK@QUEUE` into the task and the named queue, or return `(queue, None)`.

    Any queue may have an `@` in its name, so the result does not prove that such a task exists.
    """
    task, _, named_queue = queue.rpartition("@")
    return (task, named_queue) if task and named_queue else (queue, None)


def is_queue_of(task: str, queue: str) -> bool:
    """Return whether a stored queue name is `task` itself or has the form `task@QUEUE`."""
    return task in {queue, split_task_queue(queue)[0]}


def own_id() -> str:
    """Return a unique worker id, made of the host, the process id and random digits."""
    return f"{platform.node()[:64]}:{os.getpid()}:{uuid.uuid4().hex[:8]}"


def is_own_worker_id(worker_id: str) -> bool:
    """Return whether alkstore chose this id for a worker. Celery and claim loops use other ids."""
    return re.fullmatch(r".*:\d+:[0-9a-f]{8}", worker_id) is not None


def check_named_queue(name: Any) -> str:
    """Validate the name of a queue that tasks are routed to, and return it as a plain `str`.

    Raises:
        InvalidName: As `check_name`, or the name contains `@`.

    """
    if "@" in (plain := check_name("queue", name)):
        raise InvalidName("queue", plain, "contains '@'")
    return plain


# Programs use a few names very often, so cache the valid ones.
@functools.lru_cache(maxsize=4096)
def _accepted_name(kind: str, name: str) -> str:
    plain = _legal(kind, name)
    if plain.startswith(RESERVED_PREFIX):
        raise ReservedName(kind, plain)
    return plain


@functools.lru_cache(maxsize=4096)
def _accepted_label(kind: str, value: str) -> str:
    return _legal(kind, value)


def _legal(kind: str, value: str) -> str:
    plain = str.__str__(value)
    if not plain or plain.isspace():
        raise InvalidName(kind, plain, "is empty or only whitespace")
    if "\0" in plain:
        raise InvalidName(kind, plain, "contains a NUL character")
    try:
        size = len(plain.encode())
    except UnicodeEncodeError:
        raise InvalidName(kind, plain, "contains a lone surrogate") from None
    if size > MAX_NAME_BYTES:
        problem = f"is {size} bytes in UTF-8 and the limit is {MAX_NAME_BYTES}"
        raise InvalidName(kind, plain, problem)
    return plain
