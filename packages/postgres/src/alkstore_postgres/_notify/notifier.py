"""Send notifications on behalf of other transactions, once those have committed.

Only one transaction at a time runs NOTIFY itself (see `gate`). The others leave it to the notifier.
The notifier asks the server how each transaction ended, so it needs no commit hook and works for
every driver. Its statement changes no rows, so its commit does not wait for the disk.
"""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections import deque
from typing import TYPE_CHECKING, Any, Final

from sqlalchemy import (
    ARRAY,
    BigInteger,
    Text,
    bindparam,
    case,
    column,
    func,
    literal_column,
    select,
)

from alkstore_core.sql.op import stepwise
from alkstore_core.support.logs import event
from alkstore_core.support.outages import OutageLog, Outages
from alkstore_core.support.spawning import start_task
from alkstore_core.support.untraced import untraced_context
from alkstore_postgres._notify.gate import NO_PAYLOAD

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Sequence

    from sqlalchemy.sql.elements import ColumnElement

    from alkstore_core.sql.op import Op

_log = logging.getLogger("alkstore_postgres")

INTERVAL: Final = 0.03
"""Average seconds between statements under sustained load."""

BURST: Final = 20
"""How many statements may skip `INTERVAL` after a quiet period, so light traffic is not delayed."""

MIN_PAUSE: Final = 0.001
MAX_PAUSE: Final = 0.25
"""Bounds on the seconds between checks of a transaction that stays open."""

MAX_AGE: Final = 3600.0
MAX_PENDING: Final = 100_000
"""Limits on the age in seconds and the number of unsent notifications.

Notifications beyond these limits are dropped. Listeners still find that work, because they also
poll for it (see `catch_up`).
"""

CLOSE_TIMEOUT: Final = 1.0

_pending = (
    func.unnest(bindparam("xids", type_=ARRAY(BigInteger)), bindparam("names", type_=ARRAY(Text)))
    .table_valued(column("xid", BigInteger), column("channel", Text))
    .render_derived(name="pending")
)
_xid: ColumnElement[Any] = literal_column("CAST(CAST(pending.xid AS text) AS xid8)")
_committed = func.pg_xact_status(_xid).is_distinct_from(literal_column("'aborted'"))

# Repeated channels cost nothing, because the server merges a transaction's equal notifications.
NOTIFY_COMMITTED = select(
    _pending.c.xid, case((_committed, func.pg_notify(_pending.c.channel, NO_PAYLOAD)))
).where(func.pg_visible_in_snapshot(_xid, func.pg_current_snapshot()))


@stepwise
def notify_committed(wakes: Sequence[tuple[int, str]]) -> Op[set[int]]:
    """Notify the channels of committed transactions; return the ids of all that have ended."""
    xids, names = map(list, zip(*wakes, strict=True))
    return {int(row[0]) for row in (yield NOTIFY_COMMITTED, {"xids": xids, "names": names}).rows}


class Notifier:
    """Sends deferred notifications in batches, from a task that runs while any are pending."""

    def __init__(
        self, send: Callable[[Sequence[tuple[int, str]]], Awaitable[set[int]]], outages: Outages
    ) -> None:
        """Bind to the running event loop. `send` runs `notify_committed`."""
        self._send = send
        self._loop = asyncio.get_running_loop()
        # Other threads touch only `_inbox` and `_scheduled`.
        self._inbox: deque[tuple[int, Sequence[str]]] = deque(maxlen=MAX_PENDING)
        self._scheduled = False
        self._arrived = asyncio.Event()
        self._pending: dict[tuple[int, str], float] = {}
        self._next_slot = 0.0
        self._task: asyncio.Task[None] | None = None
        text = "cannot notify other processes of new work: %s"
        self._outage = OutageLog(outages, _log, event("wakes.refused"), text)
        self._closed = False

    def defer(self, xid: int, channels: Sequence[str]) -> None:
        """Notify `channels` after transaction `xid` commits. Safe to call from any thread."""
        self._inbox.append((xid, channels))
        if not self._scheduled:
            self._scheduled = True
            with contextlib.suppress(RuntimeError):  # The loop is closed.
                # The task must not inherit the caller's trace or connection pool.
                self._loop.call_soon_threadsafe(self._start, context=untraced_context())

    async def close(self) -> None:
        """Send the pending notifications of transactions that have committed, then stop."""
        self._closed = True
        self._arrived.set()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(CLOSE_TIMEOUT):
                if self._task is not None and not self._task.done():
                    await self._task
                await self._flush()

    def _start(self) -> None:
        self._arrived.set()
        if not self._closed and (self._task is None or self._task.done()):
            self._task = start_task(self._run(), self._loop)

    async def _run(self) -> None:
        while not self._closed:
            now = self._loop.time()
            self._next_slot = max(self._next_slot, now - BURST * INTERVAL) + INTERVAL
            await asyncio.sleep(self._next_slot - now)
            await self._flush()
            if self._scheduled or self._closed:
                continue
            if not self._pending:
                return
            # The longer the youngest transaction has been open, the less often it is checked.
            age = self._loop.time() - max(self._pending.values())
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(min(max(age / 2, MIN_PAUSE), MAX_PAUSE)):
                    await self._arrived.wait()

    async def _flush(self) -> None:
        now = self._loop.time()
        # Clear the flag before reading the inbox, so that a notification that is deferred after the
        # read schedules another flush.
        self._scheduled = False
        self._arrived.clear()
        while self._inbox:
            xid, channels = self._inbox.popleft()
            if len(self._pending) < MAX_PENDING:
                for channel in channels:
                    self._pending[xid, channel] = now
        if not self._pending:
            return
        try:
            ended = await self._send(list(self._pending))
        except Exception as error:  # noqa: BLE001 - the next flush tries again
            self._outage(error)
            ended = set()
        else:
            self._outage.recovered()
        self._pending = {
            wake: since
            for wake, since in self._pending.items()
            if wake[0] not in ended and now - since < MAX_AGE
        }
