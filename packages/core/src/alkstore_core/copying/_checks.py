"""Check that it is safe to copy between two stores."""

from __future__ import annotations

import os
import uuid
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, cast

from alkstore_core._store.copy_marker import MARKER_NAME, read_marker
from alkstore_core._store.runtime.transaction import begin
from alkstore_core.copying._finished_jobs import has_finished
from alkstore_core.copying._keyed_records import has_records
from alkstore_core.errors import CopyRefused, DatabaseError
from alkstore_core.support.capabilities import ChecksPrivileges
from alkstore_core.support.names import SCHEDULER_LOCK

if TYPE_CHECKING:
    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import RecordKind, Session

KINDS: Final[tuple[RecordKind, ...]] = ("jobs", "dead_jobs", "events", "consumers", "schedules")

PROBE_S: Final = 3600
"""The TTL in seconds of the temporary lock with which `check_distinct` probes the two stores.

The lock is released at once. The TTL is long so that clock skew cannot make it look expired.
"""


def check_two_files(source: str, target: str) -> None:
    """Raise `CopyRefused` if both paths name the same file. An empty path means no file."""
    if source and target and same_file(Path(source), Path(target)):
        raise CopyRefused(f"source and target are one database, {source}; name another target")


def same_file(one: Path, other: Path) -> bool:
    """Return whether two paths name the same file, even if it does not exist yet."""
    try:
        return one.samefile(other)
    except OSError:
        # A file is missing or inaccessible. Opening it later gives a better error message.
        return os.path.realpath(one) == os.path.realpath(other)


async def check_distinct(source: Runtime, target: Runtime) -> None:
    """Raise `CopyRefused` if both stores use the same database.

    This takes a lock in the target and looks for it in the source. Files are also compared, because
    SQLite treats hard links to one file as separate databases.
    """
    check_two_files(source.engine.path, target.engine.path)
    if target.slot.taken:
        await target.wait_to_write("copy_store")
    name = f"{MARKER_NAME}:{uuid.uuid4().hex}"
    token = await target.session().acquire(name, name, PROBE_S)
    if token is None:
        raise CopyRefused("the target's engine failed to grant an unused lock")
    try:
        locks = await source.session().list_locks()
    finally:
        await target.finish(target.session().release_lock(name, token))
    if any(lock.name == name for lock in locks):
        raise CopyRefused("source and target are one database; name another target")


async def check_idle(source: Runtime) -> None:
    """Check that no other process is using the source.

    Raises:
        CopyRefused: It has an open write transaction, a live claim, a running scheduler or an
            uncommitted publish, hides rows from this role, or is itself an unfinished copy.

    """
    session = source.session()
    if isinstance(source.engine, ChecksPrivileges) and (
        problem := await cast("Any", session).hidden_rows()
    ):
        raise CopyRefused(f"the source cannot be read completely: {problem}")
    await _check_no_writer(source)
    await check_no_scheduler(session, "source")
    for queue in await session.names("queue"):
        claimed = (await session.stats(queue)).processing
        if claimed:
            raise CopyRefused(
                f"the source's queue {queue!r} has {claimed} live claims: stop its workers, and "
                "wait until their claims are released or have expired"
            )
    for stream in await session.names("stream"):
        bounds = await session.bounds(stream)
        # An event is hidden from readers while one with a lower offset can still commit. So if the
        # last event cannot be read, a publishing transaction is open.
        if bounds.count and not await session.read(stream, bounds.last - 1, 1):
            raise CopyRefused(
                f"a transaction that publishes to the source's stream {stream!r} is still open: "
                "stop its publishers"
            )
    if await read_marker(session) is not None:
        raise CopyRefused(
            "the source is itself the target of an unfinished copy; finish that copy first"
        )


async def _check_no_writer(source: Runtime) -> None:
    """Detect an open write transaction. This works only on engines with a single writer."""
    try:
        await (await begin(source)).rollback()
    except DatabaseError as error:
        raise CopyRefused(
            f"the source is locked ({error}): let open transactions end, and stop its writers"
        ) from error


async def check_no_scheduler(session: Session, which: str) -> None:
    """Raise `CopyRefused` if a scheduler runs. On the target, it would fire copied schedules."""
    if any(lock.name == SCHEDULER_LOCK for lock in await session.list_locks()):
        raise CopyRefused(
            f"a scheduler runs the schedules of the {which}: stop run_schedules there"
        )


async def is_empty(session: Session) -> bool:
    """Return whether the store has no data of any kind that a copy writes."""
    for kind in KINDS:
        if await session.dump(kind, None, 1):
            return False
    return not (await has_records(session) or await has_finished(session))
