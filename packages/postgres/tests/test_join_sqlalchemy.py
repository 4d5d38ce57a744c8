"""`store.join` with SQLAlchemy connections and sessions on Postgres."""

import asyncio

import pytest
from server import sqlalchemy_url
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import create_async_engine
from sqlalchemy.orm import Session

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresStore


async def test_joining_a_connection_to_another_database_raises(store, databases):
    """A Postgres store's `join` is given a SQLAlchemy connection to a different Postgres database,
    or to a SQLite database. In both cases, an enqueue on that connection raises DatabaseError.
    """
    with databases.empty() as elsewhere:
        engine = create_async_engine(sqlalchemy_url(elsewhere))
        async with PostgresStore(elsewhere), engine.connect() as connection:
            with pytest.raises(DatabaseError, match="another database"):
                await store.join(connection).enqueue_tx("q", 1)
        await engine.dispose()
    sqlite = create_engine("sqlite://")
    with sqlite.connect() as connection, pytest.raises(DatabaseError, match="sqlite"):
        store.join(connection).enqueue_tx("q", 1)
    sqlite.dispose()


async def test_a_joined_sync_session_commits_and_rolls_back_jobs(store, postgres_url):
    """The application enqueues jobs in its synchronous SQLAlchemy `Session` on psycopg, through
    `store.join`. A commit stores those jobs and wakes a receiver that is waiting on the queue. A
    job that is enqueued and then rolled back is not stored.
    """

    def business():
        engine = create_engine(sqlalchemy_url(postgres_url, "psycopg"))
        with Session(engine) as session:
            joined = store.join(session)
            ids = joined.enqueue_many_tx("q", ["100%", {"ü": None}])
            assert ids[0] == joined.get_job_tx("q", ids[0]).id
            session.commit()
            store.join(session).enqueue_tx("q", "never")
            session.rollback()
        engine.dispose()

    async with store.queue("q").wakes() as wakes:
        await asyncio.to_thread(business)
        async with asyncio.timeout(5):
            await wakes.recv()
    payloads = [job.payload for job in await store.queue("q").jobs()]
    assert [b'"100%"', '{"ü":null}'.encode()] == payloads
