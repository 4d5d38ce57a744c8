"""SQL constructs that differ between databases."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from sqlalchemy import (
    BigInteger,
    LargeBinary,
    Text,
    bindparam,
    case,
    literal_column,
)
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.compiler import compiles
from sqlalchemy.sql.functions import FunctionElement

if TYPE_CHECKING:
    from sqlalchemy import Dialect, Select
    from sqlalchemy.sql.compiler import SQLCompiler
    from sqlalchemy.sql.elements import ColumnElement
    from sqlalchemy.sql.selectable import TableValuedAlias

__all__ = [
    "EMPTY",
    "FOREVER",
    "NOW",
    "Bytes",
    "Elements",
    "by_dialect",
    "hashed",
    "in_rows",
    "later",
    "unindexed",
    "upsert",
]

upsert = insert
"""`INSERT … ON CONFLICT`. This is the Postgres construct, which also compiles for SQLite."""


class Bytes(LargeBinary):
    """A binary type that passes bytes to and from the driver without conversion."""

    def bind_processor(self, dialect: Dialect) -> None:
        """Return no processor."""

    def result_processor(self, dialect: Dialect, coltype: object) -> None:
        """Return no processor."""


FOREVER: ColumnElement[int] = literal_column("9223372036854775807", BigInteger)
"""The largest timestamp. Additions that would overflow are clamped to it."""


class _Now(FunctionElement[int]):
    type = BigInteger()
    inherit_cache = True


@compiles(_Now)
def _compile_now(element: _Now, compiler: SQLCompiler, **kw: Any) -> str:
    return compiler.process(element.clauses.clauses[0], **kw)


@compiles(_Now, "postgresql")
def _compile_now_postgresql(element: _Now, compiler: SQLCompiler, **kw: Any) -> str:
    # The subquery reads the clock once per statement instead of once per row. `floor` is needed
    # because a cast rounds. EXTRACT would return a numeric, which is slower.
    given = compiler.process(element.clauses.clauses[0], **kw)
    clock = "floor(date_part('epoch', clock_timestamp()))::bigint"
    return f"(SELECT coalesce({given}, {clock}))"


NOW: ColumnElement[int] = _Now(bindparam("now", type_=BigInteger))
"""The engine's current time, which the driver passes in the parameter `now`.

If the driver passes NULL, Postgres uses its own clock.
"""


def later(seconds: ColumnElement[int]) -> ColumnElement[int]:
    """Return the time `seconds` from now, at most `FOREVER`, or NULL if `seconds` is NULL.

    The range is checked before adding, because SQLite turns an overflowing sum into a float.
    """
    return case((seconds > FOREVER - NOW, FOREVER), else_=NOW + seconds)


class _Unindexed(FunctionElement[Any]):
    inherit_cache = True


@compiles(_Unindexed)
def _compile_unindexed(element: _Unindexed, compiler: SQLCompiler, **kw: Any) -> str:
    return compiler.process(element.clauses.clauses[0], **kw)


@compiles(_Unindexed, "sqlite")
def _compile_unindexed_sqlite(element: _Unindexed, compiler: SQLCompiler, **kw: Any) -> str:
    return f"+{compiler.process(element.clauses.clauses[0], **kw)}"


@compiles(_Unindexed, "postgresql")
def _compile_unindexed_postgresql(element: _Unindexed, compiler: SQLCompiler, **kw: Any) -> str:
    return f"({compiler.process(element.clauses.clauses[0], **kw)} || '')"


def unindexed(column: ColumnElement[Any]) -> ColumnElement[Any]:
    """Wrap a text column so that a condition on it cannot use an index.

    Use it where rows should be looked up by id, but the planner might prefer another index. SQLite
    would, because it assumes that a list of ids has 25 rows and an index range has fewer. Postgres
    would if its statistics date from when that index was empty.
    """
    return _Unindexed(column)


class _ByDialect(FunctionElement[Any]):
    inherit_cache = True


@compiles(_ByDialect)
def _compile_by_dialect(element: _ByDialect, compiler: SQLCompiler, **kw: Any) -> str:
    default, sqlite = element.clauses.clauses
    return f"({compiler.process(sqlite if compiler.dialect.name == 'sqlite' else default, **kw)})"


def by_dialect(default: ColumnElement[Any], *, sqlite: ColumnElement[Any]) -> ColumnElement[Any]:
    """Return an expression that is written differently for SQLite."""
    return _ByDialect(default, sqlite)


class _InRows(FunctionElement[Any]):
    inherit_cache = True


@compiles(_InRows)
def _compile_in_rows(element: _InRows, compiler: SQLCompiler, **kw: Any) -> str:
    value, rows = (compiler.process(clause, **kw) for clause in element.clauses.clauses)
    return f"{value} IN {rows}"


@compiles(_InRows, "postgresql")
def _compile_in_rows_postgresql(element: _InRows, compiler: SQLCompiler, **kw: Any) -> str:
    value, rows = (compiler.process(clause, **kw) for clause in element.clauses.clauses)
    return f"{value} = ANY (ARRAY{rows})"


def in_rows(value: ColumnElement[Any], rows: Select[Any]) -> ColumnElement[Any]:
    """Return `value IN (rows)` in a form that does one index lookup for each of `rows`.

    Postgres plans `IN` as a join, which reads the whole of a table that it believes to be small.
    """
    return _InRows(value, rows.scalar_subquery())


class _Hashed(FunctionElement[Any]):
    inherit_cache = True


@compiles(_Hashed)
def _compile_hashed(element: _Hashed, compiler: SQLCompiler, **kw: Any) -> str:
    return compiler.process(element.clauses.clauses[0], **kw)


@compiles(_Hashed, "postgresql")
def _compile_hashed_postgresql(element: _Hashed, compiler: SQLCompiler, **kw: Any) -> str:
    return f"({compiler.process(element.clauses.clauses[0], **kw)}) IS TRUE"


def hashed(condition: ColumnElement[bool]) -> ColumnElement[Any]:
    """Make Postgres evaluate `IN (subquery)` as a hash lookup.

    Otherwise it may plan a join that compares every pair of rows.
    """
    return _Hashed(condition)


class _Blob(FunctionElement[bytes]):
    type = Bytes()
    inherit_cache = True


@compiles(_Blob)
def _compile_blob(element: _Blob, compiler: SQLCompiler, **kw: Any) -> str:
    return f"CAST({compiler.process(element.clauses.clauses[0], **kw)} AS BLOB)"


@compiles(_Blob, "postgresql")
def _compile_blob_postgresql(element: _Blob, compiler: SQLCompiler, **kw: Any) -> str:
    return f"convert_to({compiler.process(element.clauses.clauses[0], **kw)}, 'UTF8')"


class _Empty(FunctionElement[bytes]):
    type = Bytes()
    inherit_cache = True


@compiles(_Empty)
def _compile_empty(element: _Empty, compiler: SQLCompiler, **kw: Any) -> str:  # noqa: ARG001
    return "0"


@compiles(_Empty, "postgresql")
def _compile_empty_postgresql(element: _Empty, compiler: SQLCompiler, **kw: Any) -> str:  # noqa: ARG001
    return "''::bytea"


EMPTY: ColumnElement[bytes] = _Empty()
"""The cheapest placeholder for a payload that will not be read."""


class _Each(FunctionElement[Any]):
    """Expands a JSON array into rows with the columns `key` (the position) and `value`."""

    name = "json_each"
    inherit_cache = True


@compiles(_Each)
def _compile_each(element: _Each, compiler: SQLCompiler, **kw: Any) -> str:
    return f"json_each({compiler.process(element.clauses.clauses[0], **kw)})"


@compiles(_Each, "postgresql")
def _compile_each_postgresql(element: _Each, compiler: SQLCompiler, **kw: Any) -> str:
    # Send the array as text and cast it, because the application may have changed how its driver
    # encodes JSON parameters.
    array = compiler.process(element.clauses.clauses[0], **kw)
    rows = f"json_array_elements(CAST({array} AS JSON)) WITH ORDINALITY AS each(value, key)"
    return f"(SELECT each.value, each.key FROM {rows})"  # noqa: S608 - contains no user input


class _Scalar(FunctionElement[Any]):
    """One element of a JSON array that `_Each` has expanded, as text or as a number."""

    name = "value"
    inherit_cache = True

    def __init__(self, type_: type[BigInteger | Text], value: ColumnElement[Any]) -> None:
        self.type = type_()
        super().__init__(value)


@compiles(_Scalar)
def _compile_scalar(element: _Scalar, compiler: SQLCompiler, **kw: Any) -> str:
    return compiler.process(element.clauses.clauses[0], **kw)


@compiles(_Scalar, "postgresql")
def _compile_scalar_postgresql(element: _Scalar, compiler: SQLCompiler, **kw: Any) -> str:
    value = f"({compiler.process(element.clauses.clauses[0], **kw)} #>> '{{}}')"
    return _as_type(element, value)


class _Item(FunctionElement[Any]):
    """One item of an inner array in the JSON array that `_Each` expands, as text or a number."""

    name = "json_extract"
    inherit_cache = True

    def __init__(
        self, type_: type[BigInteger | Text], value: ColumnElement[Any], position: int
    ) -> None:
        self.type = type_()
        super().__init__(value, literal_column(str(position)))


@compiles(_Item)
def _compile_item(element: _Item, compiler: SQLCompiler, **kw: Any) -> str:
    value, position = (compiler.process(clause, **kw) for clause in element.clauses.clauses)
    return f"json_extract({value}, '$[{position}]')"


@compiles(_Item, "postgresql")
def _compile_item_postgresql(element: _Item, compiler: SQLCompiler, **kw: Any) -> str:
    value, position = (compiler.process(clause, **kw) for clause in element.clauses.clauses)
    return _as_type(element, f"({value} ->> {position})")


def _as_type(element: FunctionElement[Any], text: str) -> str:
    return f"{text}::bigint" if isinstance(element.type, BigInteger) else text


class Elements:
    """A JSON array parameter used as a table, so that one parameter can carry many rows.

    Elements are scalars, or arrays whose items are read by position. Payloads are sent as text,
    which is lossless because they are UTF-8 JSON. `source` is an expression to read instead of the
    parameter.
    """

    def __init__(self, parameter: str, source: ColumnElement[str] | None = None) -> None:
        rows = _Each(bindparam(parameter, type_=Text) if source is None else source)
        self.table: TableValuedAlias = rows.table_valued("key", "value", name=parameter)
        self.ordinal: ColumnElement[int] = self.table.c.key
        self._value = self.table.c.value

    @property
    def integer(self) -> ColumnElement[int]:
        """Return the array's current element as an integer."""
        return _Scalar(BigInteger, self._value)

    @property
    def text(self) -> ColumnElement[str]:
        """Return the array's current element as text."""
        return _Scalar(Text, self._value)

    @property
    def blob(self) -> ColumnElement[bytes]:
        """Return the array's current element, which is text, as UTF-8 bytes."""
        return _Blob(_Scalar(Text, self._value))

    def integer_at(self, position: int) -> ColumnElement[int]:
        """Return one item of an element that is itself an array, as an integer or null."""
        return _Item(BigInteger, self._value, position)

    def text_at(self, position: int) -> ColumnElement[str]:
        """Return one item of an element that is itself an array, as text or null."""
        return _Item(Text, self._value, position)

    def blob_at(self, position: int) -> ColumnElement[bytes]:
        """Return one text item of an element that is itself an array, as UTF-8 bytes."""
        return _Blob(_Item(Text, self._value, position))
