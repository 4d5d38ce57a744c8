"""The names that the package uses although SQLAlchemy and asyncpg do not document them."""

import asyncio

from asyncpg import connect_utils
from server import sqlalchemy_url
from sqlalchemy import util
from sqlalchemy.ext.asyncio import create_async_engine


async def test_private_names_exist(postgres_url):
    """The installed SQLAlchemy and asyncpg still have every undocumented attribute that alkstore's
    Postgres engine uses.
    """
    engine = create_async_engine(sqlalchemy_url(postgres_url), max_overflow=7)
    assert 7 == engine.pool._max_overflow  # overflow.py
    async with engine.connect() as connection:
        assert connection.sync_connection._Connection__can_reconnect is True  # tx_connection.py
        raw = (await connection.get_raw_connection()).driver_connection
        adapter = (await connection.get_raw_connection()).dbapi_connection
        assert adapter._prepared_statement_cache is not None  # statement_cache.py
        assert raw is adapter.cursor()._connection  # statement_cache.py
        async with raw.transaction():
            assert isinstance(raw._top_xact, type(raw.transaction()))  # tx_connection.py
        assert (engine.url.host, engine.url.port) == raw._addr  # for_asyncpg.py
        assert (engine.url.database, engine.url.username) == (
            raw._params.database,
            raw._params.user,
        )
        assert "options" not in (raw._params.server_settings or {})  # for_asyncpg.py
        assert asyncio.get_running_loop() is raw._loop  # for_asyncpg.py
        assert callable(raw._introspect_types)  # hosts.py
        assert raw._transport.get_extra_info("socket") is not None  # keepalives.py
        assert "off" == raw.get_settings().in_hot_standby  # hosts.py
        assert "off" == raw.get_settings().default_transaction_read_only  # hosts.py
    assert callable(connect_utils._dot_postgresql_path)  # default_certificates.py
    # lease.py and _identity.py
    assert 1 == await util.greenlet_spawn(util.await_only, asyncio.sleep(0, 1))
    await engine.dispose()
