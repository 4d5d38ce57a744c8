"""The checkpoint that runs other jobs and waits for their results."""

from __future__ import annotations

import itertools
import json
from functools import partial
from operator import methodcaller
from typing import TYPE_CHECKING, Any, Final, NoReturn

from alkstore_core._attempts.exceptions import ClaimLost, TaskCancelled, TaskFailed
from alkstore_core._state import keys
from alkstore_core._state.deaths import cancelled_before_death
from alkstore_core._state.flows.counting import ChildCounts, Cursor, counts_record, cursor_key
from alkstore_core._state.flows.releasing import locate
from alkstore_core._store.basis import read_versions
from alkstore_core._store.job_records import layout
from alkstore_core._store.records import PAGE
from alkstore_core._tasks.api.calls import Call
from alkstore_core._tasks.enqueuing.producer import NewJob, write_many
from alkstore_core._tasks.stores import stores
from alkstore_core._workflows.endings import ended_at, error_key
from alkstore_core._workflows.engine import child_restarts
from alkstore_core._workflows.engine.advice import OTHER_ITEMS, other_kind
from alkstore_core._workflows.engine.child_results import decode_results
from alkstore_core.errors import AlkstoreError
from alkstore_core.support.stored_names import CHILD_PREFIX, GROUP_HEADER, OUTCOME_PART

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Sequence

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.running.job_context import Child
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core.spi import RecordWrite, Session, StoredRecord

MAX_CHILDREN: Final = 100_000

_DELETED: Final = "it was deleted"
_ONE_START: Final = (
    "it has at_most_once, so a redrive of its parent does not start it again; first redrive it, or "
    "use `alkstore dead mark-succeeded` if it has had its effect"
)

_Failures = dict[str, tuple[str, str, str | None]]
"""The state, the error and the error's type of each child that has no result, by its index."""


async def gather(
    point: Checkpoint,
    given: Iterable[Child[Any]],
    return_exceptions: bool = False,
) -> list[Any]:
    """Return the children's results, or suspend the job until all of them have ended."""
    calls = point.calls = point.calls or _checked(point, given)
    if point.workflow.peek(point.key("children")).get("kind") == "batch":
        point.mismatch(other_kind("batch"))  # Its children have stored no results.
    point.workflow.check_children(point, calls)
    if not point.has("value"):
        point.resets = ("value",)
        await _collect(point, await _start(point, calls))
    saved = point.outcome("value")
    if "failed" not in saved:
        point.mismatch(other_kind(saved["kind"]))
    point.due, point.wall = saved.get("at", (0, 0))
    names = [name for name, count in saved["tasks"] for _ in range(count)]
    one_start = {call.name for call in calls if call._task.at_most_once}
    functions = {call.name: call._task.function for call in calls}
    results = decode_results(point, saved, names, functions)
    for index, name in enumerate(names):
        if (failure := saved["failed"].get(str(index))) is None:
            continue
        label = f"{point}: job {layout.child(saved['base'], index)!r} of task {name!r}"
        if failure[0] == "cancelled":
            results[index] = TaskCancelled(f"{label} was cancelled")
        else:
            advice = f"; {_ONE_START}" if name in one_start and failure[1] != _DELETED else ""
            results[index] = TaskFailed(f"{label} failed: {failure[1]}{advice}")
            results[index].error_type = failure[2] if failure[2:] else None
        point.resets = ("value",)
        if not return_exceptions:
            point.raise_failure(results[index], "value")
    return results


def has_other_tasks(point: Checkpoint, calls: Sequence[Call[Any]]) -> bool:
    """Return whether an earlier run has started other tasks, or another number of children."""
    started = point.get("children")
    return started is not None and started["tasks"] != _tasks_of(calls)


def _tasks_of(calls: Sequence[Call[Any]]) -> list[list[Any]]:
    """Return the task name and the length of each sequence of consecutive calls of one task."""
    names = itertools.groupby(call.name for call in calls)
    return [[name, len(list(same))] for name, same in names]


def _checked(point: Checkpoint, given: Iterable[Child[Any]]) -> list[Call[Any]]:
    if isinstance(given, Call):
        point.fail("expected a list of calls; use call() for one")
    calls: list[Any] = list(itertools.islice(given, MAX_CHILDREN + 1))
    if len(calls) > MAX_CHILDREN:
        point.fail(f"it has more than {MAX_CHILDREN} children; use job.batch; {OTHER_ITEMS}")
    return [checked_call(point, call) for call in calls]


def checked_call(point: Checkpoint, call: object) -> Call[Any]:
    """Return `call` if it can be a child, and otherwise fail the job."""
    if not isinstance(call, Call):
        point.fail(f"expected a call such as task.bind(...), not {call!r:.100}")
    for option in ("tx", "unique_key", "idempotency_key"):
        if call._options.get(option) is not None:
            point.fail(f"a child cannot use {option}; remove it from the call of {call.name!r}")
    if "shard" in call._options:
        own = call._source.named(point.workflow.context.shard)
        if call._source.named(call._options["shard"]) is not own:
            point.fail(
                f"a child runs in its parent's shard; remove shard from the call of "
                f"{call.name!r}, or enqueue it in a step"
            )
    return call


async def _start(point: Checkpoint, calls: Sequence[Call[Any]]) -> dict[str, Any]:
    """Enqueue the children and suspend the parent job.

    If an earlier run of the parent enqueued the children, or `calls` is empty, do not suspend it.
    Return the saved description of the children instead.
    """
    workflow, started = point.workflow, point.get("children")
    again, now = workflow.saved.get(point.key("again")), workflow.context.job.claimed_at or 0
    if started is not None and again is None:
        return started
    await point.begin()
    tasks = _tasks_of(calls)
    fields = started or {"base": layout.new_base(), "count": len(calls), "tasks": tasks}
    base, count = fields["base"], fields["count"]
    await child_restarts.check_results(point, base)
    # A redriven parent enqueues its missing children again, but only if its function still calls
    # the same tasks in the same order.
    jobs = await _new_jobs(point, calls, base) if tasks == fields["tasks"] else []
    await check_groups(point, {job._group for job in jobs})
    write = point.write("children", base=base, count=count, tasks=fields["tasks"])

    async def enqueue(records: Records) -> StoredRecord | RecordWrite | None:
        refs = (layout.child(base, index) for index in range(count if again else 0))
        await child_restarts.complete_late_cancels(records, refs, now)
        async with records.transaction() as session:
            if again is not None:
                if await session.delete_record(again.key, again.version):
                    by_ref = {job.ref: job for job in jobs}
                    await child_restarts.restart(session, _repeatable(fields, calls), by_ref, now)
            elif not await session.add_records((write,)):
                return (await session.get_records((write.key,)))[0]
            elif not await has_job(session, point.ref):
                return None
            else:
                await write_many(session, jobs)
            await mark_unfinished(session, point, base, Cursor.at_end(count))
        return write

    if (first := await point.on_store(enqueue)) is None:
        stop_without_job(point)
    note_start(point, first)
    saved: dict[str, Any] = json.loads(first.value)
    if saved["count"]:
        point.park(children=(saved["base"], saved["count"]))
    return saved


async def has_job(session: Session, ref: str) -> bool:
    """Return whether a parent still exists, in the transaction that enqueues its children."""
    return await session.has_job(ref) or bool(await session.locate_latest(ref))


def stop_without_job(point: Checkpoint) -> NoReturn:
    """End a run for which `has_job` was false."""
    point.stop(ClaimLost(f"job {point.ref} was finished by another worker, or deleted"))


async def mark_unfinished(session: Session, point: Checkpoint, base: str, cursor: Cursor) -> None:
    """Store the records from which a cancel finds the children, and a status counts them."""
    writes = [layout.fan_out(point.ref, base, cursor.total)]
    if point.kind != "call":
        ttl = point.workflow.task.status_ttl
        writes += cursor.write(point.ref, base), counts_record(point.ref, None, ttl)
    await session.put_records(writes)


async def save_outcome(
    point: Checkpoint,
    write: RecordWrite,
    base: str,
    counts: ChildCounts,
    have_ended: Callable[[Session], Awaitable[bool]],
) -> None:
    """Store the checkpoint's value, and replace the records of `mark_unfinished` with `counts`.

    The children may have ended in commits after this run's claim, which a failover could lose. So
    the write depends on `have_ended`. Later writes depend on the value instead.
    """
    fan_out, ttl = layout.fan_outs(point.ref) + base, point.workflow.task.status_ttl
    final = counts_record(point.ref, counts, ttl, base=base, again=point.key("again"))

    async def save(records: Records) -> StoredRecord | RecordWrite:
        async with records.transaction() as session:
            if not await session.add_records((write,)):  # An overlapping delivery was first.
                return (await session.get_records((write.key,)))[0]
            if await session.get_records((fan_out,)):  # Otherwise a cancel has stored its counts.
                await session.delete_record(cursor_key(point.ref, base), None)
                await session.delete_record(fan_out, base)
                await session.put_records((final,))
        return write

    conditions = point.workflow.basis.conditions if point.workflow.basis else []
    conditions.append(have_ended)
    if point.kind == "call":  # It has no counts, so it needs no transaction.
        await point.add(write)
    else:
        point.workflow.remember((await point.on_store(save),))
    conditions.remove(have_ended)
    if point.kind == "call":
        await point.discard([(fan_out, base)])


def note_start(point: Checkpoint, started: StoredRecord | RecordWrite) -> None:
    """Cache the record of the children's start. After a redrive, note that `again` was deleted."""
    workflow = point.workflow
    if (again := workflow.saved.pop(point.key("again"), None)) is None:
        workflow.remember((started,))
        return
    workflow.cache((started,))
    if workflow.basis is not None:
        workflow.basis.add(again.key, None)


async def _new_jobs(point: Checkpoint, calls: Sequence[Call[Any]], base: str) -> list[NewJob]:
    # ruff: noqa: SLF001 - internal to core.
    clock, parent = stores.clock_of(point.store), point.ref

    def build() -> list[NewJob]:
        return [
            NewJob(c._task, c._payload, c._options, clock, layout.child(base, i), parent=parent)
            for i, c in enumerate(calls)
        ]

    try:
        jobs = build() if point.blocks or not calls else await calls[0]._source.with_hooks(build)
    except (AlkstoreError, ValueError, TypeError) as error:
        point.fail(str(error))
    return jobs


async def check_groups(point: Checkpoint, groups: set[str | None]) -> None:
    """Fail the job if a child would join the group of this job or of one of its ancestors.

    The child would wait for that job to end, while that job waits for the child.
    """
    if not (groups := groups - {None}):
        return
    job, whose, seen = point.workflow.context.job, "parent", {point.ref}
    while layout.group_of(job.headers) not in groups:
        ref = layout.parent_of(job)
        if ref is None or ref in seen:
            return
        seen.add(ref)
        above = await point.on_store(methodcaller("locate_job", ref))
        if above is None or above.died_at is not None:
            return
        job, whose = above, "ancestor"
    point.fail(
        f"a child in its {whose}'s group {(job.headers or {})[GROUP_HEADER]!r} would wait "
        f"for the {whose} forever; give it another group, or none"
    )


def _repeatable(started: dict[str, Any], calls: Sequence[Call[Any]]) -> list[str]:
    """Return the refs of the children whose tasks do not have `at_most_once`."""
    one_start = {call.name for call in calls if call._task.at_most_once}
    names = (name for name, count in started["tasks"] for _ in range(count))
    base = started["base"]
    return [layout.child(base, index) for index, name in enumerate(names) if name not in one_start]


async def _collect(point: Checkpoint, started: dict[str, Any]) -> None:
    """Save the children's outcomes. If a child has not ended, suspend the parent."""
    base, count = started["base"], started["count"]
    refs = [layout.child(base, index) for index in range(count)]
    results: dict[str, StoredRecord] = {}
    ends: list[list[float]] = [[0, 0]]

    async def read(records: Records) -> _Failures | None:
        # Use a time from before the read, or a child that has just started could look expired.
        now = point.workflow.checked_at
        # Read the jobs before their results. A result is written no later than its job is deleted,
        # so this order cannot miss both.
        jobs = await locate(records, refs)
        if not all(layout.has_ended(job, now) for job in jobs.values()):
            return None
        size = 0
        async for stored in records.scan(CHILD_PREFIX + base):
            results[stored.key.removeprefix(CHILD_PREFIX)] = stored
            ends.append(ended_at(stored))
            if (size := size + len(stored.value)) > point.max_bytes:
                break
        missing = {keys.job(ref, OUTCOME_PART): ref for ref in refs if ref not in results}
        states = dict.fromkeys(await cancelled_before_death(records, jobs.values()), "cancelled")
        outcomes = records.get_many(list(missing))
        states |= {missing[each.key]: json.loads(each.value)["state"] async for each in outcomes}
        typed = {error_key(ref): ref for ref in missing.values()}
        types = {
            (typed[each.key], raised["error"]): raised["type"]
            async for each in records.get_many(list(typed))
            if (raised := json.loads(each.value))
        }
        failures = {}
        for ref in missing.values():
            job = jobs.get(ref)
            ends.append([(job.died_at or job.expires_at if job else None) or now, 0])
            error = _DELETED if job is None else job.died_at and job.last_error
            failures[str(layout.index_of(ref))] = (
                states.get(ref, "failed"),
                error or "expired",
                types.get((ref, error)),
            )
        return failures

    if (failures := await point.on_store(read)) is None:
        point.park(children=(base, count))
    text = "[" + ",".join(results[ref].value if ref in results else "null" for ref in refs) + "]"
    fields = {"base": base, "at": max(ends), "tasks": started["tasks"], "failed": failures}
    write = point.write("value", text, **fields, unset=_unset_in(results, refs))
    have_ended = partial(_have_ended, refs, results, point.workflow.checked_at)
    await save_outcome(point, write, base, _counts_of(count, failures), have_ended)
    if not point.outcome("value").get("failed"):
        obsolete = [(stored.key, stored.version) for stored in results.values()]
        await point.on_store(lambda records: records.discard(obsolete, 2000))


def _counts_of(total: int, failures: _Failures) -> ChildCounts:
    cancelled = sum(each[0] == "cancelled" or each[1] == _DELETED for each in failures.values())
    return ChildCounts(total, total - len(failures), len(failures) - cancelled, cancelled)


async def _have_ended(
    refs: list[str], results: dict[str, StoredRecord], now: int, session: Session
) -> bool:
    """Return whether the database still shows the children as ended, and with these results."""
    for start in range(0, len(refs), PAGE):
        jobs = await session.locate_jobs(refs[start : start + PAGE])
        if not all(layout.has_ended(job, now) for job in jobs):
            return False
    found = await read_versions(session, (CHILD_PREFIX + ref for ref in refs))
    return found == {results[ref].key: results[ref].version for ref in refs if ref in results}


def _unset_in(results: dict[str, StoredRecord], refs: list[str]) -> dict[str, Any]:
    """Return the unset fields of each child's result, by its index."""
    described = enumerate(results.get(ref + layout.UNSET_SUFFIX) for ref in refs)
    return {str(index): json.loads(each.value) for index, each in described if each}
