"""Engines that break a promise of an optional method, or handle only 100 queues or topics."""

import asyncio
import functools

from attrs import evolve
from sabotage import Saboteur, arguments, engine, primitive, result

from alkstore_core.spi import Claimed, RecordPreview, Session, Share


def _shares(change):
    return arguments("claim_many", lambda shares, worker: ([change(s) for s in shares], worker))


def _settlements(change, **options):
    return arguments("settle", lambda settlements: ([change(s) for s in settlements],), **options)


def _wakes(method, change):
    def changed(real, *args, wake=()):
        return getattr(real, method)(*args, wake=change(wake))

    return primitive(method, changed)


def _first_100(queues):
    return dict(list(queues.items())[:100])


async def _queue_by_queue(real, shares, worker):
    jobs = []
    for share in shares:
        wanted = len(jobs) + share.limit
        for queue, most in share.queues.items():
            if len(jobs) < wanted:
                jobs += await real.claim(queue, worker, min(most, wanted - len(jobs)))
    return Claimed(jobs, [])


async def _counts_exhausted_jobs(real, shares, worker):
    queues = [queue for share in shares for queue in share.queues]
    before = sum([(await real.stats(queue)).dead for queue in queues])
    jobs, empty, *_ = await real.claim_many(shares, worker)
    died = sum([(await real.stats(queue)).dead for queue in queues]) - before
    return Claimed(jobs[: max(sum(share.limit for share in shares) - died, 0)], empty)


async def _unserved_queues_are_empty(real, shares, worker):
    jobs, empty, *_ = await real.claim_many(shares, worker)
    unserved = {queue for share in shares for queue in share.queues} - {job.queue for job in jobs}
    return Claimed(jobs, unserved | set(empty))


async def _a_slot_for_each_share(real, shares, worker, excluded, slots):
    claims = [await real.claim_ahead([share], worker, excluded, slots=slots) for share in shares]
    return Claimed([job for claim in claims for job in claim.jobs], ())


async def _drops_jobs_beyond_the_bytes(real, *args, max_bytes):
    claimed = await real.claim_ahead(*args)
    return claimed._replace(jobs=claimed.jobs[: 1 + max_bytes // len(claimed.jobs[0].payload)])


async def _bytes_per_queue(real, shares, worker, max_bytes=None):
    if max_bytes is None:
        return await real.claim_many(shares, worker)
    alone = [Share({queue: most}, most) for share in shares for queue, most in share.queues.items()]
    return await real.claim_many(alone, worker, max_bytes=max_bytes)


async def _read_then_claim(real, shares, worker):
    queue = next(iter(shares[0].queues))
    seen = [job for job in await real.list_jobs(queue, None, 99, 0) if not job.attempts]
    claimed = await real.claim_many(shares, worker)
    lost = [job for job in seen[:1] if (await real.get_job(queue, job.id)).attempts]
    lost = [evolve(job, attempts=1) for job in lost if job.id not in {j.id for j in claimed.jobs}]
    return Claimed(claimed.jobs + lost, claimed.empty)


async def _remembers_empty_queues(real, shares, worker):
    """Skip a queue that was empty earlier in the same second."""
    skipped = real.notes.setdefault(await real.engine.now(), set())
    rest = [Share({q: n for q, n in s.queues.items() if q not in skipped}, s.limit) for s in shares]
    claimed = await real.claim_many([share for share in rest if share.queues] or shares, worker)
    skipped.update(claimed.empty)
    return claimed


async def _writes_without_a_claim(real, settlements, **wake):
    if records := [record for each in settlements for record in each.records]:
        await real.put_records(records)
    return await real.settle(settlements, **wake)


async def _check_then_settle(real, settlements, **wake):
    jobs = [await real.get_job(each.queue, each.claim.id) for each in settlements]
    live = sum(bool(job and job.claimed_at) for job in jobs)
    await real.settle(settlements, **wake)
    return live


async def _cannot_be_rolled_back(real, settlements, **wake):
    settled = await real.settle(settlements, **wake)
    real._target.rollback = real.commit
    return settled


async def _only_claims_to_be_atomic(real):
    await real.open()
    auto = real.engine.auto
    auto.settles_atomically = True
    auto.settle = functools.partial(Session.settle, auto)


async def _resumes_without_a_claim(real, settlements, **wake):
    if ends := [each.resumes for each in settlements if each.resumes]:
        await real.end_waits(ends)
    return await real.settle(settlements, **wake)


async def _one_commit_each(real, settlements, **wake):
    return sum([await real.settle([each], **wake) for each in settlements])


async def _future_stays_delayed(real, queue, job_id, run_at, **wake):
    return run_at <= await real.engine.now() and await real.promote_to(
        queue, job_id, run_at, **wake
    )


def _wakes_100(method, real, *args, wake=()):
    """Drop the wakes of a transaction's calls after its hundredth topic."""
    seen = real.notes.setdefault(real._target, set())
    seen.update(wake)
    return getattr(real, method)(*args, wake=wake if len(seen) <= 100 else ())


async def _locks_by_reading(real, write):
    return any(row.version == write.version for row in await real.get_records([write.key]))


async def _reserves_by_replacing(real, write):
    await real.put_records([write])
    return True


async def _peeks_under_the_write_lock(real, keys):
    await real.delete_record("", None)
    return await real.peek_records(keys)


async def _commits_after_reserving(real, write):
    reserved = await real.reserve_record(write)
    await real.commit()
    return reserved


async def _size_in_characters(real, keys, length):
    return [
        RecordPreview(row._replace(value=row.value[:length]), len(row.value))
        if len(row.value) > length
        else RecordPreview(row)
        for row in await real.get_records(keys)
    ]


def _as_retry(each):
    return each._replace(action="retry") if each.action == "release" and each.error else each


async def _read_then_swap(real, swaps):
    stored = await real.get_records([write.key for write, _ in swaps])
    versions = {each.key: each.version for each in stored}
    writes = [write for write, version in swaps if versions.get(write.key) == version]
    await asyncio.sleep(0.05)
    await real.put_records(writes)
    return {write.key for write in writes}


async def _creates_when_swapping(real, swaps):
    await real.add_records([write for write, _ in swaps])
    return await real.swap_records(swaps)


_PATCHES = {
    "sizes.waits": arguments("end_waits", lambda ends: (ends[:100],)),
    "sizes.flows": arguments("promote_many", lambda jobs: (jobs[:100],)),
    "sizes.keys": arguments("peek_records", lambda keys: (keys[:100],)),
    "sizes.previews": result("scan_previews", lambda previews: previews[:100]),
    "sizes.finished": arguments("keep_finished", lambda jobs: (jobs[:1000],)),
    "sizes.queues.claim_many": _shares(lambda s: s._replace(queues=_first_100(s.queues))),
    "sizes.queues.extend_many": arguments("extend_many", lambda claims, s: (claims[:100], s)),
    "sizes.queues.next_due": result("next_due", _first_100),
    "sizes.queues.insert_many": arguments("insert_many", lambda jobs: (jobs[:100],)),
    "sizes.queues.settle": _wakes("settle", lambda topics: topics[:100]),
    "sizes.settlement": _settlements(lambda each: each._replace(jobs=each.jobs[:100])),
    "sizes.topics.joined": primitive(
        "insert_jobs", functools.partial(_wakes_100, "insert_jobs"), where="tx"
    ),
    "sizes.topics.transaction": primitive(
        "append", functools.partial(_wakes_100, "append"), where="tx"
    ),
    "sizes.topics.wake": arguments("signal", lambda topics: (topics[:100],), where="tx"),
    "sizes.upkeep": arguments("locate_jobs", lambda refs: (refs[:100],)),
    "spi.claim_ahead": arguments("claim_ahead", lambda shares, worker, _: (shares, worker, ())),
    "spi.claim_ahead.bytes": primitive("claim_ahead", _drops_jobs_beyond_the_bytes),
    "spi.claim_ahead.slots": primitive("claim_ahead", _a_slot_for_each_share),
    "spi.claim_many.bytes": primitive("claim_many", _bytes_per_queue),
    "spi.claim_many.claimable": primitive("claim_many", _counts_exhausted_jobs),
    "spi.claim_many.empty": primitive("claim_many", _unserved_queues_are_empty),
    "spi.claim_many.exclusive": primitive("claim_many", _read_then_claim),
    "spi.claim_many.fields": arguments("claim_many", lambda shares, worker: (shares, worker[:64])),
    "spi.claim_many.history": primitive("claim_many", _remembers_empty_queues),
    "spi.claim_many.limits": _shares(lambda s: Share(dict.fromkeys(s.queues, s.limit), s.limit)),
    "spi.claim_many.order": primitive("claim_many", _queue_by_queue),
    "spi.extend_many": result("extend_many", lambda live: sorted(live, reverse=True)),
    "spi.insert_many": arguments(
        "insert_many", lambda jobs: ([job._replace(spec=jobs[0].spec) for job in jobs],)
    ),
    "spi.keys.add_or_lock": result("add_or_lock_records", lambda _: set()),
    "spi.keys.busy": primitive("peek_records", _peeks_under_the_write_lock),
    "spi.keys.discard_records": arguments(
        "discard_records", lambda pairs: ([(key, v) for key, _ in pairs for _, v in pairs],)
    ),
    "spi.keys.locate_latest": result("locate_latest", lambda j: None if j and j.died_at else j),
    "spi.keys.lock_holds": primitive("reserve_record", _commits_after_reserving, where="tx"),
    "spi.keys.lock_record": primitive("lock_record", lambda real, w: real.reserve_record(w)),
    "spi.keys.lock_waits": primitive("lock_record", _locks_by_reading),
    "spi.keys.peek_records": result("peek_records", lambda found: (found[0][::-1], found[1])),
    "spi.keys.reserve_record": primitive("reserve_record", _reserves_by_replacing),
    "spi.keys.up_to_date": primitive(
        "has_job", lambda real, ref: real.engine.auto.has_job(ref), where="tx"
    ),
    "spi.list_deaths": arguments("list_deaths", lambda q, since, *page: (q, since + 1, *page)),
    "spi.list_unreported": arguments(
        "list_unreported", lambda queues, since, limit: (queues, since + 1, limit)
    ),
    "spi.queues_to_sweep": arguments("queues_to_sweep", lambda queues: (queues[:1],)),
    "spi.count_ready": result("count_ready", lambda counts: dict.fromkeys(counts, 1)),
    "spi.claimed_refs": result("claimed_refs", lambda refs: refs[1:]),
    "spi.claimed_refs_at_scale": result("claimed_refs", lambda refs: refs[:999]),
    "spi.list_claims": result("list_claims", lambda claims: claims[1:]),
    "spi.preview_jobs": result("preview_jobs", lambda jobs: jobs[1:]),
    "spi.ended_refs": result("ended_refs", lambda refs: set(sorted(refs)[1:])),
    "spi.locate_jobs": result("locate_jobs", lambda jobs: [evolve(j, headers={}) for j in jobs]),
    "spi.promote_many": arguments(
        "promote_many", lambda jobs: ([(jobs[0][0], job_id) for _, job_id in jobs],)
    ),
    "spi.promote_to": primitive("promote_to", _future_stays_delayed),
    "spi.records.previews": primitive("get_previews", _size_in_characters),
    "spi.scan_prefixes": result("scan_prefixes", lambda pages: [page for page in pages if page]),
    "spi.finished.expiry": arguments("prune_finished", lambda limit: (limit + 1,)),
    "spi.finished.settle": _settlements(lambda each: each._replace(finished=None)),
    "spi.finished.stored": primitive("forget_finished", lambda _real, refs: len(refs) - 1),
    "spi.waits.busy": result("reserve_jobs", lambda busy: {*busy, 1}),
    "spi.waits.delayed": arguments("locate_delayed", lambda queues, after: (queues, after - 1)),
    "spi.waits.end": arguments(
        "end_waits", lambda ends: ([each._replace(run_at=None) for each in ends],)
    ),
    "spi.waits.locate": result(
        "locate_waits", lambda found: [each for each in found if each[0].died_at is None]
    ),
    "spi.waits.resumes": primitive("settle", _resumes_without_a_claim),
    "spi.waits.stored": _settlements(lambda each: each._replace(wait=None)),
    "spi.settle.actions": _settlements(
        lambda each: each._replace(delay=0) if each.action == "release" else each
    ),
    "spi.settle.atomic": engine("open", _only_claims_to_be_atomic),
    "spi.settle.cancelled": primitive("settle", _one_commit_each, where="auto"),
    "spi.settle.fence": primitive("settle", _writes_without_a_claim),
    "spi.settle.race": primitive("settle", _check_then_settle),
    "spi.settle.refund": _settlements(
        lambda each: each._replace(action="release", delay=0) if each.action == "refund" else each
    ),
    "spi.settle.release_error": _settlements(_as_retry),
    "spi.settle.rollback": primitive("settle", _cannot_be_rolled_back, where="tx"),
    "spi.settle.wakes": _wakes("settle", lambda topics: [t for t in topics if t.kind == "queue"]),
    "spi.settle.writes": _settlements(
        lambda each: each._replace(deletions=[(key, "old") for key, _ in each.deletions])
    ),
    "spi.shortcuts.in_line": result("try_insert_in_line", lambda _: True),
    "spi.replace_jobs": result("replace_jobs", lambda _: set()),
    "spi.shortcuts.once": result("try_insert_once", lambda _: "0" * 32),
    "spi.shortcuts.replace": result("try_replace_unique", lambda _: "0" * 32),
    "spi.shortcuts.unique": result("try_insert_unique", lambda _: "0" * 32),
    "spi.swap_records": primitive("swap_records", _creates_when_swapping),
    "spi.swap_records.race": primitive("swap_records", _read_then_swap),
    "spi.sweep_unclaimed": primitive("sweep_unclaimed", lambda real, *args: real.sweep(*args)),
}

SABOTEURS = {id_: Saboteur(patch) for id_, patch in _PATCHES.items()}
