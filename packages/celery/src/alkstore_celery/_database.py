"""Run work on the database of a URL, inside or outside the caller's transaction."""

from __future__ import annotations

import contextlib
import importlib
import os
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final, TypeVar

from alkstore_celery import _outages as outages
from alkstore_celery import _transactions as transactions
from alkstore_celery._backlog import Backlog, backlog_of
from alkstore_celery._stored_names import NAMESPACE
from alkstore_core import Closed, DatabaseError, InvalidArgument, NotSupported, open_store
from alkstore_core.extensions import KeyValues, SecretUrl
from alkstore_core.sync import OnDemandStore

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Generator

    from alkstore_core.sync import SyncStore

    Write = Callable[[Any], Awaitable[object]]

T = TypeVar("T")

SCHEME: Final = "alkstore+"

# Keyed by process id and URL. A forked child keeps its parent's entries, because garbage-collecting
# those stores would close the parent's connections.
_stores: dict[tuple[int, str], SyncStore[Any]] = {}

_held: ContextVar[dict[object, list[Write]]] = ContextVar("held_writes")


class UnavailableError(DatabaseError):
    """A call outside the application's transaction failed, and can be tried again."""


def values(target: Any) -> KeyValues:
    """Return this package's key-value namespace in a store or a transaction."""
    return KeyValues(target, NAMESPACE)


class Database:
    """The database of a broker or backend URL. Each process opens one store for it.

    A worker's task waits for the database during an outage, unless `waits` is false.
    """

    def __init__(self, url: str | None, *, waits: bool = True) -> None:
        self._waits = waits
        self.url: str = SecretUrl((url or "").removeprefix(SCHEME))
        self.is_django = self.url.startswith("django:")
        if "://" not in self.url or self.url.startswith("alkstore:"):
            raise InvalidArgument(
                f"{self.url!r} names no database; use alkstore+postgresql://HOST/NAME, "
                "alkstore+sqlite:///PATH or alkstore+django://"
            )
        if self.is_django and self.url.rstrip("/") != "django:":
            raise InvalidArgument(
                f"{self.url!r} must be just alkstore+django://; choose the database with "
                "the Django setting ALKSTORE['DATABASE']"
            )

    @property
    def is_sqlite(self) -> bool:
        """Whether the database is SQLite, where an open transaction blocks every other writer."""
        if self.is_django:
            return bool(_django_connection().vendor == "sqlite")
        return self.url.lower().startswith("sqlite")

    @property
    def is_private(self) -> bool:
        """Whether this is Django's in-memory test database, which has only one connection."""
        return self.is_django and self.is_sqlite and _django_connection().is_in_memory_db()

    def store(self) -> SyncStore[Any]:
        """Return this process's store. Inside a Postgres transaction, it may not be open yet.

        The transaction then opens it, and so needs no second connection.
        """
        if self.open_transaction() is not None and not self.is_sqlite:
            return self._patiently(self._on_demand)
        return self._patiently(self._open)

    def backlog(self) -> Backlog:
        """Return the object that writes to this database in the background."""
        return backlog_of(self.store())

    def open_transaction(self) -> Any:
        """Return the transaction or connection that the caller has open, or else `None`."""
        scope = transactions.current.get()
        if scope and scope.is_active:
            return scope.tx
        if self.is_django and (connection := _django_connection()).in_atomic_block:
            return connection
        return None

    def transaction(self) -> Any:
        """Return the caller's transaction or connection for writes to join, or else `None`."""
        tx = self.open_transaction()
        if tx is not None and not transactions.is_ending_task():
            return tx
        return _django_connection() if self.is_private else None

    @contextlib.contextmanager
    def holding(self) -> Generator[list[Write]]:
        """Collect the block's messages and canvas state, for the caller to commit afterwards.

        No transaction is open meanwhile, so application code in the block can use the database.
        What it sends in a transaction or `using` block of its own is not collected.
        """
        writes: list[Write] = []
        token = _held.set(held := {self._context(): writes})
        try:
            yield writes
        finally:
            held.clear()  # A thread that has inherited the context may outlive the block.
            _held.reset(token)

    def held_writes(self) -> list[Write] | None:
        """Return the list of the `holding` block that applies to the caller, if there is one."""
        return held.get(self._context()) if (held := _held.get(None)) else None

    def _context(self) -> object:
        return self.url, transactions.current.get(), id(self.open_transaction())

    def can_poll_in_transaction(self) -> bool:
        """Return whether the caller is in an `atomic` block that sees other commits at once."""
        tx = self.transaction()
        if getattr(tx, "vendor", None) != "postgresql" or tx.needs_rollback:
            return False
        # Use the driver's cursor, which the application's query counts do not include.
        with (
            contextlib.suppress(tx.Database.Error, AttributeError),
            tx.connection.cursor() as cursor,
        ):
            cursor.execute("SHOW transaction_isolation")
            return bool(cursor.fetchone()[0] == "read committed")
        return False

    def timeout(self, *, for_results: bool) -> float:
        """Return how many seconds the caller waits during an outage; see `outages.timeout`."""
        is_open = self.open_transaction() is not None
        return outages.timeout(
            for_results=for_results, is_sqlite=self.is_sqlite, in_transaction=is_open
        )

    def read(self, work: Callable[[Any], Awaitable[T]], *, join: bool = False) -> T:
        """Run `work` and return its result.

        With `join`, it runs in the caller's synchronous transaction, if there is one that is not
        marked for rollback. Otherwise it runs directly on the store.
        """
        tx = self.transaction() if join or self.is_private else None
        if tx is not None and (self.is_private or not _needs_rollback(tx)):
            with _despite_rollback(tx):
                if hasattr(handle := self._handle(tx), "call"):
                    value: T = handle.call(work)
                    return value
        return self.call(work)

    def write(self, work: Write, *, join: bool, hold: bool = False) -> None:
        """Run `work`, in the caller's transaction if `join` is true and there is one.

        Otherwise it runs directly on the store. In an asynchronous transaction, the work is
        deferred until the `using` block ends. With `hold`, a `holding` block collects it.
        """
        if hold and (held := self.held_writes()) is not None:
            held.append(work)
        elif (tx := self.transaction() if join else None) is None:
            self.call(work)
        elif hasattr(handle := self._handle(tx), "call"):
            with _despite_rollback(tx):
                handle.call(work)
        elif scope := transactions.current.get():
            scope.defer(handle, work)

    def call(self, work: Callable[[Any], Awaitable[T]]) -> T:
        """Run `work(store)` on the store's event loop, and block until it returns."""

        def run() -> T:
            store = self._open()
            return store.call(work, store.wrapped)

        return self._patiently(run)

    def _open(self) -> SyncStore[Any]:
        store = self._on_demand()
        _ = store.wrapped  # Opens it.
        return store

    def _on_demand(self) -> SyncStore[Any]:
        store: SyncStore[Any]
        if self.is_django:
            store = importlib.import_module("alkstore_core.django").app.store
            return store
        key = (os.getpid(), self.url)
        return _stores.get(key) or _stores.setdefault(key, OnDemandStore(open_store(self.url)))

    def _patiently(self, function: Callable[[], T]) -> T:
        def seconds() -> float:
            return self.timeout(for_results=False) if self._waits else 0

        return outages.wait(lambda: retryable(function), UnavailableError, seconds, self.url)

    def _handle(self, tx: Any) -> Any:
        return tx if hasattr(tx, "enqueue_tx") else self.store().join(tx)


class HasDatabase:
    """Our transport, as opposed to those of other brokers."""

    database: Database


def retryable(function: Callable[[], T]) -> T:
    """Call a function, and raise `UnavailableError` for errors that may be temporary."""
    try:
        return function()
    except (InvalidArgument, NotSupported):
        raise
    except (DatabaseError, Closed) as error:
        # That sentence is about one write, but an earlier write or try may have committed.
        raise UnavailableError(str(error).removesuffix(". Nothing was written")) from error


def _needs_rollback(tx: Any) -> bool:
    return hasattr(tx, "in_atomic_block") and bool(tx.needs_rollback)


@contextlib.contextmanager
def _despite_rollback(tx: Any) -> Generator[None]:
    """Let a call use an `atomic` block that is marked for rollback, where Django forbids queries.

    Its writes then roll back like the block's earlier ones. If the database has already aborted the
    transaction, the call fails and the error is ignored, because the outcome is the same.
    """
    if not _needs_rollback(tx):
        yield
        return
    tx.needs_rollback = False
    try:
        yield
    except (InvalidArgument, NotSupported):
        raise
    except DatabaseError:
        pass
    finally:
        tx.needs_rollback = True


def django_settings() -> dict[str, Any]:
    """Return Django's setting `ALKSTORE`."""
    return getattr(importlib.import_module("django.conf").settings, "ALKSTORE", {})


def _django_connection() -> Any:
    alias = django_settings().get("DATABASE", "default")
    return importlib.import_module("django.db").connections[alias]
