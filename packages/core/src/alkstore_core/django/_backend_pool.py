"""Reuse cache backends, and with them their connections, from one job to the next.

Django keeps backends in the same kind of storage as the active language: an asgiref `Local`, which
starts empty in each job. Keeping that storage would leak one job's language or tenant into the
next. So only the backends of connection handlers are kept: those of `caches`, `task_backends` and
other subclasses of `BaseConnectionHandler`. One job at a time uses each, as some are not
thread-safe.
"""

from __future__ import annotations

import contextlib
import copy
import functools
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from django.core.cache import caches
from django.utils.connection import BaseConnectionHandler

if TYPE_CHECKING:
    from collections.abc import Callable

_LOAN: Final[ContextVar[Loan | None]] = ContextVar("alkstore_django_backends", default=None)
_pooled_classes: Final[set[type]] = set()


class _Key(NamedTuple):
    handler: Any
    alias: str
    create: object
    """The `create_connection` method, since an override may wrap the result of its base's."""


class _Kept(NamedTuple):
    backend: Any
    settings: object


Idle = list[dict[_Key, _Kept]]
"""The sets of backends that no job is using."""


class Loan:
    """Lends an idle set of backends to the current context, in place of any inherited backends."""

    def __init__(self, idle: Idle) -> None:
        self._idle = idle
        self._used: dict[_Key, _Kept] = {}
        try:
            self._spare = idle.pop()
        except IndexError:
            self._spare = {}
        # An inherited backend is shared with other threads: with every job if start-up code used
        # it, or with a workflow's other steps.
        if (outer := _LOAN.get()) is None:
            inherited = [(caches, alias) for alias in caches]
        else:
            inherited = [(key.handler, key.alias) for key in list(outer._used)]  # noqa: SLF001
        for handler, alias in inherited:
            with contextlib.suppress(AttributeError):
                del handler[alias]
        _LOAN.set(self)

    def backend(self, create: Callable[[Any, str], Any], handler: Any, alias: str) -> Any:
        """Return the kept backend for an alias, or a new one.

        A job's threads and tasks may each ask for their own. Only the first is kept.
        """
        key, settings = _Key(handler, alias, create), handler.settings.get(alias)
        kept = self._spare.pop(key, None)
        if kept is None or kept.settings != settings:
            kept = _Kept(create(handler, alias), copy.copy(settings))
        self._used.setdefault(key, kept)
        return kept.backend

    def end(self) -> None:
        """Call `close` on the caches, as Django does after a request, and return the set."""
        spare, self._spare, used = self._spare, {}, dict(self._used)
        # A failure to close must not fail a job that has finished. Drop the backends instead.
        with contextlib.suppress(Exception):
            for key, kept in used.items():
                if key.handler is caches:
                    kept.backend.close()
            if backends := spare | used:
                self._idle.append(backends)


def pool_backends(kind: type[Any] = BaseConnectionHandler) -> None:
    """Make the connection handlers imported so far get their backends from the current `Loan`."""
    for subclass in kind.__subclasses__():
        pool_backends(subclass)
        # Database connections are thread-critical, so Django already keeps them per thread.
        creates = "create_connection" in vars(subclass)
        if creates and not subclass.thread_critical and subclass not in _pooled_classes:
            _pooled_classes.add(subclass)
            subclass.create_connection = _from_loan(subclass.create_connection)


def _from_loan(create: Callable[[Any, str], Any]) -> Callable[[Any, str], Any]:
    @functools.wraps(create)
    def create_connection(handler: Any, alias: str) -> Any:
        loan = _LOAN.get()
        if loan is None or handler.thread_critical:
            return create(handler, alias)
        return loan.backend(create, handler, alias)

    return create_connection
