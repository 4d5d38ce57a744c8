"""`enqueue`: jobs by hand, or out of a pipe."""

from __future__ import annotations

import itertools
import shlex
from typing import TYPE_CHECKING, Any, Final

import click

from alkstore_core import (
    EnqueueOpts,
    InvalidArgument,
    QueueOpts,
)
from alkstore_core.cli._errors import WRITTEN_WRONG, say
from alkstore_core.cli._input import stdin_payload, stdin_payloads
from alkstore_core.cli._open_store import opened, run
from alkstore_core.cli._params import (
    I64,
    LIMIT,
    Moment,
    Seconds,
    header_option,
    json_option,
    outbox_option,
    typed_payload,
    url_option,
)
from alkstore_core.cli._render.output import emit
from alkstore_core.cli._shutdown import interrupted_at_once

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine, Iterable, Sequence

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
@click.option("--run-at", type=Moment(), help="Delay the job until this Unix or ISO 8601 time.")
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
@outbox_option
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
    create: bool,
    as_json: bool,
    **options: Any,
) -> None:
    """Enqueue a job with a JSON PAYLOAD and print its id.

    Pass - as PAYLOAD to read it from standard input. Options that you omit take the library's
    defaults, not your application's queue options.

    With --lines, each batch is one transaction and its ids are printed after it commits.
    """
    if options["delay"] is not None and options["run_at"] is not None:
        raise click.UsageError("--delay and --run-at are mutually exclusive")
    opts = EnqueueOpts(headers=dict(headers) or None, **options)
    stamps = {
        "visibility_timeout_s": visibility_timeout,
        "backoff_base_s": backoff,
        "dead_letter_retention_s": retention,
    }
    given = {name: value for name, value in stamps.items() if value is not None}
    if outbox and given:
        raise click.UsageError(
            "--visibility-timeout, --backoff and --retention cannot be used with --outbox"
        )
    if lines == (payload is not None):
        raise click.UsageError("pass exactly one of PAYLOAD, - (standard input) and --lines")
    payloads: Iterable[tuple[int, Any]]
    if payload is not None:
        # Read before anything is opened: nobody's writer is to wait for a person who types.
        data = payload.encode(errors="surrogateescape")
        payloads = [(0, stdin_payload() if payload == "-" else typed_payload(data))]
    else:
        payloads = stdin_payloads()
    work = _enqueue(
        url, queue, payloads, batch, opts, given, outbox=outbox, create=create, as_json=as_json
    )
    with interrupted_at_once():
        run(work)


class _Account:
    """What is in, for whoever has to be told when it ends early."""

    def __init__(self, look: str) -> None:
        self._look = look
        self._done = 0
        self._last = (0, 0)
        self._open: Sequence[int] = ()

    def begins(self, lines: Sequence[int]) -> None:
        """The payloads of these lines are on their way, and may be in from now on."""
        self._open = lines

    def refused(self) -> None:
        """None of those on their way is in."""
        self._open = ()

    def ends(self, ids: Sequence[int]) -> None:
        """Those on their way are in."""
        self._done += len(ids)
        self._last = (self._open[-1], ids[-1])
        self._open = ()

    def told(self) -> str:
        """All of it in a sentence."""
        line, number = self._last
        text = "nothing was enqueued"
        if self._done:
            up_to = f" up to line {line}, the last one with id {number}" if line else ""
            text = f"{_jobs(self._done)} enqueued{up_to or f', with id {number}'}"
        if self._open:
            first, last = self._open[0], self._open[-1]
            which = f"the next {len(self._open)} (lines {first}-{last})" if first else "the job"
            text = f"{text}; " if self._done else ""
            text += f"{which} may or may not have been enqueued, check with: {self._look}"
            return f"{text}; later lines were not enqueued" if first else text
        return f"{text}; later lines were not enqueued" if line else text


def _jobs(number: int) -> str:
    return "1 job was" if number == 1 else f"{number} jobs were"


async def _enqueue(
    url: str | None,
    name: str,
    payloads: Iterable[tuple[int, Any]],
    batch: int,
    opts: EnqueueOpts,
    stamps: dict[str, int],
    *,
    outbox: bool,
    create: bool,
    as_json: bool,
) -> None:
    account = _Account(shlex.join(["alkstore", "jobs", *["--outbox"][:outbox], "--", name]))
    try:
        async with opened(url, create=create) as store:
            put = (
                _into_outbox(store, name, opts)
                if outbox
                else _into_queue(store, name, opts, stamps)
            )
            rest = iter(payloads)
            while chunk := [*itertools.islice(rest, batch)]:
                account.begins([line for line, _ in chunk])
                try:
                    ids = await put([payload for _, payload in chunk])
                except (*WRITTEN_WRONG, InvalidArgument):
                    account.refused()
                    raise
                account.ends(ids)
                for number in ids:
                    if as_json:
                        emit({"id": number})
                    else:
                        click.echo(str(number))
    except BaseException:
        # Also an interruption, and whoever has left or takes no more.
        say(account.told())
        raise


def _into_queue(
    store: Store, name: str, opts: EnqueueOpts, stamps: dict[str, int]
) -> Callable[[list[Any]], Coroutine[Any, Any, list[int]]]:
    queue = store.queue(name, QueueOpts(**stamps))
    return lambda payloads: queue.enqueue_many(payloads, opts)


def _into_outbox(
    store: Store, name: str, opts: EnqueueOpts
) -> Callable[[list[Any]], Coroutine[Any, Any, list[int]]]:
    store.outbox(name)

    async def put(payloads: list[Any]) -> list[int]:
        async with store.transaction() as tx:
            return [await tx.outbox_enqueue_tx(name, payload, opts) for payload in payloads]

    return put
