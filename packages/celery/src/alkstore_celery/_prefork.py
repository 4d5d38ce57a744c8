"""Hand a task to the prefork pool only after its early acknowledgement has committed.

Celery acknowledges when a child process has already started the task. The wait must not block the
worker's event loop, which also enforces time limits, reads results and answers control commands.
"""

from __future__ import annotations

import functools
import sys
import weakref
from typing import TYPE_CHECKING, Any

from celery.exceptions import WorkerShutdown

from alkstore_celery._outages import is_terminating

if TYPE_CHECKING:
    from collections.abc import Callable


class EarlyAcks:
    """Follows tasks from the start of their acknowledgements until a child has accepted them.

    Args:
        consumer: The worker's consumer, which must have an event loop.
        ignored: Returns the outcome of a task that does not run.

    """

    def __init__(self, consumer: Any, ignored: Callable[[], object]) -> None:
        self._consumer = consumer
        self._ignored = ignored
        self._starting: set[Any] = set()
        self._loop, consumer.loop = consumer.loop, self._run
        self._reset_hub, consumer.hub.reset = consumer.hub.reset, self._before_reset

    def reset(self) -> None:
        """Forget the tasks of a lost connection. Celery has freed their slots."""
        self._starting.clear()

    def submit(self, request: Any, apply: Callable[..., Any], options: dict[str, Any]) -> None:
        """Acknowledge a task that has a slot, and then pass `options` to `apply`."""
        self._starting.add(request)
        for name in ("accept_callback", "callback", "error_callback"):
            options[name] = functools.partial(self._left, request, options[name])
        then = functools.partial(self._acknowledged, request, apply, options)
        request.message.channel.take_later(request.message.delivery_tag, then)

    def _acknowledged(
        self, request: Any, apply: Callable[..., Any], options: dict[str, Any], is_ours: bool
    ) -> None:
        if not is_ours:
            options["callback"](self._ignored())
        # It may have been revoked, or have expired, during an outage.
        elif not request.revoked() and (result := apply(**options)) is not None:
            request._apply_result = weakref.ref(result)  # noqa: SLF001 - as Celery would have.
            return
        self._starting.discard(request)
        self._consumer.controller._quick_release()  # noqa: SLF001 - frees the slot.

    def _left(self, request: Any, callback: Callable[..., Any], *args: Any) -> None:
        self._starting.discard(request)
        callback(*args)

    def _run(self, *args: Any) -> None:
        try:
            self._loop(*args)
        finally:
            self._finish_starting()

    def _before_reset(self) -> None:
        """Celery 5.4 resets the hub as it leaves its loop, and then no longer hears a child."""
        try:
            self._finish_starting()
        finally:
            self.reset()
            self._reset_hub()

    def _finish_starting(self) -> None:
        """If a warm shutdown is ending Celery's event loop, go on until these tasks have started.

        Only that loop writes tasks to the children, and their messages are no longer in the queue.
        """
        if isinstance(sys.exception(), WorkerShutdown):
            loop = self._consumer.hub.create_loop()
            while self._starting and not is_terminating():
                next(loop)
