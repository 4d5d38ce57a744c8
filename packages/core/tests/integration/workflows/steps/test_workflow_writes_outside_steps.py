"""A job is held before its replay repeats a database write outside steps."""

import asyncio
import contextlib
import logging

import django.db
import pytest
from join_clients import connect
from sqlalchemy import create_engine, orm, text

from alkstore_core._workflows.strict import writes
from alkstore_core.worker import App, WorkflowHeld, current_job
from alkstore_mem.testing import drain
from alkstore_sqlite import prepare_engine

pytestmark = pytest.mark.drivers

INSERT = "INSERT INTO ledger VALUES (500)"


@pytest.fixture
def app(sqlite_store):
    """An App on the SQLite file."""
    return App(sqlite_store)


@pytest.fixture
def engine(app, path):
    """The application's engine, which has connected before any worker starts."""
    engine = create_engine(f"sqlite:///{path}")
    prepare_engine(engine)
    execute(engine, "CREATE TABLE ledger (cents INTEGER)")
    yield engine
    engine.dispose()


def execute(engine, sql=INSERT):
    """Commit one statement."""
    with engine.begin() as tx:
        tx.execute(text(sql))


def rows(engine):
    """Return the number of rows in the ledger."""
    with engine.connect() as connection:
        return connection.scalar(text("SELECT count(*) FROM ledger"))


async def run(app, function, **options):
    """Run a function as a workflow, to its end."""
    await app.workflow(**options)(function).enqueue()
    await drain(app, advance=True)


async def test_a_replay_is_held_before_it_repeats_a_write(app, engine):
    """The first write passes. The reason has the verb and the table, but no value."""

    def order() -> None:
        execute(engine, "/* book */ INSERT OR IGNORE\n INTO ledger VALUES ('secret')")
        current_job().sleep_sync("wait", 60)

    with pytest.raises(WorkflowHeld, match="repeat INSERT OR IGNORE INTO ledger, ") as held:
        await run(app, order)
    assert (rows(engine), "secret" in str(held.value)) == (1, False)


async def test_the_advice_of_the_hold_books_one_row(sqlite_store, engine):
    """The deploy moves the write into a transaction, which the held job skips."""

    def order() -> None:
        execute(engine)
        current_job().sleep_sync("wait", 60)

    def corrected() -> None:
        if (job := current_job()).id != ref.id:
            job.transaction_sync("book", engine.begin, lambda tx: tx.execute(text(INSERT)).close())
        job.sleep_sync("wait", 60)

    old, new = App(sqlite_store), App(sqlite_store)
    ref = await old.workflow(order, name="order", keep_result=60).enqueue()
    await drain(old, advance=True, collect_errors=True)
    new.workflow(corrected, name="order", keep_result=60)
    await drain(new, advance=True)
    assert ((await ref.status()).state, rows(engine)) == ("succeeded", 1)


async def test_an_orm_flush_in_a_branch_is_not_repeated(app, engine):
    """A branch of an async workflow adds an object in a blocking session."""

    class Entry(orm.declarative_base()):
        __tablename__ = "ledger"
        rowid: orm.Mapped[int] = orm.mapped_column(primary_key=True)

    async def branch(_):
        with orm.Session(engine) as session, session.begin():
            session.add(Entry())
        await current_job().step("pay", int)

    async def order() -> None:
        await current_job().map("items", branch, [1, 2])

    with pytest.raises(WorkflowHeld, match="INSERT INTO ledger"):
        await run(app, order)
    assert rows(engine) == 2


async def test_correct_code_is_not_held(sqlite_store, engine):
    """Reads pass, as do writes in checkpoints, hooks, middlewares and plain tasks."""

    @contextlib.contextmanager
    def hook(*_):
        execute(engine)
        yield
        execute(engine)

    async def middleware(_, call_next):
        execute(engine)
        value = await call_next()
        execute(engine)
        return value

    app = App(sqlite_store, around=[hook], middlewares=[middleware])

    def order() -> None:
        execute(engine, "SELECT 'INSERT INTO ledger'")
        current_job().step_sync("step", lambda: execute(engine))
        current_job().transaction_sync(
            "tx", engine.begin, lambda tx: tx.execute(text(INSERT)).close()
        )

    async def threaded() -> None:
        await current_job().step("step", lambda: asyncio.to_thread(execute, engine))

    @app.task
    def plain() -> None:
        current_job().step_sync("step", int)
        execute(engine)

    await plain.enqueue()
    await run(app, order)
    await run(app, threaded)


async def test_a_log_handler_may_write(app, engine, monkeypatch):
    """A workflow logs outside a step, and a handler stores the line in each run."""
    log, handler = logging.getLogger("shop"), logging.Handler()
    handler.emit = lambda _: execute(engine)
    monkeypatch.setattr(log, "handlers", [handler])

    def order() -> None:
        log.error("no stock")
        current_job().sleep_sync("wait", 60)

    await run(app, order)
    assert rows(engine) > 1


@pytest.mark.parametrize("has_adapter", [True, False])
async def test_once_excuses_only_its_own_write(app, sqlite_store, engine, monkeypatch, has_adapter):
    """The job is held at the write that `once` does not guard, even if `once` uses SQLAlchemy."""
    if not has_adapter:
        monkeypatch.setattr(type(sqlite_store._runtime.engine), "adapt_connection", lambda *_: None)

    def order() -> None:
        with engine.begin() as tx:
            if current_job().once_sync(tx):
                tx.execute(text(INSERT))
        execute(engine, "UPDATE ledger SET cents = cents + 1")
        current_job().sleep_sync("wait", 60)

    with pytest.raises(WorkflowHeld, match="repeat UPDATE ledger"):
        await run(app, order)


async def test_an_awaited_write_still_holds_the_job(app, engine, path):
    """An async connection writes outside a step. The job is held, as for any other `await`."""
    async with connect("connection-aiosqlite", path) as client:

        async def order() -> None:
            await client.execute(INSERT)

        with pytest.raises(WorkflowHeld):
            await run(app, order)


@pytest.mark.parametrize("is_open", [True, False])
async def test_a_write_through_django_is_not_repeated(app, engine, path, monkeypatch, is_open):
    """Django may connect before the function or in it."""
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    async with connect("django-sqlite3", path):
        connection = django.db.connections["default"]
        connection.ensure_connection()
        assert connection.execute_wrappers == []
        used = connection if is_open else connection.copy()

        async def write(sql: str) -> None:
            with used.execute_wrapper(lambda call, *args: call(*args)), used.cursor() as cursor:
                cursor.execute(sql)

        async def order() -> None:
            await current_job().step("clear", write, "DELETE FROM ledger")
            await write(INSERT)
            await current_job().sleep("wait", 60)

        with contextlib.closing(used), pytest.raises(WorkflowHeld, match="INSERT INTO ledger"):
            await run(app, order)
    assert rows(engine) == 1
    assert len(used.execute_wrappers) == 1


async def test_a_fault_in_the_check_changes_nothing(app, engine, monkeypatch):
    """Setting the check up raises. The statement and the job still succeed."""
    monkeypatch.setattr(writes, "_watch_django", None)

    def order() -> None:
        execute(engine)

    await run(app, order)
    assert rows(engine) == 1
