"""Make the server end an application's transaction soon after the application's host vanishes.

An uncommitted event blocks its stream's readers, and an uncommitted `once` or step record blocks
the job's next attempt. With the operating system's default keepalives, that would last two hours.
"""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, Final, TypeVar

from sqlalchemy import Insert, and_, case, func, select, true

from alkstore_core.sql.dialect import constant
from alkstore_core.sql.expressions import ZERO
from alkstore_core.sql.op import Result

if TYPE_CHECKING:
    from collections.abc import Callable

    from sqlalchemy import Executable, Select
    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.sql.op import Op

T = TypeVar("T")

KEEPALIVES: Final = {"keepalives_idle": "15", "keepalives_interval": "5", "keepalives_count": "3"}
"""The keepalive settings for both client and server. The server's names start with `tcp_`."""


def _set_local(name: str, value: ColumnElement[str]) -> ColumnElement[str]:
    return func.set_config(constant(f"tcp_{name}"), value, true())


# OFFSET 0 makes the server compute each subquery once, before the query around it.
_before = (
    select(*(func.current_setting(constant(f"tcp_{name}")).label(name) for name in KEEPALIVES))
    .offset(ZERO)
    .subquery("before")
)
# Change the settings only if they are the operating system's defaults, which `set_config` returns
# when it is given 0. `pg_settings` has each value's source, but reading it is slower than the
# write.
_are_defaults = and_(*(each == _set_local(each.name, constant("0")) for each in _before.c))
_found = (
    select(_before, _are_defaults.label("are_defaults"))
    # The count is 0 on a Unix socket, and on a platform that cannot set it.
    .where(_before.c.keepalives_count != constant("0"))
    .offset(ZERO)
    .subquery("found")
)
SET = select(
    func.concat(
        *(
            _set_local(name, case((_found.c.are_defaults, constant(value)), else_=_found.c[name]))
            for name, value in KEEPALIVES.items()
        )
    )
)


@functools.cache
def with_keepalives(op: Callable[..., Op[T]]) -> Callable[..., Op[T]]:
    """Wrap an operation, so that each statement that returns a row also runs `SET`."""

    @functools.wraps(op)
    def run(*args: Any) -> Op[T]:
        steps = op(*args)
        try:
            statement, given = next(steps)
            while True:
                rows = (yield _extended(statement), given).rows
                statement, given = steps.send(Result([row[:-1] for row in rows], len(rows)))
        except StopIteration as stop:
            value: T = stop.value
            return value

    return run


@functools.cache
def _extended(statement: Insert | Select[Any]) -> Executable:
    add = statement.returning if isinstance(statement, Insert) else statement.add_columns
    return add(SET.label("keepalives"))
