"""Parameter types and options that the commands share."""

from __future__ import annotations

import asyncio
import functools
import math
from collections import Counter
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any, Final, TypeVar, cast

import click
from attrs import frozen
from click.core import ParameterSource

from alkstore_core import CodecError
from alkstore_core.cli._input import RoundedNumberError, parse_json
from alkstore_core.cli._target import TARGET, choose
from alkstore_core.integers import I64_MAX
from alkstore_core.support.durations import parse_duration, whole_seconds
from alkstore_core.support.platforms import EXAMPLE_JSON
from alkstore_core.support.quoting import quoted
from alkstore_core.support.times import datetime_of, parse_past_time, parse_typed_time

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    FloatParam = click.ParamType[float]
    IntParam = click.ParamType[int]
    CutoffParam = click.ParamType["Cutoff"]
else:
    # `ParamType` is not generic before click 8.4.
    FloatParam = IntParam = CutoffParam = click.ParamType

F = TypeVar("F", bound="Callable[..., Any]")
T = TypeVar("T")

_TYPED: Final = "alkstore_core.cli.typed"
JOB_IDS: Final = "alkstore_core.cli.job_ids"
"""The key in `Context.meta` under which `job_id` collects the ids on the command line."""
_DATABASE_OPTIONS: Final = {
    "--url": (
        "URL",
        "The database, such as sqlite:///app.db or postgresql://host/name. Default: ALKSTORE_URL.",
    ),
    "--app": ("MODULE:APP", "Use this App's store and shards. Default: ALKSTORE_APP."),
    "--shard": ("NAME", "Use this shard of the App, or with 'main' its own store."),
}


def typed_payload(data: bytes) -> Any:
    """Decode a JSON payload given as a command-line argument.

    Raises:
        CodecError: It is not JSON, often because the shell removed its quotes.

    """
    try:
        return parse_json(data.decode(errors="surrogateescape"))
    except RoundedNumberError:
        raise
    except CodecError as error:
        hint = f"a payload must be JSON, quoted for the shell: {EXAMPLE_JSON}"
        raise CodecError(f"{error}; {hint}") from None


class Integer(IntParam):
    """An integer within a range, by default that of a signed 64-bit column."""

    name = "integer"

    def __init__(self, least: int = -(2**63), most: int = I64_MAX) -> None:
        self._least = least
        self._most = most

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        """Parse the integer and check its range."""
        try:
            number = int(value)
        except ValueError:
            self.fail(f"{value!r} is not an integer", param, ctx)
        if not self._least <= number <= self._most:
            self.fail(f"{value} is out of range: it has to be {self._rule(number)}", param, ctx)
        return number

    def _rule(self, number: int) -> str:
        if self._most < I64_MAX:
            return f"from {self._least} to {self._most}"
        if number > self._most:
            return "below 2**63"
        return f"{self._least} or more" if self._least >= 0 else "-2**63 or more"


I64: Final = Integer()
OFFSET: Final = Integer(0)
LIMIT: Final = Integer(1, 10_000)


def _parsed(
    parse: Callable[[str], T],
    value: object,
    param: click.Parameter | None,
    ctx: click.Context | None,
) -> T:
    """Parse a duration or a time, or fail with the cause."""
    try:
        return parse(str(value))
    except ValueError as error:
        kind = "duration" if parse is parse_duration else "time"
        raise click.BadParameter(f"{quoted(value)} is not a {kind}: {error}", ctx, param) from None


class Duration(FloatParam):
    """A duration such as `90`, `0.5s` or `1h30m`, within a range of seconds."""

    name = "duration"

    def __init__(self, least: float = 0, most: float = math.inf) -> None:
        self._least = least
        self._most = most

    def convert(
        self, value: Any, param: click.Parameter | None, ctx: click.Context | None
    ) -> float:
        """Return the duration in seconds."""
        seconds = _parsed(parse_duration, value, param, ctx)
        if seconds < self._least:
            self.fail(f"{quoted(value)} is less than {self._least} s", param, ctx)
        if seconds > self._most:
            self.fail(f"{quoted(value)} is more than {self._most} s", param, ctx)
        return seconds


class Seconds(Duration):
    """A duration that is rounded up to whole seconds."""

    def __init__(self, *, least: int = 0) -> None:
        super().__init__(least, I64_MAX)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        """Return the duration in whole seconds."""
        return math.ceil(super().convert(value, param, ctx))


class Moment(IntParam):
    """A time such as `2026-01-31 12:00`, or Unix seconds."""

    name = "time"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        """Return the time in Unix seconds, rounded up so that a job never starts early."""
        if isinstance(value, int):
            return value
        moment = _parsed(parse_typed_time, value, param, ctx)
        return math.ceil(moment.timestamp() if isinstance(moment, datetime) else moment)


@frozen
class Cutoff:
    """A Unix time or, if `ago` is set, a number of seconds before now."""

    seconds: int
    ago: bool

    def at(self, now: int) -> int:
        """Return the Unix time, given the store's current time."""
        return now - self.seconds if self.ago else self.seconds

    def as_datetime(self, now: int) -> datetime:
        """Return the same time as a datetime."""
        return datetime_of(self.at(now))


class PastMoment(CutoffParam):
    """A `Moment`, or a duration such as `7d` that means "this long ago"."""

    name = "time"

    def convert(
        self, value: Any, param: click.Parameter | None, ctx: click.Context | None
    ) -> Cutoff:
        """Parse the value. A duration is resolved later, against the store's clock."""
        if isinstance(value, Cutoff):
            return value
        moment = _parsed(parse_past_time, value, param, ctx)
        if isinstance(moment, timedelta):
            return Cutoff(whole_seconds(moment), ago=True)
        return Cutoff(
            int(moment.timestamp() if isinstance(moment, datetime) else moment), ago=False
        )


def parse_header(text: str) -> tuple[str, str]:
    """Split `name=value`."""
    name, equals, value = text.partition("=")
    if not equals:
        raise click.BadParameter(f"{text!r} is not a header; use name=value")
    return name, value


def url_option(command: F) -> F:
    """Add `--url`, `--app` and `--shard`, and pass the database that they select as `url`.

    An `async` command runs in a new event loop.
    """

    @functools.wraps(command)
    def with_url(*args: Any, **options: Any) -> Any:
        ctx = click.get_current_context()
        given = typed_options(ctx)
        ids = ctx.meta.get(JOB_IDS, ())
        ctx.meta[TARGET] = choose(given.get("url"), given.get("app"), given.get("shard"), ids)
        result = command(*args, url=ctx.meta[TARGET].url, **options)
        return asyncio.run(result) if asyncio.iscoroutine(result) else result

    return database_options(cast("F", with_url))


def database_options(command: F) -> F:
    """Add `--url`, `--app` and `--shard`, and save their values for `typed_options`.

    A value given after the subcommand overrides one given before it.
    """

    def keep(ctx: click.Context, param: click.Parameter, values: Sequence[str]) -> None:
        if param.name != "url" and len(set(values)) > 1:
            raise click.BadParameter("a command acts on one database; pass it once", ctx, param)
        if values:
            typed_options(ctx)[str(param.name)] = values[-1]

    for name, (metavar, text) in reversed(_DATABASE_OPTIONS.items()):
        command = click.option(
            name, metavar=metavar, multiple=True, callback=keep, expose_value=False, help=text
        )(command)
    return command


def typed_options(ctx: click.Context) -> dict[str, str]:
    """Return the values of `--url`, `--app` and `--shard` that click has parsed so far."""
    # Click shares `ctx.meta` with the subcommands' contexts.
    given: dict[str, str] = ctx.meta.setdefault(_TYPED, {})
    return given


def worker_url_option(command: F) -> F:
    """Add `--url` without `--app` and `--shard`, for the `worker` command.

    If the option is omitted, use a `--url` given before the subcommand, or else `ALKSTORE_URL`.
    """

    def nearest(ctx: click.Context, param: click.Parameter, value: str | None) -> str | None:
        if ctx.get_parameter_source(str(param.name)) is ParameterSource.COMMANDLINE:
            return value
        return typed_options(ctx).get("url", value)

    metavar, text = _DATABASE_OPTIONS["--url"]
    return click.option(
        "--url", envvar="ALKSTORE_URL", metavar=metavar, callback=nearest, help=text
    )(command)


def _once_each(
    ctx: click.Context, param: click.Parameter, headers: Sequence[tuple[str, str]]
) -> Sequence[tuple[str, str]]:
    """Reject a repeated header name, because one of its values would be lost."""
    for name, times in Counter(name for name, _ in headers).items():
        if times > 1:
            raise click.BadParameter(
                f"{name!r} is given {times} times; a header can have only one value", ctx, param
            )
    return headers


json_option: Final = click.option("as_json", "--json", is_flag=True, help="Print JSON.")
outbox_option: Final = click.option("--outbox", is_flag=True, help="Treat the name as an outbox.")
exact_option: Final = click.option(
    "--exact", is_flag=True, help="Use QUEUE as it is, even if it is short for a task's name."
)
yes_option: Final = click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
header_option: Final = click.option(
    "headers",
    "--header",
    type=parse_header,
    multiple=True,
    callback=_once_each,
    metavar="NAME=VALUE",
    help="Add a header. Can be repeated with different names.",
)
