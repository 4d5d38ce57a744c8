"""Listen for notifications, and tell a worker when its queues may have new jobs."""

from __future__ import annotations

import logging
import math
from typing import TYPE_CHECKING, Final

from alkstore_core._store.process.timers import Retrier
from alkstore_core._worker.runner import wakes_ended
from alkstore_core.support.logs import LOOP_LOGGER
from alkstore_core.support.outages import OutageLog

if TYPE_CHECKING:
    from alkstore_core._worker.jobs.intake import Intake
    from alkstore_core._worker.jobs.standby import Standby
    from alkstore_core._worker.state import Route
    from alkstore_core.support.logs import Events

BACKLOG_WAKES: Final = 4
"""A queue counts as backlogged after this many notifications without being found empty."""

_log = logging.getLogger(LOOP_LOGGER)


class Wakes:
    """Subscribes to the queues of one worker.

    Args:
        intake: Claims from the queues.
        standby: Passes each notification on to `intake`, unless another worker responds first.
        label: Names the worker in the log.
        events: Builds the fields of its log lines.
        mutes_backlogs: Whether to unsubscribe from a queue until its backlog is gone. This saves
            work on SQLite, which checks every subscribed queue after each commit and sends a
            notification for each that has jobs.

    """

    def __init__(
        self, intake: Intake, standby: Standby, label: str, events: Events, *, mutes_backlogs: bool
    ) -> None:
        self._intake = intake
        self._standby = standby
        self._label = label
        self._most_repeats = BACKLOG_WAKES if mutes_backlogs else math.inf
        self._event = events

    async def listen(self, route: Route) -> None:
        """Tell the worker whenever this route's queue may have new jobs, until cancelled.

        Raises:
            Closed: The store was closed, or its database was replaced.

        """
        extra, text = self._event("wakes.refused"), "%s: cannot listen for new jobs, retrying: %s"
        retrier = Retrier(OutageLog(self._intake.outages, _log, extra, text, self._label))
        while True:
            async with retrier:
                await self._until_backlog(route, retrier)
                await self._intake.until_empty(route)

    async def _until_backlog(self, route: Route, retrier: Retrier) -> None:
        async with route.source.wakes() as wakes:
            retrier.reset()
            retrier.recovered()
            self._intake.poll(route)
            repeats = 0
            while repeats < self._most_repeats:
                if await wakes.recv() is None:
                    raise wakes_ended(self._label)
                repeats = repeats + 1 if route in route.group.ready else 0
                self._standby.wake(route)
