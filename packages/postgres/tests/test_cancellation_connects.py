"""A connection that is cancelled while it opens or closes leaves no socket open."""

import asyncio

import pytest
from sqlalchemy import event
from sqlalchemy.util import await_only

from alkstore_postgres import PostgresOpts
from alkstore_postgres._connection.dedicated import connect_like
from alkstore_postgres._connection.pool import own_engine


async def test_a_cancelled_setup_closes_the_connection(postgres_url):
    """An asyncio task is opening a database connection, and is cancelled while SQLAlchemy's
    "connect" event handler is still setting the connection up. The underlying driver connection is
    closed rather than leaked.
    """
    engine, opened = own_engine(postgres_url, PostgresOpts()), asyncio.Queue()

    @event.listens_for(engine.sync_engine, "connect")
    def set_up(connection, _):
        opened.put_nowait(connection.driver_connection)
        await_only(asyncio.Event().wait())

    opening = asyncio.create_task(engine.raw_connection())
    raw = await opened.get()
    opening.cancel()
    with pytest.raises(asyncio.CancelledError):
        await opening
    assert raw.is_closed()
    await engine.dispose()


async def test_terminate_ends_an_unfinished_close(postgres_url):
    """A connection is running a long statement, and a graceful `close` has started but not
    finished. Calling `terminate` on the connection closes its socket at once.
    """
    engine = own_engine(postgres_url, PostgresOpts())
    raw = await connect_like(engine)
    running = asyncio.create_task(raw.execute("SELECT pg_sleep(60)"))
    await asyncio.sleep(0)
    closing = asyncio.create_task(raw.close())
    await asyncio.sleep(0)
    raw.terminate()
    assert raw._transport.is_closing()
    for task in (running, closing):
        task.cancel()
    await asyncio.gather(running, closing, return_exceptions=True)
    await engine.dispose()
