"""The part of the kombu channel that declares queues and sends messages."""

from __future__ import annotations

import functools
import uuid
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from amqp.protocol import queue_declare_ok_t
from celery import current_app
from kombu.transport import virtual

from alkstore_celery import _broadcasts as broadcasts
from alkstore_celery import _uncommitted as uncommitted
from alkstore_celery._background import log
from alkstore_celery._bindings import Binding
from alkstore_celery._messages import Message, run_at, to_payload
from alkstore_core import EnqueueOpts, InvalidArgument, Queue, Store
from alkstore_core.extensions import purge_pending

if TYPE_CHECKING:
    from collections.abc import Callable

    from alkstore_celery._bindings import Bindings
    from alkstore_celery._database import Database
    from alkstore_celery._options import Options


def is_internal(exchange: str) -> bool:
    """Return whether an exchange carries Celery's control messages or events."""
    return exchange.endswith(".pidbox") or exchange in {"celeryev", current_app.conf.event_exchange}


class _Declared(Sequence[Any]):
    """The reply to `queue_declare`. It counts the messages only if the caller reads the count.

    Senders declare their queues, and counting would take a connection and time for every message.
    """

    consumer_count = 0

    def __init__(self, queue: str, count: Callable[[str], int]) -> None:
        self.queue = queue
        self._count = count

    @functools.cached_property
    def message_count(self) -> int:
        return self._count(self.queue)

    def __len__(self) -> int:
        return 3

    def __getitem__(self, index: Any) -> Any:
        return self.queue if index == 0 else (self.queue, self.message_count, 0)[index]


async def _enqueue_tx(tx: Any, queue: Queue, payload: Any, opts: EnqueueOpts) -> None:
    try:
        await tx.enqueue_tx(queue, payload, opts)
    except InvalidArgument:
        # If the transaction belongs to another store object, it rejects our `Queue` without writing
        # anything. It does accept the queue's name, so retry with that.
        await tx.enqueue_tx(queue.name, payload, opts)


class PublishingChannel(virtual.Channel):
    """Stores a queue's messages as jobs, and broadcasts as stream events."""

    supports_fanout = True
    max_priority = 255

    def __init__(self, connection: Any, **kwargs: Any) -> None:
        super().__init__(connection, **kwargs)
        self.database: Database = connection.database
        self.options: Options = connection.options
        self.bindings: Bindings = connection.bindings
        self.subscriptions: dict[str, dict[str, broadcasts.Subscription]] = connection.subscriptions
        self._temporary: set[str] = connection.temporary_queues

    def basic_publish(self, message: Message, exchange: str, routing_key: str, **_: Any) -> None:
        """Store a message for each queue that it is routed to."""
        self._inplace_augment_message(message, exchange, routing_key)
        database, payload = self.database, to_payload(message)
        if exchange and is_internal(exchange):
            self._broadcast(payload, exchange, routing_key)
            return
        read_bindings = self.bindings.reader(exchange) if exchange else None
        priority = self._get_message_priority(message)
        opts = EnqueueOpts(
            priority=-priority if self.options.lowest_priority_first else priority,
            run_at=run_at(message),
            max_attempts=self.options.max_deliveries,
        )
        store, tx = database.store(), database.transaction()

        routed: set[str | None] = {routing_key}
        if (is_held := database.held_writes() is not None) and read_bindings is not None:
            # Route now, because routing can call the application's log handlers.
            routed = self._route(database.read(read_bindings), exchange, routing_key)

        async def send(target: Any) -> None:
            queues = routed
            if read_bindings is not None and not is_held:
                queues = self._route(await read_bindings(target), exchange, routing_key)
            for name in queues:
                if name is None:
                    await broadcasts.publish(target, exchange, [payload], self.options)
                    continue
                queue = store.queue(self._stored(name), self.options.queue_opts).wrapped
                if isinstance(target, Store):
                    await queue.enqueue(payload, opts)
                else:
                    await _enqueue_tx(target, queue, payload, opts)

        database.write(send, join=tx is not None, hold=True)
        if tx is not None or is_held:
            uncommitted.mark(database)

    def _broadcast(self, payload: Any, exchange: str, routing_key: str) -> None:
        """Send a control message or an event. On Postgres, these do not wait for a commit."""
        database, options, is_event = self.database, self.options, not exchange.endswith(".pidbox")

        async def send(target: Any, payloads: list[Any]) -> None:
            await broadcasts.publish(target, exchange, payloads, options)

        if database.open_transaction() is None:
            # A worker reports several events per task, so they share commits.
            is_later = is_event and routing_key != "task.sent"
        else:
            # The caller must not wait for a second connection while it holds one. On SQLite the
            # message joins the transaction, whose write lock would block it.
            is_later = not database.is_sqlite
        if is_later and not database.is_private:
            stream = broadcasts.stream_name(exchange, options)
            database.backlog().add(stream, send, payload, is_expendable=is_event)
        else:
            database.write(lambda to: send(to, [payload]), join=database.is_sqlite)

    def queue_declare(self, queue: str | None = None, passive: bool = False, **kwargs: Any) -> Any:
        """Return a queue's name and its number of ready messages. Queues need no creation."""
        queue = queue or f"amq.gen-{uuid.uuid4()}"
        if not passive and (kwargs.get("auto_delete") or kwargs.get("exclusive")):
            self._temporary.add(queue)
            return queue_declare_ok_t(queue, 0, 0)
        if passive:
            return queue_declare_ok_t(queue, self._size(queue), 0)
        return _Declared(queue, self._size)

    def queue_bind(
        self, queue: str, exchange: str | None = None, routing_key: str = "", *_: Any, **__: Any
    ) -> None:
        """Route an exchange's matching messages to a queue."""
        binding = self._binding(queue, exchange, routing_key)
        name = binding.exchange
        if not is_internal(name):
            if binding.type != "fanout" or queue not in self._temporary:
                self.bindings.add(binding)
                return
            self.bindings.add(binding._replace(routing_key="", queue=None))
        if name not in self.subscriptions.get(queue, ()):
            stream = broadcasts.stream_name(name, self.options)
            end = self.database.call(lambda store: store.stream(stream).end())
            self.subscriptions.setdefault(queue, {})[name] = broadcasts.Subscription(stream, end)
        self.subscriptions[queue][name].bindings.add(binding)

    def queue_unbind(
        self, queue: str, exchange: str | None = None, routing_key: str = "", *_: Any, **__: Any
    ) -> None:
        """Undo `queue_bind`."""
        binding = self._binding(queue, exchange, routing_key)
        if subscription := self.subscriptions.get(queue, {}).get(binding.exchange):
            subscription.bindings.discard(binding)
        else:
            self.bindings.remove(binding)

    def queue_delete(
        self,
        queue: str,
        if_unused: bool = False,  # noqa: ARG002
        if_empty: bool = False,
        **_: Any,
    ) -> int:
        """Delete a queue's waiting messages and its bindings."""
        self._temporary.discard(queue)
        if self.subscriptions.pop(queue, None) or (if_empty and self._size(queue)):
            return 0
        for binding in self.bindings.of():
            if binding.queue == queue:
                self.bindings.remove(binding)
        return self.queue_purge(queue)

    def queue_purge(self, queue: str, **_: Any) -> int:
        """Delete a queue's waiting messages, and return their number."""
        return self.database.call(lambda store: purge_pending(store, self._stored(queue)))

    def get_table(self, exchange: str) -> list[tuple[str, None, str]]:
        """Return an exchange's bindings in kombu's format."""
        return [(b.routing_key, None, b.queue) for b in self.bindings.of(exchange) if b.queue]

    def _binding(self, queue: str, exchange: str | None, routing_key: str | None) -> Binding:
        name = exchange or "amq.direct"
        kind = self.state.exchanges.get(name, {}).get("type", "direct")
        if kind not in self.exchange_types:
            raise InvalidArgument(
                f"exchange {name!r} has the type {kind!r}; use direct, topic or fanout"
            )
        return Binding(name, kind, routing_key or "", queue)

    def _route(self, bindings: set[Binding], exchange: str, routing_key: str) -> set[str | None]:
        queues = {each.queue for each in bindings if each.matches(routing_key)}
        if not queues and self.deadletter_queue:
            return {self.deadletter_queue}
        if not queues:
            log.warning(
                "a message was dropped: no queue is bound to exchange %r for routing key %r",
                *(exchange, routing_key),
            )
        return queues

    def _size(self, queue: str) -> int:
        if self.database.is_private:
            return 0
        stats = self.database.call(lambda store: store.queue(self._stored(queue)).stats())
        return int(stats.ready + stats.lapsed)

    def _stored(self, queue: str) -> str:
        return self.options.global_keyprefix + queue
