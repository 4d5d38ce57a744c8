"""Engines that break a task feature only in a joined transaction."""

import asyncio
import functools
from typing import NamedTuple

from sabotage import Saboteur, code

_JOINED_SESSION = "alkstore_sqlite._engine:SqliteEngine.joined_session"
_PAGE = 999


def _joined(**changes):
    """Replace methods of joined sessions with `change(real, snapshot, *args)`.

    SQLite has no old snapshots, so this copies the rows at the read with which a property takes
    one. Until that read the methods are unchanged.
    """

    def joined_session(make, engine, driver):
        session, real = make(engine, driver), make(engine, driver)

        async def get_job(*job):
            queues = await real.names("queue")
            engine.snapshot = _Snapshot(
                await real.scan_records("", "", _PAGE),
                [job for queue in queues for job in await real.list_jobs(queue, None, _PAGE, 0)],
            )
            return await real.get_job(*job)

        session.get_job = get_job
        if snapshot := getattr(engine, "snapshot", None):
            for name, change in changes.items():
                setattr(session, name, functools.partial(change, real, snapshot))
        return session

    return Saboteur(code(_JOINED_SESSION, joined_session), base="sqlite")


class _Snapshot(NamedTuple):
    records: list
    jobs: list


async def _old_jobs(real, old, refs):
    return [job for job in old.jobs if job.headers["alkstore-ref"] in refs]


async def _old_has_job(real, old, ref):
    return bool(await _old_jobs(real, old, [ref]))


async def _old_records(real, old, keys):
    return [record for record in old.records if record.key in keys]


async def _adds_what_it_cannot_see(real, old, writes):
    unseen = [write for write in writes if not await _old_records(real, old, [write.key])]
    await real.put_records(unseen)
    return len(unseen)


async def _replaces_nothing(real, old, pairs, **wake):
    return {job.id for job, _ in pairs}


async def _deletes_nothing(real, old, key, version):
    return True


def _no_previews(make, engine, driver):
    session = make(engine, driver)
    session.get_previews = lambda *_: asyncio.sleep(0, [])
    return session


_MUTANTS = {
    "cancel": _joined(delete_unclaimed=lambda real, old, *job: real.delete_job(*job)),
    "groups": _joined(put_records=lambda real, old, writes: real.put_records(writes[:1])),
    "idempotency": _joined(add_records=_adds_what_it_cannot_see),
    "interface": Saboteur(code(_JOINED_SESSION, _no_previews), base="sqlite"),
    "key_batch": _joined(locate_latest_many=_old_jobs),
    "key_freed": _joined(get_records=_old_records, locate_latest_many=_old_jobs),
    "key_taken": _joined(get_records=_old_records),
    "messages": _joined(locate_jobs=_old_jobs, has_job=_old_has_job),
    "once": _joined(has_job=_old_has_job),
    "replace": _joined(replace_jobs=_replaces_nothing),
    "schedules": _joined(delete_record=_deletes_nothing),
    "signals": _joined(add_records=_adds_what_it_cannot_see),
    "streams": _joined(read_from=lambda real, old, stream, _, limit: real.read(stream, 0, limit)),
}

SABOTEURS = {f"joins.operations.{name}": mutant for name, mutant in _MUTANTS.items()}
