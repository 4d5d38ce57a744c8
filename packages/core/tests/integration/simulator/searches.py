"""Search for jobs and act on the matches, and compare the answers with a list of all jobs."""

import asyncio
import contextlib
import json
import math
from typing import NamedTuple

from alkstore_core import InvalidArgument
from alkstore_core.fleet import Fleet, JobFilter
from alkstore_core.fleet._bulk import Plan

from .check_logs import was_rejected_check
from .facts import Job, Request
from .probe import LEDGER

_ACTIONS = {
    "cancel": ("cancel_matching", {"pending", "running"}),
    "redrive": ("redrive_matching", {"failed"}),
    "rerun": ("rerun_matching", {"succeeded", "failed", "cancelled"}),
    "delete": ("delete_finished", {"succeeded", "cancelled"}),
}


class _Entry(NamedTuple):
    """A job as a search should describe it."""

    ref: str
    task: str
    queue: str | None
    state: str
    arguments: dict
    attempts: int
    error: str | None
    headers: dict

    def matches(self, name, value):
        if name == "text":
            return value.lower() in f"{self.arguments} {self.error}".lower()
        own = getattr(self, name)
        return value.items() <= own.items() if isinstance(value, dict) else value == own


class Searches:
    """Has a method for each kind of such an event. The workers stand still meanwhile."""

    async def search(self, event):
        filters, size = event.get("filters", {}), event.get("limit", 50)
        async with self._standstill() as fleet:
            expected = await self._entries(filters)
            size = max(size, len(expected) // 3)
            found = page = await fleet.search(limit=size, **filters)
            while len(page) == size:
                page = await fleet.search(limit=size, after=page[-1], **filters)
                found = found + page
            self._expect("count", await fleet.count_matching(**filters), len(found))
        found = [each for each in found if each.queue != LEDGER]
        fields = [tuple(getattr(each, name) for name in _Entry._fields[:-1]) for each in found]
        wanted = [each[:-1] for each in expected]
        extra = [each for each in fields if each not in wanted or fields.count(each) > 1]
        self._expect("search", extra, [each for each in wanted if each not in fields])
        if len(self._world.databases) == 1 and not self._history.went_back:
            times = [each.enqueued_at for each in found]
            self._expect("search order", times, sorted(times, reverse=True))
        for each in found:
            if each.state == "pending" and (job := self._history.jobs.get(each.ref)):
                kinds = self._wait_kinds(job, each)
                self._expect("wait reason", {each.waiting_for.kind} - kinds, set())

    def _wait_kinds(self, job, summary):
        """Return the reasons that a search may give for a pending job."""
        history = self._history
        runs = [run for run in job.runs if not was_rejected_check(history, run)]
        options, waits = history.options(job), " ".join(runs[-1].waits if runs else ())
        since = history.now() - 18
        is_served = any(
            w.serves(summary.queue) and w.began < since + 17 and history.is_calm(since, math.inf, w)
            for w in self._world.workers
        )
        kinds = {
            "signal": "wait" in waits,
            "sleep": "sleep" in waits,
            "children": "children" in waits,
            "retry": summary.attempts or waits,
            "delay": history.claims[job.id] or job.root,
            "lock": job.root or job.scheduled_at,
            "paused": "'pause'" in repr(history.scenario["events"]),
            "concurrency": summary.queue == "mail",
            "no_worker": not is_served,
        }
        return {"turn", "workers_busy", *options, *(kind for kind in kinds if kinds[kind])}

    async def bulk(self, event):
        """Act on one task's jobs. The header leaves out children, which their parents manage."""
        world, history, action = self._world, self._history, event.get("action", "cancel")
        filters = event.get("filters", {}) | {"task": event["task"], "headers": {"from": "app"}}
        method, states = _ACTIONS[action]
        async with self._standstill() as fleet:
            entries = [each for each in await self._entries(filters) if each.state in states]
            before, dead = await world.stored_jobs(), await world.stored_jobs("dead_jobs")
            entries = [each for each in entries if action != "redrive" or each.ref in dead]
            count = await fleet.count_matching(action=action, **filters)
            self._expect(f"count to {action}", count, len(entries))
            if action == "rerun" and len(entries) > 6:
                return
            done = await self.request(
                f"{action} {filters}", lambda: getattr(fleet, method)(**filters)
            )
            jobs = [history.jobs[each.ref] for each in entries]
            expected = len(jobs)
            if action == "rerun":
                expected = await self._adopt_copies(jobs, before, done)
            for job, entry in zip(jobs, entries, strict=True):
                if action == "cancel":
                    job.cancels.append(done._replace(answer=True))
                elif action == "redrive":
                    job.redrives.append(done._replace(answer=entry.error))
                job.is_deleted |= action == "delete"
            answer = done.answer.done, done.answer.skipped
            self._expect(f"bulk {action}", answer, (expected, count - expected))
            left = {each.ref for each in await self._entries({}) if each.state in states}
            stay = {each.ref for each in entries if action == "rerun" or each.state == "running"}
            self._expect(f"left by {action}", left & {each.ref for each in entries}, stay)

    async def cancel_pending(self, event):
        """List a backlog, and cancel it once one of its jobs runs. That job must not notice."""
        filters = {"task": event["task"], "headers": {"from": "app"}}

        async def refs(state):
            return {each.ref for each in await self._entries(filters | {"state": state})}

        async with self._standstill() as fleet:
            plan = await Plan.read(fleet, "cancel", JobFilter(state="pending", **filters))
            listed = await refs("pending")
        for wait in [0.2] * 15 + [0]:
            async with self._standstill():
                if not (wait and listed) or listed & await refs("running"):
                    waiting = listed & await refs("pending")
                    done = await self.request(f"cancel pending {filters}", plan.apply)
                    for ref in waiting:
                        self._history.jobs[ref].cancels.append(done._replace(answer=True))
                    self._expect("cancel pending", done.answer.done, len(waiting))
                    self._expect("left by cancel", waiting & await refs("pending"), set())
                    return
            await asyncio.sleep(wait)

    async def run_all_now(self, event):
        """End the delays and backoffs of a task's jobs, and no other wait."""
        filters = {"task": event["task"], "headers": {"from": "app"}, "state": "pending"}
        async with self._standstill() as fleet:
            found = await fleet.search(limit=10_000, **filters)
            expected = {each.ref for each in found if each.waiting_for.can_run_now}
            for ref in expected:
                self._history.jobs[ref].hurried.append(self._history.now())
            before = await self._world.stored_jobs()
            done = await self.request(
                f"run {filters} now", lambda: fleet.run_now_matching(**filters)
            )
            after = await self._world.stored_jobs()
        moved = {
            each.ref for each in found if after[each.ref]["run_at"] < before[each.ref]["run_at"]
        }
        self._expect("bulk run now", (moved, done.answer.done), (expected, len(expected)))

    async def rerun(self, event):
        if not ((job := self._job(event)) and job.enqueue):
            return
        async with self._standstill() as fleet:
            entries, before = await self._entries({"ref": job.id}), await self._world.stored_jobs()
            done = None
            with contextlib.suppress(InvalidArgument):
                began, ref = self._history.now(), await fleet.rerun(job.id)
                self._history.note(f"client: rerun {job} -> {ref}")
                done = Request(began, self._history.now(), ref)
                copies = await self._adopt_copies([job], before, done)
                self._expect("rerun", done.answer in before, not copies)
            self._expect("rerun", bool(done), any(e.state in _ACTIONS["rerun"][1] for e in entries))

    async def _adopt_copies(self, jobs, before, done):
        """Record the jobs that a rerun has enqueued, and return their number."""
        world, history, jobs = self._world, self._history, list(jobs)
        new = {ref: row for ref, row in (await world.stored_jobs()).items() if ref not in before}
        for ref, row in new.items():
            key = json.loads(row["payload"])["key"]
            jobs.remove(old := next(job for job in jobs if job.key.partition("+")[0] == key))
            options = {k: v for k, v in old.options.items() if k not in {"delay", "expires"}}
            enqueue = Request(done.began, done.ended, answer=True, value=world.loop.wall())
            history.jobs[ref] = Job(ref, f"{key}+{len(history.jobs)}", old.task, options, enqueue)
        self._expect("rerun", [str(job) for job in jobs if "unique_key" not in job.options], [])
        return len(new)

    def _expect(self, promise, found, expected):
        if found != expected:
            self._history.violate(promise, f"got {found} instead of {expected}")

    @contextlib.asynccontextmanager
    async def _standstill(self):
        """Halt the workers for no virtual time, between transactions and within one second."""
        world = self._world
        await asyncio.sleep(0.013)
        while world.loop.wall() % 1 > 0.9 or any(p.engine.transactions for p in world.processes):  # noqa: ASYNC110 - nothing signals either.
            await asyncio.sleep(0.013)
        workers = [each for each in self._history.workers if not each.is_halted]
        for worker in workers:
            worker.is_halted = True
        yield Fleet(world.client.store)
        for worker in workers:
            if not worker.is_killed:
                worker.is_halted = False
                world.loop.release(worker)

    async def _entries(self, filters):
        """Return the matching jobs, from the tables' rows."""
        world, entries, now = self._world, [], self._world.loop.now()
        for ref, row in (await world.stored_jobs() | await world.stored_jobs("dead_jobs")).items():
            state, error = "pending", row["last_error"]
            if "died_at" in row:
                state = "failed"
            elif row["state"] == "processing" and row["claim_expires_at"] >= now:
                state = "running"
            elif (row["expires_at"] or math.inf) <= now:
                state, error = "failed", "expired"
            task, _, queue = row["queue"].partition("@")
            if task in self._history.published:
                queue = self._history.named_queue(row["queue"])
            rest = json.loads(row["payload"]), row["attempts"], error, row["headers"]
            entries.append(_Entry(ref, task, queue or None, state, *rest))
        for row in await world.stored_rows("finished_jobs"):
            texts = (name for name in ("arguments", "headers") if isinstance(row[name], str))
            fields = row | {name: json.loads(row[name]) for name in texts}
            entries.append(_Entry(*(fields[name] for name in _Entry._fields)))
        return [each for each in entries if all(each.matches(*pair) for pair in filters.items())]
