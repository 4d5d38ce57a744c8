"""What an engine implements for each driver whose connections `join` accepts."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from alkstore_core.spi import Session


class JoinedConnection(ABC):
    """An application's driver connection, as `SqlEngine.adapt_connection` returns it.

    Core uses it in the application's thread or event loop, and never cancels a running method.
    Its methods and those of `session` may raise the driver's errors, which core converts.
    """

    is_async: bool = False
    """Whether the driver is asynchronous. If not, no coroutine here or in `session` may suspend."""

    session: Session
    """Runs the storage operations on this connection.

    It never commits or rolls back. It must send wakes through the database, so that they take
    effect when the application commits.
    """

    @property
    @abstractmethod
    def in_transaction(self) -> bool:
        """Whether a write made now would take effect only when the application commits.

        That includes a transaction which the driver would begin for that write.
        """

    @abstractmethod
    async def verify(self) -> None:
        """Raise `InvalidArgument` unless the connection is on the store's database.

        Core asks before each call, so remember an answer that costs a round trip.
        """

    @abstractmethod
    async def command(self, sql: str) -> None:
        """Execute `BEGIN`, `COMMIT` or `ROLLBACK`, or the database's equivalent.

        Core sends them around a call, and only if `in_transaction` was false before it. When a
        test joins a store, core also sends `SAVEPOINT`, `RELEASE SAVEPOINT` and `ROLLBACK TO
        SAVEPOINT`, each with a name.
        """
