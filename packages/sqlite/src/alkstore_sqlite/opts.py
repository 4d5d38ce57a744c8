"""Options for `SqliteStore`."""

from __future__ import annotations

from typing import Literal, get_args

import attrs

from alkstore_core.support.durations import duration_problem, to_seconds
from alkstore_core.support.quoting import quoted

Synchronous = Literal["FULL", "NORMAL"]


def _positive(_: object, attribute: attrs.Attribute[float], value: object) -> None:
    if isinstance(value, bool) or not isinstance(value, int | float) or not value > 0:
        message = (
            f"SqliteOpts.{attribute.name} is {quoted(value)}; it must be a number of seconds "
            f"above 0{duration_problem(value)}"
        )
        raise ValueError(message)


def _flag(_: object, attribute: attrs.Attribute[bool], value: object) -> None:
    if not isinstance(value, bool):
        message = f"SqliteOpts.{attribute.name} is {value!r}; it must be True or False"
        raise ValueError(message)  # noqa: TRY004 - like every other invalid option


def _true_if_none(value: bool | None) -> bool:
    return True if value is None else value


def check_synchronous(value: object) -> None:
    """Check that a `synchronous` setting lets commits survive a process crash.

    Raises:
        ValueError: `value` is neither `"FULL"` nor `"NORMAL"`.

    """
    if value not in get_args(Synchronous):
        message = (
            f"synchronous is {value!r}; it must be 'FULL' (commits survive a power failure) or "
            "'NORMAL' (commits survive a process crash)"
        )
        raise ValueError(message)


@attrs.frozen(kw_only=True)
class SqliteOpts:
    """Options for one store object. They are not saved in the database."""

    poll_interval: float = attrs.field(default=0.001, converter=to_seconds, validator=_positive)
    """Seconds between checks for other processes' commits while a receiver is waiting.

    A longer interval uses less CPU but delays wakes. On Linux, an idle store checks less often and
    resumes as soon as the database is written to.
    """

    synchronous: Synchronous = attrs.field(
        default="FULL", validator=lambda _self, _attribute, value: check_synchronous(value)
    )
    """The durability of commits.

    With `"FULL"`, commits survive a power failure. With `"NORMAL"`, they survive a process crash,
    but a power failure can undo the most recent ones.
    """

    busy_timeout: float = attrs.field(default=5.0, converter=to_seconds, validator=_positive)
    """Seconds a write waits for the write lock before raising `DatabaseError`."""

    migrate: bool = attrs.field(default=True, validator=_flag)
    """Whether opening the store creates or upgrades its tables."""

    foreign_keys: bool = attrs.field(default=True, converter=_true_if_none, validator=_flag)
    """Whether `tx.connection` enforces foreign keys and runs their cascades."""
