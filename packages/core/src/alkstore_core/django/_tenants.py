"""Keep a job's queries with the tenant that it has set on one of Django's connections.

Django has a connection for each thread, and a further one for an event loop. Their state cannot be
copied, since part of it is in the database server. So once a job has a tenant on the connection of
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
from django.apps import apps
from django.db import connections
from django.db.backends.signals import connection_created
from django.db.models import Model

from alkstore_core._attempts.deliberate import imposed_failure
from alkstore_core._store.job_records.ids import digest
from alkstore_core._store.joined import loop_is_running
from alkstore_core.django._settings import tenant_attributes
from alkstore_core.support.native_threads import JOB_THREAD
from alkstore_core.support.urls import hiding_locals

if TYPE_CHECKING:
    from collections.abc import Callable, Generator

_COMMENTS: Final = r"(?:\s|/\*.*?\*/|--[^\n]*)*+"
_SETTINGS: Final = re.compile(
    rf"(?:{_COMMENTS}(?:(?:RE)?SET|USE|SELECT\s+(?:pg_catalog\.)?set_config)\b[^;]*+;?)++"
    rf"{_COMMENTS}",
    re.IGNORECASE | re.DOTALL,
)
"""SQL that only changes settings, and so can be repeated."""
_NAME: Final = r"(?:search_path|schema|role|(?:session_)?authorization|ALL|\w+\.\w+)\b"
_SETS_TENANT: Final = re.compile(
    rf"""\bUSE\s | SET\s+(?:SESSION\s+)?"?{_NAME}
    | set_config\s*\((?!(?:'[^']*'|\((?:'[^']*'|[^')])*\)|[^'()])*,\s*true\s*\))
      \s*(?:%|'{_NAME})""",
    re.IGNORECASE | re.VERBOSE,
)
"""A change of the schema, the role or an application's own setting that outlasts a transaction."""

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
        self.count = 0
        """An upper bound on the connections that the job has used."""
        self.on_loop: list[Any] = []
        self.statements: dict[tuple[Any, str, str], Any] = {}
        """The parameters of each statement that has set a tenant in the job's own thread."""
        self._inherited: dict[Any, dict[str, object]] = {}
        """The tenant that earlier jobs had left on each connection of a pool thread."""
        for each in connections.all(initialized_only=True):
            if each.connection is None:  # Start-up code has created it, so all jobs would share it.
                del connections[each.alias]
        _JOB.set(self)
        JOB_THREAD.set(self._submit)

    def own_threads(self) -> list[threading.Thread]:
        """Return the thread of `sync_to_async`, if the job has started it."""
        executor: Any = SyncToAsync.context_to_thread_executor.get(self._context)
        if executor is None:
            return []
        threads = executor._threads  # noqa: SLF001 - checked when the worker starts.
        if not threads:
            # A new thread can run its first query before `submit` lists it, which it does in this
            # lock. Do not take it for every query, because an interrupt could leave it locked.
            with executor._shutdown_lock:  # noqa: SLF001
                pass
        return list(threads)

    def _submit(self, call: Callable[[], None]) -> bool:
        threads = self.own_threads()
        if not threads or threads[0] in _CALLS.get():  # The thread would wait for itself.
            return False
        if not self.statements and not any(map(_is_changed, _connections_of(*threads))):
            return False
        SyncToAsync.context_to_thread_executor[self._context].submit(call)
        return True

    def enter(self, thread: threading.Thread) -> bool:
        """Note that a synchronous function starts. Return whether `thread` is the job's own."""
        _CALLS.set((*_CALLS.get(), thread))
        if thread in self.own_threads():
            return True
        for each in _connections_of(thread):
            self._inherited[each] = _tenant_of(each)
            self.count += 1
        return False

    @contextlib.contextmanager
    def in_own_thread(self) -> Generator[None]:
        """Wrap a synchronous function that runs in the thread of `sync_to_async`."""
        tenants = {each: _attributes(each) for each in connections.all(initialized_only=True)}
        if any(each.in_atomic_block for each in tenants):
            raise imposed_failure(
                "a plain function needs the job's connection, but that is inside an atomic() that "
                "async code has opened; open it in the function, or use job.transaction"
            )
        statements = self.statements.copy()
        # If the function runs async code, its `sync_to_async` calls must not wait for this thread.
        SyncToAsync.thread_sensitive_context.set(inner := ThreadSensitiveContext())
        try:
            yield
        finally:
            if executor := SyncToAsync.context_to_thread_executor.pop(inner, None):
                executor.submit(connections.close_all)
                executor.shutdown(wait=False)
            # A replay skips a step, so the tenant that it sets must not reach the code after it.
            for connection, attributes in tenants.items():
                _restore(connection, attributes)
            if list(self.statements) != list(statements):
                for (connection, sql, _), params in statements.items():
                    with hiding_locals(), connection.cursor() as cursor:
                        cursor.execute(sql, params)
                    if hasattr(connection, "search_path_set_schemas"):
                        connection.search_path_set_schemas = None  # django-tenants' cache.
                self.statements = statements

    def check(self, connection: Any) -> None:
        """Raise `Fail` if the job has set a tenant on another connection, but not on this one."""
        for other in (*self.on_loop, *_connections_of(*self.own_threads(), *_CALLS.get())):
            if other is connection or other.alias != connection.alias:
                continue
            if not (wanted := _tenant_of(other)):
                continue
            own = _tenant_of(connection)
            if own != wanted and own == self._inherited.get(connection, {}):
                raise imposed_failure(
                    f"the job set connection.{min(wanted)} in another thread, so this one would "
                    "use the wrong tenant; set it through sync_to_async in an async task, "
                    "directly in a plain task, or inside the function that runs the query"
                )


def enter_call() -> JobConnections | None:
    """Note that a synchronous function starts. Return its job if this is the job's own thread."""
    return job if (job := _JOB.get()) and job.enter(threading.current_thread()) else None


def is_tenant_elsewhere() -> bool:
    """Return whether the caller's connections have no tenant, but another thread's may have one."""
    threads = [thread for ref in _by_thread.keyrefs() if (thread := ref())]
    if track_connections() and not any(map(_attributes, _connections_of(*threads))):
        return False
    return not any(map(_tenant_of, connections.all(initialized_only=True)))


def tenant_digests() -> str:
    """Implement `Hooks.tenant` for the calling thread's connections."""
    return " ".join(
        f"{digest(f'{each.alias}.{name}')[:8]}={digest(_identity(value))[:16]}"
        for each in connections.all(initialized_only=True)
        for name, value in _tenant_of(each).items()
    )


def _identity(tenant: object) -> str:
    return str(tenant.pk if isinstance(tenant, Model) else tenant)


def check_tenant(connection: Any) -> None:
    """Raise `Fail` if a connection lacks the tenant of the running job."""
    if (job := _JOB.get()) is not None:
        job.check(connection)


@functools.cache
def track_connections() -> bool:
    """From now on, note each connection's thread. Return whether that began during start-up."""
    create = connections.create_connection
    connections.create_connection = lambda alias: _track(create(alias))
    if "settings" in vars(connections):  # Otherwise there is none, and settings may be missing.
        for each in connections.all(initialized_only=True):
            _track(each)
    return not apps.ready


def _track(connection: Any) -> Any:
    if job := _JOB.get():
        job.count += 1
    if not loop_is_running():
        thread = threading.current_thread()
        _by_thread[thread] = list(map(weakref.ref, [*_connections_of(thread), connection]))
    elif job:
        job.on_loop.append(connection)
    return connection


def watch_connections() -> None:
    """From now on, check the queries of jobs."""
    # This follows the project's own receivers, whose statements every connection gets.
    connection_created.connect(_connected)


def _connected(connection: Any, **_: object) -> None:
    if _JOB.get() is not None and _execute not in connection.execute_wrappers:
        connection.execute_wrappers.insert(0, _execute)  # An open `execute_wrapper` pops the last.


def _execute(execute: Callable[..., Any], sql: Any, params: Any, many: bool, context: Any) -> Any:
    if (job := _JOB.get()) is None:
        return execute(sql, params, many, context)
    text = sql
    if type(sql) is not str:
        text = str(sql)
        with contextlib.suppress(Exception):  # Only psycopg's composed statements have this method.
            text = sql.as_string(context["connection"].connection)
    if not _SETTINGS.fullmatch(text):
        if job.count > 1:
            job.check(context["connection"])
        return execute(sql, params, many, context)
    result = execute(sql, params, many, context)
    if _SETS_TENANT.search(text) and threading.current_thread() in job.own_threads():
        job.statements.pop(key := (context["connection"], text, repr(params)), None)
        job.statements[key] = params
    return result


def _connections_of(*threads: threading.Thread) -> list[Any]:
    return [each for thread in threads for ref in _by_thread.get(thread, ()) if (each := ref())]


def _default(connection: Any) -> dict[str, Any]:
    if (alias := connection.alias) not in _defaults:
        _defaults[alias] = vars(type(connection)(dict(connection.settings_dict), alias))
    return _defaults[alias]


def _attributes(connection: Any) -> dict[str, object]:
    """Return the attributes that `ALKSTORE["TENANT_ATTRIBUTES"]` names and the connection has."""
    own = vars(connection)
    return {name: own.get(name) for name in tenant_attributes() if name in own}


def _tenant_of(connection: Any) -> dict[str, object]:
    """Return those attributes that differ from a new connection's."""
    return {
        name: value
        for name, value in _attributes(connection).items()
        if isinstance(value, (str, int, UUID, Model)) and value != _default(connection).get(name)
    }


def _is_changed(connection: Any) -> bool:
    """Return whether a connection has a tenant, even one that cannot be compared."""
    return bool(_tenant_of(connection)) or any(
        type(value) is not type(_default(connection).get(name))
        for name, value in _attributes(connection).items()
    )


def _restore(connection: Any, attributes: dict[str, object]) -> None:
    if (current := _attributes(connection)) == attributes:
        return
    if attributes.get("tenant") and hasattr(connection, "set_tenant"):
        connection.set_tenant(attributes["tenant"])  # django-tenants also clears its caches.
    for name in current:
        delattr(connection, name)
    vars(connection).update(attributes)
