"""Save single outcomes for code that has no worker loop: `drain` and the supervisor."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core._worker.jobs.completer import Completer
from alkstore_core.support.logs import Events

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_core._attempts.decision import Decision
    from alkstore_core._store.records import Records
    from alkstore_core._worker.jobs.completer import Committed
    from alkstore_core._worker.state import Run


class ImmediateCompleter(Completer):
    """A completer that raises database errors to its caller. It needs no event loop of its own."""

    retries = False

    def __init__(
        self, records: Records, label: str, committed: Callable[[Committed], None] = lambda _: None
    ) -> None:
        self._late: set[Run] = set()

        def note(batch: Committed) -> None:
            self._late.update(batch.runs if batch.late else ())
            committed(batch)

        super().__init__(records, label, Events(), note, lambda: None)

    async def save(self, run: Run, decision: Decision) -> bool:
        """Commit the outcome of one attempt now. Return false if its claim was no longer valid."""
        self.end(run, decision)
        await self.flush()
        return run not in self._late
