"""The cost of an application's statements on `tx.connection`, against plain SQLAlchemy."""

import time
from collections.abc import AsyncIterator

from sqlalchemy import Executable, Integer, bindparam, column, make_url, table, text, update
from sqlalchemy.ext.asyncio import AsyncConnection, create_async_engine

from benchmarks.harness import Bench, Sample, workload
from benchmarks.proxy import hosted

STATEMENTS = 3
"""How many statements each transaction runs."""

_items = table("items", column("price", Integer))
KINDS: dict[str, Executable] = {
    "Core": update(_items).values(price=bindparam("value", type_=Integer)),
    "text()": text("UPDATE items SET price = :value"),
}


async def _write(connection: AsyncConnection, statement: Executable) -> None:
    for value in range(STATEMENTS):
        await connection.execute(statement, {"value": value})


@workload("own-sql", engines=["postgres"], default=False)
async def own_sql(bench: Bench) -> AsyncIterator[Sample]:
    """Alternate between the store's transactions and SQLAlchemy's, on a hosted database."""
    from alkstore_postgres import PostgresStore  # noqa: PLC0415 - The other engines run without it.

    count = bench.count(200)
    with bench.database() as direct, hosted(direct) as url:
        plain = make_url(url).set(drivername="postgresql+asyncpg", query={"ssl": "disable"})
        engine = create_async_engine(plain)
        async with engine.begin() as connection:
            await connection.execute(text("CREATE TABLE items AS SELECT 1 AS price"))
        for pool, target in (("own pool", url), ("application's engine", engine)):
            async with PostgresStore(target) as store:
                for kind, statement in KINDS.items():
                    ours = theirs = 0.0
                    for _ in range(count):
                        start = time.perf_counter()
                        async with store.transaction() as tx:
                            await _write(tx.connection, statement)
                        middle = time.perf_counter()
                        async with engine.begin() as connection:
                            await _write(connection, statement)
                        ours += middle - start
                        theirs += time.perf_counter() - middle
                    name = f"{kind}, {pool} / SQLAlchemy"
                    yield Sample(name, "transactions/s", count / ours, count / theirs)
        await engine.dispose()
