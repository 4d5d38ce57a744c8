"""The `enqueue` command, which adds jobs from an argument or standard input."""

from __future__ import annotations

import asyncio
import functools
import itertools
import json
import shlex
from typing import TYPE_CHECKING, Any, Final

import click

from alkstore_core import (
    EnqueueOpts,
    InvalidArgument,
    QueueOpts,
)
from alkstore_core._state.task_names import TaskNames
from alkstore_core._store.records import OptionalRecords, Records, segment
from alkstore_core._tasks.enqueuing.call_options import check_option_values
from alkstore_core._tasks.enqueuing.idempotency import enqueue_once
from alkstore_core.cli._errors import INPUT_ERRORS, invalid_argument_as, say
from alkstore_core.cli._input import stdin_payload, stdin_payloads
from alkstore_core.cli._open_store import opened
from alkstore_core.cli._params import (
    I64,
    LIMIT,
    Moment,
    Seconds,
    exact_option,
    header_option,
    json_option,
    outbox_option,
    typed_payload,
    url_option,
)
from alkstore_core.cli._render.escaping import safe, shown
from alkstore_core.cli._render.output import report
from alkstore_core.cli._shutdown import interrupted_at_once
from alkstore_core.cli._target import ref_id, suggested
from alkstore_core.cli._task_names import mention_full_name
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._short_names import full_names
from alkstore_core.support.names import split_task_queue
from alkstore_core.support.stored_names import OPTIONS_PREFIX

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Iterable, Sequence

    from alkstore_core import Store

BATCH: Final = 1000


@click.command(short_help="Add a job to a queue or an outbox.")
@click.argument("queue")
@click.argument("payload", required=False)
@click.option("--lines", is_flag=True, help="Read one payload per line from standard input.")
@click.option(
    "--batch",
    type=LIMIT,
    default=BATCH,
    show_default=True,
    help="Lines per transaction.",
)
@click.option("--delay", type=Seconds(), help="Delay the job by this long: 90, 15m, 2h, 7d.")
@click.option("--run-at", type=Moment(), help="Delay the job until: 2026-01-31T12:00Z.")
@click.option(
    "--priority", type=I64, default=0, show_default=True, help="Higher priorities run first."
)
@click.option("--max-attempts", type=I64, metavar="N", help="Attempts before the job is dead.")
@click.option("--expires", type=Seconds(), help="Do not start the job later than this from now.")
@header_option
@click.option(
    "--visibility-timeout",
    type=Seconds(least=1),
    help="How long a claim lasts without a heartbeat.",
)
@click.option("--backoff", type=Seconds(), help="Base delay between attempts.")
@click.option("--retention", type=Seconds(), help="How long to keep the job once it is dead.")
@click.option(
    "--idempotency-key", metavar="KEY", help="Do nothing if an earlier call had this key."
)
@click.option(
    "--idempotency-ttl", type=Seconds(least=1), help="How long the key lasts. Default: 7d."
)
@outbox_option
@exact_option
@click.option("--create", is_flag=True, help="Create the SQLite file if it does not exist.")
@json_option
@url_option
def enqueue(
    queue: str,
    payload: str | None,
    url: str | None,
    batch: int,
    headers: Sequence[tuple[str, str]],
    visibility_timeout: int | None,
    backoff: int | None,
    retention: int | None,
    *,
    lines: bool,
    outbox: bool,
    exact: bool,
    create: bool,
    as_json: bool,
    **options: Any,
) -> None:
    """Enqueue a job with a JSON PAYLOAD and print its id.

    QUEUE is a queue, a task, or TASK@QUEUE for a named queue other than the task's own.

    Pass - as PAYLOAD to read it from standard input. Options that you omit take the library's
    defaults, not your application's queue options.

    With --lines, each batch is one transaction and its ids are printed after it commits.

    With --idempotency-key, the first call's ref is printed instead of an id. A repeat with another
    payload is an error.
    """
    once = {name: options.pop(name) for name in ("idempotency_key", "idempotency_ttl")}
    has_key = once["idempotency_key"] is not None
    if has_key and (lines or outbox):
        raise click.UsageError("--idempotency-key cannot be used with --lines or --outbox")
    if once["idempotency_ttl"] and not has_key:
        raise click.UsageError("--idempotency-ttl needs --idempotency-key")
    if options["delay"] is not None and options["run_at"] is not None:
        raise click.UsageError("--delay and --run-at are mutually exclusive")
    opts = EnqueueOpts(headers=dict(headers) or None, **options)
    queue_options = {
        "visibility_timeout_s": visibility_timeout,
        "backoff_base_s": backoff,
        "dead_letter_retention_s": retention,
    }
    given = {name: value for name, value in queue_options.items() if value is not None}
    if outbox and given:
        raise click.UsageError(
            "--visibility-timeout, --backoff and --retention cannot be used with --outbox"
        )
    if lines == (payload is not None):
        raise click.UsageError("pass exactly one of PAYLOAD, - (standard input) and --lines")
    payloads: Iterable[tuple[int, Any]]
    if payload is not None:
        # Read before opening the store, so that waiting for input cannot block other writers.
        data = payload.encode(errors="surrogateescape")
        payloads = [(0, stdin_payload() if payload == "-" else typed_payload(data))]
    else:
        payloads = stdin_payloads()
    flags = {"exact": exact, "create": create, "as_json": as_json}
    if has_key:
        work = _enqueue_once(url, queue, next(iter(payloads))[1], opts, given, once, **flags)
    else:
        work = _enqueue(url, queue, payloads, batch, opts, given, outbox=outbox, **flags)
    with interrupted_at_once():
        asyncio.run(work)


class _Tally:
    """Tracks which input lines were enqueued, to report them if the command fails."""

    def __init__(self, check_command: str) -> None:
        self._check_command = check_command
        self._done = 0
        self._last = (0, 0)
        self._open: Sequence[int] = ()

    def begin(self, lines: Sequence[int]) -> None:
        """Note the input line numbers of a batch that is being sent and has not committed yet."""
        self._open = lines

    def reject(self) -> None:
        """Record that the current batch was rejected."""
        self._open = ()

    def commit(self, ids: Sequence[int]) -> None:
        """Record that the current batch was committed."""
        self._done += len(ids)
        self._last = (self._open[-1], ids[-1])
        self._open = ()

    def summary(self) -> str:
        """Describe which input lines were enqueued, which were not, and which may have been."""
        line, number = self._last
        text = "nothing was enqueued"
        if self._done:
            up_to = f" up to line {line}, the last one with id {number}" if line else ""
            jobs = "1 job was" if self._done == 1 else f"{self._done} jobs were"
            text = f"{jobs} enqueued{up_to or f', with id {number}'}"
        if self._open:
            first, last = self._open[0], self._open[-1]
            which = f"the next {len(self._open)} (lines {first}-{last})" if first else "the job"
            text = f"{text}; " if self._done else ""
            text += f"{which} may or may not have been enqueued, check with: {self._check_command}"
            return f"{text}; later lines were not enqueued" if first else text
        return f"{text}; later lines were not enqueued" if line else text


async def _enqueue(
    url: str | None,
    name: str,
    payloads: Iterable[tuple[int, Any]],
    batch: int,
    opts: EnqueueOpts,
    queue_options: dict[str, int],
    *,
    outbox: bool,
    exact: bool,
    create: bool,
    as_json: bool,
) -> None:
    tally = _Tally(suggested(shlex.join(["jobs", *["--outbox"][:outbox], "--", name])))
    try:
        async with opened(url, create=create) as store:
            put: Callable[[list[Any], EnqueueOpts], Awaitable[list[int]]]
            if outbox:
                store.outbox(name)  # Check the name before reading any input.
                put = functools.partial(_into_outbox, store, name)
            else:
                queue = store.queue(await destination(store, name), QueueOpts(**queue_options))
                put = queue.enqueue_many
            rest = iter(payloads)
            chunks = iter(lambda: [*itertools.islice(rest, batch)], [])
            async for chunk in Records(store).paced(chunks):
                if not (exact or outbox):
                    await reject_short_name(store, name, chunk[0][1])
                    exact = True
                tally.begin([line for line, _ in chunk])
                try:
                    ids = await put([payload for _, payload in chunk], opts)
                except (*INPUT_ERRORS, InvalidArgument):
                    tally.reject()
                    raise
                tally.commit(ids)
                for number in ids:
                    report(str(number), {"id": number}, as_json=as_json)
    except BaseException:
        # Catch `BaseException`, so that the user also learns what was enqueued after Ctrl-C, a
        # broken pipe or an error writing the output.
        say(tally.summary())
        raise


async def _enqueue_once(
    url: str | None,
    name: str,
    payload: object,
    opts: EnqueueOpts,
    queue_options: dict[str, int],
    once: dict[str, Any],
    *,
    exact: bool,
    create: bool,
    as_json: bool,
) -> None:
    check_option_values(name, once)
    async with opened(url, create=create) as store:
        queue = store.queue(await destination(store, name), QueueOpts(**queue_options))
        if not exact:
            await reject_short_name(store, name, payload)
        is_task = name in (await TaskNames.read(store)).defaults
        task = name if is_task else split_task_queue(name)[0]
        # A key that had other arguments is no database error, which a script would retry.
        with invalid_argument_as(click.UsageError):
            first, is_duplicate = await enqueue_once(store, queue, payload, opts, task, once)
        if is_duplicate:
            say("nothing was enqueued, because an earlier call had the same idempotency key")
        report(ref_id(first), {"ref": ref_id(first), "duplicate": is_duplicate}, as_json=as_json)


async def destination(store: Store, name: str) -> str:
    """Return the stored queue name for the QUEUE argument.

    Reject a named queue (a queue that several tasks share) if it is given without `TASK@`. The job
    would belong to no task, so no worker would run it.
    """
    names = await TaskNames.read(store)
    if name in names.named_queues and name not in {*names.defaults, *names.stored}:
        workers = await Fleet(store).workers()
        if all(queue.name != name for worker in workers for queue in worker.queues):
            raise click.UsageError(
                f"{name!r} is a named queue; pass the name of a task, or TASK@{shown(name)}"
            )
    task, named = split_task_queue(name)
    if named and task in names.defaults and name not in {*names.declared, *names.defaults}:
        known = ", ".join(map(repr, sorted(names.named_queues))) or "none"
        hint = f"task {task!r} has no named queue {named!r}, so no worker may run this"
        click.echo(safe(f"{hint}; declared: {known}"), err=True)
    return names.defaults.get(name, name)


async def reject_short_name(store: Store, name: str, payload: object) -> None:
    """Reject a call of a task under its short name. The job's new queue would hide the task.

    A payload that the task cannot take is meant for a plain queue, which is unknown while empty.
    """
    found = await full_names(store, name)
    wanted = [OPTIONS_PREFIX + segment(split_task_queue(each)[0]) for each in found]
    options = [json.loads(each.value) async for each in OptionalRecords(store).get_many(wanted)]
    options += [{}] * (len(found) - len(options))
    if isinstance(payload, dict) and any(
        {*payload} <= {*each.get("parameters", payload)} for each in options
    ):
        raise click.UsageError(
            f"pass the task's full name, such as {' or '.join(map(repr, found))}, or add --exact "
            f"to use a queue called {name!r}"
        )
    if found:
        await mention_full_name(store, name)


async def _into_outbox(
    store: Store, name: str, payloads: list[Any], opts: EnqueueOpts
) -> list[int]:
    async with store.transaction() as tx:
        return [await tx.outbox_enqueue_tx(name, payload, opts) for payload in payloads]
