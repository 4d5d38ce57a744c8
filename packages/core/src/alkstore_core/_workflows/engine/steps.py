"""The checkpoints that call a function and save its value."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import inspect
import logging
import weakref
from typing import TYPE_CHECKING, Any, Final, NoReturn

from attrs import evolve

from alkstore_core._attempts.decision import Cause, decide
from alkstore_core._attempts.exceptions import ClaimLost, Parked, TaskFailed, error_type
from alkstore_core._attempts.groups import decisive
from alkstore_core._attempts.outcomes import Outcome, Setback, failure_of
from alkstore_core._state.run_now import run_now_key
from alkstore_core._store.basis import Marker
from alkstore_core._store.job_records.layout import check_size
from alkstore_core._store.joined import JoinedStore
from alkstore_core._store.store import Store
from alkstore_core._tasks.running import once
from alkstore_core._tasks.running.context import running_job
from alkstore_core._tasks.running.factories import transaction_of
from alkstore_core._tasks.stores import stores
from alkstore_core._worker.uncommitted import Changes, watch_sessions
from alkstore_core._workflows.engine import values
from alkstore_core._workflows.engine.added_defaults import decode_complete
from alkstore_core._workflows.engine.advice import other_kind
from alkstore_core._workflows.engine.step_calls import (
    StepCall,
    StepTimeout,
    dropped_coroutines,
    in_thread,
    time_limit,
)
from alkstore_core._workflows.engine.step_errors import keep_error, report_after_commit
from alkstore_core.errors import CodecError, DatabaseError, InvalidArgument
from alkstore_core.support.coroutines import run_blocking
from alkstore_core.support.job_calls import Calls, check_writes
from alkstore_core.support.logs import job_event
from alkstore_core.support.urls import hiding_locals

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._store.records import Records
    from alkstore_core._tasks.running.job_context import StepOptions, TransactionCall
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core.spi import RecordWrite, Session

BLIPS: Final = 3
"""How many times to repeat a transaction that gets a `DatabaseError` while the store is up."""

_LEFT_OPEN: Final = (
    "it returned with a transaction still open, so a wait or a crash would undo its changes and "
    "never repeat them; commit in the step, or use job.transaction with its name"
)
_NO_TIMEOUT: Final = (
    "using(timeout=...) cannot interrupt a _sync method or a blocking transaction; set a timeout "
    "in the client or the database, or on the task"
)

_log = logging.getLogger("alkstore_core.worker.tasks")


async def step(point: Checkpoint, call: functools.partial[Any], options: StepOptions) -> Any:
    """Return the step's saved result. If there is none, call the function and save its result."""
    point.workflow.check_call(point, call)
    if not point.has("value"):
        if point.blocks and options.timeout:
            point.fail(_NO_TIMEOUT)
        run = point.workflow.run
        run.running_steps += 1  # Like `counting_steps`, but faster.
        try:
            await _call_and_save(point, call, options)
        finally:
            run.running_steps -= 1
    return _result(point, call)


async def _call_and_save(
    point: Checkpoint, call: functools.partial[Any], options: StepOptions
) -> None:
    await _begin(point)
    watch_sessions(running_job)
    attempt = StepCall(point, options.timeout, is_only=_attempts_of(point, options) == 1)
    try:
        with Changes(call, *_sessions(point)) as changes, attempt.calls:
            value = await attempt.run(call)
            check_writes()
    except Exception as error:  # noqa: BLE001 - retried, or raised as `TaskFailed`.
        await _failed(point, error, options, attempt.calls)
    except asyncio.CancelledError:  # As when its branch has lost a race.
        attempt.calls.kill_processes()
        raise
    else:
        if attempt.calls.was_told:  # It may have returned early, with part of its value.
            attempt.calls.kill_processes()
            point.stop(Parked(0))
        attempt.calls.disown()
        # An open transaction is fine if the store is joined to the application's connection,
        # because the step's value is then saved in that same transaction.
        is_joined = isinstance(point.store, JoinedStore)
        is_alone = point.is_alone()
        if not is_joined and await changes.are_uncommitted(blocks=point.blocks, alone=is_alone):
            point.fail(_LEFT_OPEN)
        write = _encoded(point, call, value)
        if changes.late:
            write = point.workflow.open_steps.add(write, changes.late)
        if attempt.interruption is not None:
            point.defer(write)
            raise attempt.interruption
        await point.save_value(write)
        _note_success(point)


def _attempts_of(point: Checkpoint, options: StepOptions) -> int:
    return options.max_attempts or point.workflow.context.job.max_attempts


async def _wait_for_calls(point: Checkpoint, calls: Calls) -> None:
    """Keep a failed step's retry, and what follows the step, from overlapping its threads."""
    if point.blocks or not calls.are_running():
        return
    await point.flush()  # The failure must count even if only ending the process stops the thread.
    calls.is_overdue = True
    with point.workflow.run.giving_up(point.store.mark()):
        await calls.ended()


async def transaction(point: Checkpoint, call: TransactionCall) -> Any:
    """Like `step`, but save the result in the same transaction as the function's own writes."""
    factory, function = call.factory, call.function
    if callable(function):
        point.workflow.check_call(point, functools.partial(function, *call.args, **call.kwargs))
    if not point.has("value"):
        if not callable(factory):
            point.fail(f"expected a factory such as engine.begin or atomic, not {factory!r}")
        with point.workflow.run.counting_steps(1):
            await _begin(point)
            await _commit(point, call)
    return _result(point, function)


async def _commit(point: Checkpoint, call: TransactionCall) -> None:
    """Run a transaction until its value or its final failure is saved."""
    errors, calls = 0, Calls()
    while not point.has("value"):
        try:
            # Keep this transaction's session out of the checks of other steps.
            with (
                Changes(functools.partial(int), weakref.WeakSet(), ()),
                calls,
            ):
                await _attempt(point, call)
        except ClaimLost as error:
            point.stop(error)
        except Exception as error:  # noqa: BLE001 - retried, or raised as `TaskFailed`.
            # The transaction may have committed before a hook raised or the reply was lost. If it
            # did not, and the database is at fault, repeat it without using an attempt.
            outages, errors = point.outages, errors + 1
            is_blip = type(error) is DatabaseError and errors <= BLIPS
            if not (await point.read("value") or point.outages > outages or is_blip):
                await _failed(point, error, call.options, calls)
            elif point.has("value") and not _is_of_store(call.factory):  # Stores have no hooks.
                await report_after_commit(point, error)
        else:
            if not await point.read("value"):
                await _rule_out_loss(point)
                point.fail(
                    "its transaction was not committed; pass a factory that commits, such as "
                    "engine.begin, Session.begin or atomic, and call it outside other transactions"
                )
            _note_success(point)


async def _rule_out_loss(point: Checkpoint) -> None:
    """End the attempt if a transaction's value is missing because its commit was lost."""

    async def verify(records: Records) -> None:
        async with records.transaction():
            pass

    if (basis := point.workflow.basis) is not None:
        basis.add_marker(Marker(point.key("value"), point.epoch))
        await point.on_store(verify)


def _note_success(point: Checkpoint) -> None:
    if (point.get("tries") or {}).get("count"):
        point.workflow.run.steps.append(Setback("recovered"))


def _is_of_store(factory: object) -> bool:
    return isinstance(getattr(factory, "__self__", None), Store)


async def _begin(point: Checkpoint) -> None:
    """Wait until a step may call its function. A job can be resumed before a retry is due."""
    workflow, tries = point.workflow, point.get("tries")
    if tries is not None:
        point.token = f"+{point.digest}{workflow.saved[point.key('tries')].version}"
        point.resets = ("tries",)
        point.due = due = tries.get("due", 0)
        is_due = due <= (workflow.context.job.claimed_at or 0) or point.had_turn()
        is_hurried = tries.get("run_now") != _run_now(point)
        if not (is_due or is_hurried) and (left := due - await point.now()) > 0:
            await workflow.let_others_start(blocks=point.blocks)
            point.park(left)
    await point.begin()
    point.started_at = workflow.host.now()


def _sessions(point: Checkpoint) -> tuple[weakref.WeakSet[Any], list[Any]]:
    """Return the sessions that a step's branch has used, and those of the branches above it."""
    context, tasks = point.workflow.context, point.outer_tasks()
    return context.sessions(), [each for task in tasks for each in context.sessions(task)]


def _run_now(point: Checkpoint) -> str | None:
    """Return the version of the latest "run now" request, which cancels earlier retry delays."""
    stored = point.workflow.saved.get(run_now_key(point.ref))
    return None if stored is None else stored.version


async def _attempt(point: Checkpoint, call: TransactionCall) -> None:
    manager = call.factory()
    if hasattr(manager, "__aenter__") and not point.blocks:
        is_shared = point.fork_branch and _is_of_store(call.factory)
        async with (
            point.fork_branch.board.store_transaction if is_shared else contextlib.nullcontext()
        ):
            await point.confirm_call()
            await _transact(point, manager, call)
    elif not hasattr(manager, "__enter__"):
        point.fail(f"its factory returned {manager!r}, which `with` cannot enter")
    elif call.options.timeout:
        point.fail(_NO_TIMEOUT)
    elif point.blocks:
        _transact_sync(point, manager, call)
    else:
        await in_thread(
            point.workflow, lambda: _transact_sync(point, manager, call), point.confirm_call
        )


async def _transact(point: Checkpoint, manager: Any, call: TransactionCall) -> None:
    async with contextlib.AsyncExitStack() as stack:
        with hiding_locals():
            entered = await stack.enter_async_context(manager)
        tx, marker = transaction_of(call.factory, manager, entered), point.write("value")
        try:
            # Insert the step's record, still without a value, before calling the function. Another
            # worker that runs the same job then blocks on that row, and skips the function.
            joined = once.Transaction(point.workflow.context, tx, blocks=False)
            is_new, point.epoch = await joined.add(marker), joined.epoch
            if not is_new:
                return
        except (InvalidArgument, TypeError) as error:
            _unusable(point, error)
        value = _call_on_loop(point, call, tx)
        if inspect.isawaitable(value):
            # The commit is not timed, because cancelling it would leave its outcome unknown.
            async with time_limit(call.options.timeout):
                value = await value
        elif call.options.timeout:
            point.fail(_NO_TIMEOUT)
        write = _encoded(point, call.function, value)
        check_writes()
        await stores.in_tx(joined.handle, functools.partial(_complete, point, marker, write))


def _call_on_loop(point: Checkpoint, call: TransactionCall, tx: object) -> Any:
    """Call an async transaction's function. Fail if a plain function has dropped a coroutine."""
    if inspect.iscoroutinefunction(call.function):
        return call.function(tx, *call.args, **call.kwargs)
    with dropped_coroutines() as dropped:
        value = call.function(tx, *call.args, **call.kwargs)
    if dropped:
        if inspect.iscoroutine(value):
            value.close()
        point.fail(
            f"its transaction is async, but its function is not ({dropped[0]}), so its changes "
            "would be lost; define it with `async def`, and await each statement"
        )
    return value


def _transact_sync(point: Checkpoint, manager: Any, call: TransactionCall) -> None:
    with contextlib.ExitStack() as stack:
        with hiding_locals():
            entered = stack.enter_context(manager)
        tx, marker = transaction_of(call.factory, manager, entered), point.write("value")
        try:
            joined = once.Transaction(point.workflow.context, tx, blocks=True)
            is_new, point.epoch = run_blocking(joined.add(marker)), joined.epoch
            if not is_new:
                return
        except (InvalidArgument, TypeError) as error:
            _unusable(point, error)
        write = _encoded(point, call.function, call.function(tx, *call.args, **call.kwargs))
        check_writes()
        if point.workflow.context.overdue_seen:  # It may have returned early, so roll it back.
            point.stop(Parked(0))
        stores.in_tx_sync(joined.handle, functools.partial(_complete, point, marker, write))


async def _complete(
    point: Checkpoint, marker: RecordWrite, write: RecordWrite, session: Session
) -> None:
    if not await session.swap_record(write, marker.version):
        point.fail("its function rolled the transaction back; raise an exception instead")


def _unusable(point: Checkpoint, error: Exception) -> NoReturn:
    point.fail(str(error).replace("once() needs", "it needs"))


def _encoded(point: Checkpoint, call: Callable[..., Any], value: object) -> RecordWrite:
    if inspect.iscoroutine(value):
        value.close()
        point.fail(
            "an async function needs the async method, and an async transaction; with a blocking "
            "one, such as Django's atomic, pass a plain function"
        )
    try:
        text, fields = values.encode(call, value)
        return point.write("value", check_size(text), **point.find_altered(), **fields)
    except (CodecError, InvalidArgument) as error:
        # Fail the job instead of raising an error that the workflow could catch: the step itself
        # has succeeded, and must not be treated as failed.
        point.fail(f"cannot save its value: {error}")


def _result(point: Checkpoint, call: Callable[..., Any]) -> Any:
    saved = point.outcome("value")
    if "error" in saved:
        failure = TaskFailed(f"{point} failed: {saved['error']}")
        failure.error_type = saved.get("error_type")
        point.raise_failure(failure, "value", "tries")
    if "failed" in saved or "raised" in saved or saved["kind"] == "wait_for":
        point.mismatch(other_kind(saved["kind"]))
    if "value" not in saved:
        point.fail("its function committed the transaction and then failed; remove the commit")
    try:
        decode = functools.partial(values.decode, call, task=point.workflow.task)
        return decode_complete(point, saved, decode, functools.partial(values.encode, call))
    except CodecError as error:
        point.mismatch(f"cannot decode its saved value: {error}")


async def _failed(point: Checkpoint, error: Exception, options: StepOptions, calls: Calls) -> None:
    """Wait for the failed step's next attempt, or save the failure as final."""
    workflow = point.workflow
    context = workflow.context
    calls.kill_processes()
    if context.cancellation or context.overdue:
        # The step may have raised because of the cancellation or timeout, so do not count this as a
        # failed attempt of the step.
        context.overdue_seen = True
        point.stop(error)
    # If the claim may have expired, do not save the failure: another worker may be running the same
    # step, and may succeed.
    await point.check_claim()
    before = point.get("tries") or {"count": 0}
    tries = before["count"] + 1
    job = evolve(
        context.job,
        attempts=tries,
        max_attempts=_attempts_of(point, options),
        backoff_base_s=context.job.backoff_base_s if options.backoff is None else options.backoff,
    )
    cause = None
    if isinstance(error, StepTimeout):
        cause, timeout = Cause.TIMEOUT, TimeoutError(*error.args)
        timeout.__cause__, error = error.__cause__, timeout
    policy = workflow.task.policy
    if options.backoff is not None:
        policy = policy._replace(backoff=None)
    decision = decide(job, error, cause, options.timeout or 0, policy=policy)
    calls.is_retried = decision.outcome is not Outcome.DEAD
    delay = decision.delay + bool(decision.requested and workflow.host.has_real_clock)
    wait: dict[str, Any] = {"due": await point.now() + delay, "run_now": _run_now(point)}
    point.resets, point.due = ("tries",), wait["due"]
    if decision.failure is None:
        workflow.run.steps.append(Setback("snoozed", point.name, delay=delay))
        kept = {key: before[key] for key in ("count", "error") if key in before}
        point.defer(point.write("tries", **kept, **wait))
        await _wait_for_calls(point, calls)
        point.park(delay)
    stored, _ = keep_error(point, job, decision.failure, decision.message)
    is_final = decision.outcome is Outcome.DEAD
    setback = failure_of(error, decision.message, stored.key)
    workflow.run.steps.append(setback._replace(used=tries if is_final else 0))
    _log.warning(
        "%s: job %d: %s failed (attempt %d of %d), %s: %s",
        *(workflow.run.route.executor.label, job.id, point, tries, job.max_attempts),
        *("giving up" if is_final else f"retrying in {delay} s", decision.message),
        exc_info=error if decision.unexpected and decision.failure.printable else None,
        extra=job_event("step.failed", job, step=point.name, error=decision.message),
    )
    point.original = error
    if not is_final:
        point.defer(point.write("tries", count=tries, error=decision.message, **wait))
        await _wait_for_calls(point, calls)
        point.park(delay)
    point.due = 0
    kind = error_type(decisive(error))
    final = point.write("value", error=decision.message, error_type=kind, **point.find_altered())
    if (await point.add(final)).version != final.version:
        point.original = None
    await _wait_for_calls(point, calls)
