"""A child's sockets to its supervisor, which work whenever the application patches with gevent."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from alkstore_core.support.native_threads import native
from alkstore_core.support.platforms import passed_socket

if TYPE_CHECKING:
    import socket
    from collections.abc import Callable

# A supervisor's requests. Any other byte is the number of a signal.
ABORT: Final = b"\n"
RETIRE: Final = b"r"
ASK_DEBUGGER: Final = b"d"


def open_channel(descriptor: int) -> socket.socket:
    """Return a socket that the supervisor passed. It blocks, and any thread can use it."""
    channel: socket.socket = native("socket", "socket")(fileno=passed_socket(descriptor).detach())
    # The descriptor is non-blocking if the supervisor uses gevent or `socket.setdefaulttimeout`.
    channel.settimeout(None)
    channel.set_inheritable(False)
    return channel


def start_listener(listen: Callable[[], None]) -> None:
    """Run `listen` in a native daemon thread that `threading` does not know.

    gevent adapts existing locks only if `threading` lists a single thread. Otherwise the import
    that applies the patches fails, because it cannot release its own lock.
    """
    native("start_new_thread")(listen, ())
