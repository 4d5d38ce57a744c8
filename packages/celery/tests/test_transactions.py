"""Celery calls in the application's transaction."""

import os
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path
from urllib.parse import urlsplit

import psycopg
import pytest
from celery import chord, group
from celery.app.trace import build_tracer
from celery.exceptions import TimeoutError as ResultTimeoutError
from celery_rig import Rig, until
from pgbouncer import PgBouncer
from sqlalchemy import create_engine, text
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from alkstore_celery import UncommittedTaskError, using
from alkstore_core import DatabaseError, InvalidArgument


@pytest.fixture(params=["driver", "session", "handle"])
def tx(request, url, rig):
    """Each kind of synchronous transaction."""
    if request.param == "handle":
        with rig.store.begin_tx() as handle:
            yield handle
    elif request.param == "session":
        engine = create_engine(url.replace("postgresql:", "postgresql+psycopg:"))
        with Session(engine) as session:
            yield session
        engine.dispose()
    elif url.startswith("sqlite"):
        with closing(sqlite3.connect(url.removeprefix("sqlite:///"))) as connection:
            yield connection
    else:
        with closing(psycopg.connect(url)) as connection:
            yield connection


@pytest.fixture
async def session(url):
    """An asynchronous SQLAlchemy session."""
    driver = url.replace("postgresql:", "postgresql+asyncpg:").replace(
        "sqlite:", "sqlite+aiosqlite:"
    )
    engine = create_async_engine(driver)
    async with AsyncSession(engine) as session:
        yield session
    await engine.dispose()


@pytest.mark.parametrize(("end", "jobs"), [("commit", 6), ("rollback", 0)])
def test_sends_commit_or_roll_back_with_the_transaction(rig, tx, end, jobs):
    """Celery tasks, chains, groups and chords are sent inside `using(tx=...)`. They are queued if
    that database transaction commits, and not if it rolls back. Calling `get` on their results
    before the commit raises `UncommittedTaskError`.
    """
    echo = rig.sig("echo", 1)
    with using(tx=tx):
        results = [
            echo.delay(),
            (echo.clone() | rig.sig("echo")).delay(),
            group(echo.clone(), echo.clone()).delay(),
            chord([echo.clone(), echo.clone()], rig.sig("echo")).delay(),
        ]
        results[2].save()
    assert rig.is_idle()
    for result in results:
        with pytest.raises(UncommittedTaskError, match="after the commit"):
            result.get()
    getattr(tx, end)()
    assert jobs == len(rig.queue.jobs())
    assert bool(jobs) == bool(rig.app.GroupResult.restore(results[2].id))
    for result in results:
        with pytest.raises(ResultTimeoutError if jobs else UncommittedTaskError):
            result.get(timeout=0.01)


def test_get_in_a_transaction_waits_for_a_task_sent_elsewhere(rig, tx):
    """Celery tasks are sent inside `using(tx=...)`. In the same block, `get` is called for the id
    of a task that was not sent in this transaction. It waits until its timeout as usual, instead of
    raising `UncommittedTaskError`.
    """
    with using(tx=tx):
        (rig.sig("echo", 1) | rig.sig("add", {"task_id": "earlier"})).delay()
        with pytest.raises(ResultTimeoutError):
            rig.app.AsyncResult("earlier").get(timeout=0.01)
        rig.app.control.revoke("another")


def test_tx_none_sends_outside_the_transaction(postgres_url, rigs):
    """A Celery task is sent in a `using(tx=None)` block, which is inside a `using(tx=tx)` block.
    The task is queued even though `tx` rolls back.
    """
    rig = rigs(postgres_url)
    with rig.store.begin_tx() as tx, using(tx=tx), using(tx=None):
        rig.send("echo", 1)
    assert 1 == len(rig.queue.jobs())


def test_retries_and_replacements_survive_the_rollback(postgres_url, rigs):
    """A running Celery task opens a transaction, and sends another task in it with `using(tx=...)`.
    Still inside the transaction, it raises `self.retry()` or `self.replace()`, which causes a
    rollback. The other task is not queued, but the retry or replacement is.
    """
    rig = rigs(postgres_url)

    @rig.app.task(bind=True, shared=False)
    def charge(self, replace):
        with rig.store.transaction() as tx, using(tx=tx):
            rig.send("note", "rolled back")
            raise self.replace(group(rig.sig("echo", 1))) if replace else self.retry()

    for replace in (False, True):
        request = {"id": f"t{replace}", "called_directly": False, "delivery_info": {}}
        build_tracer(charge.name, charge, app=rig.app)(request["id"], (replace,), {}, request)
    sent = [job.payload_as(dict)["headers"]["task"] for job in rig.queue.jobs()]
    assert [charge.name, "echo"] == sent


def test_a_failed_transaction_is_not_bypassed(postgres_url, rigs):
    """A SQL error has aborted a Postgres transaction. Sending a task in that transaction raises
    `DatabaseError`, and the task is not queued through another connection instead.
    """
    rig = rigs(postgres_url)
    with closing(psycopg.connect(postgres_url)) as connection, using(tx=connection):
        with pytest.raises(psycopg.Error):
            connection.execute("SELECT 1 / 0")
        with pytest.raises(DatabaseError):
            rig.send("echo", 1)
    assert rig.is_idle()


@pytest.mark.parametrize(("end", "jobs"), [("commit", 2), ("rollback", 0)])
async def test_sends_commit_or_roll_back_with_an_async_session(rig, session, end, jobs):
    """Tasks sent in `async with using(tx=session)` are queued only if the session commits."""
    async with using(tx=session):
        result = chord([rig.sig("echo", 1), rig.sig("echo", 2)], rig.sig("echo")).delay()
        with pytest.raises(UncommittedTaskError):
            result.get()
    assert rig.is_idle()
    await getattr(session, end)()
    assert jobs == len(rig.queue.jobs())


async def test_misusing_an_async_session_raises_invalid_argument(rig, session):
    """Celery tasks that join an async SQLAlchemy session must be sent in `async with
    using(tx=session)`. Using a plain `with` instead raises `InvalidArgument`. So does committing
    the session inside the block. No task is queued in either case.
    """
    with pytest.raises(InvalidArgument, match="async with"), using(tx=session):
        rig.send("echo", 1)
    with pytest.raises(InvalidArgument, match="commit after the block"):  # noqa: PT012
        async with using(tx=session):
            rig.send("echo", 1)
            await session.commit()
            await session.execute(text("SELECT 1"))
    await session.commit()
    assert rig.is_idle()


async def test_rolling_back_a_savepoint_inside_an_async_block_raises(rig, session):
    """`async with using(tx=session)` writes its Celery tasks only when the block ends. Inside such
    a block, a savepoint is opened, a task is sent, and the savepoint is rolled back. Leaving the
    block raises `InvalidArgument`, and the task is not queued even when the session commits.
    """
    with pytest.raises(InvalidArgument, match="inside the savepoint"):  # noqa: PT012
        async with using(tx=session):
            savepoint = await session.begin_nested()
            rig.send("echo", 1)
            await savepoint.rollback()
    await session.commit()
    assert rig.is_idle()


@pytest.mark.slow
@pytest.mark.oldest
def test_sends_commit_or_roll_back_with_django_transactions(url):
    """With the broker URL `alkstore+django://`, a Celery task that is sent in a Django `atomic`
    block is queued only if that block commits. The same holds for nested blocks.
    """
    run_django(url)


@pytest.mark.slow
@pytest.mark.oldest
def test_sends_follow_django_transactions_in_memory():
    """Django uses an in-memory SQLite database, as it does in tests, and Celery's broker URL is
    `alkstore+django://`. A task that is sent in an `atomic` block is queued only if that block
    commits.
    """
    run_django("sqlite:///:memory:")


@pytest.mark.slow
@pytest.mark.oldest
def test_a_send_in_a_django_transaction_needs_no_second_connection(server_url, postgres_url):
    """Django connects through a PgBouncer that has one server connection, and an `atomic` block
    occupies it. Celery tasks can still be sent inside that block, without waiting for a second
    connection.
    """
    settings = {"default_pool_size": "1", "query_wait_timeout": "20"}
    with PgBouncer(server_url, settings) as pooler:
        url = urlsplit(pooler.url)._replace(path=urlsplit(postgres_url).path).geturl()
        run_django(url, "one connection")


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.parametrize("is_async", [False, True])
async def test_the_first_send_needs_no_second_pooled_connection(
    is_async, server_url, postgres_url, tmp_path
):
    """PgBouncer has one server connection, and an application's open transaction occupies it. The
    application sends its first Celery task in that transaction, before alkstore has connected to
    the database. The task is queued without waiting for a second connection.
    """
    with PgBouncer(server_url, {"default_pool_size": "1", "query_wait_timeout": "20"}) as pooler:
        url = urlsplit(pooler.url)._replace(path=urlsplit(postgres_url).path).geturl()
        with closing(Rig(url, tmp_path, {"task_send_sent_event": True})) as rig:
            if is_async:
                async with await psycopg.AsyncConnection.connect(url) as db, using(tx=db):
                    await db.execute("SELECT 1")
                    rig.send("echo", 1)
            else:
                with psycopg.connect(url) as db, using(tx=db):
                    db.execute("SELECT 1")
                    rig.send("echo", 1)
            assert len(rig.queue.jobs()) == 1
            until(lambda: rig.store.stream("kombu:celeryev").bounds().count == 1)


def run_django(url, check="transactions"):
    """Run the script that checks a Django project."""
    script = Path(__file__).with_name("celery_django_project.py")
    subprocess.run([sys.executable, script, check], env=os.environ | {"URL": url}, check=True)
