"""The search properties accept every choice that the engine interface leaves to an engine."""

import json

import pytest
from patches import primitive
from sabotage import SabotagedHarness, Saboteur

from alkstore_contract import manifest
from alkstore_contract._runner.execute import run
from alkstore_contract.harness import load_harness
from alkstore_core.spi import Position, SearchSession
from alkstore_core.sql.ops import search
from alkstore_core.sql.session import SqlSession

METHODS = (
    *("search_jobs", "search_finished", "finished_tasks", "sample_payloads"),
    *("dead_errors", "search_dead", "search_retries"),
)


def failures(harness, prefixes=("spi.search.", "sizes.search.")):
    """Run the search properties, and return the errors by id."""
    outcomes = [run(harness, prop) for id_, prop in manifest().items() if id_.startswith(prefixes)]
    assert outcomes
    return {outcome.id: outcome.error for outcome in outcomes if outcome.error}


def test_searching_by_id_ranges_passes(monkeypatch):
    """When a store has many jobs, a job search reads them in ranges of ids. The threshold for this
    is lowered to two jobs, and the memory engine still passes the contract properties for job
    searches.
    """
    monkeypatch.setattr(search, "FEW", 2)
    assert {} == failures(load_harness("mem"), "spi.search.jobs.")


@pytest.mark.slow
def test_the_default_search_methods_pass(monkeypatch):
    """The memory engine's own search methods are replaced with the base class's defaults. It still
    passes the contract properties for searching.
    """
    for name in METHODS:
        monkeypatch.setattr(SqlSession, name, getattr(SearchSession, name))
    assert {} == failures(load_harness("mem"))


@pytest.mark.slow
def test_unfiltered_minimal_pages_pass(monkeypatch):
    """The memory engine's job search is patched to do as little as the engine interface allows:
    it returns very small pages, and leaves filtering to its caller. The engine still passes the
    contract properties for searching.
    """

    async def search_jobs(self, scan, queues, before_id):
        jobs, _ = await SearchSession.search_jobs(self, scan, queues, before_id)
        return jobs[:1], Position(jobs[0].created_at, jobs[0].id) if jobs else None

    async def search_finished(self, scan, before, floor):
        jobs = await self.scan_finished("", 99, 2**30)
        places = {job: Position(job.enqueued_at, job.job_id) for job in jobs}
        end = max((place for place in places.values() if floor <= place < before), default=floor)
        return [job for job in jobs if places[job] == end], end

    async def dead_errors(self, queue, limit, after_id):
        return await SearchSession.dead_errors(self, queue, 1, after_id)

    async def search_retries(self, queue, text, limit, after_id, scan):
        jobs, end = await SearchSession.search_retries(self, queue, text, limit, after_id, scan)
        return jobs, jobs[-1].id if len(jobs) == limit else end

    for method in (search_jobs, search_finished, dead_errors, search_retries):
        monkeypatch.setattr(SqlSession, method.__name__, method)
    assert {} == failures(load_harness("mem"), "spi.search.")


def has_needles(scan, *texts):
    """Return whether each needle is in one of the texts, compared as `Scan.needles` describes."""
    bare = [(text or "").lower().translate(str.maketrans("}.", ",,", ' "')) for text in texts]
    return all(any(needle in text for text in bare) for needle in scan.needles)


def job_fits(scan, job, now):
    """Return whether a live or dead job has the state, times and needles of a scan."""
    states = {"processing": "running", "dead": "failed", "expired": "failed"}
    state = states.get(job.standing(now), "pending")
    # The row of a retry has only the time of its next attempt.
    retried_at = job.run_at if job.attempts and state == "pending" else None
    times = (job.created_at, job.claimed_at, job.died_at, retried_at)
    return (
        state in scan.states
        and (state == "running" or max(filter(None, times)) >= scan.since)
        and job.created_at < scan.until
        and has_needles(scan, job.payload.decode(), json.dumps(job.headers), job.last_error)
    )


def finished_job_fits(scan, job):
    """Return whether a finished job fits each field of a scan."""
    return (
        job.state in scan.states
        and scan.task in {None, job.task}
        and scan.queue in {None, job.queue, f"{job.task}@{job.queue}" if job.queue else job.task}
        and scan.job_id in {None, job.job_id}
        and job.finished_at >= scan.since
        and job.enqueued_at < scan.until
        and has_needles(scan, job.arguments, job.headers, job.error)
    )


@pytest.mark.slow
def test_exact_filtering_passes():
    """An engine's search methods are allowed to return extra jobs, which the caller filters out.
    Here they are patched to return only the jobs that match. The engine still passes the contract
    properties for searching.
    """

    async def search_jobs(real, scan, *args):
        (jobs, end), now = await real.search_jobs(scan, *args), await real.engine.now()
        return [job for job in jobs if job_fits(scan, job, now)], end

    async def search_finished(real, scan, *args):
        jobs, end = await real.search_finished(scan, *args)
        return [job for job in jobs if finished_job_fits(scan, job)], end

    for method, prefix in {search_jobs: "jobs", search_finished: "finished"}.items():
        harness = SabotagedHarness(Saboteur(primitive(method.__name__, method, where="auto")))
        assert {} == failures(harness, f"spi.search.{prefix}.")
