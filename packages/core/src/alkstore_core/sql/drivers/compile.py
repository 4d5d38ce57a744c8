"""Compile and cache SQLAlchemy Core statements, and run operations with the compiled SQL.

This is for drivers that execute directly on DBAPI connections. SQLAlchemy's bind and result
processors are not applied, because the tables use only types that the drivers handle natively.
"""

from __future__ import annotations

import re
from operator import itemgetter
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Generator, Mapping, Sequence

    from sqlalchemy import Dialect, Executable

    from alkstore_core.sql.op import Op, Result

T = TypeVar("T")


class Request(NamedTuple):
    """A compiled statement and its arguments, ready for a DBAPI cursor.

    `arguments` is a tuple, or a dict where the driver's parameters have names.
    """

    sql: str
    arguments: Any
    gives_rows: bool


class _Compiled(NamedTuple):
    sql: str
    arguments: Callable[[Mapping[str, Any]], Any]
    needs_now: bool
    gives_rows: bool


# A placeholder for the schema name, so that a statement is compiled once for all schemas.
_PLACE = "alkstore_schema_goes_here"

# asyncpg prepares a statement of over 15 KiB again for each call. So shorten a long one by leaving
# out labels that repeat the column's name, as in `job.id AS id`.
_LONG = 12 * 1024
_OWN_LABEL = re.compile(r"\.(\w+) AS \1(?=, | \n)")


class Compiler:
    """Compiles and caches statements for one dialect and, optionally, one database schema."""

    def __init__(self, dialect: Dialect, schema: str | None = None) -> None:
        self._dialect = dialect
        self._schema = schema
        self._done: dict[Executable, _Compiled] = {}
        self._elsewhere: dict[Executable, _Compiled] = {}
        """SQL with the schema placeholder, shared with the compilers of other schemas."""

    def for_schema(self, schema: str) -> Compiler:
        """Return a compiler for another schema that shares this one's cache."""
        other = Compiler(self._dialect, schema)
        other._elsewhere = self._elsewhere
        return other

    def request(self, statement: Executable, given: Mapping[str, Any]) -> Request:
        """Compile a statement and bind its parameters. `given` must include `now` if used."""
        sql, arguments, _, gives_rows = self._compiled(statement)
        return Request(sql, arguments(given), gives_rows)

    def requests(
        self, op: Callable[..., Op[T]], args: Sequence[Any], now: Callable[[], int | None]
    ) -> Generator[Request, Result, T]:
        """Run the generator `op`, yielding each statement compiled and receiving its result.

        `now` is called at most once, so all the statements see the same time.
        """
        generator = op(*args)
        time: list[int | None] = []
        try:
            statement, given = next(generator)
            while True:
                sql, arguments, needs_now, gives_rows = self._compiled(statement)
                if needs_now:
                    if not time:
                        time.append(now())
                    given = {**given, "now": time[0]}
                result = yield Request(sql, arguments(given), gives_rows)
                statement, given = generator.send(result)
        except StopIteration as stop:
            value: T = stop.value
            return value

    def _compiled(self, statement: Executable) -> _Compiled:
        done = self._done.get(statement)
        if done is None:
            done = self._done[statement] = self._compile(statement)
        return done

    def _compile(self, statement: Executable) -> _Compiled:
        if self._schema is None:
            return self._translate(statement)
        done = self._elsewhere.get(statement)
        if done is None:
            schemas = {"schema_translate_map": {None: _PLACE}, "render_schema_translate": True}
            done = self._elsewhere[statement] = self._translate(statement, **schemas)
        schema = self._dialect.identifier_preparer.quote_schema(self._schema)
        return done._replace(sql=done.sql.replace(f"{_PLACE}.", f"{schema}."))

    def _translate(self, statement: Executable, **options: Any) -> _Compiled:
        compiled = statement.compile(dialect=self._dialect, **options)  # type: ignore[attr-defined]
        gives_rows = statement.is_select or _has_returning(compiled.string)
        names: tuple[str, ...]
        if self._dialect.positional:
            names = tuple(compiled.positiontup)
            arguments = _picker(names)
        else:
            names = tuple(compiled.bind_names.values())
            arguments = _subset(names)
        sql = compiled.string
        if len(sql) > _LONG:
            sql = _OWN_LABEL.sub(r".\1", sql)
        return _Compiled(sql, arguments, "now" in names, gives_rows)


# Keyed by dialect class rather than engine, so that short-lived engines do not pile up here.
_compilers: dict[tuple[type[Dialect], str, str | None], Compiler] = {}


def compiler_for(dialect: Dialect, schema: str | None) -> Compiler:
    """Return the shared compiler for a kind of dialect and a schema."""
    kind = (type(dialect), dialect.paramstyle, schema)
    compiler = _compilers.get(kind)
    if compiler is None:
        if schema is None:
            compiler = Compiler(dialect)
        else:
            compiler = compiler_for(dialect, None).for_schema(schema)
        _compilers[kind] = compiler
    return compiler


def drive(steps: Generator[Request, Result, T], execute: Callable[[Request], Result]) -> T:
    """Execute an operation's requests synchronously and return its result."""
    try:
        request = next(steps)
        while True:
            request = steps.send(execute(request))
    except StopIteration as stop:
        value: T = stop.value
        return value


async def drive_async(
    steps: Generator[Request, Result, T], execute: Callable[[Request], Awaitable[Result]]
) -> T:
    """Like `drive`, for an asynchronous `execute`."""
    try:
        request = next(steps)
        while True:
            request = steps.send(await execute(request))
    except StopIteration as stop:
        value: T = stop.value
        return value


def _has_returning(sql: str) -> bool:
    """Return whether the statement itself, not only one of its CTEs, has a RETURNING clause.

    Inspect the SQL text. SQLAlchemy's public attributes for the returned columns are cached, and
    are out of date on a statement copied by `returning()`.
    """
    _, keyword, columns = sql.rpartition(" RETURNING ")
    return bool(keyword) and columns.count("(") == columns.count(")")


def _picker(names: tuple[str, ...]) -> Callable[[Mapping[str, Any]], Any]:
    if len(names) > 1:
        return itemgetter(*names)
    return lambda given: tuple(given[name] for name in names)


def _subset(names: tuple[str, ...]) -> Callable[[Mapping[str, Any]], Any]:
    return lambda given: {name: given[name] for name in names}
