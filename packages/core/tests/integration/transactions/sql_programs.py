"""Application code that must get the same results on any SQLAlchemy connection.

Each program yields what it observes. `db.begin()` gives it a connection in a transaction, and
`db.migrate()` runs SQL from another connection.
"""

import asyncio
import contextlib
import datetime as dt
import decimal
import enum
import ipaddress
import uuid

import sqlalchemy as sa
from sqlalchemy import event, exc, orm, text
from sqlalchemy.dialects import postgresql as pg
from sqlalchemy.ext.asyncio import AsyncSession

Size = enum.Enum("Size", "small large")
VALUES = [
    (sa.BigInteger, -(2**63)),
    (sa.Boolean, True),
    (sa.Date, dt.date(2024, 2, 29)),
    (sa.DateTime(timezone=True), dt.datetime(2024, 2, 29, 1, 2, 3, 4, dt.UTC)),
    (sa.Double, 0.1),
    (sa.Enum(Size), Size.large),
    (sa.Interval, dt.timedelta(days=3, microseconds=1)),
    (sa.JSON, {"a": [1, None, "é"]}),
    (sa.LargeBinary, b"\x00\xff"),
    (sa.Numeric(12, 2), decimal.Decimal("19.99")),
    (sa.Text, "it's 100% :x $1 ?"),
    (sa.Time, dt.time(23, 59)),
    (sa.Uuid, uuid.UUID(int=7)),
]
POSTGRES_VALUES = [
    (pg.ARRAY(sa.Integer), [1, None]),
    (pg.INET, ipaddress.ip_address("127.0.0.1")),
    (pg.INT4RANGE, pg.Range(1, 5)),
    (pg.JSONB, {"a": 1.5}),
]


class Model(orm.DeclarativeBase):
    """The tables that exist when a program starts."""


class Item(Model):
    """A row of the application."""

    __tablename__ = "items"
    id = orm.mapped_column(sa.Integer, primary_key=True)
    price = orm.mapped_column(sa.BigInteger, unique=True)
    stock = orm.mapped_column(sa.Integer, server_default="7")


ADD = sa.insert(Item)
PRICES = sa.select(Item.price).order_by(Item.price)
MANY = [{"price": price} for price in range(200)]


async def failure(call):
    """Return the class of the database error that a call raises."""
    try:
        await call
    except exc.DBAPIError as error:
        return type(error)
    raise AssertionError("the call did not fail")


async def column_types(db):
    """Write, read and filter by each type. The first read streams, before its types are known."""
    values = VALUES + (POSTGRES_VALUES if db.is_postgres else [])
    columns = [sa.Column(f"c{n}", kind) for n, (kind, _) in enumerate(values)]
    row = {f"c{n}": value for n, (_, value) in enumerate(values)}
    table = sa.Table("typed", sa.MetaData(), *columns)
    async with db.begin() as connection:
        await connection.run_sync(table.metadata.create_all)
        yield await (await connection.stream(table.select())).all()
        yield (await connection.execute(table.insert().returning(table), row)).all()
        await connection.execute(table.insert(), [row, dict.fromkeys(row)])
    async with db.begin() as connection:
        yield await (await connection.stream(table.select())).all()
        for column in columns:
            if type(column.type) is not sa.JSON:
                found = await connection.scalars(sa.select(column).where(column == row[column.key]))
                yield found.all()


def _migration(db):
    if db.is_postgres:
        return ["ALTER TABLE items ALTER price TYPE float8, ALTER stock TYPE bigint, ADD note text"]
    return [
        "CREATE TABLE new (id INTEGER PRIMARY KEY, price REAL, stock BIGINT, note TEXT)",
        "INSERT INTO new SELECT *, NULL FROM items",
        "DROP TABLE items",
        "ALTER TABLE new RENAME TO items",
    ]


async def _use_columns(connection, price):
    update = text("UPDATE items SET price = :price WHERE id = :id")
    await connection.execute(update, {"id": 1, "price": price})
    await connection.execute(update, [{"id": n, "price": price + n} for n in (2, 3)])
    queries = [text(f"SELECT {columns} FROM items ORDER BY id") for columns in ("price", "*")]
    return [(await connection.execute(query)).all() for query in queries]


async def migration_elsewhere(db):
    """Repeat statements after a deploy has changed their columns. A cached one may fail once."""
    async with db.begin() as connection:
        await connection.execute(ADD, MANY[:4])
        yield await _use_columns(connection, 100)
        yield await (await connection.stream(PRICES)).all()
    await db.migrate(*_migration(db))
    with contextlib.suppress(exc.NotSupportedError):
        async with db.begin() as connection:
            await _use_columns(connection, 250)
    async with db.begin() as connection:
        yield await _use_columns(connection, 250)
        yield await (await connection.stream(PRICES)).all()


async def migration_between_statements(db):
    """Change columns in the transaction that uses them, and reflect the result."""
    async with db.begin() as connection:
        await connection.execute(ADD, MANY[:4])
        yield await _use_columns(connection, 100)
        for statement in _migration(db):
            await connection.execute(text(statement))
        with contextlib.suppress(exc.NotSupportedError):
            async with connection.begin_nested():
                await _use_columns(connection, 250)
        yield await _use_columns(connection, 250)
        yield await connection.run_sync(lambda sync: sa.inspect(sync).get_columns("items"))


async def streaming(db):
    """Read two streams in turn and write between their batches, in two transactions."""
    async with db.begin() as connection:
        await connection.execute(ADD, MANY)
    for _ in range(2):
        async with db.begin() as connection:
            others = await connection.stream_scalars(PRICES.where(Item.price > 50))
            async with connection.stream_scalars(PRICES) as prices:
                async for batch in prices.partitions(60):
                    sold = sa.update(Item).where(Item.price.in_(batch)).values(stock=Item.stock - 1)
                    yield batch, (await connection.execute(sold)).rowcount
                    yield await others.fetchmany(20)
            await others.close()


async def savepoints(db):
    """Release, roll back and nest savepoints, and continue after an error in one."""
    async with db.begin() as connection:
        await connection.execute(ADD, {"price": 1})
        async with connection.begin_nested():
            await connection.execute(ADD, {"price": 2})
            inner = await connection.begin_nested()
            await connection.execute(ADD, {"price": 3})
            yield await failure(connection.execute(ADD, {"price": 1}))
            await inner.rollback()
            yield connection.in_transaction(), connection.in_nested_transaction()
        yield await (await connection.stream(PRICES)).all()
        await connection.begin_nested()
        await connection.execute(ADD, {"price": 4})


async def executemany(db):
    """Write batches with and without RETURNING. A failed batch is undone with its transaction."""

    async def add_duplicate():
        async with db.begin() as connection:
            await connection.execute(ADD, [{"price": -1}, {"price": 0}])

    async with db.begin() as connection:
        yield (await connection.execute(ADD, MANY[:5])).rowcount
        returning = ADD.returning(Item.id, Item.stock, sort_by_parameter_order=True)
        yield (await connection.execute(returning, MANY[5:10])).all()
        yield (await connection.execute(ADD, MANY[10])).inserted_primary_key
        delete = text("DELETE FROM items WHERE price = :price")
        yield (await connection.execute(delete, MANY[1:3])).rowcount
    yield await failure(add_duplicate())


async def orm_session(db):
    """Flush, stream, commit and roll back in sessions that are bound to the connection."""
    async with db.begin() as connection:
        async with AsyncSession(connection) as session:
            session.add_all([Item(price=price) for price in range(5)])
            query = sa.select(Item).order_by(Item.id).execution_options(yield_per=2)
            async for item in await session.stream_scalars(query):
                item.stock += item.price
                yield item.id, item.stock
            await session.delete(await session.get(Item, 2, with_for_update=True))
            await session.commit()
        async with AsyncSession(connection, join_transaction_mode="create_savepoint") as session:
            session.add(Item(price=0))
            yield await failure(session.flush())
            await session.rollback()
            session.add(Item(id=50, price=50))
            await session.commit()


async def cancelled_block(db):
    """A cancellation rolls the transaction back, and the next one works."""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(None) as timeout, db.begin() as connection:
            await connection.execute(ADD, {"price": 1})
            timeout.reschedule(0)
            await asyncio.Event().wait()
    async with db.begin() as connection:
        yield await (await connection.stream(PRICES)).all()


async def transaction_events(db):
    """Listeners see how each transaction ends."""
    seen = []
    for price in (1, 1):
        with contextlib.suppress(exc.IntegrityError):
            async with db.begin() as connection:
                for name in ("commit", "rollback"):
                    event.listen(connection.sync_connection, name, lambda _, n=name: seen.append(n))
                await connection.execute(ADD, {"price": price})
    yield seen


async def driver_connection(db):
    """Load rows through the driver. On asyncpg, its own `transaction()` is a savepoint."""
    async with db.begin() as connection:
        await connection.execute(ADD, {"price": 1})
        driver = (await connection.get_raw_connection()).driver_connection
        if db.is_postgres:
            async with driver.transaction():
                await driver.copy_records_to_table("items", records=[(2,)], columns=["price"])
        else:
            await driver.executemany("INSERT INTO items (price) VALUES (?)", [(2,)])
        yield (await connection.execute(PRICES)).all()


PROGRAMS = [
    column_types,
    migration_elsewhere,
    migration_between_statements,
    streaming,
    savepoints,
    executemany,
    orm_session,
    cancelled_block,
    transaction_events,
    driver_connection,
]
