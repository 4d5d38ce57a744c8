"""Make a SQL session on an older schema behave as an engine of that schema's release.

Sessions do this themselves, below `spi.compat`, because an engine that wraps one calls it directly.
"""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, TypeVar, cast

from alkstore_core.errors import NotSupported
from alkstore_core.spi import Session, Settlement
from alkstore_core.sql.op import Mode
from alkstore_core.sql.ops.settling import uses_records

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_core.sql.op import Driver, Op

M = TypeVar("M", bound="Callable[..., Any]")


def since_revision(revision: int) -> Callable[[M], M]:
    """Make a session method run its `Session` default on a schema that is older than `revision`."""

    def decorate(method: M) -> M:
        default = getattr(Session, method.__name__)

        @functools.wraps(method)
        async def call(self: Any, *args: Any, **options: Any) -> Any:
            chosen = method if self.schema_revision >= revision else default
            return await chosen(self, *args, **options)

        return cast("M", call)

    return decorate


class RecordsGate:
    """Checks that the records table exists before each record call, until it is found.

    Simply running the call and catching the error would abort the caller's Postgres transaction.
    """

    def __init__(self, table_exists: Callable[[], Op[bool]], remedy: str) -> None:
        self._table_exists = table_exists
        self._remedy = remedy
        self._found = False

    async def check(self, driver: Driver) -> None:
        """Raise `NotSupported` unless the table exists."""
        if not (self._found or await driver.run(Mode.READ, self._table_exists)):
            raise NotSupported(
                "this feature needs the schema of alkstore 0.2, but the database has that of "
                f"0.1: {self._remedy}"
            )
        self._found = True

    async def check_settlements(self, driver: Driver, settlements: Sequence[Settlement]) -> None:
        """Call `check` if any of these outcomes writes or deletes a record."""
        if uses_records(settlements):
            await self.check(driver)
