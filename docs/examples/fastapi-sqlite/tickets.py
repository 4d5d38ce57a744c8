"""A ticket shop on SQLite. The numbered comments mark what it takes to add a task."""

import contextlib
import os
from collections.abc import AsyncIterator

from fastapi import FastAPI, HTTPException
from sqlalchemy import func, select, update
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

from alkstore_core import App
from alkstore_sqlite import prepare_engine

URL = os.environ.get("DATABASE_URL", "sqlite+aiosqlite:///tickets.db")
SEATS = 40

# 1. This replaces a "begin" listener that issued a plain BEGIN. Transactions now take the write
# lock first, so a worker's commit cannot come between their read and their write. Requests that
# only read use a second engine, and do not wait for the lock.
engine = prepare_engine(create_async_engine(URL))
read_engine = create_async_engine(URL)
Session = async_sessionmaker(engine)


class Base(DeclarativeBase):
    """The application's own models."""


class Ticket(Base):
    """One booked seat."""

    __tablename__ = "tickets"

    seat: Mapped[int] = mapped_column(primary_key=True)
    name: Mapped[str]
    issued: Mapped[bool] = mapped_column(default=False)


# 2. The jobs go into the same file.
tasks = App(URL)


@tasks.task
async def issue(seat: int) -> None:
    """Mark a ticket as issued, which is safe to repeat."""
    async with Session.begin() as session:
        await session.execute(update(Ticket).where(Ticket.seat == seat).values(issued=True))


@contextlib.asynccontextmanager
async def lifespan(_: FastAPI) -> AsyncIterator[None]:
    """Create the tables at the start, and close the connections at the end."""
    async with engine.begin() as connection:
        await connection.run_sync(Base.metadata.create_all)
    # 3. Opening creates alkstore's tables, so it must be outside every transaction.
    await tasks.open()
    yield
    await tasks.close()
    await engine.dispose()
    await read_engine.dispose()


app = FastAPI(lifespan=lifespan)


@app.post("/tickets")
async def book(name: str) -> int:
    """Book the next free seat, and return its number."""
    async with Session.begin() as session:
        seat = (await session.execute(select(func.count(Ticket.seat)))).scalar_one() + 1
        if seat > SEATS:
            raise HTTPException(409, "sold out")
        session.add(Ticket(seat=seat, name=name))
        # 4. Await the enqueue, and pass the session so that the job commits with the ticket.
        await issue.using(tx=session).enqueue(seat)
    return seat


@app.get("/tickets")
async def issued() -> list[int]:
    """Return the seats whose tickets have been issued."""
    async with read_engine.connect() as connection:
        seats = select(Ticket.seat).where(Ticket.issued).order_by(Ticket.seat)
        return list(await connection.scalars(seats))
