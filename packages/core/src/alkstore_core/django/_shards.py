"""Choose a job's shard from the Django connection passed as `tx`, or the open `atomic` block."""

from __future__ import annotations

import contextlib
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final, cast

from asgiref.sync import sync_to_async
from django.db import connections

from alkstore_core._store.handles import is_joined
from alkstore_core._tasks.stores.directory import Shards
from alkstore_core.django._settings import is_testing, job_aliases, setting
from alkstore_core.django._stores import alias_of
from alkstore_core.django._testing import alias_being_created, is_forbidden
from alkstore_core.errors import InvalidArgument
from alkstore_core.support.context_variables import set_to
from alkstore_core.support.private_names import is_in_atomic
from alkstore_core.support.shards import DEFAULT, active_shard, in_shard

if TYPE_CHECKING:
    from collections.abc import Generator, Sequence

    from alkstore_core._tasks.stores.stores import StoreSource
    from alkstore_core.django._stores import DjangoSource

_is_chosen: Final = ContextVar("alkstore_django_shard_chosen", default=False)


@contextlib.contextmanager
def in_chosen_shard(name: str | None) -> Generator[None]:
    """Enter `in_shard(name)`, and note that the user chose this shard explicitly.

    `None` means both the main store and no choice. Without this note, an open `atomic` block on a
    shard would override an explicit choice of the main store.
    """
    with set_to(_is_chosen, value=True), in_shard(name):
        yield


class DjangoShards(Shards):
    """The shards of a Django project, with one `DjangoSource` for each database alias."""

    def named(self, name: object) -> StoreSource:
        """Call `Shards.named`, and accept the main store's alias too."""
        source = super().named(None if name == setting("DATABASE") else name)
        return self._being_created() or source

    async def choose(self, tx: object, shard: object = DEFAULT) -> StoreSource:
        """Choose a job's store like `Shards.choose`, taking open `atomic` blocks into account.

        Look for the blocks in `sync_to_async`'s thread, because that thread owns the Django
        connections that async code uses.
        """
        if self._follows_atomic(tx, shard):
            return await sync_to_async(self._in_atomic)()
        return await super().choose(tx, shard)

    async def testable(self) -> list[StoreSource]:
        """Call `testable_sync` in the thread that owns the test's Django connections."""
        return await sync_to_async(self.testable_sync)()

    def testable_sync(self) -> list[StoreSource]:
        """Return the stores whose aliases the running test lists in `databases`, or all if none."""
        sources = super().testable_sync()
        listed = [each for each in sources if not is_forbidden(cast("DjangoSource", each).alias)]
        return listed or sources

    def _candidates(
        self, tx: object, shard: object
    ) -> tuple[Sequence[StoreSource], StoreSource | None]:
        if self._follows_atomic(tx, shard):
            return (), self._in_atomic()
        if self.main.is_replaced or (alias := alias_of(_connection_of(tx))) is None:
            return super()._candidates(tx, shard)
        if (source := self._of_alias(alias)) is None:
            raise InvalidArgument(
                f"tx is the connection {alias!r}, which stores no jobs; use one of "
                f"{', '.join(map(repr, job_aliases()))}, or add it to ALKSTORE['SHARDS']"
            )
        if shard is not DEFAULT and self.named(shard) not in {source, self._being_created()}:
            raise InvalidArgument(
                f"tx is the connection {alias!r}, but the job belongs to "
                f"{shard or setting('DATABASE')!r}; a transaction cannot span shards"
            )
        return (), source

    def _of_alias(self, alias: str | None) -> StoreSource | None:
        if alias is None:
            return None
        return self.main if alias == setting("DATABASE") else self.sources.get(alias)

    def _being_created(self) -> StoreSource | None:
        """Return the store source whose test database Django is now creating and migrating, if any.

        Until the database is ready, all jobs go to this source, because the other aliases may still
        point to the real databases.
        """
        if self.main.is_replaced or not is_testing():
            return None
        return self._of_alias(alias_being_created())

    def _follows_atomic(self, tx: object, shard: object) -> bool:
        is_chosen = active_shard.get() is not None or _is_chosen.get() or self.main.is_replaced
        return tx is None and shard is DEFAULT and not is_chosen

    def _in_atomic(self) -> StoreSource:
        """Return the shard that has an open `atomic` block. Raise if several shards have one.

        Return the main store if it has an open block itself, or if no shard has one.
        """
        aliases = [
            connection.alias
            for connection in connections.all(initialized_only=True)
            if is_in_atomic(connection)
        ]
        shards = [alias for alias in aliases if alias in self.sources]
        if not shards or setting("DATABASE") in aliases:
            return self.named(None)
        if len(shards) > 1:
            raise InvalidArgument(
                f"the shards {' and '.join(map(repr, shards))} each have an open atomic block; "
                "choose the job's with using(shard=...) or app.use_shard(...)"
            )
        return self.named(shards[0])


def _connection_of(tx: Any) -> object:
    """If `tx` came from `store.join(connection)`, return that connection. Otherwise return `tx`."""
    return tx._django if is_joined(tx) else tx  # noqa: SLF001 - internal to core.
