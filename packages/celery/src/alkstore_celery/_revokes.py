"""Store revokes, because Celery keeps them only in the memory of the workers that are running."""

from __future__ import annotations

import hashlib
import json
import time
import zlib
from itertools import chain
from typing import TYPE_CHECKING, Any, Final

from kombu.exceptions import DecodeError
from kombu.serialization import loads

from alkstore_celery._background import log
from alkstore_celery._database import values
from alkstore_celery._messages import header_of, task_id_of
from alkstore_celery._stored_names import (
    CANCELLED_FIELD,
    LAST_REVOKE_KEY,
    REDRIVEN_FIELD,
    REVOKED_IN_APP_PREFIX,
    REVOKED_IN_QUEUE_PREFIX,
    REVOKED_PREFIX,
)
from alkstore_core import Store
from alkstore_core.extensions import paced

if TYPE_CHECKING:
    from collections.abc import Iterable

    from alkstore_celery._database import Database
    from alkstore_celery._messages import Message
    from alkstore_core import Job
    from alkstore_core.extensions import Entry

LATER_MESSAGES_S: Final = 3 * 3600
"""A revoke also covers messages sent this many seconds after it, as in Celery's workers.

The message of a retry, or of a chain's next task, does not exist yet when the task is revoked.
"""


def revoked_by(command: Message, prefix: str) -> list[str]:
    """Return the keys to store for an outgoing control command: none unless it is a revoke.

    `prefix` is the command's exchange, with the `global_keyprefix`. It separates applications.
    """
    try:
        # This process has just encoded the body, so decode it even if its format is disabled for
        # incoming messages, as pickle is by default and JSON is by `setup_security`.
        kind, encoding = command["content-type"], command["content-encoding"]
        body = loads(command["body"], kind, encoding, force=True)
    except DecodeError as error:
        log.warning("cannot read a control command; if it is a revoke, it is not stored: %r", error)
        return []
    if not isinstance(body, dict):
        return []
    method, arguments = body.get("method"), body.get("arguments") or {}
    if method in {"revoke", "terminate"}:
        return _keys(prefix, {None: arguments.get("task_id")})
    if method == "revoke_by_stamped_headers":
        stamps = arguments.get("headers")
        if isinstance(stamps, list):  # From the command line.
            stamps = dict(str(each).partition("=")[::2] for each in stamps)
        return _keys(prefix, stamps)
    return []


def store_revokes(database: Database, keys: list[str]) -> None:
    """Store revokes. On Postgres they do not wait for the caller's commit, like their command."""
    if database.is_sqlite or database.open_transaction() is None:
        database.write(lambda to: _save(to, keys), join=database.is_sqlite)
    else:  # The caller must not wait for a second connection while it holds one.
        database.backlog().add("revokes", lambda to, lists: _save(to, chain(*lists)), keys)


async def revoke_in_queue(tx: Any, job: Job, message: Message, *, retries: bool) -> None:
    """Store a revoke for a tool, which knows a task's queue but not its application's prefix."""
    key = _key(job.queue, None, str(task_id_of(message)), REVOKED_IN_QUEUE_PREFIX)
    only = None if retries else zlib.crc32(job.payload)
    await _save(tx, [key], only, _redriven_at(message))


async def _save(
    target: Any, keys: Iterable[str], only: int | None = None, after: float = 0
) -> None:
    """Store revokes, dated `after` or later. `only` limits them to a message with that checksum."""
    if isinstance(target, Store):
        async with target.transaction() as tx:
            await _save(tx, keys)
        return
    until = max(time.time(), after) + LATER_MESSAGES_S
    await values(target).put(LAST_REVOKE_KEY, 0)
    for key in sorted(set(keys)):
        await values(target).put(key, until if only is None else [until, only])


async def find(store: Store, prefix: str, claimed: list[tuple[Job, Message]]) -> set[int]:
    """Return the job ids of the messages that are revoked."""
    wanted = []
    for job, message in claimed:
        keys = _keys(prefix, stamps) if (stamps := header_of(message, "stamps")) else []
        if (id_ := task_id_of(message)) is not None:
            keys += _key(prefix, None, id_), _key(job.queue, None, id_, REVOKED_IN_QUEUE_PREFIX)
        wanted += [(key, job, message) for key in keys]
    found = await values(store).get_many({each[0] for each in wanted})
    ids = {job.id for key, job, sent in wanted if key in found and _covers(found[key], job, sent)}
    return ids | {job.id for job, message in claimed if CANCELLED_FIELD in message["properties"]}


async def prune(store: Store) -> None:
    """Delete the revokes that cover no waiting message, and cannot cover a new one."""
    keys, oldest = values(store), await store.now()
    if old := [entry for entry in await keys.scan(REVOKED_PREFIX) if _until(entry) < oldest]:
        for name in await store.queues():
            for job in await store.queue(name).jobs(limit=1):
                oldest = min(oldest, job.created_at)
    async for entry in paced(store, old):
        if _until(entry) < oldest:
            # Let it expire instead of deleting it, in case the task has just been revoked again.
            await keys.swap(entry.key, entry, entry.value, ttl=1)


def _covers(revoke: Entry, job: Job, message: Message) -> bool:
    if isinstance(revoke.value, list):
        return bool(revoke.value[1] == zlib.crc32(job.payload))
    # A redrive precedes its job, even if the clock of the operator's computer is ahead.
    redriven = min(_redriven_at(message), job.created_at + 1)
    return max(job.created_at, redriven + LATER_MESSAGES_S) <= _until(revoke)


def _redriven_at(message: Message) -> float:
    return at if isinstance(at := header_of(message, REDRIVEN_FIELD), float) else 0


def _until(revoke: Entry) -> float:
    return float(revoke.value[0] if isinstance(revoke.value, list) else revoke.value)


def _keys(prefix: str, marks: object) -> list[str]:
    """Return a key for each value of each stamp. The name `None` stands for the task's id."""
    return [
        _key(prefix, name, str(value))
        for name, given in (marks.items() if isinstance(marks, dict) else ())
        for value in (given if isinstance(given, (list, tuple, set)) else [given])
        if value is not None
    ]


def _key(prefix: str, name: object, value: str, kind: str = REVOKED_IN_APP_PREFIX) -> str:
    """Return a revoke's key."""
    # The JSON of a list of the three. This runs for every message, and strings encode faster.
    middle = "null" if name is None else json.dumps(name)
    text = f"[{json.dumps(prefix)}, {middle}, {json.dumps(value)}]"
    return kind + hashlib.sha256(text.encode()).hexdigest()[:32]
