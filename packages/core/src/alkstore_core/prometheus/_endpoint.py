"""Render a store's metrics in the Prometheus text format and serve them over ASGI."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, MutableMapping
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, TypeAlias

from prometheus_client import REGISTRY, CollectorRegistry, generate_latest

from alkstore_core._store.records import Records
from alkstore_core.prometheus._reading import read_families
from alkstore_core.prometheus._scrape import LIMIT, Scraper, render, up, with_shard

if TYPE_CHECKING:
    from alkstore_core._store.store import Store

Message: TypeAlias = MutableMapping[str, Any]
Receive: TypeAlias = Callable[[], Awaitable[Message]]
Send: TypeAlias = Callable[[Message], Awaitable[None]]
AsgiApp: TypeAlias = Callable[[Message, Receive, Send], Awaitable[None]]
"""The type of an ASGI 3 application, defined here to avoid depending on a framework."""


async def metrics_text(
    store: Store,
    *,
    registry: CollectorRegistry | None = REGISTRY,
    limit: int = LIMIT,
    shard: str | None = None,
) -> str:
    """Return an open store's metrics in the Prometheus text format.

    The metrics in `registry`, such as `WorkerMetrics`, are appended unless it is `None`. `limit`
    applies separately to queues (including outboxes), streams, consumers and schedules.
    `alkstore_omitted` reports how many were left out. `shard` labels the store's metrics.

    Each queue and stream costs several sequential database queries.

    Raises:
        DatabaseError: the database operation failed.
        Closed: the store is not open.
        ValueError: `limit` is below 1.

    """
    _check(limit)
    families = [*await read_families(Records(store), limit), up(value=True)]
    return render(with_shard(families, shard)) + _text_of(registry)


def metrics_app(
    store: Store,
    *,
    registry: CollectorRegistry | None = REGISTRY,
    limit: int = LIMIT,
    shard: str | None = None,
) -> AsgiApp:
    """Return an ASGI application that serves `metrics_text`. Mount it at `/metrics`.

    Run it on the event loop that opened the store. If the store is not open, or the database fails
    or takes more than 20 seconds, it responds with 503 and the reason, so Prometheus records `up
    0`. Concurrent scrapes share one result. There is no authentication: expose it only to your
    monitoring system. For a shard, mount another with its store, `shard` and `registry=None`.

    Raises:
        ValueError: `limit` is below 1.

    """
    _check(limit)

    async def opened() -> Store:
        return store

    scraper = Scraper({shard: opened}, limit)

    async def app(scope: Message, receive: Receive, send: Send) -> None:
        if scope["type"] == "lifespan":
            await _serve_lifespan(receive, send)
        elif scope["type"] != "http":
            raise ValueError(f"the metrics app supports only http requests, not {scope['type']}")
        elif scope["method"] not in {"GET", "HEAD"}:
            await _answer(send, scope, 405, "only GET and HEAD\n", (b"allow", b"GET, HEAD"))
        else:
            status, content_type, text = await scraper.answer()
            text += _text_of(registry) if status == HTTPStatus.OK else ""
            await _answer(send, scope, status, text, (b"content-type", content_type.encode()))

    return app


def _check(limit: int) -> None:
    if limit < 1:
        raise ValueError(f"limit must be at least 1, not {limit}")


def _text_of(registry: CollectorRegistry | None) -> str:
    return "" if registry is None else generate_latest(registry).decode()


async def _serve_lifespan(receive: Receive, send: Send) -> None:
    """Acknowledge ASGI lifespan events. This application has nothing to start or stop."""
    while True:
        kind = (await receive())["type"]
        await send({"type": f"{kind}.complete"})
        if kind == "lifespan.shutdown":
            return


async def _answer(
    send: Send,
    scope: Message,
    status: int,
    text: str,
    *headers: tuple[bytes, bytes],
) -> None:
    body = text.encode()
    all_headers = dict(((b"content-type", b"text/plain; charset=utf-8"), *headers))
    all_headers[b"content-length"] = str(len(body)).encode()
    await send(
        {"type": "http.response.start", "status": status, "headers": list(all_headers.items())}
    )
    await send({"type": "http.response.body", "body": b"" if scope["method"] == "HEAD" else body})
