"""A job that succeeds or is cancelled is kept once, and never while it still exists."""

import json
import math

from alkstore_core.support.stored_names import REF_HEADER

from .databases import read_table


async def check_not_kept_early(world):
    """Check that no job is both kept and stored, at one moment."""
    database = world.client.engine.database

    async def read():
        tables = ("finished_jobs", "jobs", "dead_jobs")
        return [await read_table(database.real, table) for table in tables]

    kept, live, dead = await database.call(read) if world.scenario.get("keeps") else ([], [], [])
    stored = {json.loads(row["headers"] or "{}").get(REF_HEADER) for row in live + dead}
    for ref in sorted(stored.intersection(row["ref"] for row in kept)):
        world.history.violate("kept", f"{world.history.jobs.get(ref, ref)} is kept, but exists")


def check_finished(history):
    """Compare the kept rows with how each job ended."""
    for job in history.jobs.values():
        rows = [row for row in history.kept if row["ref"] == job.id]
        has_ended = job.state not in {"dead", "live"} and (job.runs or job.enqueue.answer)
        has_ended = has_ended and not history.may_be_merged(job)
        is_kept = bool(has_ended and history.scenario.get("keeps") and not job.is_deleted)
        if len(rows) != is_kept and (rows or not _lacks_options(history, job)):
            yield "kept", f"{job} is {job.state}, and was kept {len(rows)} times"
        for row in rows:
            if row["state"] == "cancelled":
                is_explained = history.may_be_cancelled(job)
            else:
                is_explained = bool(history.results_of(job))
                last = (history.late_successes(job) or history.claims[job.id])[-1].row
                is_explained &= (row["attempts"], row["worker"], row["priority"], row["error"]) == (
                    last.attempts,
                    last.worker_id,
                    last.priority,
                    last.last_error,
                )
            if not is_explained or (row["state"], row["task"]) != (job.state, job.task):
                yield "kept", f"{job} is {job.state}, but kept as {row['state']} {row['task']}"


def _lacks_options(history, job):
    """Return whether a job was sent by name, and cancelled before its task's options were known."""
    events = history.scenario["events"]
    is_sent = any(e.get("job") == job.key and e.get("via") in {"sql", "send"} for e in events)
    return is_sent and history.may_be_cancelled(job, history.published.get(job.task, math.inf))
