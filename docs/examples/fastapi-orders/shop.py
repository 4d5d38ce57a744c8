"""The shop's model and tasks. Run it once to create the tables.

`ALKSTORE_URL` names the database: `sqlite:///orders.db` or `postgresql://user:password@host/orders`.
"""

import asyncio
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import httpx
from sqlalchemy import make_url, update
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from alkstore_core import App, current_job
from alkstore_sqlite import prepare_engine

url = make_url(os.environ["ALKSTORE_URL"])
if url.get_backend_name() == "sqlite":
    url = url.set(drivername="sqlite+aiosqlite")
    # A prepared engine takes the write lock even to read, so reads get their own engine.
    writer, reader = prepare_engine(create_async_engine(url)), create_async_engine(url)
else:
    writer = reader = create_async_engine(url.set(drivername="postgresql+asyncpg"))

WriteSession = async_sessionmaker(writer, expire_on_commit=False)
ReadSession = async_sessionmaker(reader)


class Base(DeclarativeBase):
    """The shop's own tables. alkstore keeps its tables in the same database."""


class Order(Base):
    """An order. `reference` is the client's own number for it, and cannot be used twice."""

    __tablename__ = "orders"

    id: Mapped[str] = mapped_column(primary_key=True)
    reference: Mapped[str] = mapped_column(unique=True)
    item: Mapped[str]
    state: Mapped[str]


@asynccontextmanager
async def connections(_: object = None) -> AsyncIterator[None]:
    """Close the shop's database connections at the end of the block."""
    try:
        yield
    finally:
        await reader.dispose()
        await writer.dispose()


tasks = App(lifespan=connections)  # uses ALKSTORE_URL


@tasks.task(timeout=30)
async def confirm(order: str) -> None:
    """Confirm an order and publish that, exactly once even if the job runs twice."""
    async with WriteSession.begin() as session:
        if await current_job().once(session, "confirm"):
            await session.execute(update(Order).filter_by(id=order).values(state="confirmed"))
            await tasks.async_store.publish("orders", {"what": "confirmed"}, key=order, tx=session)


@tasks.task(timeout=30, max_attempts=10, rate_limit="10/s")
async def call_webhook(order: str, item: str) -> None:
    """Send an order to `ORDERS_WEBHOOK`, at least once. The key lets the receiver drop repeats."""
    async with httpx.AsyncClient() as client:
        response = await client.post(
            os.environ["ORDERS_WEBHOOK"],
            json={"order": order, "item": item},
            headers={"Idempotency-Key": order},
        )
    response.raise_for_status()


async def create_tables() -> None:
    """Create the shop's tables. A real application would use migrations."""
    async with connections(), writer.begin() as connection:
        await connection.run_sync(Base.metadata.create_all)


if __name__ == "__main__":
    asyncio.run(create_tables())
