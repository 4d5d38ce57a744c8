"""The names that the package uses although SQLAlchemy and asyncpg do not document them."""

import asyncio
import importlib.util
from pkgutil import resolve_name

import asyncpg
import pytest
from asyncpg import connect_utils
from server import sqlalchemy_url
from sqlalchemy import util
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_core._worker import uncommitted
from alkstore_postgres._connection import default_certificates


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
        assert not raw._server_caps._replace(jit=False).jit  # hosts.py
        assert raw._transport.get_extra_info("socket") is not None  # keepalives.py
        assert "off" == raw.get_settings().in_hot_standby  # hosts.py
        assert "off" == raw.get_settings().default_transaction_read_only  # hosts.py
    assert callable(connect_utils._dot_postgresql_path)  # default_certificates.py
    # lease.py and _identity.py
    assert 1 == await util.greenlet_spawn(util.await_only, asyncio.sleep(0, 1))
    await engine.dispose()


async def test_asyncpg_calls_the_overridden_lookup_of_types(postgres_url):
    """The store's connections must notice a lookup, because it replaces the unnamed statement."""

    class Noticing(asyncpg.Connection):
        async def _introspect_types(self, _oids, _timeout):
            raise LookupError

    connection = await asyncpg.connect(postgres_url, connection_class=Noticing)
    try:
        with pytest.raises(LookupError):
            await connection.prepare("SELECT NULL::pg_am")
    finally:
        await connection.close()


def test_nothing_is_replaced_without_asyncpgs_lookup_of_certificates(monkeypatch):
    """The module can be imported, and leaves an unreadable home directory to asyncpg."""
    monkeypatch.delattr(connect_utils, "_dot_postgresql_path")
    module = importlib.util.module_from_spec(default_certificates.__spec__)
    module.__spec__.loader.exec_module(module)
    module._is_denied = lambda _: True
    with module.skipping_unreachable_certificates():
        assert not hasattr(connect_utils, "_dot_postgresql_path")


@pytest.mark.parametrize("kind", uncommitted._CHECKS, ids=".".join)
def test_each_drivers_connections_are_recognized(kind, monkeypatch):
    """The check for uncommitted writes knows a class even if another is exported in its place."""
    original, renamed = resolve_name(":".join(kind)), type("Renamed", (), {})
    monkeypatch.setattr(".".join(kind), renamed)
    assert [kind, kind, None] == list(
        map(uncommitted._kind_of_class.__wrapped__, (original, renamed, int))
    )
