"""Get the facts that a store needs to open from whichever connection can read them first."""

from __future__ import annotations

import asyncio
import contextlib
from functools import partial
from typing import TYPE_CHECKING, Any

from alkstore_core.support.spawning import start_task
from alkstore_postgres._adapters.adapter import PostgresAdapter, return_to_idle
from alkstore_postgres._connection.second_connection import (
    OTHER_ADDRESS,
    Deadline,
    no_second_connection,
)
from alkstore_postgres._facts import read_facts
from alkstore_postgres._schema import upgrade_command

if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine

    from alkstore_core.sql.joining.adapters import Adapter
    from alkstore_postgres._facts import Facts
    from alkstore_postgres._identity import Home
    from alkstore_postgres.opts import PostgresOpts


class FactSource:
    """Reads the `Facts` on the store's own connection or an application's, whichever is first.

    Behind a pooler, the application's transactions may hold every server connection, so the store's
    own read can finish only after they have ended. Any thread may call `learn` and `check`.
    """

    def __init__(self, home: Home, describe: str, opts: PostgresOpts) -> None:
        self.deadline = Deadline()
        self._blocked = Deadline(home.failover_seconds)
        """Starts when the first caller waits while holding a connection that `get` may need."""
        self._home = home
        self._describe = describe
        self._opts = opts
        self._facts: Facts | None = None
        self._on_facts: Callable[[], object] = lambda: None
        self._reading: asyncio.Task[Facts] | None = None
        self._is_address_known = False
        """Whether the latest connection given to `learn` was sure to be on this database."""

    async def get(self, read_own: Callable[[], Coroutine[Any, Any, Facts]]) -> Facts:
        """Return the facts from `learn` or `read_own`. `read_own` may still be running then."""
        known = asyncio.Event()
        self._on_facts = partial(asyncio.get_running_loop().call_soon_threadsafe, known.set)
        if (facts := self._facts) is not None:
            return facts
        self.deadline.start()
        reading = self._reading = start_task(read_own(), name="alkstore open")
        reading.add_done_callback(lambda done: done.cancelled() or done.exception())
        reading.add_done_callback(lambda _: known.set())
        try:
            await known.wait()
        finally:
            self.deadline.clear()
            self._blocked.clear()
        self._facts = self._facts or reading.result()
        return self._facts

    async def learn(self, adapter: Adapter, *, is_home: bool) -> bool:
        """Read the facts on an application's connection, if it is sure to be on this database."""
        if self._facts is None and isinstance(adapter, PostgresAdapter):
            was_idle = adapter.is_idle
            self._is_address_known = is_home = is_home or await self._home.is_reached_by(adapter)
            if is_home and (facts := await read_facts(adapter, self._home, self._opts)):
                self._facts = facts
                with contextlib.suppress(RuntimeError):  # The loop of a failed `get` is closed.
                    self._on_facts()
            elif was_idle:
                await return_to_idle(adapter)
        return self._facts is not None

    async def note_waiting(self, adapter: Adapter) -> None:
        """Limit the wait for `get`, if a caller's connection may be what `get` is waiting for."""
        if await self._home.may_be_blocked_by(adapter) and not self._blocked.is_running:
            self._blocked.start()

    def check(self) -> None:
        """Raise `DatabaseError` if `get` has waited too long for a connection that callers hold.

        If no caller can be blocking `get`, only the store's usual timeouts apply.
        """
        if self._facts is not None or max(self.deadline.left, self._blocked.left) >= 0:
            return
        purpose, remedy = OTHER_ADDRESS
        if self._is_address_known:
            purpose = "because its tables are missing, outdated or unreadable for this role"
            remedy = f"run `{upgrade_command(self._home.schema)}` (with Django, `migrate`) first"
        remedy += ", or open the App when each process starts"
        raise no_second_connection(self._describe, self._blocked.seconds, purpose, remedy)

    async def stop(self) -> None:
        """Cancel the store's own read, if it is still running."""
        if self._reading is not None and self._reading.cancel():
            await asyncio.wait([self._reading])
