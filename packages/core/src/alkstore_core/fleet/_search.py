"""Walk through live, dead and finished jobs, newest first, in short steps.

Live and dead jobs are read in the order of their ids, and finished jobs by enqueue time and id. A
job keeps both when it finishes. Each stretch of the order is read first among the live and dead
jobs and then among the finished ones, so a job that finishes meanwhile is not missed.
"""

from __future__ import annotations

import contextlib
import json
import math
import re
import time
import zlib
from typing import TYPE_CHECKING, Final, NamedTuple
from urllib.parse import unquote

from attrs import evolve

from alkstore_core._state.celery_messages import Activity, find_message, read_parameters
from alkstore_core._state.frameworks import envelope, framework_of
from alkstore_core._state.statistics.failures import attempt_key
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import OptionalRecords, ref_of
from alkstore_core.errors import AlkstoreError, InvalidArgument
from alkstore_core.fleet._access import stored_ref
from alkstore_core.fleet._filter import STATES, JobFilter, ShortName
from alkstore_core.fleet._matching import WAIT_STATES, Matcher, waiting_among, words_of
from alkstore_core.fleet._picks import Pick, load_picks
from alkstore_core.fleet._short_names import candidates, full_names, is_in_use, only
from alkstore_core.fleet._summaries import JobSummary, names_its_task, summarize, summarize_finished
from alkstore_core.spi._search import DelayedOnly, Needles, Position, Scan
from alkstore_core.support.names import backing_queue, outbox_behind
from alkstore_core.support.quoting import quoted
from alkstore_core.support.stored_names import OPTIONS_PREFIX, TASK_ID_HEADER
from alkstore_core.values import Job

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core.spi import FinishedJob

TIMEOUT_S: Final = 2.0
FIRST_SPAN: Final = 2000
MAX_SPAN: Final = 128_000
MIN_LIMIT: Final = 32
MAX_LIMIT: Final = 1000
STEP_S: Final = 0.05
"""A step examines more rows than the one before if that took less than this, or else fewer."""
BY_ID_SPAN: Final = 100_000

_CELERY: Final = "delivery_info"
_DJANGO: Final = '{"call":{"task":'
_FAR: Final = 2**63 - 1
_END: Final = Position(-_FAR, 0)


class SearchTimeout(AlkstoreError):  # noqa: N818 - like the other errors.
    """A search has stopped because it took too long. The message says how to narrow it."""

    found: Sequence[JobSummary] = ()
    """The jobs that `Fleet.search` had found."""
    cursor: str = ""
    """Where the search stopped. Pass it as `after` to go on."""


class Cursor(NamedTuple):
    """How far a search has come: the lowest live or dead id, and the lowest finished position."""

    id: int = _FAR
    position: Position = Position(_FAR, 0)
    rank: int = 0
    """The finished jobs at `position` that have a lower rank are still to come.

    Several jobs can have one position, because a copy of a store uses their ids again.
    """

    def __str__(self) -> str:
        rank = f"_{self.rank}" if self.rank else ""
        return f"{self.id}_{self.position.time}_{self.position.id}{rank}"

    @property
    def place(self) -> tuple[Position, int]:
        """The key by which results are sorted, highest first."""
        return self.position, self.rank

    @classmethod
    def parse(cls, after: JobSummary | str | None) -> Cursor:
        """Read the `after` argument of a search."""
        if after is None:
            return cls()
        text = after.cursor if isinstance(after, JobSummary) else str(after)
        if re.fullmatch(r"[0-9]{1,19}_-?[0-9]{1,19}_-?[0-9]{1,19}(_[0-9]{1,10})?", text):
            id_, enqueued_at, job_id, *rank = numbers = [int(part) for part in text.split("_")]
            if max(map(abs, numbers)) <= _FAR:
                return cls(id_, Position(enqueued_at, job_id), *rank)
        raise InvalidArgument(f"after must be a result or its cursor, not {quoted(after)}")


class Found(NamedTuple):
    """A matching job, its place in the order, and the row that it was read from."""

    cursor: Cursor
    summary: JobSummary
    row: Job | FinishedJob

    @property
    def size(self) -> int:
        """About how many bytes it takes to load the job."""
        row = self.row
        return len(row.payload if isinstance(row, Job) else row.arguments + (row.details or ""))


class Search:
    """One pass over the jobs that match a filter. It holds no snapshot between its steps.

    With `picks`, it examines only those jobs, and has no cursor or timeout. `brief` then leaves
    their large payloads empty. `needles` are further `Scan.needles`, for a caller that goes on to
    filter the matches.
    """

    def __init__(
        self,
        records: Records,
        wanted: JobFilter,
        timeout: float | None,
        picks: Sequence[Pick] | None = None,
        *,
        with_kept: bool = True,
        brief: bool = False,
        needles: Sequence[str] = (),
    ) -> None:
        self._brief, self._needles = brief, needles
        if timeout is not None and not (type(timeout) in {int, float} and timeout >= 0):
            raise InvalidArgument(f"timeout must be seconds or None, not {quoted(timeout)}")
        self._records, self._wanted, self._timeout = records, wanted, timeout
        self._picks, self._with_kept = picks, with_kept
        self._stepped_at = time.monotonic()
        self._began_at: float | None = None
        """When the first step ended. In a new process, that step connects and compiles its SQL."""
        self._rows = 0
        """How many jobs the current step has loaded."""

    async def run(self, at: Cursor, batch: int = MAX_LIMIT) -> AsyncGenerator[Found]:
        """Yield the matches after a cursor. `batch` is how many the caller expects to need.

        Raises:
            SearchTimeout: The time is up, and there is more to examine.

        """
        await self._prepare(min(batch, MAX_LIMIT))
        if self._wanted.ref is not None or self._picks is not None:
            async for row in self._named():
                if at.id and (match := await self._matching(row)):
                    yield match
            return
        if at.position >= (start := Position(self._scan.until, 0)):
            at = Cursor(at.id, start)
        while at.id or at.position > _END:
            waiting, end = await self._unfinished(at)
            refs = {job.ref or (job.task_id, job.id) for _, job, _ in waiting}
            while True:
                batch_, floor = await self._finished(at, end.position, refs)
                while waiting and waiting[-1].cursor.position >= floor:
                    batch_.append(waiting.pop())
                batch_.sort(key=lambda each: (each.cursor.place, each.cursor.id))
                while batch_:
                    id_, position, rank = (found := batch_.pop()).cursor
                    at = Cursor(min(at.id, id_), position, rank)
                    yield found._replace(cursor=at)
                at = end if floor <= end.position else Cursor(at.id, floor)
                self._end_step(at)
                if at is end:
                    break

    async def _prepare(self, limit: int) -> None:
        store, wanted = self._records.store, self._wanted
        self._now, options = await store.now(), {}
        if wanted.arguments or wanted.task:
            async for stored in OptionalRecords(store).scan(OPTIONS_PREFIX):
                options[unquote(stored.key.removeprefix(OPTIONS_PREFIX))] = json.loads(stored.value)
        var_keywords = {task: each.get("var_keyword", "kwargs") for task, each in options.items()}
        self._parameters = await read_parameters(store)
        self._matches = matcher = Matcher(wanted, self._now, var_keywords, self._parameters)
        states = [state for state in STATES if wanted.states_among([state])]
        is_delayed = wanted.states_among(["pending"]) <= {*WAIT_STATES.values()}
        self._scan = Scan(
            states=DelayedOnly(states) if is_delayed else states,
            task=wanted.task and str(wanted.task),
            queue=wanted.queue,
            since=math.floor(matcher.since),
            until=math.ceil(matcher.until),
            needles=[*self._needles, *matcher.needles()],
            span=FIRST_SPAN,
            limit=limit,
        )
        names = await TaskNames.read(store)
        self._homes: dict[str, tuple[str | None, str | None]] = {
            **{task: (task, None) for task in names.defaults},
            **await names.pairs(names.stored),
        }
        queues = [*names.stored, *map(backing_queue, await store.outboxes())]
        queues = [q for q in queues if wanted.queue in {None, q, self._home(q)[1]}]
        django = {task for task, each in options.items() if each.get("parameters") == ["call"]}
        self._groups = [group for group in await self._grouped(queues, django) if group[0]]
        if self._parameters and wanted.task not in self._homes.keys() - self._parameters:
            self._scan = self._scan._replace(needles=_values(self._scan.needles))  # For kept jobs.

    async def _grouped(
        self, queues: list[str], django: set[str]
    ) -> list[tuple[list[str], Sequence[str]]]:
        """Choose the queues to read, in groups with the needles of their live and dead jobs.

        Only its payload names the task of a Celery or `django.tasks` job. A queue can mix all
        kinds of jobs, so its sample suggests the best needles, but does not rule out other kinds.
        """
        task, needles = self._wanted.task, self._scan.needles
        own = {q for q in queues if task in {None, q, self._home(q)[0]}}
        if not (task or needles):
            return [(queues, ())]
        samples = await self._records.reader().sample_payloads(queues)
        shared = {q for q, payload in samples.items() if names_its_task(payload)}
        encoded = {q for q in shared if envelope(samples[q])}
        others = set[str]()
        if task in self._parameters or not (own or task in self._homes):
            others = {q for q in queues if q in django or q not in samples or q not in self._homes}
        name = [] if own & shared else words_of(task)
        return [
            (sorted(own - shared), Needles(needles, _CELERY, _DJANGO)),
            (sorted(shared - encoded), Needles(name + _values(needles), _CELERY)),
            (sorted(encoded | (others - own - shared)), name),
        ]

    def _home(self, queue: str) -> tuple[str | None, str | None]:
        return self._homes.get(queue) or (None, outbox_behind(queue))

    async def _named(self) -> AsyncGenerator[Job | FinishedJob]:
        """Yield the picked jobs, or else the one with the filter's ref."""
        if self._picks is not None:
            async for row in load_picks(self._records.store, self._picks, brief=self._brief):
                yield row
            return
        job = await self._records.find_job(ref := stored_ref(self._wanted.ref or ""))
        kept = [] if job else await self._records.reader().get_finished((ref,))
        if not job and all(TASK_ID_HEADER in each.headers for each in kept):
            job = await find_message(self._records, ref)
        if job or kept:
            yield job or kept[0]

    async def _matching(self, row: Job | FinishedJob) -> Found | None:
        if isinstance(row, Job):
            summary = summarize(row, *self._home(row.queue), self._now)
            has_run, waits = bool(await self._retried([row])), bool(await self._waiting([row]))
            standing = row.standing(self._now)
            matches = self._matches(summary, row, standing, has_run=has_run, waits=waits)
        else:
            matches = self._matches(summary := summarize_finished(row), row)
        return Found(Cursor(0, _END), summary, row) if matches else None

    async def _waiting(self, jobs: Sequence[Job]) -> set[int]:
        return await waiting_among(self._records, jobs, self._wanted.state, self._now)

    async def _retried(self, jobs: Sequence[Job]) -> set[int]:
        """Return the ids of the older waiting jobs whose last attempt ended at `since` or later.

        A job's row has only the time of its next attempt. That decides if there is no record of
        the last one, as in a plain queue.
        """
        since = self._scan.since
        jobs = [j for j in jobs if j.attempts and j.created_at < since <= j.run_at]
        ids = {job.id for job in jobs if job.died_at is None}
        attempts = {attempt_key(job): job.id for job in jobs if ref_of(job)}
        async for stored in OptionalRecords(self._records.store).get_many(list(attempts)):
            if (json.loads(stored.value)["to"] or since) < since:
                ids.discard(attempts[stored.key])
        return ids

    async def _unfinished(self, at: Cursor) -> tuple[list[Found], Cursor]:
        """Return the next live and dead matches, newest last, and the end of their stretch."""
        scan = self._scan
        if not (at.id and {"pending", "running", "failed"} & {*scan.states}):
            return [], Cursor(0, _END)
        read = self._records.reader().search_jobs
        steps = [await read(scan._replace(needles=n), q, at.id) for q, n in self._groups]
        floor = max((end for _, end in steps if end), key=lambda end: end.id, default=None)
        activity = await Activity.read(self._records.store) if self._parameters else Activity()
        by_id = {id_: job for id_, job in activity.started.items() if id_ < at.id}
        by_id |= {job.id: activity.actual(job) for some, _ in steps for job in some}
        jobs = [by_id[n] for n in sorted(by_id, reverse=True) if not floor or n >= floor.id]
        self._rows += len(jobs)
        found, position, retried = [], at.position, await self._retried(jobs)
        waiting = await self._waiting(jobs)
        for job in jobs:
            summary = summarize(job, *self._home(job.queue), self._now)
            if summary.task_id and (self._wanted.arguments or self._wanted.text):
                framework_of(job.payload)  # Raises if the arguments cannot be read.
            standing, waits = job.standing(self._now), job.id in waiting
            if self._matches(summary, job, standing, has_run=job.id in retried, waits=waits):
                # Times can disagree with ids, as after a clock change. Positions must never rise.
                position = min(position, Position(job.created_at, job.id))
                found.append(Found(Cursor(job.id, position), summary, job))
        return found[::-1], Cursor(floor.id, min(position, floor)) if floor else Cursor(0, _END)

    async def _finished(
        self, at: Cursor, floor: Position, seen: set[str | tuple[str | None, int]]
    ) -> tuple[list[Found], Position]:
        """Return the next finished matches down to `floor`, and the lowest position examined."""
        before = at.position._replace(id=min(at.position.id + 1, _FAR)) if at.rank else at.position
        if before <= floor or not self._with_kept or {*self._scan.states} <= {"pending", "running"}:
            return [], floor
        jobs, floor = await self._records.reader().search_finished(self._scan, before, floor)
        self._rows += len(jobs)
        return [
            Found(cursor, summary, job)
            for job in jobs
            if job.ref not in seen
            and (cursor := Cursor(at.id, *_place_of(job))).place < at.place
            and self._matches(summary := summarize_finished(job), job)
            # A live message has no ref. Its id alone is not enough, because a copy reuses ids.
            and not (summary.task_id and (summary.task_id, job.job_id) in seen)
        ], floor

    def _end_step(self, at: Cursor) -> None:
        scan, now = self._scan, time.monotonic()
        factor = 2 if now - self._stepped_at < STEP_S else 0.75
        span = min(max(int(scan.span * factor), FIRST_SPAN), MAX_SPAN)
        # If the jobs are large, few fit in a step, and asking for more would only waste time.
        limit = min(max(2 * self._rows, MIN_LIMIT), MAX_LIMIT)
        self._scan, self._stepped_at, self._rows = scan._replace(span=span, limit=limit), now, 0
        if self._began_at is None:
            self._began_at = now
        is_late = self._timeout is not None and now - self._began_at >= self._timeout
        if is_late and (at.id or at.position > _END):
            error = SearchTimeout(
                f"the search stopped after {self._timeout:g} s; narrow it with a task, a state, or "
                "a shorter period between since and until"
            )
            error.cursor = str(at)
            raise error


def _place_of(job: FinishedJob) -> tuple[Position, int]:
    """Return a finished job's position and rank. Live and dead jobs have the rank 0."""
    return Position(job.enqueued_at, job.job_id), 1 + zlib.crc32(job.ref.encode())


def _values(needles: Sequence[str]) -> list[str]:
    """Return needles for positional arguments, which are stored apart from their names."""
    return [each.rpartition(":")[2].rstrip(",") for each in needles]


async def resolved(records: Records, wanted: JobFilter, seconds: float = TIMEOUT_S) -> JobFilter:
    """Replace the short task names that a person has typed, in at most half of `seconds`.

    If the time is up before any task is found, the result has a `ShortName`.

    Raises:
        InvalidArgument: A name is short for several tasks.

    """
    store, name = records.store, wanted.task
    if not (name or "@" in (wanted.queue or "")):
        return wanted
    names = await TaskNames.read(store)
    tasks = {*names.defaults, *await records.reader().finished_tasks()}
    tasks.update(await read_parameters(store))
    if name and "@" in name and name not in tasks and not wanted.queue:
        wanted, name = evolve(wanted, task=None, queue=name), None
    if (queue := wanted.queue) and "@" in queue:
        wanted = evolve(wanted, queue=only(queue, await full_names(store, queue, tasks)))
    if name is None or name in tasks:
        return wanted
    # Only its jobs may name a task of Celery or Django.
    jobs = Search(records, JobFilter(task=ShortName(name)), seconds / 2).run(Cursor(), 1)
    try:
        async with contextlib.aclosing(jobs):
            async for found in jobs:
                if not found.summary.task or found.summary.task == name:
                    return wanted
                tasks.add(found.summary.task)
    except SearchTimeout:
        name = ShortName(name)
    if name in names.named_queues or not await is_in_use(store, str(name)):
        return evolve(wanted, task=only(name, await candidates(names, str(name), tasks)))
    return wanted


async def find_kept(records: Records, job_id: int, task: str | None) -> str | None:
    """Return the ref of the kept job with this id. Ids have no index, so look among the newest."""
    scan = Scan(STATES, task, None, 0, _FAR, (), BY_ID_SPAN, MAX_LIMIT, job_id)
    jobs, _ = await records.reader().search_finished(scan, Cursor().position, _END)
    return next((job.ref for job in jobs if job.job_id == job_id), None)
