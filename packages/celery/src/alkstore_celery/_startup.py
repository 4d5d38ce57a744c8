"""Check and adjust a Celery worker before it starts."""

from __future__ import annotations

import contextlib
import gc
from typing import Any, Final

from celery import bootsteps, signals
from celery.concurrency import get_implementation
from celery.exceptions import ImproperlyConfigured

from alkstore_celery._background import log
from alkstore_celery._backlog import flush_all
from alkstore_celery._database import SCHEME, Database
from alkstore_celery._outages import note_consumer, watch_shutdown
from alkstore_core import AlkstoreError, open_store
from alkstore_core.extensions import enable_loggers, shown_url

_SETTINGS: Final = {
    "time_limit": "task_time_limit",
    "soft_time_limit": "task_soft_time_limit",
    "max_tasks_per_child": "worker_max_tasks_per_child",
    "max_memory_per_child": "worker_max_memory_per_child",
}
"""The worker's attributes, which include its command line, and the setting behind each."""
_IGNORED: Final = {
    "celery.concurrency.thread": {*_SETTINGS},
    "celery.concurrency.solo": {*_SETTINGS},
    "celery.concurrency.eventlet": {*_SETTINGS},
    "celery.concurrency.gevent": {*_SETTINGS} - {"time_limit"},
}
"""What each pool ignores. A custom pool may enforce anything."""


class _RejectPrivateDatabase(bootsteps.Step):
    """Raises in the thread that creates the worker. Celery ignores the exceptions of signals."""

    def __init__(self, worker: Any, **_: Any) -> None:
        if any(each.is_private for each in _databases(worker.app.conf.broker_read_url)):
            raise ImproperlyConfigured(
                "a Celery worker cannot read from Django's in-memory test database; put that "
                "database in a file with DATABASES[...]['TEST'] = {'NAME': 'test.sqlite3'}"
            )


def _enable_loggers(**_: object) -> None:
    enable_loggers()


def prepare_worker(sender: Any, **_: object) -> None:
    """Handle `worker_init`: reject what cannot work, and prepare for the pool and other workers."""
    # Only workers need these modules.
    from celery.concurrency.prefork import TaskPool  # noqa: PLC0415
    from celery.worker.consumer import Gossip, Mingle  # noqa: PLC0415

    # Celery enables these steps only for the transports that it lists. Without Mingle, a new
    # worker would not learn which tasks are revoked.
    for step in (Gossip, Mingle):
        step.compatible_transports = {*step.compatible_transports, "alkstore"}

    conf = sender.app.conf
    databases = _databases(conf.broker_read_url, conf.broker_write_url, conf.result_backend)
    watch_shutdown(sender)
    signals.worker_ready.connect(note_consumer)
    # These follow the application's receivers, which may configure logging.
    signals.worker_process_init.connect(_enable_loggers)
    signals.worker_ready.connect(_enable_loggers)
    # A pool's process exits without running `atexit` functions.
    signals.worker_process_shutdown.connect(flush_all)
    if any(each.is_private for each in databases):
        sender.app.steps["worker"].add(_RejectPrivateDatabase)
    if not issubclass(get_implementation(sender.pool_cls), TaskPool):
        if any(each.is_sqlite for each in databases):
            sender.app.steps["consumer"].add(IgnoredLimitsStep)
        return
    for database in databases:
        if database.is_sqlite:
            # Raise `SystemExit`, because Celery logs and ignores any `Exception` from a signal's
            # receiver.
            raise SystemExit(
                f"{SCHEME}{shown_url(database.url)} is a SQLite database, whose locks do not "
                "survive the forks of Celery's prefork pool. Start the worker with --pool=threads "
                "or --pool=solo, which enforce no time limits, or use Postgres."
            )
        # Creating a store imports its engine, without connecting. The pool's processes then share
        # those modules.
        with contextlib.suppress(AlkstoreError):
            open_store("postgresql:///unopened" if database.is_django else database.url)
    if databases:
        # Celery collects garbage before each fork. That writes to every object that is not frozen,
        # and so leaves each process with its own copy of the modules.
        gc.freeze()


def add_worker_step(sender: Any, **_: object) -> None:
    """Handle `worker_init`: connect the worker to the channel that receives its tasks."""
    try:
        from alkstore_celery._worker import WorkerStep  # noqa: PLC0415 - only workers need it.
    except ImportError as error:
        # Celery logs and ignores any `Exception` from a signal's receiver.
        raise SystemExit(f"alkstore-celery does not support this Celery: {error}") from error
    sender.app.steps["consumer"].add(WorkerStep)


def _databases(*urls: object) -> list[Database]:
    ours = {url for url in urls if isinstance(url, str) and url.startswith(SCHEME)}
    return [Database(url, waits=False) for url in ours]


class IgnoredLimitsStep(bootsteps.Step):
    """A consumer bootstep that warns once of the worker's limits, and once of each task's own.

    It is for the limits that the pool ignores, where SQLite has ruled out the prefork pool.
    """

    def __init__(self, consumer: Any, **_: Any) -> None:
        ignored = _IGNORED.get(type(consumer.pool).__module__, set())
        configured = {name for name in ignored if getattr(consumer.controller, name, None)}
        if configured:
            _warn(", ".join(_SETTINGS[name] for name in sorted(configured)))
        self._unreported = ignored - configured
        self._warned: set[str] = set()
        # The signal refers to this step weakly, and Celery ignores a receiver's exceptions.
        signals.task_received.connect(self._check, sender=consumer)

    def _check(self, request: Any, **_: object) -> None:
        names = [
            name
            for name, sent in zip(
                ("time_limit", "soft_time_limit"), request.time_limits, strict=True
            )
            if name in self._unreported and (sent or getattr(request.task, name))
        ]
        if names and request.task.name not in self._warned:
            self._warned.add(request.task.name)
            _warn(f"the {' and '.join(names)} of task {request.task.name!r}")


def _warn(limits: str) -> None:
    log.warning(
        "this worker's pool ignores %s, and the prefork pool cannot run on SQLite; use Postgres "
        "with --pool=prefork, port the tasks to `alkstore worker --processes`, or remove the limit",
        limits,
    )
