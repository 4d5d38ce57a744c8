"""The `doctor` command, which checks the database and reports stalled work."""

from __future__ import annotations

import asyncio
import difflib
import time
from typing import TYPE_CHECKING, Any, Final

import click
from attrs import frozen

from alkstore_core import DatabaseError, __version__
from alkstore_core.cli._commands.doctor_checks import Result, examine
from alkstore_core.cli._errors import DATABASE, OK, REFUSED, NoDatabase, say
from alkstore_core.cli._open_store import opened, probe
from alkstore_core.cli._params import OFFSET, Seconds, json_option, url_option
from alkstore_core.cli._render.escaping import safe
from alkstore_core.cli._render.findings import FindingLines
from alkstore_core.cli._render.output import emit, show
from alkstore_core.cli._target import mention_shards, target, url_of
from alkstore_core.fleet._checks.attention import MAX_AGE_S, MAX_LAG
from alkstore_core.fleet._findings import FINDING_LABELS

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.worker import App


_OWN_CODES: Final = (
    "latency",
    "clock",
    "notify",
    "privileges",
    "shard.unreachable",
    "celery.uncounted",
)
_CODES: Final = (*FINDING_LABELS, *_OWN_CODES)


@frozen
class Exclusion:
    """One `--ignore`. With an empty `subject`, it covers every finding with its code."""

    code: str
    subject: str

    @classmethod
    def parse(cls, text: str) -> Exclusion:
        """Split `CODE[:SUBJECT]` at the first colon, since only a subject can have one."""
        code, colon, subject = text.partition(":")
        # An unset variable in `CODE:$TASK` must not silence every task.
        if not code or (colon and not subject):
            raise click.BadParameter(f"expected CODE or CODE:SUBJECT; got {text!r}")
        if code == "open":
            raise click.BadParameter("'open' cannot be ignored, because every check depends on it")
        return cls(code, subject)

    def covers(self, result: Result) -> bool:
        """Return whether a result is a finding that this option ignores."""
        if result.severity == "ok" or result.code != self.code:
            return False
        return not self.subject or self.subject in _names(result)

    def doubt(self, results: Sequence[Result]) -> str | None:
        """Return a message if the option may be mistyped.

        An unknown code is not an error, because each engine has codes of its own.
        """
        if any(map(self.covers, results)):
            return None
        if others := [each for each in results if each.code == self.code and each.severity != "ok"]:
            names = sorted({name for each in others for name in _names(each)})
            hint = f"; the subjects now are {', '.join(map(repr, names))}" if names else ""
            return f"--ignore: no {self.code} finding is only about {self.subject!r}{hint}"
        if self.code in _CODES:
            return None
        close = difflib.get_close_matches(self.code, _CODES, n=1)
        hint = f"; did you mean {close[0]!r}?" if close else ""
        return f"--ignore: {self.code!r} is not a built-in code, and no finding has it{hint}"


def _names(result: Result) -> set[str]:
    """Return the subjects by which a result can be ignored."""
    if (found := result.finding) is None:
        return set()
    subject = found.subject
    if subject.kind == "schedule" and found.count > 1:
        return set()  # It names one of several schedules, and the others may not be expected.
    consumer = subject.consumer and f"{subject.name}:{subject.consumer}"
    return {name for name in (subject.name, subject.task, subject.named_queue, consumer) if name}


@click.command()
@click.option(
    "--max-age",
    type=Seconds(),
    default=MAX_AGE_S,
    show_default=True,
    help="Report work that has waited, failed or made no progress for longer than this.",
)
@click.option(
    "--max-lag",
    type=OFFSET,
    default=MAX_LAG,
    show_default=True,
    help="Warn about consumers with more unread events than this.",
)
@click.option("--strict", is_flag=True, help="Exit with 1 on warnings too.")
@click.option(
    "--ignore",
    type=Exclusion.parse,
    multiple=True,
    metavar="CODE[:SUBJECT]",
    help="List these findings as ignored, and do not fail for them. SUBJECT is a task, queue, "
    "outbox, schedule, host, stream or STREAM:CONSUMER. Can be repeated.",
)
@json_option
@url_option
@click.pass_context
def doctor(
    ctx: click.Context,
    url: str | None,
    max_age: int,
    max_lag: int,
    *,
    strict: bool,
    ignore: Sequence[Exclusion],
    as_json: bool,
) -> None:
    """Check the database and report stalled work.

    Checks the connection, schema, privileges, clock, notifications, engine settings, queues,
    workers, streams and schedules. Exits with 1 if it finds an error, and with 3 if it cannot open
    the database.
    """
    mention_shards()
    results = asyncio.run(_examine(url, max_age, max_lag))
    ignored = {each for each in results if any(option.covers(each) for option in ignore)}
    if as_json:
        fields = [_fields(each, is_ignored=each in ignored) for each in results]
        emit({"version": __version__, "findings": fields})
    else:
        rows = (("ignored" if r in ignored else r.severity, r.code, r.message) for r in results)
        show(FindingLines(rows))
    for option in ignore:
        if doubt := option.doubt(results):
            say(doubt)
    if results[0].severity == "error":
        ctx.exit(DATABASE)
    bad = {"error", "warning"} if strict else {"error"}
    ctx.exit(REFUSED if any(r.severity in bad for r in results if r not in ignored) else OK)


async def _examine(url: str | None, max_age: int, max_lag: int) -> Sequence[Result]:
    results: list[Result] = []
    began = time.perf_counter()
    try:
        async with opened(url) as store:
            took = (time.perf_counter() - began) * 1000
            results.append(
                Result("open", "ok", f"opened in {took:.0f} ms by alkstore {__version__}")
            )
            results += [result async for result in examine(store, max_age, max_lag)]
    except (DatabaseError, NoDatabase) as error:
        if results:
            raise
        results.append(Result("open", "error", str(error)))
    if (app := target().app) is not None and target().shard is None:
        results += filter(None, await asyncio.gather(*(_try_shard(app, s) for s in app.shards)))
    return results


async def _try_shard(app: App, name: str) -> Result | None:
    """Mention a shard that is unreachable. That must not fail a check of the main store."""
    try:
        await probe(url_of(app, name))
    except click.UsageError:
        pass  # No command can open it, as when it is in memory.
    except Exception as error:  # noqa: BLE001 - it must not hide the main store's results.
        return Result("shard.unreachable", "info", f"shard {name!r} is unreachable: {error}")
    return None


def _fields(result: Result, *, is_ignored: bool) -> dict[str, Any]:
    fields: dict[str, Any] = {
        "code": result.code,
        "severity": result.severity,
        "message": safe(result.message),
    }
    if is_ignored:
        fields["ignored"] = True
    if (found := result.finding) is None or found.subject.kind == "database":
        return fields
    return {**fields, "subject": found.subject.label, "count": found.count, "since": found.since}
