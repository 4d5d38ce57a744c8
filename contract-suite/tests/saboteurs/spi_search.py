"""Engines that break one promise of the search methods."""

import asyncio

from sabotage import Saboteur, arguments, primitive, result


def _filtered(fits):
    """Return a patch that drops the results of `search_jobs` unless `fits(scan, job)`."""

    async def search(real, scan, queues, before_id):
        jobs, end = await real.search_jobs(scan, queues, before_id)
        return [job for job in jobs if fits(scan, job)], end

    return primitive("search_jobs", search)


def _has_needles_in_payload(scan, job):
    text = job.payload.decode().lower().translate(str.maketrans("}.", ",,", ' "'))
    return all(needle in text for needle in scan.needles)


async def _skips_a_job_after_each_step(real, scan, queues, before_id):
    jobs, end = await real.search_jobs(scan, queues, before_id)
    return jobs, end and end._replace(id=end.id - 1)


async def _reads_dead_jobs_first(real, scan, queues, before_id):
    (queue,) = queues
    jobs = await real.list_dead(queue, 99, 0)
    await asyncio.sleep(0)
    jobs += await real.list_jobs(queue, None, 99, 0)
    return sorted(jobs, key=lambda job: -job.id), None


async def _splits_ties(real, scan, before, floor):
    jobs, end = await real.search_finished(scan, before, floor)
    return jobs[: scan.limit], end


async def _since_is_the_enqueue_time(real, scan, before, floor):
    jobs, end = await real.search_finished(scan, before, floor)
    return [job for job in jobs if job.enqueued_at >= scan.since], end


async def _ends_without_a_match(real, *args):
    jobs, end = await real.search_retries(*args)
    return jobs, end if jobs else None


def _cut_at_160_bytes(rows):
    return [(job_id, error.encode()[:160].decode(errors="ignore")) for job_id, error in rows]


_PATCHES = {
    "sizes.search.finished": result("search_finished", lambda step: (step[0][:1000], step[1])),
    "sizes.search.jobs": arguments(
        "search_jobs", lambda scan, queues, before_id: (scan, queues[:1000], before_id)
    ),
    "spi.search.dead": arguments(
        "search_dead", lambda queue, text, *page: (queue, text.replace("%", ""), *page)
    ),
    "spi.search.dead_errors": result("dead_errors", _cut_at_160_bytes),
    "spi.search.finished.filters": primitive("search_finished", _since_is_the_enqueue_time),
    "spi.search.finished.order": arguments(
        "search_finished",
        lambda scan, before, floor: (scan, before._replace(id=before.id + 1), floor),
    ),
    "spi.search.finished.tasks": result("finished_tasks", lambda names: [*map(str.lower, names)]),
    "spi.search.finished.ties": primitive("search_finished", _splits_ties),
    "spi.search.jobs.dying": primitive("search_jobs", _reads_dead_jobs_first),
    "spi.search.jobs.names": _filtered(
        lambda scan, job: scan.task in {None, job.queue.partition("@")[0]}
    ),
    "spi.search.jobs.needles": _filtered(_has_needles_in_payload),
    "spi.search.jobs.order": primitive("search_jobs", _skips_a_job_after_each_step),
    "spi.search.jobs.period": arguments(
        "search_jobs", lambda scan, *rest: (scan._replace(since=scan.since + 1), *rest)
    ),
    "spi.search.jobs.states": _filtered(
        lambda scan, job: "failed" not in scan.states or job.died_at is not None
    ),
    "spi.search.retries.pages": primitive("search_retries", _ends_without_a_match),
    "spi.search.retries.text": arguments(
        "search_retries", lambda queue, text, *page: (queue, text.replace("%", ""), *page)
    ),
    "spi.search.samples": result(
        "sample_payloads", lambda found: {queue: each[:65_536] for queue, each in found.items()}
    ),
}

SABOTEURS = {id_: Saboteur(patch) for id_, patch in _PATCHES.items()}
