"""SQL constructs that differ between databases."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, TypeVar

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
    "constant",
    "hashed",
    "in_rows",
    "later",
    "unindexed",
    "upsert",
]

T = TypeVar("T")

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


class _Template(FunctionElement[T]):
    """An expression whose SQL is a format string: the attribute named after the dialect, if any.

    `{0}` and `{1}` are its arguments, and `{cast}` converts Postgres text to the expression's type.
    """

    inherit_cache = True
    generic = "{0}"


@compiles(_Template)
def _compile_template(element: _Template[Any], compiler: SQLCompiler, **kw: Any) -> str:
    template: str = getattr(type(element), compiler.dialect.name, element.generic)
    arguments = [compiler.process(clause, **kw) for clause in element.clauses.clauses]
    cast = "::bigint" if isinstance(element.type, BigInteger) else ""
    return template.format(*arguments, cast=cast)


class _Now(_Template[int]):
    type = BigInteger()
    inherit_cache = True
    # The subquery reads the clock once per statement instead of once per row. `floor` is needed
    # because a cast rounds. EXTRACT would return a numeric, which is slower.
    postgresql = "(SELECT coalesce({0}, floor(date_part('epoch', clock_timestamp()))::bigint))"


NOW: ColumnElement[int] = _Now(bindparam("now", type_=BigInteger))
"""The engine's current time, which the driver passes in the parameter `now`.

If the driver passes NULL, Postgres uses its own clock.
"""


def constant(text: str) -> ColumnElement[str]:
    """Return a string that is written into the statement. It must contain no apostrophe.

    The planner uses a partial index only if the query has the same literal as the index. A bind
    parameter would not match.
    """
    return literal_column(f"'{text}'", Text)


def later(seconds: ColumnElement[int]) -> ColumnElement[int]:
    """Return the time `seconds` from now, at most `FOREVER`, or NULL if `seconds` is NULL.

    The range is checked before adding, because SQLite turns an overflowing sum into a float.
    """
    return case((seconds > FOREVER - NOW, FOREVER), else_=NOW + seconds)


class _Unindexed(_Template[Any]):
    inherit_cache = True
    sqlite = "+{0}"
    postgresql = "({0} || '')"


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


class _InRows(_Template[Any]):
    inherit_cache = True
    generic = "{0} IN {1}"
    postgresql = "{0} = ANY (ARRAY{1})"


def in_rows(value: ColumnElement[Any], rows: Select[Any]) -> ColumnElement[Any]:
    """Return `value IN (rows)` in a form that does one index lookup for each of `rows`.

    Postgres plans `IN` as a join, which reads the whole of a table that it believes to be small.
    """
    return _InRows(value, rows.scalar_subquery())


class _Hashed(_Template[Any]):
    inherit_cache = True
    postgresql = "({0}) IS TRUE"


def hashed(condition: ColumnElement[bool]) -> ColumnElement[Any]:
    """Make Postgres evaluate `IN (subquery)` as a hash lookup.

    Otherwise it may plan a join that compares every pair of rows.
    """
    return _Hashed(condition)


class _Blob(_Template[bytes]):
    type = Bytes()
    inherit_cache = True
    generic = "CAST({0} AS BLOB)"
    postgresql = "convert_to({0}, 'UTF8')"


class _Empty(_Template[bytes]):
    type = Bytes()
    inherit_cache = True
    generic = "0"
    postgresql = "''::bytea"


EMPTY: ColumnElement[bytes] = _Empty()
"""The cheapest placeholder for a payload that will not be read."""


class _Each(_Template[Any]):
    """Expands a JSON array into rows with the columns `key` (the position) and `value`."""

    name = "json_each"
    inherit_cache = True
    generic = "json_each({0})"
    # Send the array as text and cast it, because the application may have changed how its driver
    # encodes JSON parameters.
    postgresql = (
        "(SELECT each.value, each.key "
        "FROM json_array_elements(CAST({0} AS JSON)) WITH ORDINALITY AS each(value, key))"
    )


class _Scalar(_Template[Any]):
    """One element of a JSON array that `_Each` has expanded, as text or as a number."""

    name = "value"
    inherit_cache = True
    postgresql = "({0} #>> '{{}}'){cast}"

    def __init__(self, type_: type[BigInteger | Text], value: ColumnElement[Any]) -> None:
        self.type = type_()
        super().__init__(value)


class _Item(_Template[Any]):
    """One item of an inner array in the JSON array that `_Each` expands, as text or a number."""

    name = "json_extract"
    inherit_cache = True
    generic = "json_extract({0}, '$[{1}]')"
    postgresql = "({0} ->> {1}){cast}"

    def __init__(
        self, type_: type[BigInteger | Text], value: ColumnElement[Any], position: int
    ) -> None:
        self.type = type_()
        super().__init__(value, literal_column(str(position)))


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
