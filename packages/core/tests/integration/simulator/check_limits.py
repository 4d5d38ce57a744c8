"""The promises between jobs: exclusion, limits, order and unique keys.

A run that may have lost its claim is left out, because it can overlap with anything.
"""

import math
from collections import defaultdict
from typing import NamedTuple

from .model import RATES

LIMITS = {"lock", "unique_key", "rate_limit", "global_concurrency", "group_rate_limit"}
"""The options that can delay a job for a time that the checks do not compute."""


class _Stay(NamedTuple):
    """The time from a job's enqueue or redrive until it ends."""

    job: object
    entry: object
    runs: list

    @property
    def sound_runs(self):
        return [run for run in self.runs if not run.is_disturbed]


def check_limits(history):
    """Run this module's checks."""
    stays = [stay for job in history.jobs.values() for stay in _stays(job)]
    yield from _concurrency(history)
    yield from _rates(history)
    yield from _group_order(stays)
    yield from _unique_keys(history, stays)
    yield from _duplicates(history)
    yield from _turns(history, stays)


def _stays(job):
    if job.enqueue and job.enqueue.answer:
        entries = [job.enqueue, *job.redrives]
        ends = [*(each.began for each in job.redrives), math.inf]
        for entry, end in zip(entries, ends, strict=True):
            yield _Stay(job, entry, [run for run in job.runs if entry.began < run.began < end])


def _sound_runs(history):
    for job in history.jobs.values():
        for run in job.runs:
            if not run.may_be_lost and run.began < history.ended:
                yield run, history.options(job)


def _concurrency(history):
    scenario, shares = history.scenario, defaultdict(list)
    for run, options in _sound_runs(history):
        task, worker = run.job.task, run.worker
        is_mail = options.get("queue") == "mail"
        limits = {
            f"concurrency of {worker}": scenario.get("concurrency"),
            f"concurrency of {task} in {worker}": options.get("concurrency"),
            f"limit of mail in {worker}": is_mail and scenario.get("mail_limit"),
        }
        shared_limits = {
            f"global concurrency of {task}": options.get("global_concurrency"),
            f"lock {options.get('lock')}": "lock" in options,
            f"unique key {options.get('unique_key')} of {task}": "unique_key" in options
            and options.get("unique_until") != "started",
            f"group {options.get('group')}": "group" in options and _group_limit(history, options),
        }
        # A hung job gives up its slot, but keeps its place in the limits that workers share.
        slot_ends = min(run.ended, history.hangs_at(run))
        own_limits = {} if run.is_disturbed and not history.is_sound(run.claim) else limits
        for each, ended in ((own_limits, slot_ends), (shared_limits, run.busy_until)):
            for name, limit in each.items():
                if limit:
                    shares[name, limit].append((run, ended))
    for (name, limit), runs in shares.items():
        for run, _ in runs:
            inside = [str(each.job) for each, ended in runs if each.began <= run.began < ended]
            if len(inside) > limit:
                yield "exclusion", f"the {name} is {limit:d}, but {inside} ran at once"


def _group_limit(history, options):
    members = (job for job in history.jobs.values() if job.options.get("group") == options["group"])
    return max(job.options.get("group_concurrency", 1) for job in members)


def _rates(history):
    starts = defaultdict(list)
    for run, options in _sound_runs(history):
        if "rate_limit" in options:
            starts[run.job.task, options["rate_limit"]].append(run)
        if "group_rate_limit" in options and "group" in options:
            starts[options["group"], options["group_rate_limit"]].append(run)
    for (name, rate), runs in starts.items():
        count, period = RATES[rate]
        runs.sort(key=lambda run: run.began)
        for index, last in enumerate(runs[count:]):
            some = runs[index : index + count + 1]
            seconds = last.began - some[0].began
            is_calm = all(history.is_calm(r.claim.began, last.began, r.worker) for r in some)
            if seconds < period - 0.005 and is_calm:
                yield "rate limit", f"{name} had {count + 1} starts in {seconds:.2f} s"


def _group_order(stays):
    """A job starts only when fewer jobs than the limit are ahead of it in its group."""
    members = [stay for stay in stays if "group" in stay.job.options]
    for stay in members:
        group = [each for each in members if each.job.options["group"] == stay.job.options["group"]]
        limit = max(each.job.options.get("group_concurrency", 1) for each in group)
        for run in stay.sound_runs[:1]:
            ahead = [
                str(each.job)
                for each in group
                if each.entry.ended < stay.entry.began
                and any(later.began > run.began for later in each.sound_runs)
            ]
            if len(ahead) >= limit:
                yield "group order", f"{stay.job} started before {ahead} had ended"


def _key(job):
    return job.task, job.options["unique_key"]


def _unique_keys(history, stays):
    """A key has one pending or running job, and is free once that has ended."""
    holders = [stay for stay in stays if "unique_key" in stay.job.options]
    for stay in [each for each in holders if each.entry is each.job.enqueue]:
        for holder in holders:
            if _key(holder.job) != _key(stay.job) or holder.entry is not holder.job.enqueue:
                continue
            runs = holder.sound_runs
            if holder.job.options.get("unique_until") == "started":
                runs = [run for run in runs if run is holder.runs[0] and run.attempt == 1]
                runs = [run for run in runs if not history.was_touched(run.job, 0, run.began)]
                claims = (c for c in history.claims[holder.job.id] if c.began < stay.entry.ended)
                if any(_has_left_its_slot(history, each) for each in claims):
                    continue  # prefetching.md: its key may already be free.
            is_live = any(run.began > stay.entry.ended + 1 for run in runs)
            if holder.entry.ended < stay.entry.began and is_live:
                yield "unique key", f"{stay.job} was enqueued while {holder.job} held the key"


def _duplicates(history):
    """A call is dropped only for a job that has neither ended nor been cancelled."""
    for request, ref in history.duplicates:
        job = history.jobs.get(ref)
        if job is None or job.task != request.answer or not job.enqueue.answer:
            yield "unique key", f"an enqueue of {request.answer} was a duplicate of {job}"
        elif any(
            run.ending == "returned" and not run.is_disturbed and run.busy_until + 1 < request.began
            for run in job.runs
            if history.is_sound(run.claim)
        ):
            yield "unique key", f"{job} held its key after it had succeeded"
        elif not job.redrives and any(c.answer and c.ended < request.began for c in job.cancels):
            yield "unique key", f"{job} held its key after it had been cancelled"


def _has_left_its_slot(history, claim):
    """Return whether a prefetched job went back to its queue although it may have had a slot."""
    if not claim.is_ahead or claim.run or claim.action != "release" or claim.settlement.wait:
        return False
    runs = (each.run for each in history.all_claims if each.worker is claim.worker and each.run)
    taken = sum(run.began < claim.began and claim.settled < run.ended for run in runs)
    return taken < history.scenario.get("concurrency", 10)


def _free_since(history, stay, stays):
    """Return when nothing but a free slot was needed to start a job, or `None` if unknown."""
    options = history.options(stay.job)
    if (
        stay.job.cancels
        or LIMITS & options.keys()
        or "delay" in options
        or options.get("group_concurrency", 1) > 1
    ):
        return None
    since = stay.entry.ended
    for other in stays if "group" in options else ():
        is_member = other is not stay and other.job.options.get("group") == options["group"]
        if is_member and other.entry.began < stay.runs[0].began:
            if other.runs and other.runs[0].began > stay.runs[0].began:
                continue
            if (
                not other.runs
                or history.may_be_cancelled(other.job)
                or "expires" in other.job.options
            ):
                return None
            since = max(since, other.runs[-1].busy_until)
    return since


def _turns(history, stays):
    """A job that is free to run starts before the newer jobs of its queue."""
    for stay in stays:
        if not stay.runs or (since := _free_since(history, stay, stays)) is None:
            continue
        job, began = stay.job, stay.runs[0].began
        if (
            not history.is_calm(since - 6, began)
            or history.claims[job.id][0].run is None
            or history.was_touched(job)
        ):
            continue
        for other in stays:
            is_alike = other.job.task == job.task and all(
                other.job.options.get(name) == job.options.get(name)
                for name in ("queue", "priority")
            )
            is_newer = is_alike and other.entry.began > stay.entry.ended + 2
            if is_newer and other.runs and since + 1.2 < other.runs[0].began < began - 0.5:
                yield "age", f"{job} was free to run, but the newer {other.job} started first"
