"""Close a connection whose server has gone silent, even if its statement has no timeout.

Keepalives do that only while all sent data is acknowledged. Otherwise Linux retransmits for about
15 minutes. `TCP_USER_TIMEOUT` would shorten that, but it also ends a large write that a healthy
server does not read because it waits for a lock. So a timer asks the kernel for unanswered packets.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import socket
import struct
from typing import TYPE_CHECKING, Final

from alkstore_core.support.platforms import LINUX

if TYPE_CHECKING:
    from collections.abc import Iterable

    import asyncpg

CHECK_SECONDS: Final = 5.0

# The fields `tcpi_retransmits`, `tcpi_probes` and `tcpi_last_ack_recv` of Linux's `tcp_info`.
_TCP_INFO: Final = struct.Struct("=2xBB52xI")

_UNANSWERED: Final = 3
"""The server counts as silent after this many unanswered packets. Fewer may be ordinary loss."""


def set_socket_options(raw: asyncpg.Connection, options: Iterable[tuple[int, int, int]]) -> None:
    """Apply socket options to a TCP connection, and start checking it for a silent server."""
    if (sock := _socket_of(raw)) is not None:
        for option in options:
            # A platform may define an option without supporting it.
            with contextlib.suppress(OSError):
                sock.setsockopt(*option)
        if limit := _silence_limit(sock):
            _watch(raw, limit)


def has_keepalives(raw: asyncpg.Connection) -> bool:
    """Return whether keepalives are turned on."""
    sock = _socket_of(raw)
    return sock is not None and bool(sock.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE))


def silent_seconds(raw: asyncpg.Connection) -> float:
    """Return the seconds since the server's last ACK if it has stopped answering, or else 0."""
    if LINUX and (sock := _socket_of(raw)) is not None:
        with contextlib.suppress(OSError, struct.error):
            info = sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_INFO.size)
            retransmits, probes, milliseconds = _TCP_INFO.unpack(info)
            return milliseconds / 1000 if max(retransmits, probes) >= _UNANSWERED else 0
    return 0


def _silence_limit(sock: socket.socket) -> int | None:
    """Return the seconds of silence after which keepalives would close the connection.

    Return `None` if keepalives are off, the user has set `TCP_USER_TIMEOUT`, or this is not Linux.
    """
    if LINUX:
        names = socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL, socket.TCP_KEEPCNT
        with contextlib.suppress(OSError):
            idle, interval, count = (sock.getsockopt(socket.IPPROTO_TCP, name) for name in names)
            is_on = sock.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
            if is_on and not sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT):
                return idle + interval * count
    return None


def _watch(raw: asyncpg.Connection, limit: int) -> None:
    if silent_seconds(raw) >= limit:
        # Unlike `terminate`, this fails the running statement as a lost connection.
        raw._transport.abort()  # noqa: SLF001
    elif _socket_of(raw) is not None:
        loop = asyncio.get_running_loop()
        loop.call_later(CHECK_SECONDS, _watch, raw, limit, context=contextvars.Context())


def _socket_of(raw: asyncpg.Connection) -> socket.socket | None:
    transport = raw._transport  # noqa: SLF001 - asyncpg has no public access to its socket.
    sock = None if raw.is_closed() else transport.get_extra_info("socket")
    return sock if sock is not None and sock.family in (socket.AF_INET, socket.AF_INET6) else None
