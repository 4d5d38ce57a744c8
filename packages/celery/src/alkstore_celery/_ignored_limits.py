"""Warn of the limits that a worker's pool ignores, where SQLite has ruled out the prefork pool."""

from __future__ import annotations

from typing import Any, Final

from celery import bootsteps, signals

from alkstore_celery._background import log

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


class IgnoredLimitsStep(bootsteps.Step):
    """A consumer bootstep that warns once of the worker's limits, and once of each task's own."""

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
