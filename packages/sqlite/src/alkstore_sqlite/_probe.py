"""Read the tables to detect what a commit changed, so that writers need not announce changes."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from alkstore_core.spi import Topic
from alkstore_core.sql.ops.signals import (
    CHANNELS_SINCE,
    READY_QUEUES,
    SCHEDULES_STATE,
    STREAM_TAILS,
)
from alkstore_core.support.names import SCHEDULER_LOCK

if TYPE_CHECKING:
    import sqlite3
    from collections.abc import Callable, Sequence

    from sqlalchemy import Executable

    from alkstore_core.spi import TopicKind
    from alkstore_core.sql.drivers.compile import Compiler

TopicSequence = tuple[Topic, int | None]


class TableProbe:
    """Finds newly notified channels, the last offsets of streams, and queues with ready jobs.

    Only the watcher thread calls it. It may report an unchanged stream or queue again, which is
    harmless: receivers ignore offsets they have seen, and a worker can always claim ready jobs.
    """

    def __init__(self, compiler: Compiler) -> None:
        self._compiler = compiler
        self._last_notify = 0
        self._schedules: tuple[Any, ...] | None = None

    def __call__(
        self, connection: sqlite3.Connection, topics: Callable[[], Sequence[Topic]]
    ) -> list[TopicSequence]:
        """Return the watched topics that have changed, each with its latest position, if any.

        `topics` returns the topics being watched, which can change between calls.
        If a query fails, nothing is lost: the next call reports the same changes.
        """
        wanted: dict[TopicKind, list[str]] = {}
        for topic in topics():
            wanted.setdefault(topic.kind, []).append(topic.name)
        notified: list[tuple[int, str]] = []
        schedules = self._schedules
        news: list[TopicSequence] = []
        if "channel" in wanted:
            notified = self._rows(connection, CHANNELS_SINCE, after=self._last_notify)
            # Call `topics()` again, in case a channel got a subscriber during the query. Its rows
            # must be reported now, because `_last_notify` will move past them.
            names = frozenset(topic.name for topic in topics() if topic.kind == "channel")
            news += [(Topic("channel", name), seq) for seq, name in notified if name in names]
        if "stream" in wanted:
            asked = json.dumps(wanted["stream"])
            tails = self._rows(connection, STREAM_TAILS, streams=asked)
            news += [(Topic("stream", name), tail) for name, tail in tails if tail is not None]
        if "queue" in wanted:
            asked = json.dumps(wanted["queue"])
            ready = self._rows(connection, READY_QUEUES, queues=asked)
            news += [(Topic("queue", name), None) for (name,) in ready]
        if "schedules" in wanted:
            (schedules,) = self._rows(connection, SCHEDULES_STATE, leadership=SCHEDULER_LOCK)
            if schedules != self._schedules:
                news += [(Topic("schedules", name), None) for name in wanted["schedules"]]
        # Update the state last, because any query above may fail on a busy database.
        self._schedules = schedules
        if notified:
            self._last_notify = notified[-1][0]
        return news

    def _rows(
        self, connection: sqlite3.Connection, statement: Executable, **given: Any
    ) -> list[Any]:
        request = self._compiler.request(statement, given)
        return connection.execute(request.sql, request.arguments).fetchall()
