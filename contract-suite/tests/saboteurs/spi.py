"""Engines that break one promise of the engine interface."""

import asyncio

from attrs import evolve
from sabotage import Saboteur, arguments, engine, primitive, result, subscription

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


def _commits_early(method):
    """The method ends its transaction, and the caller is not told."""

    async def change(real, *args):
        value = await getattr(real, method)(*args)
        await real.commit()
        real._target.commit = lambda: asyncio.sleep(0)
        return value

    return primitive(method, change, where="tx")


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


_PATCHES = {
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
    "spi.holds_pins": _commits_early("holds"),
    "spi.job_fields": result(
        "list_dead", lambda jobs: [evolve(job, claimed_at=None) for job in jobs]
    ),
    "spi.leases": primitive("holds", _holds_with_any_token),
    "spi.names": primitive("names", _names_with_events),
    "spi.next_due": result("next_due", lambda due: dict.fromkeys(due, 1)),
    "spi.release_unseen": _without_keywords("release"),
    "spi.rollback": _commits_early("load"),
    "spi.schedule_fields": result("put_schedule", lambda schedule: evolve(schedule, expires=None)),
    "spi.stats": result("stats", lambda stats: evolve(stats, lapsed=0), where="tx"),
    "spi.subscription": subscription("wait", _closes_once),
    "spi.transfer": arguments("dump", lambda kind, after, limit: (kind, after, limit + 1)),
    "spi.wake": _without_keywords("delete_schedule"),
}

SABOTEURS = {id_: Saboteur(patch) for id_, patch in _PATCHES.items()}
