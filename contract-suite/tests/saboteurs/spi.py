"""Engines that break one promise of the engine interface."""

import asyncio

from attrs import evolve
from sabotage import Saboteur, arguments, engine, nothing, primitive, result, subscription

from alkstore_core import Closed
from alkstore_core.spi import Fired

LOW_BITS = 2**32 - 1


def _without_keywords(method):
    return primitive(method, lambda real, *args, **_: getattr(real, method)(*args))


async def _advance_unconditionally(real, name, _expected, new):
    due = {schedule.name: schedule.next_fire_at for schedule in await real.list_schedules()}
    return name in due and await real.advance(name, due[name], new)


async def _compare_then_set(real, name, expected, new):
    due = {schedule.name: schedule.next_fire_at for schedule in await real.list_schedules()}
    await asyncio.sleep(0)
    await real.advance(name, expected, new)
    return due.get(name) == expected


async def _holds_with_any_token(real, name, _token):
    return any(lock.name == name for lock in await real.list_locks())


async def _names_with_events(real, kind):
    names = await real.names(kind)
    return [name for name in names if kind == "queue" or (await real.bounds(name)).count]


async def _holds_and_commits(real, name, token):
    held = await real.holds(name, token)
    await real.commit()
    real._target.commit = lambda: asyncio.sleep(0)
    return held


async def _stats_when_closed(real, queue):
    try:
        return await real.stats(queue)
    except Closed:
        return None


async def _closes_once(real):
    fired = await real.wait()
    repeated = real.notes.get(real._target) is Fired.CLOSED
    real.notes[real._target] = fired
    return Fired.SIGNALLED if repeated else fired


async def _reads_stale_offset(real, stream, consumer):
    """Every second transaction sees the offset from before the previous one's commit."""
    if consumer in real.notes:
        return real.notes.pop(consumer)
    return real.notes.setdefault(consumer, await real.get_offset(stream, consumer))


async def _rollback_keeps_locks(real):
    locks = [] if real.notes else await real.list_locks()
    real.notes["rolled back"] = True
    await real.rollback()
    for lock in locks:
        await real.engine.auto.acquire(lock.name, lock.owner, 5)


_PATCHES = {
    "spi.consumer_lock": primitive("get_offset", _reads_stale_offset, where="tx"),
    "spi.lease_owner": arguments(
        "release_lock_as", lambda name, owner, token: (name, owner, token & LOW_BITS)
    ),
    "spi.progress": nothing("save_progress", value=True),
    "spi.read_page": result("read_page", lambda events: events[:1]),
    "spi.advance": primitive("advance", _advance_unconditionally),
    "spi.advance_race": primitive("advance", _compare_then_set),
    "spi.claim_fence": arguments(
        "ack",
        lambda queue, claims: (
            queue,
            [claim._replace(attempt=claims[-1].attempt) for claim in claims],
        ),
    ),
    "spi.cleanup": arguments("sweep", lambda queue, limit: (queue, 1_000)),
    "spi.clock": engine("sleep", lambda real, seconds: real.sleep(seconds & LOW_BITS)),
    "spi.closed": primitive("stats", _stats_when_closed),
    "spi.consumers": result("list_consumers", lambda consumers: consumers[::-1], where="tx"),
    "spi.events": arguments(
        "append",
        lambda stream, entries: (stream, [entry._replace(key=entries[0].key) for entry in entries]),
    ),
    "spi.holds_pins": primitive("holds", _holds_and_commits, where="tx"),
    "spi.job_fields": result(
        "list_dead", lambda jobs: [evolve(job, claimed_at=None) for job in jobs]
    ),
    "spi.leases": primitive("holds", _holds_with_any_token),
    "spi.names": primitive("names", _names_with_events),
    "spi.next_due": result("next_due", lambda due: dict.fromkeys(due, 1)),
    "spi.release_unseen": _without_keywords("release"),
    "spi.rollback": primitive("rollback", _rollback_keeps_locks),
    "spi.schedule_fields": result("put_schedule", lambda schedule: evolve(schedule, expires=None)),
    "spi.stats": result("stats", lambda stats: evolve(stats, lapsed=0), where="tx"),
    "spi.subscription": subscription("wait", _closes_once),
    "spi.transfer": arguments("dump", lambda kind, after, limit: (kind, after, limit + 1)),
    "spi.wake": _without_keywords("delete_schedule"),
}

SABOTEURS = {id_: Saboteur(patch) for id_, patch in _PATCHES.items()}
