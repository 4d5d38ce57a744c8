"""One interface over every kind of connection that `join` accepts."""

import asyncio
import contextlib
import inspect
import sqlite3

import aiosqlite
import asyncpg
import django.conf
import django.db
import psycopg
import psycopg2.extras
from django.db import transaction
from django.db.utils import ConnectionHandler
from psycopg.types.string import StrDumper, TextLoader
from server import sqlalchemy_url
from sqlalchemy import create_engine, orm, text
from sqlalchemy.ext import asyncio as sa_async

from alkstore_core.support.proxies import unproxied
from alkstore_sqlite import prepare_engine

DRIVERS = ["sqlite3", "aiosqlite", "asyncpg", "psycopg", "psycopg_async", "psycopg2"]
KINDS = [
    *(f"{layer}-{driver}" for layer in ("raw", "connection", "scoped") for driver in DRIVERS),
    "prepared-sqlite3",
    "prepared-aiosqlite",
    "pool-asyncpg",
    "django-sqlite3",
    "django-psycopg",
]


async def done(value):
    """Await a result if the driver is async."""
    return await value if inspect.isawaitable(value) else value


@contextlib.asynccontextmanager
async def entered(manager):
    """Enter a sync or async context manager."""
    if hasattr(manager, "__aenter__"):
        async with manager as value:
            yield value
    else:
        with manager as value:
            yield value


class Raw:
    """A driver's connection. `subject` is what the application passes to `join`."""

    def __init__(self, subject):
        self.subject = subject

    async def driver(self):
        """Return the driver's connection."""
        return self.subject

    async def execute(self, sql):
        """Execute a statement of the application."""
        subject = self.subject
        await done((subject if hasattr(subject, "execute") else subject.cursor()).execute(sql))

    @contextlib.asynccontextmanager
    async def transaction(self):
        """Commit the block, or roll it back if it raises."""
        if isinstance(unproxied(self.subject), asyncpg.Connection):
            async with self.subject.transaction():
                yield
            return
        try:
            yield
        except BaseException:
            await done(self.subject.rollback())
            raise
        await done(self.subject.commit())

    @contextlib.asynccontextmanager
    async def savepoint(self):
        """Release a savepoint after the block, or roll back to it."""
        await self.execute("SAVEPOINT inner_block")
        try:
            yield
        except BaseException:
            await self.execute("ROLLBACK TO inner_block")
            raise
        await self.execute("RELEASE inner_block")


class _SqlAlchemy(Raw):
    async def driver(self):
        connection = self.subject
        if hasattr(connection, "registry"):
            connection = await done(connection.connection())
        return getattr(connection, "sync_connection", connection).connection.driver_connection

    async def execute(self, sql):
        await done(self.subject.execute(text(sql)))

    def savepoint(self):
        return entered(self.subject.begin_nested())


class _Django(Raw):
    async def driver(self):
        self.subject.ensure_connection()
        return self.subject.connection

    def transaction(self):
        return entered(transaction.atomic())

    savepoint = transaction


def connect(kind, address, *, autocommit=False):
    """Return an async context manager that provides a client of one of `KINDS`."""
    layer, driver = kind.split("-")
    if layer == "django":
        return entered(_django(driver, address))
    if layer == "pool":
        return _pooled(address)
    if layer == "raw":
        return _raw(driver, address, autocommit)
    return _sqlalchemy(layer, driver, address, autocommit)


@contextlib.asynccontextmanager
async def _raw(driver, address, autocommit):
    if "sqlite" in driver:
        module = sqlite3 if driver == "sqlite3" else aiosqlite
        level = None if autocommit else ""
        raw = await done(
            module.connect(address, isolation_level=level, detect_types=sqlite3.PARSE_DECLTYPES)
        )
    elif driver == "asyncpg":
        raw = await asyncpg.connect(address, record_class=_KeysRecord)
    elif driver == "psycopg2":
        raw = psycopg2.connect(address)
        raw.autocommit = autocommit
    else:
        cls = psycopg.Connection if driver == "psycopg" else psycopg.AsyncConnection
        raw = await done(cls.connect(address, autocommit=autocommit))
    try:
        yield Raw(raw)
    finally:
        await done(raw.close())


@contextlib.asynccontextmanager
async def _pooled(address):
    async with asyncpg.create_pool(address, min_size=1, max_size=1) as pool, pool.acquire() as raw:
        yield Raw(raw)


@contextlib.asynccontextmanager
async def _sqlalchemy(layer, driver, address, autocommit):
    is_async = driver in {"aiosqlite", "asyncpg", "psycopg_async"}
    if "sqlite" in driver:
        url = f"sqlite+{'aiosqlite' if is_async else 'pysqlite'}:///{address}"
    else:
        url = sqlalchemy_url(address, driver)
    options = {"isolation_level": "AUTOCOMMIT"} if autocommit else {}
    engine = (sa_async.create_async_engine if is_async else create_engine)(url, **options)
    if layer == "prepared":
        prepare_engine(engine)
    if layer != "scoped":
        subject = await done(engine.connect())
    elif is_async:
        factory = sa_async.async_sessionmaker(engine)
        subject = sa_async.async_scoped_session(factory, asyncio.get_running_loop)
    else:
        subject = orm.scoped_session(orm.sessionmaker(engine))
    try:
        yield _SqlAlchemy(subject)
    finally:
        await done(subject.close())
        await done(engine.dispose())


@contextlib.contextmanager
def _django(driver, address):
    if not django.conf.settings.configured:
        django.conf.settings.configure(LOGGING_CONFIG=None, TIME_ZONE=None)
        django.setup()
    settings = {"ENGINE": "django.db.backends.sqlite3", "NAME": address}
    if driver == "psycopg":
        options = psycopg.conninfo.conninfo_to_dict(address)
        name = options.pop("dbname")
        settings = {"ENGINE": "django.db.backends.postgresql", "NAME": name, "OPTIONS": options}
    django.db.connections["default"] = ConnectionHandler({"default": settings})["default"]
    try:
        yield _Django(django.db.connection)
    finally:
        django.db.connection.close()
        del django.db.connections["default"]


class _KeysRecord(asyncpg.Record):
    def __iter__(self):
        return iter(self.keys())


class _UpperDumper(StrDumper):
    def dump(self, obj):
        return super().dump(obj.upper())


async def customize(raw, monkeypatch):
    """Install row factories and codecs. Return a check that the application still has them."""
    if isinstance(raw, sqlite3.Connection | aiosqlite.Connection):
        raw.row_factory = lambda _, row: {"row": row}
        raw.text_factory = bytes
        for name in ("INTEGER", "BIGINT", "TEXT", "BLOB"):
            monkeypatch.setitem(sqlite3.converters, name, repr)
        sql, expected = "SELECT 'a'", {"row": (b"a",)}
    elif isinstance(raw, asyncpg.Connection):
        for name in ("json", "jsonb", "numeric"):
            await raw.set_type_codec(name, schema="pg_catalog", encoder=repr, decoder=list)
        await raw.set_type_codec("int8", schema="pg_catalog", encoder=str, decoder=int)
        sql, expected = "SELECT '12'::json", ["1", "2"]
    elif isinstance(raw, psycopg.BaseConnection):
        raw.row_factory = psycopg.rows.dict_row
        for name in ("int4", "int8", "bytea", "bool"):
            raw.adapters.register_loader(name, TextLoader)
        raw.adapters.register_dumper(str, _UpperDumper)
        sql, expected = "SELECT 1::bigint AS n", {"n": "1"}
    else:
        raw.cursor_factory = psycopg2.extras.RealDictCursor
        listed = psycopg2.extensions.new_type((16, 17, 20, 23, 25), "LISTED", lambda v, _: [v])
        psycopg2.extensions.register_type(listed, raw)
        sql, expected = "SELECT 1::bigint AS n", {"n": ["1"]}

    async def check():
        if isinstance(raw, asyncpg.Connection):
            assert expected == await raw.fetchval(sql)
        else:
            cursor = await done(raw.cursor())
            await done(cursor.execute(sql))
            assert [expected] == await done(cursor.fetchall())

    return check
