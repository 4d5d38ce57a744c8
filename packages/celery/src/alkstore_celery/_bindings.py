"""Bindings of queues to exchanges, shared by all processes."""

from __future__ import annotations

import functools
import re
from typing import TYPE_CHECKING, Any, NamedTuple
from urllib.parse import quote

from alkstore_celery._database import values
from alkstore_celery._stored_names import BINDING_PREFIX

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_celery._database import Database


class Binding(NamedTuple):
    """A route from an exchange to a queue.

    It includes the exchange's type, because a sender may not have declared the exchange.
    """

    exchange: str
    type: str
    routing_key: str
    queue: str | None
    """The queue's name, or `None` for all the temporary queues that read the exchange's stream."""

    def matches(self, routing_key: str | None) -> bool:
        """Return whether a message with this routing key takes the route."""
        if self.type == "topic":
            return bool(_topic_pattern(self.routing_key).fullmatch(f".{routing_key or ''}"))
        return self.type == "fanout" or self.routing_key == (routing_key or "")


@functools.lru_cache(maxsize=1024)
def _topic_pattern(key: str) -> re.Pattern[str]:
    wildcards = {"*": r"\.[^.]+", "#": r"(?:\.[^.]*)*"}
    return re.compile("".join(wildcards.get(w) or re.escape(f".{w}") for w in key.split(".")))


class Bindings:
    """The queue bindings saved in the database, plus those that this connection has declared."""

    def __init__(self, database: Database, prefix: str) -> None:
        self.declared: set[Binding] = set()
        self._database = database
        self._prefix = prefix
        self._backlog_key = f"{prefix}bindings"

    def add(self, binding: Binding) -> None:
        """Store a binding unless it exists."""
        database = self._database
        if database.is_sqlite:
            if database.read(lambda to: values(to).get(self._key(binding))) is None:
                database.write(lambda to: self._save(to, [binding]), join=True)
        elif database.open_transaction() is None:
            database.call(lambda store: self._save(store, [binding]))
        else:
            # The caller must not wait for a second connection while it holds one. Writing in its
            # transaction would block other senders on the binding's row.
            database.backlog().add(self._backlog_key, self._save, binding, is_expendable=True)
        # Also keep the binding in memory. On SQLite the write may roll back with the caller's
        # transaction, and kombu would not declare the binding again.
        self.declared.add(binding)

    def remove(self, binding: Binding) -> None:
        """Delete a binding."""
        key, database = self._key(binding), self._database
        database.backlog().flush()
        database.write(lambda to: values(to).delete(key), join=database.is_sqlite)
        self.declared.discard(binding)

    def of(self, exchange: str | None = None) -> set[Binding]:
        """Return the bindings of an exchange, or of all exchanges if `exchange` is `None`."""
        return self._database.read(self.reader(exchange))

    def reader(self, exchange: str | None) -> Callable[[Any], Awaitable[set[Binding]]]:
        """Return a function that does the work of `of` on a store or in a transaction."""
        prefix = self._path() if exchange is None else self._path(exchange)
        local = {*self.declared, *self._database.backlog().waiting(self._backlog_key)}
        own = {each for each in local if exchange in {None, each.exchange}}

        async def read(target: Any) -> set[Binding]:
            return own | {Binding(*entry.value) for entry in await values(target).scan(prefix)}

        return read

    async def _save(self, target: Any, bindings: list[Binding]) -> None:
        keys, wanted = values(target), {self._key(each): each for each in bindings}
        for key in wanted.keys() - await keys.get_many(wanted):
            await keys.put(key, wanted[key])

    def _key(self, binding: Binding) -> str:
        return self._path(binding.exchange, binding.routing_key, binding.queue or "")

    def _path(self, *parts: Any) -> str:
        return BINDING_PREFIX + "".join(f"{quote(p, safe='')}/" for p in (self._prefix, *parts))
