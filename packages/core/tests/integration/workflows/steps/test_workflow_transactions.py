"""`job.transaction`, and steps that leave a transaction open on the application's connection."""

import asyncio
import contextlib
import sqlite3
import subprocess
import sys
from pathlib import Path

import psycopg
import psycopg2
import pytest
from flow_rig import redrive, settle, slow
from join_clients import done
from sqlalchemy import create_engine, select, text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, sessionmaker
from task_rig import url_for

from alkstore_core import DatabaseError
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain

pytestmark = pytest.mark.drivers

BOOK = text("INSERT INTO ledger VALUES (1)")


class _Base(DeclarativeBase):
    pass


class Entry(_Base):
    """A row of the ledger."""

    __tablename__ = "ledger"
    amount: Mapped[int] = mapped_column(primary_key=True)


@pytest.fixture(params=["sqlite", "postgres"])
def url(request):
    """An empty SQL database."""
    return url_for(request.param, request)


@pytest.fixture
def engine(url):
    """A blocking SQLAlchemy engine on the test's database, which has a `ledger` table."""
    engine = create_engine(url.replace("postgresql:", "postgresql+psycopg:"))
    with engine.begin() as connection:
        connection.execute(text("CREATE TABLE ledger (amount INTEGER)"))
    yield engine
    engine.dispose()


@pytest.fixture
async def async_engine(url):
    """An async SQLAlchemy engine on the test's database."""
    named = url.replace("postgresql:", "postgresql+asyncpg:").replace(
        "sqlite:", "sqlite+aiosqlite:"
    )
    engine = create_async_engine(named)
    yield engine
    await engine.dispose()


def _booked(engine):
    with engine.connect() as connection:
        return connection.scalar(text("SELECT count(*) FROM ledger"))


@pytest.mark.parametrize("kind", ["engine", "session", "store", "objects", "returned"])
async def test_def_function_that_cannot_await_its_write_fails_the_transaction(
    store, engine, async_engine, kind
):
    """A task passes a `def` function to `job.transaction` with an async connection. The function
    calls `execute` but cannot await it, so nothing is written, and the job fails with the advice to
    use `async def`. Control cases show that a `def` function commits if it leaves nothing
    unawaited, as with `session.add`.
    """
    app, session = App(store), async_sessionmaker(async_engine).begin

    def drops(tx):
        (tx.connection if kind == "store" else tx).execute(BOOK)

    factory, function = {
        "engine": (async_engine.begin, drops),
        "session": (session, drops),
        "store": (store.transaction, drops),
        "objects": (session, lambda tx: tx.add(Entry(amount=1))),
        "returned": (async_engine.begin, lambda tx: _book_later(tx)),  # noqa: PLW0108
    }[kind]

    @app.task(keep_result="1h")
    async def pay() -> None:
        await current_job().transaction("book", factory, function)

    ref = await pay.enqueue()
    await settle(app)
    status = await ref.status()
    if function is drops:
        assert (status.state, _booked(engine)) == ("failed", 0)
        assert "async def" in status.last_error
    else:
        assert (status.state, _booked(engine)) == ("succeeded", 1)


async def _book_later(connection):
    await connection.execute(BOOK)


@pytest.mark.parametrize(
    "kind", ["engine", slow("session"), slow("async engine"), "async session", slow("store")]
)
async def test_effect_commits_once(store, engine, async_engine, kind):
    """The function passed to `job.transaction` inserts a row, and then raises on its first call
    only. After the retry and a later replay, exactly one row exists. This holds for transactions
    from a SQLAlchemy engine, a session and the store.
    """
    app, calls = App(store), []
    factory = {
        "engine": engine.begin,
        "session": sessionmaker(engine).begin,
        "async engine": async_engine.begin,
        "async session": async_sessionmaker(async_engine).begin,
        "store": store.transaction,
    }[kind]

    def book(tx, amount) -> int:
        tx.execute(BOOK)
        return finish(amount)

    async def book_async(tx, amount) -> int:
        await (tx.connection if kind == "store" else tx).execute(BOOK)
        return finish(amount)

    def finish(amount):
        calls.append(amount)
        if len(calls) == 1:
            raise ConnectionError
        return amount

    @app.task(keep_result=600)
    async def order() -> int:
        function = book if kind in {"engine", "session"} else book_async
        amount = await current_job().transaction("book", factory, function, 5)
        await current_job().sleep("pause", 5)
        return amount

    ref = await order.enqueue()
    await settle(app)
    assert (await ref.result(), calls, _booked(engine)) == (5, [5, 5], 1)


@pytest.mark.parametrize("finished", [False, True])
async def test_run_with_an_expired_claim_commits_nothing(
    store, clock, engine, async_engine, finished
):
    """A worker stalls just before `job.transaction` until its claim expires, and a second worker
    runs the job and commits a row. When the first worker continues, it does not commit a second
    row. This holds even if the finished job's checkpoints have been deleted by then.
    """
    app, began, proceed = App(store), asyncio.Event(), asyncio.Event()

    @contextlib.asynccontextmanager
    async def begin():
        if not began.is_set():
            began.set()
            await proceed.wait()
        async with async_engine.begin() as connection:
            yield connection

    async def book(tx):
        await tx.execute(BOOK)

    @app.task(visibility_timeout=10)
    async def order() -> None:
        await current_job().transaction("book", begin, book)

    await order.enqueue()
    frozen = asyncio.create_task(drain(store, app, collect_errors=True))
    await began.wait()
    await clock.advance(12)
    await drain(store, app)
    if finished:
        await clock.advance(10**6)
        await store._runtime.session().prune_records(100)
    proceed.set()
    await frozen
    assert _booked(engine) == 1


@pytest.mark.parametrize(
    ("mistake", "message", "rows"),
    [
        ("no commit", "was not committed", 0),
        slow("autocommit", "autocommit mode", 0),
        slow("commits", "remove the commit", 1),
    ],
)
async def test_misused_transaction_fails_the_job_with_the_reason(
    store, engine, mistake, message, rows
):
    """`job.transaction` is misused in one of three ways: its connection is never committed, the
    connection is in autocommit mode, or the user's function calls `commit` itself. The job fails
    with an error that names the mistake, and no row is written twice.
    """
    app = App(store)
    autocommit = engine.execution_options(isolation_level="AUTOCOMMIT")

    def book(tx):
        tx.execute(BOOK)
        if mistake == "commits":
            tx.commit()
            raise ConnectionError

    @app.task
    def order() -> None:
        factory = autocommit.begin if mistake == "autocommit" else engine.connect
        current_job().transaction_sync("book", factory, book)

    ref = await order.enqueue()
    await settle(app)
    assert message in (await ref.status()).last_error
    assert _booked(engine) == rows


@pytest.mark.parametrize(
    "kind", ["core", slow("unflushed"), slow("async"), "driver", slow("store")]
)
async def test_step_that_leaves_a_write_uncommitted_fails_the_job(
    store, engine, async_engine, kind
):
    """A step that returns with an uncommitted write makes the job dead. The step is not saved, so
    it runs again after a redrive.
    """
    app, held, commits = App(store), {}, []

    async def write(*_):
        tx = held["tx"]
        if kind == "unflushed":
            tx.add(Entry(amount=1))
        elif kind == "driver":
            tx.cursor().execute(BOOK.text)
        else:
            await done((tx.connection if kind == "store" else tx).execute(BOOK))
        if commits:
            await done(tx.commit())

    @app.task(keep_result=60)
    async def order() -> None:
        async with contextlib.AsyncExitStack() as stack:
            if kind in {"async", "store"}:
                manager = async_engine.connect() if kind == "async" else store.transaction()
                tx = await stack.enter_async_context(manager)
            else:
                tx = stack.enter_context(
                    Session(engine) if kind == "unflushed" else engine.connect()
                )
            held["tx"] = tx = tx.connection.driver_connection if kind == "driver" else tx
            await current_job().step("book", write, tx if kind in {"driver", "store"} else None)

    ref = await order.enqueue()
    await settle(app)
    assert (
        "step 'book': it returned with a transaction still open" in (await ref.status()).last_error
    )
    assert _booked(engine) == 0
    commits.append(True)
    await redrive(store, ref)
    await settle(app)
    assert ((await ref.status()).state, _booked(engine)) == ("succeeded", 1)


async def test_step_without_uncommitted_writes_succeeds(store, engine):
    """A job fails if one of its steps returns with an uncommitted write. Correct uses of SQLAlchemy
    do not trigger that error: a step may write in autocommit mode, only read, or commit a session
    that is nested in an outer transaction.
    """
    app, other = App(store), create_engine("sqlite://")

    def commit(session):
        session.add(Entry(amount=2))
        session.commit()

    @app.task(keep_result=60)
    def order() -> None:
        with engine.execution_options(isolation_level="AUTOCOMMIT").connect() as connection:
            current_job().step_sync("write", lambda: connection.execute(BOOK).rowcount)
        with Session(engine) as session:
            current_job().step_sync("read", session.scalar, select(Entry.amount))
        with other.connect() as connection:
            Entry.metadata.create_all(connection)
            current_job().step_sync("commit", commit, Session(connection))
        other.dispose()

    ref = await order.enqueue()
    await drain(app)
    assert ((await ref.status()).last_error, _booked(engine)) == (None, 1)


@pytest.mark.slow
@pytest.mark.parametrize("url", ["postgres"], indirect=True)
@pytest.mark.parametrize(
    "connect", [psycopg.connect, psycopg.AsyncConnection.connect, psycopg2.connect]
)
@pytest.mark.usefixtures("engine")
async def test_uncommitted_write_on_psycopg_fails_the_job_but_a_read_does_not(store, url, connect):
    """A task runs a "read" step and then a "book" step on a psycopg or psycopg2 connection, and
    neither commits. The "read" step only selects rows, and is accepted. The "book" step inserts a
    row, so the job fails with an error that names that step.
    """
    app, connection = App(store), await done(connect(url))

    async def execute(given, statement) -> None:
        await done(given.cursor().execute(statement))

    @app.task(keep_result=60)
    async def order() -> None:
        await current_job().step("read", execute, connection, "SELECT * FROM ledger")
        await current_job().step("book", execute, connection, BOOK.text)

    ref = await order.enqueue()
    try:
        await settle(app)
    finally:
        await done(connection.close())
    assert "step 'book': it returned with a transaction" in (await ref.status()).last_error


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
async def test_sync_step_may_leave_a_transaction_without_writes_open(store, url):
    """A `step_sync` leaves a transaction open without having written anything. It has either run a
    SELECT on psycopg, or used sqlite3 with `autocommit=False`, which always has a transaction open.
    Neither counts as an uncommitted write, so the job succeeds.
    """
    app = App(store)

    class Manual(sqlite3.Connection):
        autocommit = False  # Python 3.11 lacks the mode.

    @app.task(keep_result=60)
    def order() -> None:
        with psycopg.connect(url) as remote:
            current_job().step_sync("read", lambda: remote.execute("SELECT 1").rowcount)
        with contextlib.closing(Manual(":memory:")) as local:
            current_job().step_sync("begin", lambda: local.execute("BEGIN").rowcount)

    ref = await order.enqueue()
    await settle(app)
    assert (await ref.status()).state == "succeeded"


@pytest.mark.slow
def test_step_inside_django_atomic_fails_the_job(tmp_path):
    """A task runs a step inside Django's `atomic()`. The job fails, because a later suspension
    would roll back the step's writes while the step stayed saved. The atomic block that Django's
    `TestCase` puts around a test does not cause this error.
    """
    script = Path(__file__).parents[2] / "procs" / "workflow_in_atomic.py"
    command = [sys.executable, script, tmp_path / "a.db"]
    outside, inside = subprocess.check_output(command, text=True).splitlines()
    assert outside == "succeeded: None"
    assert inside.startswith("failed: step 'charge' is inside atomic()")


@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
@pytest.mark.parametrize("loaded", ["in the step", "before"])
async def test_step_that_leaves_an_unflushed_change_fails_the_job(store, engine, loaded):
    """A step that changes a loaded ORM object without committing fails the job, although the
    session has sent nothing to the database yet.
    """
    app, held = App(store), {}
    with engine.begin() as connection:
        connection.execute(BOOK)

    def change() -> None:
        (held.get("entry") or held["session"].get(Entry, 1)).amount = 2

    @app.task
    def order() -> None:
        with Session(engine) as held["session"]:
            held["entry"] = held["session"].get(Entry, 1) if loaded == "before" else None
            current_job().step_sync("change", change)

    ref = await order.enqueue()
    await settle(app)
    assert "transaction still open" in (await ref.status()).last_error


@pytest.mark.parametrize("url", ["mem"], indirect=True)
@pytest.mark.parametrize("commits", [False, True])
async def test_lost_commit_uses_no_attempt(store, commits):
    """The database connection is lost while `job.transaction` commits. If the commit did not take
    effect, the transaction's function is called again, and otherwise it is not. Either way, the job
    succeeds despite `max_attempts=1`.
    """
    app, calls = App(store), []

    @contextlib.asynccontextmanager
    async def begin():
        async with store.transaction() as tx:
            yield tx
            if len(calls) == 1 and not commits:
                raise DatabaseError("the connection was lost")
        if len(calls) == 1:
            raise ConnectionError

    @app.task(max_attempts=1, keep_result=60)
    async def order() -> None:
        await current_job().transaction("book", begin, calls.append)

    ref = await order.enqueue()
    await drain(app)
    assert (await ref.result(), len(calls)) == (None, 1 if commits else 2)


@pytest.mark.slow
def test_step_runs_in_the_context_of_its_task(tmp_path):
    """An async task overrides Django's language and time zone, and then runs a step whose function
    is a `def`. The step sees the overridden language and time zone. The worker runs in a process
    that gevent has patched.
    """
    script = Path(__file__).parents[2] / "procs" / "step_in_context.py"
    output = subprocess.check_output([sys.executable, script, tmp_path / "a.db"], text=True)
    assert output.splitlines() == ["de Europe/Berlin", "plain"]


@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
@pytest.mark.parametrize("owner", ["sibling", "parent"])
async def test_step_is_not_blamed_for_another_branch(store, engine, owner):
    """One asyncio branch has an uncommitted change in a SQLAlchemy session when a step in another
    branch returns. That step does not fail for leaving a write uncommitted, and the change commits
    later.
    """
    app, used, added, charged = App(store), asyncio.Event(), asyncio.Event(), asyncio.Event()

    async def book(session):
        await used.wait()
        session.add(Entry(amount=1))
        added.set()
        await charged.wait()
        session.commit()

    async def charge():
        used.set()
        await added.wait()

    async def pay():
        await current_job().step("charge", charge)
        charged.set()

    async def sibling(session):
        session.begin() if owner == "sibling" else None
        await current_job().step("book", book, session)

    @app.task(keep_result=60, timeout=20)
    async def order() -> None:
        with Session(engine) as session:
            session.begin() if owner == "parent" else None
            await asyncio.gather(sibling(session), pay())

    ref = await order.enqueue()
    await drain(app)
    assert (await ref.result(), _booked(engine)) == (None, 1)
