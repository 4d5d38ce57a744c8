"""Claim jobs for a worker, within its capacity, and run crash-prone jobs one at a time."""

from __future__ import annotations

import asyncio
import logging
from typing import TYPE_CHECKING

from alkstore_core._store.jobs import JobHandle
from alkstore_core._store.process.timers import Backoff
from alkstore_core._store.runtime.claim import claim_many, guarded
from alkstore_core._worker.jobs.fairness import divide
from alkstore_core._worker.jobs.large import TOO_LARGE, with_payload
from alkstore_core._worker.jobs.prefetch import Plan
from alkstore_core._worker.state import Route, Run
from alkstore_core.errors import DatabaseError
from alkstore_core.spi import Claimed, Share
from alkstore_core.spi._settlements import NextJobs
from alkstore_core.support.logs import LOOP_LOGGER, job_event, source
from alkstore_core.support.outages import OutageLog

if TYPE_CHECKING:
    from collections.abc import Collection

    from alkstore_core._store.process.timers import Alarm
    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core._worker.jobs.completer import Completer
    from alkstore_core._worker.jobs.isolation import Isolation
    from alkstore_core._worker.jobs.large import Failed
    from alkstore_core._worker.jobs.prefetch import Prefetch
    from alkstore_core._worker.jobs.prefetched import PrefetchedJobs
    from alkstore_core._worker.jobs.settlements import Batch
    from alkstore_core._worker.jobs.slots import Slots
    from alkstore_core._worker.state import Executor, QueueGroup
    from alkstore_core.support.logs import Events

_log = logging.getLogger(LOOP_LOGGER)


class Intake:
    """Decides when a worker claims, how much and from which queues."""

    def __init__(
        self,
        runtime: Runtime,
        worker_id: str,
        events: Events,
        slots: Slots,
        completer: Completer,
        isolation: Isolation,
        prefetch: Prefetch,
        prefetched: PrefetchedJobs,
        alarm: Alarm,
    ) -> None:
        self._runtime = runtime
        self.outages = runtime.outages
        self._worker_id = worker_id
        self._event = events
        self._slots = slots
        self._completer = completer
        self._isolation = isolation
        self.prefetch = prefetch
        self.prefetched = prefetched
        self._alarm = alarm
        self._backoff = Backoff()
        text = "%s: cannot claim jobs, retrying: %s"
        self._outage = OutageLog(
            runtime.outages, _log, events("claim.refused"), text, completer.label
        )
        self._resting = False
        self._paused: frozenset[str] = frozenset()
        self._ready: dict[QueueGroup, None] = {}
        """The groups of queues that may have jobs, from least to most recently claimed from.

        A `QueueGroup` holds the stored queues (`TASK@QUEUE`) that users see as one queue.
        """
        self._woken: set[Route] = set()
        """The queues that were notified of new jobs after the last claim query was sent."""
        self._left_room = self._took_next_jobs = False
        self._emptied: dict[Route, asyncio.Event] = {}
        self.routes: dict[str, Route] = {}
        self.executors: dict[Executor, None] = {}
        self.groups: dict[QueueGroup, None] = {}
        """The executors and groups of the routes, including those of routes still to be added."""
        self.paused_queues: set[str] = set()
        self.claimed = 0
        """The number of jobs claimed so far."""
        self.unread = {"pauses"}
        """What the worker must still load, such as the paused queues, before its first claim."""
        self.failed: Failed = lambda *_: None
        """Counts an attempt that has failed before it could start."""

    def add(self, route: Route) -> None:
        """Start serving a queue, and poll it for existing jobs unless it is paused."""
        self.routes[route.queue] = route
        self.executors[route.executor] = self.groups[route.group] = None
        self._apply_pause(route)

    def has_read(self, what: str) -> None:
        """Record that `what` has been loaded. The worker claims no job until `unread` is empty."""
        self.unread.discard(what)
        self._alarm.ring()

    def set_paused(self, names: Collection[str]) -> None:
        """Pause claiming from the queues that have any of these names, and resume the others."""
        before, self._paused = self._paused, frozenset(names)
        changed, logged = before ^ self._paused, set[str]()
        for route in self.routes.values() if changed else ():
            if own := changed & route.names:
                self._apply_pause(route)
            for name in own - logged:
                logged.add(name)
                self._log_pause(route, name)
        self.has_read("pauses")

    def poll(self, route: Route) -> None:
        """Note that a queue may have jobs, so that the worker soon claims from it."""
        if route.queue not in self.paused_queues:
            self._woken.add(route)
            self._slots.refills += route.expects_job
            route.expects_job = False
            route.group.ready[route] = self._ready[route.group] = None
            self._alarm.ring()

    async def until_empty(self, route: Route) -> None:
        """Wait until a claim finds this route's queue empty, or until the queue is paused."""
        if route in route.group.ready:
            await self._emptied.setdefault(route, asyncio.Event()).wait()

    def has_backlog(self) -> bool:
        """Return whether a queue that is not paused may have more jobs to claim."""
        return any(group.ready for group in self._ready)

    def wanted_routes(self) -> list[Route]:
        """Return the queues that the worker would claim from if it had free slots."""
        if self.unread or self._resting:
            return []
        isolation, ready = self._isolation, [r for group in self._ready for r in group.ready]
        if not isolation.is_active:
            return ready
        allowed = [route for route in ready if isolation.allows(route) or route.executor.awaited]
        return allowed if (isolated := isolation.next_route()) is None else [*allowed, isolated]

    def prefetches(self, most: int) -> bool:
        """Return whether to use `claim_ahead`, if the process may start `most` more jobs."""
        if most <= 0 or self._isolation.is_active or self._completer.refused:
            self.prefetch.suspend()
        return self.prefetch.is_on

    def wanted_ahead(self, most: int) -> int:
        """Return how many jobs to prefetch now."""
        if not (self._ready and self.prefetches(most)):
            return 0
        return max(min(self.prefetch.wanted(), most - len(self.prefetched)), 0)

    async def claim_ahead(self, count: int, claimed_at: float) -> bool:
        """Prefetch up to `count` jobs, like `claim`. Return whether a query ran."""
        plan = self.prefetch.plan(self._ready, self.executors, count)
        self.prefetched.is_outdated = False
        self._slots.reserved += plan.slots
        try:
            runs = await self._claim(plan, claimed_at)
        finally:
            self._slots.reserved -= plan.slots
        self.prefetched.add(runs, self.prefetch.misses(plan, runs))
        return bool(plan.shares)

    def wants(self, most: int) -> bool:
        """Return whether a claim of up to `most` jobs for free slots is worth making now."""
        if most <= 0 or self._isolation.is_active:
            return bool(self._shares(most))
        return self._free() > 0 and any(
            group.room() > 0 and any(route.room() > 0 for route in group.ready)
            for group in self._ready
        )

    def take_resuming(self, most: int) -> Batch:
        """Return the outcomes whose commit should claim the next jobs of their groups, if any.

        That saves each group a commit. Those jobs skip the claim order, so no other job may be
        waiting for a slot: no queue is woken, or the previous claim has left slots free.
        """
        if (self.has_backlog() and not self._left_room) or self._isolation.is_active:
            return {}

        def qualifies(queue: str) -> bool:
            route = self.routes.get(queue)
            return bool(route and queue not in self.paused_queues and self.prefetch.allows(route))

        batch = self._completer.take_resuming(qualifies, min(self._free(), most))
        if batch:
            self._took_next_jobs, self._left_room = True, False
        return batch

    def owes_claim(self) -> bool:
        """Return whether to claim before any more outcomes are saved, after taking next jobs.

        A woken queue is often empty. If a claim shows that, the groups can keep their shortcut.
        """
        if is_owed := self._took_next_jobs and self.has_backlog():
            self._took_next_jobs = False
        return is_owed

    async def claim(self, most: int, claimed_at: float) -> list[Run]:
        """Claim up to `most` jobs, and return those that may start.

        `claimed_at` is a reading of `Store.mark` from just before this call.

        Jobs suspected of crashing the process must run alone. They are released again, unless the
        worker is ready to run such a job from their queue now.
        """
        return await self._claim(Plan(self._shares(most)), claimed_at)

    async def claim_next_jobs(self, resuming: Batch, claimed_at: float) -> list[Run]:
        """Save the result of `take_resuming`, and return the jobs that its commit has claimed."""
        runtime, isolation, epoch = self._runtime, self._isolation, next(iter(resuming)).epoch
        next_jobs = NextJobs(self._worker_id, self._slots.claim_bytes // len(resuming))

        async def save() -> Claimed:
            await self._completer.save_and_claim(resuming, next_jobs)
            return Claimed(list(next_jobs.jobs), ())

        isolation.not_claiming.clear()
        try:
            jobs = (await guarded(runtime, save)).jobs
        finally:
            isolation.not_claiming.set()
        self.claimed += len(jobs)
        isolation.is_starting = bool(jobs)
        return [Run(JobHandle(runtime, j), self.routes[j.queue], claimed_at, epoch) for j in jobs]

    def end_claim(self) -> None:
        """Note that each job of the last claim is now running, prefetched or rejected."""
        self._isolation.is_starting = False

    async def _claim(self, plan: Plan, claimed_at: float) -> list[Run]:
        isolation = self._isolation
        if not (shares := plan.shares):
            return []
        isolated = isolation.next_route()
        if isolated is not None and isolated.queue not in shares[0].queues:
            isolated = None
        isolation.not_claiming.clear()
        try:
            runs = await self._fetch(plan, claimed_at)
            suspects = isolation.suspects(runs)
            if isolated is not None:
                self._isolate(isolated, suspects[0] if suspects else None)
            elif suspects:
                for run in suspects:
                    isolation.request_isolation(run.route)
                    self.poll(run.route)
                postponed = set(suspects)
                runs = [run for run in runs if run not in postponed]
                # Release the jobs suspected of crashing before any other job starts. If the process
                # crashed while they were still claimed, each would lose an attempt.
                is_alone = not runs and isolation.is_ready_for(suspects[0].route)
                if not is_alone or plan.excluded is not None:
                    await self._completer.release_now(suspects)
                else:
                    runs = await self._isolate_first(suspects)
        finally:
            isolation.not_claiming.set()
        isolation.is_starting = bool(runs)
        await isolation.before_start(runs)
        return await self._with_payloads(runs) if suspects else runs

    async def _with_payloads(self, runs: list[Run]) -> list[Run]:
        """Read the payloads that the claim has left out. Drop the jobs for which that fails."""
        whole = [run for run in runs if run.size]
        for run in [run for run in runs if not run.size]:
            if read := await with_payload(self._runtime, self._completer, run, self.failed):
                whole.append(read)
                if run.route.suspect is run.handle:
                    self._isolation.run_large(read)
        return whole

    async def _isolate_first(self, suspects: list[Run]) -> list[Run]:
        """Keep and return the first crash suspect, to run it alone, and release the others.

        Call this only in an idle process. If idle workers released every suspect, they could pass
        one around forever, each woken by another's release.
        """
        first, *others = suspects
        if others:
            await self._completer.release_now(others)
        # Release the first suspect too if it would no longer run alone. A job whose release has
        # failed is still claimed, and would lose an attempt in a crash. And during a slow release,
        # other shards may have started jobs.
        if self._completer.refused or not self._isolation.is_ready_for(first.route):
            await self._completer.release_now([first])
            return []
        self._isolate(first.route, first)
        return [first]

    def _free(self) -> int:
        if self.unread or self._resting or self.prefetched or self.prefetched.returning:
            return 0
        # Count each outcome that could not be saved as an occupied slot. Otherwise unsaved outcomes
        # would pile up during a database outage.
        return self._slots.free - self._completer.refused

    def _shares(self, most: int) -> list[Share]:
        """Return how many jobs to claim from which queues.

        If a running job is waiting for a task's result, that task's jobs are always eligible: even
        when `most` is 0, or when other jobs must wait so that a job suspected of crashing can
        run alone.
        """
        isolation, free = self._isolation, self._free()
        while (isolated := isolation.next_route()) and (
            isolated.queue in self.paused_queues or isolated.executor.allowed <= 0
        ):
            # This queue is next to run its jobs that are suspected of crashing, but it is paused or
            # at its limit. Skip it, or the other queues would keep waiting for it.
            isolation.run_suspect(isolated, None)
        if free <= 0:
            return []
        if most <= 0:
            return divide(self._ready, free, self._needed)
        if not isolation.is_active:
            return divide(self._ready, min(free, most), Route.room)
        # It is this queue's turn to run its jobs that are suspected of crashing, one at a time.
        # Only a claim that finds no such job ends the turn, so claim even if the queue looked
        # empty.
        if isolated and isolation.is_drained() and min(isolated.room(), isolated.group.room()) > 0:
            return [Share({isolated.queue: 1}, 1)]
        return divide(
            self._ready,
            min(free, most),
            lambda route: route.room() if isolation.allows(route) else self._needed(route),
        )

    def _needed(self, route: Route) -> int:
        if not route.executor.awaited or self._isolation.has_suspects(route):
            return 0
        return min(route.room(), route.executor.needed())

    async def _fetch(self, plan: Plan, claimed_at: float) -> list[Run]:
        shares, excluded, slots = plan
        runtime, routes, prefetch = self._runtime, self.routes, self.prefetch
        loop, free = asyncio.get_running_loop(), self._free()
        began, max_bytes = loop.time(), self._slots.claim_bytes - self.prefetched.bytes
        self._woken.clear()
        self._slots.refills = 0
        try:
            jobs, empty, epoch = await claim_many(
                runtime, shares, self._worker_id, max_bytes, excluded, slots
            )
        except DatabaseError as error:
            self._outage(error)
            self._resting = True
            prefetch.suspend()
            loop.call_later(self._backoff.take(), self._resume)
            return []
        self._backoff.reset()
        self._outage.recovered()
        self.claimed += len(jobs)
        self._left_room = len(jobs) < free
        if epoch is not None:
            runtime.epochs.note(epoch)
        runs = [Run(JobHandle(runtime, job), routes[job.queue], claimed_at, epoch) for job in jobs]
        for share in prefetch.observe(plan, runs, free, loop.time() - began, empty):
            group = routes[next(iter(share.queues))].group
            if group in self._ready:
                self._ready[group] = self._ready.pop(group)
        for queue in empty:
            if routes[queue] not in self._woken:
                self._forget(routes[queue])
        return runs

    def _resume(self) -> None:
        self._resting = False
        self._alarm.ring()

    def _apply_pause(self, route: Route) -> None:
        if route.names.isdisjoint(self._paused):
            self.paused_queues.discard(route.queue)
            self.poll(route)
        else:
            self.paused_queues.add(route.queue)
            self.prefetched.release_all()
            self._forget(route)

    def _forget(self, route: Route) -> None:
        route.group.ready.pop(route, None)
        if self._emptied and (emptied := self._emptied.pop(route, None)):
            emptied.set()
        if not route.group.ready:
            self._ready.pop(route.group, None)

    def _log_pause(self, route: Route, name: str) -> None:
        change = "paused" if name in self._paused else "resumed"
        label = route.executor.label if name == route.queue else f"queue {name!r}"
        _log.info("%s: %s", label, change, extra=self._event(f"queue.{change}") | source(name))

    def _isolate(self, route: Route, suspect: Run | None) -> None:
        self._isolation.run_suspect(route, None if suspect is None else suspect.handle)
        if suspect is not None:
            job = suspect.job
            crashed = "an earlier attempt seems to have ended in a crash"
            _log.warning(
                "%s: job %d runs in isolation (attempt %d of %d) because %s; "
                "if this process dies now, this job is the likely cause",
                *(route.executor.label, job.id, job.attempts, job.max_attempts),
                crashed if suspect.size else TOO_LARGE,
                extra=job_event("job.isolated", job),
            )
