"""Find out whether a call has left changes in a transaction that is still open.

SQLAlchemy's event hooks report the sessions and connections that a job uses. Database drivers have
no such hooks, so a driver's connection is checked only if it is among the call's arguments.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import re
import sys
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._tasks.running.context import note_statement
from alkstore_core._worker.late_commits import LateCommit, note_error, note_session_commit
from alkstore_core._worker.pending_writes import HAS_WRITTEN, PendingWrites, needs_commit
from alkstore_core.support.proxies import unproxied

if TYPE_CHECKING:
    import weakref
    from collections.abc import Callable, Iterable

_WRITE: Final = re.compile(
    r"(\s|--[^\n]*\n|/\*.*?\*/)*+"
    r"((?P<verb>INSERT|UPDATE|DELETE|MERGE|REPLACE)\b"
    r"|WITH\b(?>'[^']*'|\"[^\"]*\"|--[^\n]*|/\*.*?\*/|.)*?"
    r"[()]\s*(?P<inner>INSERT\s+INTO|UPDATE|DELETE\s+FROM)\s)",
    re.IGNORECASE | re.DOTALL,
)
_TABLE: Final = re.compile(
    r"(\s*(OR\s+\w+|IGNORE|INTO|FROM|ONLY)\b)*\s*[\w.\"`\[\]]*", re.IGNORECASE
)
_PSYCOPG_IN_TRANSACTION: Final = 2

_current: Final[ContextVar[Changes | None]] = ContextVar("alkstore_changes", default=None)


class Changes:
    """Detects uncommitted writes in a `with` block, including threads and tasks that it starts.

    `sessions` are the SQLAlchemy sessions that the caller has used before. They are checked too,
    because the block can change their objects without calling them. The sessions that the block
    uses are added to that set when it ends. `shared` has sessions that other branches may also use.
    """

    def __init__(
        self, call: functools.partial[Any], sessions: weakref.WeakSet[Any], shared: Iterable[Any]
    ) -> None:
        self.written: dict[Any, Any] = {}
        """Maps each SQLAlchemy connection on a known driver to its latest write's transaction."""
        self.pending = PendingWrites()
        """The writes on other drivers."""
        self.late: list[LateCommit] = []
        """The pending writes that `are_uncommitted` confirmed. The job may still commit them."""
        self.used: set[Any] = set()
        self._sessions = sessions
        self._holders = [*call.args, *call.keywords.values(), getattr(call.func, "__self__", None)]
        self._shared = [each for each in shared if not _is_open(each)]
        if sessions:
            self._holders += [each for each in sessions if not _is_open(each)]

    def __enter__(self) -> Changes:  # noqa: PYI034
        watch_statements()
        self._token = _current.set(self)
        return self

    def __exit__(self, *_: object) -> None:
        self._sessions.update(self.used)
        # `reset` fails if the garbage collector ends the block, because the context differs.
        with contextlib.suppress(ValueError):
            _current.reset(self._token)

    async def are_uncommitted(self, *, blocks: bool, alone: bool) -> bool:
        """Return whether a rollback could undo a change. With `blocks`, no event loop is used.

        The shared sessions are checked only if `alone` says that no other branch can have changed
        them. Writes on other drivers do not count, but are added to `late`.
        """
        # Ask the driver's connection as well, because SQLAlchemy reports an open transaction even
        # in autocommit mode.
        drivers = [
            connection.connection.driver_connection
            for connection, transaction in list(self.written.items())
            if transaction.is_valid
        ]
        if any(map(_is_open, drivers)):
            return True
        for connection in self.pending.connections():
            late = LateCommit(connection)
            if await _confirm(connection, blocks=blocks):
                self.late.append(late)
        for holder in (*self._holders, *self.used, *(self._shared if alone else ())):
            if _is_open(holder) and await _may_have_written(holder, blocks=blocks):
                return True
        return False


def write_in(statement: str) -> str | None:
    """Return the verb and table of a write, such as `UPDATE orders`, without any of its values."""
    if (write := _WRITE.match(statement)) and (table := _TABLE.match(statement, write.end())):
        return " ".join(f"{write['verb'] or write['inner']} {table[0]}".split())
    return None


def watch_statements() -> None:
    """From now on, report SQLAlchemy's statements to `Changes` and to `note_statement`."""
    if "sqlalchemy" in sys.modules:
        _listen_to_statements()


def watch_sessions(jobs: ContextVar[Any]) -> None:
    """Add each session that is used from now on to the `sessions()` of the job in `jobs`."""
    if "sqlalchemy.orm" in sys.modules:
        _listen_to_sessions(jobs)


def _kind_of(holder: object) -> tuple[str, str] | None:
    """Return the key in `_CHECKS` of a connection or session, which a tracer may have wrapped."""
    cls: type = type(unproxied(holder))
    return _kind_of_class(cls)


@functools.lru_cache(maxsize=256)
def _kind_of_class(cls: type) -> tuple[str, str] | None:
    # Recognize connections by class: probing an unknown object's attributes can have side effects.
    for module, name in _CHECKS:
        known = getattr(sys.modules.get(module), name, None)
        for each in cls.__mro__:
            # Compare the names too, because a tracer or mock may have replaced the exported class.
            package = str(each.__module__).partition(".")[0]
            if each is known or (package, each.__name__) == (module.partition(".")[0], name):
                return module, name
    return None


def _is_open(holder: Any) -> bool:
    try:
        return (kind := _kind_of(holder)) is not None and bool(_CHECKS[kind](holder))
    except Exception:  # noqa: BLE001 - each driver has its own "connection closed" error.
        return False


async def _may_have_written(holder: Any, *, blocks: bool) -> bool:
    """Return false if the open transaction may be one that the driver began without a write."""
    with contextlib.suppress(Exception):  # If the connection is lost, so are its changes.
        match _kind_of(holder):
            case ("sqlite3", _):
                # In this mode a transaction is open even right after a commit.
                return getattr(holder, "autocommit", None) is not False
            case ("psycopg", "AsyncConnection") if not blocks:
                return bool(await (await holder.execute(HAS_WRITTEN)).fetchall())
            case ("psycopg", "Connection") | ("psycopg2.extensions", _):
                return _ask(holder) if blocks else await asyncio.to_thread(_ask, holder)
    return True


async def _confirm(connection: Any, *, blocks: bool) -> bool:
    from sqlalchemy.util import greenlet_spawn  # noqa: PLC0415 - only if the application uses it.

    dialect, driver = connection.dialect, connection.connection.dbapi_connection
    if blocks:
        return needs_commit(dialect, driver)
    if dialect.is_async:
        return await greenlet_spawn(needs_commit, dialect, driver)
    return await asyncio.to_thread(needs_commit, dialect, driver)


def _ask(connection: Any) -> bool:
    with connection.cursor() as cursor:
        cursor.execute(HAS_WRITTEN)
        return bool(cursor.fetchall())


def _has_unflushed(session: Any) -> bool:
    return bool(session.new or session.deleted) or any(map(session.is_modified, session.dirty))


def _psycopg_is_open(connection: Any) -> bool:
    return bool(connection.info.transaction_status == _PSYCOPG_IN_TRANSACTION)


_CHECKS: Final[dict[tuple[str, str], Callable[[Any], object]]] = {
    ("sqlite3", "Connection"): lambda connection: connection.in_transaction,
    ("aiosqlite", "Connection"): lambda connection: connection.in_transaction,
    ("asyncpg", "Connection"): lambda connection: connection.is_in_transaction(),
    ("asyncpg.pool", "PoolConnectionProxy"): lambda connection: connection.is_in_transaction(),
    ("psycopg", "Connection"): _psycopg_is_open,
    ("psycopg", "AsyncConnection"): _psycopg_is_open,
    ("psycopg2.extensions", "connection"): _psycopg_is_open,
    ("sqlalchemy.orm", "Session"): _has_unflushed,
    ("sqlalchemy.ext.asyncio", "AsyncSession"): _has_unflushed,
    ("alkstore_core", "TxHandle"): lambda handle: not handle._tx.over,  # noqa: SLF001
}


@functools.cache
def _listen_to_statements() -> None:
    from sqlalchemy import Dialect, event  # noqa: PLC0415 - only if the application uses it.

    def executes(_cursor: object, statement: str, *others: Any) -> None:
        changes, context = _current.get(), others[-1]
        if context is not None and "alkstore_own" not in context.execution_options:
            note_statement(statement)
        if changes is None or context is None:
            return
        connection = context.root_connection
        if not (write := _WRITE.match(statement)):
            changes.pending.follow(connection, statement)
        elif transaction := connection.get_transaction():
            if _kind_of(connection.connection.driver_connection):
                changes.written[connection] = transaction
            else:
                changes.pending.add(context, transaction, has_count=bool(write["verb"]))

    def failed(error: Any) -> None:
        note_error(error)
        if (changes := _current.get()) is not None:
            changes.pending.fail(error.connection, error.execution_context)

    for name in ("do_execute", "do_executemany", "do_execute_no_params"):
        event.listen(Dialect, name, executes)
    event.listen(Dialect, "handle_error", failed)


@functools.cache
def _listen_to_sessions(jobs: ContextVar[Any]) -> None:
    from sqlalchemy import event  # noqa: PLC0415 - only if the application uses it.
    from sqlalchemy.orm import Session  # noqa: PLC0415

    def used(session: Session, _: object) -> None:
        if (changes := _current.get()) is not None:
            changes.used.add(session)
        elif (job := jobs.get(None)) is not None:
            job.sessions().add(session)

    def committed(session: Session) -> None:
        # A test may bind its sessions to an outer transaction that it never commits. Count the
        # session's commit as final, so that those writes are not reported.
        if session.in_nested_transaction():
            return
        note_session_commit(session.bind)
        if (changes := _current.get()) is not None:
            changes.written.pop(session.bind, None)
            changes.pending.forget(session.bind)

    event.listen(Session, "after_attach", used)
    event.listen(Session, "after_transaction_create", used)
    event.listen(Session, "after_commit", committed)
