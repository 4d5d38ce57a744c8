"""A loopback proxy that delays traffic and counts Postgres statements."""

import asyncio
import selectors
from collections.abc import AsyncIterator, Iterator
from contextlib import closing, contextmanager, suppress
from typing import Any

from sqlalchemy import make_url

from benchmarks.processes import CONTEXT


async def _requests(reader: asyncio.StreamReader, statements: Any) -> AsyncIterator[bytes]:
    size = 4  # Only the startup message has no type byte before its length.
    while True:
        header = await reader.readexactly(size)
        statements.value += header[:-4] in {b"E", b"Q"}  # Execute and Query.
        yield header + await reader.readexactly(int.from_bytes(header[-4:]) - 4)
        size = 5


async def _chunks(reader: asyncio.StreamReader) -> AsyncIterator[bytes]:
    while data := await reader.read(1 << 18):
        yield data


async def _forward(
    source: AsyncIterator[bytes], writer: asyncio.StreamWriter, delay: float
) -> None:
    """Delay each chunk from its own arrival, so that latency does not limit bandwidth."""
    loop = asyncio.get_running_loop()
    pending = bytearray()

    def send(size: int) -> None:
        if not writer.is_closing():
            writer.write(pending[:size])
        del pending[:size]

    with closing(writer):
        with suppress(ConnectionError, asyncio.IncompleteReadError):
            async for data in source:
                pending += data
                loop.call_later(delay, send, len(data))
        await asyncio.sleep(delay)
        send(len(pending))


def _serve(host: str, port: int, delay: float, statements: Any, pipe: Any) -> None:
    async def connected(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        server_reader, server_writer = await asyncio.open_connection(host, port)
        await asyncio.gather(
            _forward(
                _chunks(reader) if delay else _requests(reader, statements), server_writer, delay
            ),
            _forward(_chunks(server_reader), writer, delay),
        )

    # epoll rounds timeouts up to whole milliseconds; select does not, but takes only 1,024 sockets.
    loop = asyncio.SelectorEventLoop(selectors.SelectSelector() if delay else None)
    server = loop.run_until_complete(asyncio.start_server(connected, "127.0.0.1", 0))
    pipe.send(server.sockets[0].getsockname()[1])
    loop.add_reader(pipe, loop.stop)  # Readable once the parent has exited.
    loop.run_forever()


@contextmanager
def proxy(url: str, round_trip: float = 0.0) -> Iterator[tuple[str, Any]]:
    """Yield a URL that adds `round_trip` seconds, and a counter (read its `value`).

    Statements are counted only without a delay. With one, any protocol works.
    """
    target = make_url(url)
    if not target.host:
        raise ValueError("the proxy needs a URL with a TCP host")
    statements = CONTEXT.RawValue("q")
    ours, theirs = CONTEXT.Pipe()
    arguments = (target.host, target.port or 5432, round_trip / 2, statements, theirs)
    process = CONTEXT.Process(target=_serve, args=arguments)
    process.start()
    theirs.close()
    try:
        local = target.set(host="127.0.0.1", port=ours.recv())
        if local.drivername != "redis":
            local = local.update_query_dict({"sslmode": "disable"})
        yield local.render_as_string(hide_password=False), statements
    finally:
        process.terminate()
        process.join()
        ours.close()


@contextmanager
def hosted(url: str) -> Iterator[str]:
    """Yield a URL that adds 1 ms to each round trip and, on Postgres, 3 ms to each commit."""
    if not url.startswith("redis"):
        import psycopg.sql  # noqa: PLC0415 - The SQLite workloads run without it.

        with psycopg.connect(url) as connection:
            for setting in ("commit_delay = 3000", "commit_siblings = 0"):
                alter = psycopg.sql.SQL(f"ALTER DATABASE {{}} SET {setting}")
                connection.execute(alter.format(psycopg.sql.Identifier(connection.info.dbname)))
    with proxy(url, round_trip=0.001) as (delayed, _):
        yield delayed
