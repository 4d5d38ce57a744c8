"""`LocalHttpQueue`: the client for the queue server. Requires the `http` extra."""

from __future__ import annotations

import asyncio
import io
from http import HTTPStatus
from typing import TYPE_CHECKING, Any, Final, Self, TypeVar

import aiohttp
from yarl import URL

from alkstore_core.support.durations import to_seconds
from alkstore_core.support.urls import shown_url
from alkstore_localstores._queue import protocol
from alkstore_localstores._queue.interface import Queue
from alkstore_localstores._queue.jsontext import parse
from alkstore_localstores.bindings import QueueBinding, check_queue_binding, queue_binding
from alkstore_localstores.errors import (
    BINDING_CONFIG_INVALID,
    QUEUE_BATCH_RESPONSE_INVALID,
    QUEUE_OPERATION_FAILED,
    LocalStoreError,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping
    from datetime import timedelta

    from alkstore_localstores._queue.messages import (
        AckOutcome,
        Payload,
        QueueMessage,
        QueueStats,
        SendOutcome,
    )

T = TypeVar("T")

TIMEOUT_SECONDS: Final = 30.0
"""The default timeout in seconds for a whole call, including reading the response."""

_IDLE_SECONDS = 15.0
"""Idle connections are dropped after this long, before the server would close them."""

_CONNECTIONS = 100

_AT_ONCE = 1 << 18
"""Request bodies larger than this many bytes are streamed in chunks."""


class LocalHttpQueue(Queue):
    """An HTTP client for the queue at the full URL `endpoint`, authenticated by `token`.

    Requests are never retried and redirects are not followed. If a request fails in transit, the
    operation may have taken effect, and the error says that the outcome is unknown.
    """

    def __init__(
        self, endpoint: str, token: str, *, timeout: float | timedelta = TIMEOUT_SECONDS
    ) -> None:
        """Configure the client. `timeout` is in seconds and covers a whole call.

        Raises:
            LocalStoreError: `BINDING_CONFIG_INVALID` if the endpoint or token is invalid.

        """
        what = "the queue configuration"
        binding = check_queue_binding(QueueBinding(endpoint, token), what)
        try:
            self._url = URL(binding.endpoint, encoded=True)
        except ValueError as error:
            raise LocalStoreError(
                BINDING_CONFIG_INVALID,
                f"{what} cannot be used: {error}",
            ) from error
        self.endpoint = binding.endpoint
        self._timeout = to_seconds(timeout)
        self._headers = {
            "Authorization": f"Bearer {binding.token}",
            "Content-Type": "application/json",
        }
        self._session: aiohttp.ClientSession | None = None
        self._loop: asyncio.AbstractEventLoop | None = None

    @classmethod
    def from_binding(cls, name: str, environ: Mapping[str, str] | None = None) -> Self:
        """Return the queue configured in the environment variable `ALIEN_<NAME>_BINDING`.

        Raises:
            LocalStoreError: BINDING_NOT_CONFIGURED, BINDING_CONFIG_INVALID.

        """
        return cls(*queue_binding(name, environ))

    def __repr__(self) -> str:
        return f"LocalHttpQueue({shown_url(self.endpoint)!r})"

    async def open(self) -> None:
        """Open the client. It connects on the first call.

        Raises:
            LocalStoreError: `QUEUE_OPERATION_FAILED` if the client is already open.

        """
        if self._session is not None:
            raise LocalStoreError(QUEUE_OPERATION_FAILED, f"{self!r} is already open")
        self._loop = asyncio.get_running_loop()
        self._session = aiohttp.ClientSession(
            headers=self._headers,
            skip_auto_headers=("Accept-Encoding", "User-Agent"),
            timeout=aiohttp.ClientTimeout(total=self._timeout),
            connector=aiohttp.TCPConnector(
                limit=_CONNECTIONS, keepalive_timeout=_IDLE_SECONDS, use_dns_cache=False
            ),
            cookie_jar=aiohttp.DummyCookieJar(),
            # Ignore proxy settings and credentials from the environment.
            trust_env=False,
        )

    async def close(self) -> None:
        """Close the connections. Idempotent."""
        session, self._session = self._session, None
        if session is not None:
            await session.close()

    async def purge(self) -> None:
        """Delete all messages, including leased ones.

        Raises:
            LocalStoreError: `QUEUE_OPERATION_FAILED` if the call failed or its outcome is unknown.

        """
        await self._ask(protocol.read_null, "purge")

    async def stats(self) -> QueueStats:
        """Return the message counts by state.

        Raises:
            LocalStoreError: `QUEUE_OPERATION_FAILED` if the call failed.

        """
        return await self._ask(protocol.read_stats, "stats")

    async def _send(self, payload: Payload) -> None:
        await self._ask(protocol.read_null, "send", message=payload)

    async def _send_many(self, payloads: list[Payload]) -> list[SendOutcome]:
        return await self._ask(protocol.read_sent, "sendBatch", messages=payloads)

    async def _receive(self, max_messages: int) -> list[QueueMessage]:
        return await self._ask(protocol.read_messages, "receive", maxMessages=max_messages)

    async def _ack(self, receipt: str) -> None:
        await self._ask(protocol.read_null, "ack", receipt=receipt)

    async def _ack_many(self, receipts: list[str]) -> list[AckOutcome]:
        return await self._ask(protocol.read_acked, "ackBatch", receipts=receipts)

    async def _nack(self, receipt: str) -> None:
        await self._ask(protocol.read_null, "nack", receipt=receipt)

    async def _renew(self, receipt: str, duration_seconds: int) -> None:
        await self._ask(
            protocol.read_null, "renew", receipt=receipt, durationSeconds=duration_seconds
        )

    async def _ask(
        self, read: Callable[[Any], T], operation: protocol.Operation, **fields: Any
    ) -> T:
        answer = await self._request(operation, fields)
        try:
            return read(answer)
        except ValueError as error:
            reason = f"invalid response: {error}"
            if operation in {"sendBatch", "ackBatch"}:
                raise LocalStoreError(QUEUE_BATCH_RESPONSE_INVALID, reason) from error
            raise self._unknown(operation, reason) from error

    async def _request(self, operation: protocol.Operation, fields: dict[str, Any]) -> Any:
        """Send one request and return the decoded JSON response."""
        session = self._session
        if session is None:
            raise LocalStoreError(
                QUEUE_OPERATION_FAILED, f"{self!r} is closed; nothing was sent", retryable=False
            )
        if self._loop is not asyncio.get_running_loop():
            raise LocalStoreError(
                QUEUE_OPERATION_FAILED,
                f"{self!r} was opened in another event loop; nothing was sent",
                hint="open a client in each loop that uses one",
                retryable=False,
            )
        body = protocol.write_request(operation, **fields)
        data = body if len(body) <= _AT_ONCE else io.BytesIO(body)
        try:
            # aiohttp never retries a POST, so the operation is sent at most once.
            async with session.post(self._url, data=data, allow_redirects=False) as response:
                status, content = response.status, await response.read()
        except asyncio.CancelledError:
            task = asyncio.current_task()
            if self._session is session or (task is not None and task.cancelling()):
                raise
            # Our task was not cancelled. `close` was called while we waited for a connection, and
            # aiohttp reports that as a cancellation.
            reason = "the client was closed"
        except TimeoutError:
            reason = f"no response within {self._timeout:g} s"
        except (aiohttp.ClientError, OSError, ValueError) as error:
            reason = f"{type(error).__name__}: {error}"
        else:
            return self._read(operation, status, content)
        # Raise outside the `except` block: aiohttp's errors hold the request, including the token.
        raise self._unknown(operation, reason)

    def _read(self, operation: str, status: int, content: bytes) -> Any:
        try:
            answer = parse(content.decode())
        except ValueError as error:
            reason = f"the response has status {status} and its body is not JSON"
            raise self._unknown(operation, reason) from error
        if status == HTTPStatus.OK:
            return answer
        raise self._failure(operation, status, answer)

    def _failure(self, operation: str, status: int, answer: Any) -> LocalStoreError:
        """Return the error that a response describes.

        If the response is not in the queue server's error format, as when it comes from a proxy,
        return an error that says that the operation's outcome is unknown.
        """
        try:
            return LocalStoreError.from_envelope(answer)
        except (ValueError, AttributeError):
            return self._unknown(
                operation, f"the response has status {status} and no recognized error"
            )

    def _unknown(self, operation: str, reason: str) -> LocalStoreError:
        return LocalStoreError(
            QUEUE_OPERATION_FAILED,
            f"{operation} at {shown_url(self.endpoint)}: "
            f"whether it was accepted is unknown ({reason}); it "
            "was sent at most once and is not retried",
            context={"operation": operation, "acceptance": "unknown"},
            hint=(
                "check that the queue server is running, and whether the call took effect, "
                "before you retry"
            ),
        )
