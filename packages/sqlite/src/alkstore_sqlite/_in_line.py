"""Enqueue a job into a group, without a transaction of its own.

The direct writer can commit only a single statement. So its connection has a temporary view, whose
trigger makes the same writes. Neither is stored in the database file.
"""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, Final

from attrs import asdict
from sqlalchemy import Text, bindparam, case, column, func, insert, literal_column, table
from sqlalchemy.dialects import sqlite

from alkstore_core.sql.dialect import NOW
from alkstore_core.sql.expressions import ONE, argument
from alkstore_core.sql.ops.queues import new_job
from alkstore_core.sql.ops.waits import as_waiting
from alkstore_core.sql.tables import channels, records, waiting_jobs

if TYPE_CHECKING:
    from sqlalchemy import Insert

    from alkstore_core.spi import FollowUp, RecordWrite, Topic
    from alkstore_core.sql.op import Op

_VIEW: Final = "__alkstore_in_line"
_FIELDS: Final = ("key", "value", "version", "owner")

_wait = as_waiting(argument("delay"), bindparam("reason", type_=Text), argument("since"))
_place, _other = (
    {name: bindparam(f"{record}_{name}", type_=Text) for name in _FIELDS}
    for record in ("place", "other")
)
_position = func.substr(
    literal_column(f"'{0:019d}'", Text).concat(func.last_insert_rowid()), literal_column("-19")
)
_key = _place["key"].concat(_position)

INSERT_JOB = insert(waiting_jobs).values(new_job | _wait).inline()
INSERT_PLACE = insert(records).values({**_place, "key": _key}).inline()
INSERT_OTHER = insert(records).values(_other)
NOTIFY = (
    insert(channels)
    .prefix_with("OR REPLACE")
    .values(channel=bindparam("channel", type_=Text), notified_at=NOW)
)
# If an application's trigger has ignored the job, the missing key fails the whole write. This works
# only inside a trigger: between statements, older SQLite resets `changes()` after a schema change.
_CHECKED_PLACE = INSERT_PLACE.values(key=case((func.changes() == ONE, _key)))
_TRIGGER: Final = (INSERT_JOB, _CHECKED_PLACE, INSERT_OTHER, NOTIFY)


def insert_in_line(job: FollowUp, place: RecordWrite, other: RecordWrite) -> Op[bool]:
    """Implement `Session.try_insert_in_line`."""
    given = _given(job, place, other)
    if not (yield INSERT_JOB, given).count:
        return False
    yield INSERT_PLACE, given
    yield INSERT_OTHER, given
    return True


def insert_by_view(job: FollowUp, place: RecordWrite, other: RecordWrite, wake: Topic) -> Op[bool]:
    """Like `insert_in_line`, and notify a channel, in one statement. It needs `view`."""
    yield view()[1], _given(job, place, other) | {"channel": wake.name}
    return True


@functools.cache
def view() -> tuple[str, Insert]:
    """Return the script that creates the view, and the statement that inserts into it."""
    dialect = sqlite.dialect(paramstyle="pyformat")
    writes = [each.compile(dialect=dialect) for each in _TRIGGER]
    names = sorted({name for each in writes for name in each.bind_names.values()})
    body = "; ".join(each.string % {name: f"new.{name}" for name in names} for each in writes)
    script = (
        f"CREATE TEMP VIEW {_VIEW} AS SELECT {', '.join(f'NULL AS {name}' for name in names)}; "
        f"CREATE TEMP TRIGGER {_VIEW}_insert INSTEAD OF INSERT ON {_VIEW} BEGIN {body}; END"
    )
    return script, insert(table(_VIEW, *map(column, names)))


def _given(job: FollowUp, place: RecordWrite, other: RecordWrite) -> dict[str, Any]:
    given = asdict(job.spec, recurse=False) | {"queue": job.queue, "payload": job.payload}
    given["reason"], given["since"] = job.wait or (None, None)
    for name in _FIELDS:
        given[f"place_{name}"], given[f"other_{name}"] = getattr(place, name), getattr(other, name)
    return given
