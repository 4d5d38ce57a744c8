"""Keep a job's queries with the tenant that it has set on one of Django's connections.

Django has a connection for each thread, and a further one for an event loop. Their state cannot be
copied, since part of it is in the database server. So once a job has changed the connection of
`sync_to_async`, its synchronous functions run in that thread. Where that cannot help, a query on a
connection that lacks the job's tenant is rejected.
"""

from __future__ import annotations

import contextlib
import functools
import re
import threading
import weakref
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final
from uuid import UUID

from asgiref.sync import SyncToAsync, ThreadSensitiveContext
from django.db import connections
from django.db.backends.signals import connection_created
from django.db.models import Model

from alkstore_core._joined_store import loop_is_running
from alkstore_core.support.exceptions import Fail
from alkstore_core.support.job_thread import JOB_THREAD

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

_ORDINARY: Final = re.compile(
    r"\W*(SELECT\b.*?\bFROM|INSERT|UPDATE|DELETE|WITH|BEGIN|SAVEPOINT|RELEASE|ROLLBACK)\b",
    re.IGNORECASE | re.DOTALL,
)
"""The statements that leave a session's settings alone, unless they call `set_config`."""

_SET_ON_CONNECT: Final = frozenset({"isolation_level", "transaction_mode", "init_commands"})
"""The attributes that Django's own backends add to a connection later."""

_JOB: Final[ContextVar[JobConnections | None]] = ContextVar("alkstore_connections", default=None)
_CALLS: Final[ContextVar[tuple[threading.Thread, ...]]] = ContextVar("alkstore_calls", default=())
"""The threads of the synchronous task and step that the current code is inside."""

_by_thread: Final[weakref.WeakKeyDictionary[threading.Thread, list[weakref.ref[Any]]]] = (
    weakref.WeakKeyDictionary()
)
_defaults: Final[dict[str, dict[str, Any]]] = {}
"""For each alias, the attributes of a new connection."""


class JobConnections:
    """The connections of the job that runs in the current context."""

    def __init__(self, context: ThreadSensitiveContext) -> None:
        self._context = context
        self.on_loop: list[Any] = []
        self.altered: set[Any] = set()
        """The connections that have run a statement such as `SET`."""
        self._inherited: dict[Any, dict[str, object]] = {}
        """The tenant that earlier jobs had left on each connection of a pool thread."""
        for each in connections.all(initialized_only=True):
            if each.connection is None:  # Start-up code has created it, so all jobs would share it.
                del connections[each.alias]
        _JOB.set(self)
        JOB_THREAD.set(self._submit)

    def own_threads(self) -> list[threading.Thread]:
        """Return the thread of `sync_to_async`, if the job has started it."""
        executor = SyncToAsync.context_to_thread_executor.get(self._context)
        return list(getattr(executor, "_threads", ()))

    def _submit(self, call: Callable[[], None]) -> bool:
        threads = self.own_threads()
        if not threads or threads[0] in _CALLS.get():  # The thread would wait for itself.
            return False
        own = _connections_of(*threads)
        if not any(each in self.altered or _is_customized(each) for each in own):
            return False
        SyncToAsync.context_to_thread_executor[self._context].submit(call)
        return True

    def enter(self, thread: threading.Thread) -> bool:
        """Note that a synchronous function starts. Return whether `thread` is the job's own."""
        _CALLS.set((*_CALLS.get(), thread))
        if thread in self.own_threads():
            return True
        self._inherited.update({each: _tenant_of(each) for each in _connections_of(thread)})
        return False

    def check(self, connection: Any) -> None:
        """Raise `Fail` if the job has set a tenant on another connection, but not on this one."""
        for other in (*self.on_loop, *_connections_of(*self.own_threads(), *_CALLS.get())):
            if other is connection or other.alias != connection.alias:
                continue
            if not (wanted := _tenant_of(other)):
                continue
            own = _tenant_of(connection)
            if own != wanted and own == self._inherited.get(connection, {}):
                raise Fail(
                    f"the job set connection.{min(wanted)} in another thread, so this one would "
                    "use the wrong tenant; set it through sync_to_async in an async task, "
                    "directly in a plain task, or inside the function that runs the query"
                )


def enter_call() -> bool:
    """Note that a synchronous function starts. Return whether it is in the job's own thread."""
    return (job := _JOB.get()) is not None and job.enter(threading.current_thread())


@contextlib.contextmanager
def in_own_thread() -> Generator[None]:
    """Wrap a synchronous function that runs in the thread of the job's `sync_to_async` calls."""
    if any(each.in_atomic_block for each in connections.all(initialized_only=True)):
        raise Fail(
            "a plain function needs the job's connection, but that is inside an atomic() that "
            "async code has opened; open it in the function, or use job.transaction"
        )
    # If the function runs async code, its `sync_to_async` calls must not wait for this thread.
    SyncToAsync.thread_sensitive_context.set(inner := ThreadSensitiveContext())
    try:
        yield
    finally:
        if executor := SyncToAsync.context_to_thread_executor.pop(inner, None):
            executor.submit(connections.close_all)
            executor.shutdown(wait=False)


def has_tenant() -> bool:
    """Return whether a tenant is set on a connection of the calling thread or event loop."""
    return any(map(_tenant_of, connections.all(initialized_only=True)))


def check_tenant(connection: Any) -> None:
    """Raise `Fail` if a connection lacks the tenant of the running job."""
    if (job := _JOB.get()) is not None:
        job.check(connection)


@functools.cache
def watch_connections() -> None:
    """From now on, note which thread owns each new connection, and check the queries of jobs."""
    create = connections.create_connection

    def create_connection(alias: str) -> Any:
        connection = create(alias)
        if not loop_is_running():
            thread = threading.current_thread()
            _by_thread[thread] = list(map(weakref.ref, [*_connections_of(thread), connection]))
        elif (job := _JOB.get()) is not None:
            job.on_loop.append(connection)
        return connection

    connections.create_connection = create_connection
    # This follows the project's own receivers, whose statements every connection gets.
    connection_created.connect(_connected)


def _connected(connection: Any, **_: object) -> None:
    if _JOB.get() is not None and _execute not in connection.execute_wrappers:
        connection.execute_wrappers.insert(0, _execute)  # An open `execute_wrapper` pops the last.


def _execute(execute: Callable[..., Any], sql: Any, *args: Any) -> Any:
    if (job := _JOB.get()) is not None:
        connection, text = args[-1]["connection"], str(sql).lstrip().lower()
        is_setting = text.startswith("set ") or "set_config" in text
        if not is_setting:
            job.check(connection)
        if is_setting or not _ORDINARY.match(text):
            job.altered.add(connection)
    return execute(sql, *args)


def _connections_of(*threads: threading.Thread) -> list[Any]:
    return [each for thread in threads for ref in _by_thread.get(thread, ()) if (each := ref())]


def _default(connection: Any) -> dict[str, Any]:
    if (alias := connection.alias) not in _defaults:
        _defaults[alias] = vars(type(connection)(dict(connection.settings_dict), alias))
    return _defaults[alias]


def _tenant_of(connection: Any) -> dict[str, object]:
    """Return the changed attributes that name a tenant, such as django-tenants' `schema_name`."""
    return {
        name: value
        for name, value in vars(connection).copy().items()
        if ("tenant" in name or "schema" in name)
        and isinstance(value, (str, int, UUID, Model))
        and not isinstance(value, bool)
        and value != _default(connection).get(name)
    }


def _is_customized(connection: Any) -> bool:
    """Return whether a connection has a tenant, or any public attribute that is not Django's."""
    added = vars(connection).copy().keys() - _default(connection).keys() - _SET_ON_CONNECT
    return bool(_tenant_of(connection)) or any(
        not (name.startswith("_") or hasattr(type(connection), name)) for name in added
    )
