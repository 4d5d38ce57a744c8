"""A TCP proxy that simulates network faults between a client and a server."""

import asyncio
import contextlib
import ctypes
import socket
import struct
from urllib.parse import urlsplit

SO_ATTACH_FILTER = 26


class Proxy:
    """Forwards connections for the length of its `async with` block, with faults on request."""

    def __init__(self, url) -> None:
        self._target = urlsplit(url)
        self._tasks = set()
        self._writers = set()
        self._flowing = asyncio.Event()
        self._flowing.set()
        self._refusing = False
        self.connections = 0
        """The number of connections accepted so far."""
        self.delay = 0.0
        """Seconds by which all forwarded data is delayed."""

    @property
    def url(self) -> str:
        """The URL that reaches the server through the proxy."""
        user = self._target.netloc.rpartition("@")[0]
        host = f"127.0.0.1:{self._port}"
        return self._target._replace(netloc=f"{user}@{host}" if user else host).geturl()

    def lead_to(self, url) -> None:
        """Send new connections to another server, and keep the existing ones."""
        self._target = urlsplit(url)

    def stall(self) -> None:
        """Stop forwarding without closing any connection, as if a cable had been pulled."""
        self._flowing.clear()

    def resume(self) -> None:
        """Close the stalled connections, and forward new ones again."""
        self.cut()
        self._flowing.set()

    def refuse(self, *, refusing=True) -> None:
        """Close every new connection at once."""
        self._refusing = refusing

    def cut(self) -> None:
        """Close every connection."""
        for task in self._tasks:
            task.cancel()
        for writer in self._writers:
            writer.transport.abort()

    async def __aenter__(self):
        self._server = await asyncio.start_server(self._serve, "127.0.0.1", 0)
        self._port = self._server.sockets[0].getsockname()[1]
        return self

    async def __aexit__(self, *error):
        self._server.close()
        self.cut()
        if self._tasks:
            await asyncio.wait(self._tasks)
        await self._server.wait_closed()

    async def _serve(self, reader, writer) -> None:
        task = asyncio.current_task()
        self._tasks.add(task)
        self._writers.add(writer)
        task.add_done_callback(self._tasks.discard)
        other = None
        try:
            self.connections += 1
            if self._refusing:
                return
            other_reader, other = await asyncio.open_connection(
                self._target.hostname, self._target.port
            )
            self._writers.add(other)
            async with asyncio.TaskGroup() as group:
                group.create_task(self._pump(reader, other))
                group.create_task(self._pump(other_reader, writer))
        except (asyncio.CancelledError, OSError, ExceptionGroup):
            # The connection was cut or one side closed it, so close both sides.
            pass
        finally:
            for end in (writer, other):
                if end is not None:
                    self._writers.discard(end)
                    end.transport.abort()
                    with contextlib.suppress(OSError):
                        await end.wait_closed()

    async def _pump(self, reader, writer) -> None:
        while data := await reader.read(65536):
            await self._flowing.wait()
            await asyncio.sleep(self.delay)
            writer.write(data)
            await writer.drain()
        raise ConnectionResetError


class Deaf(Proxy):
    """Stops forwarding on a connection as soon as its data contains `deaf_to`."""

    deaf_to = b"\0nothing"
    swallowed = 0

    async def _pump(self, reader, writer):
        while data := await reader.read(65536):
            if self.deaf_to in data:
                self.swallowed += 1
                await asyncio.Event().wait()
            writer.write(data)
            await writer.drain()
        raise ConnectionResetError


class Link(Proxy):
    """Can drop packets on Linux. After `stall`, the kernel would still answer keepalives."""

    def drop_packets(self) -> None:
        """Ignore all that arrives on the open connections. New connections still work."""
        accept_nothing = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))
        program = struct.pack("HP", 1, ctypes.addressof(accept_nothing))
        for writer in self._writers:
            writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, program)
