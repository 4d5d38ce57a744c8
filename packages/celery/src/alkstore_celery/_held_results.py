"""A header task's result, which commits together with its effect on the chord."""

from __future__ import annotations

from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final

import attrs

from alkstore_celery._database import values

if TYPE_CHECKING:
    from alkstore_core.extensions import Entry

held_results: Final[ContextVar[list[HeldResult] | None]] = ContextVar("held_results", default=None)
"""If set, a result is added to this list, for the caller to write in its transaction."""


class StateChangedError(Exception):
    """A result would replace a stored state that has not been decoded. It carries both.

    A stored success must be kept, but only the application's serializer can recognize one, and it
    must not run in the transaction.
    """


@attrs.define(eq=False)
class HeldResult:
    """An encoded result that has not been written yet."""

    name: str
    value: Any
    ttl: int | None
    old: Entry | None = None
    """The stored state that the result may replace."""

    async def write(self, tx: Any) -> None:
        """Replace `old`. If another state is stored, raise `StateChangedError`."""
        if not await values(tx).swap(self.name, self.old, self.value, self.ttl):
            raise StateChangedError(self, await values(tx).get(self.name))
