"""The warning about a database write that every replay of a workflow repeats."""

import asyncio
import contextlib
import logging

import django.db
import pytest
from join_clients import connect
from sqlalchemy import create_engine, orm, text

from alkstore_core.worker import App, WorkflowHeld, current_job
from alkstore_core.worker._tasks.workflows.strict import workflow, writes
from alkstore_mem.testing import drain, eager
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


@pytest.fixture
def warned(caplog, monkeypatch):
    """A function that returns the statement of each warning so far."""
    monkeypatch.setattr(writes, "_warned", set())
    return lambda: [each.statement for each in caplog.records if "outside a step" in each.message]


def execute(engine, sql=INSERT):
    """Commit one statement."""
    with engine.begin() as tx:
        tx.execute(text(sql))


async def run(app, function, **options):
    """Run a function as a workflow, to its end."""
    await app.workflow(**options)(function).enqueue()
    await drain(app, advance=True)


async def test_each_write_warns_once_without_its_values(app, engine, warned):
    """Writes repeat over replays, jobs and workers. Each warns once for each task."""

    def order() -> None:
        execute(engine, f"/* book */ INSERT OR IGNORE\n INTO ledger VALUES('{current_job().id}')")
        current_job().step_sync("pay", int)
        execute(engine, "WITH old AS (SELECT 1) DELETE FROM ledger WHERE cents = 7")

    first = app.workflow(name="first")(order)
    await first.enqueue()
    await app.run(burst=True, signals=False)
    assert warned() == ["DELETE FROM ledger", "INSERT OR IGNORE INTO ledger"]
    await first.enqueue()
    await run(app, order, name="second")
    assert len(warned()) == 4


async def test_an_orm_flush_in_a_branch_warns_in_eager_mode(app, engine, warned):
    """A branch of an async workflow adds an object in a blocking session, which warns."""

    class Entry(orm.declarative_base()):
        __tablename__ = "ledger"
        rowid: orm.Mapped[int] = orm.mapped_column(primary_key=True)

    async def branch(_):
        with orm.Session(engine) as session, session.begin():
            session.add(Entry())
        await current_job().step("pay", int)

    @app.workflow
    async def order() -> None:
        await current_job().map("items", branch, [1, 2])

    with eager(app):
        await order.enqueue()
    assert warned() == ["INSERT INTO ledger"]


async def test_correct_code_does_not_warn(sqlite_store, engine, warned):
    """Reads do not warn, nor do writes in checkpoints, hooks, middlewares and plain tasks."""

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
    assert warned() == []


async def test_a_log_handler_may_write(app, engine, warned, monkeypatch):
    """A workflow logs outside a step, and a handler stores the line. That does not warn."""
    log, handler = logging.getLogger("shop"), logging.Handler()
    handler.emit = lambda _: execute(engine)
    monkeypatch.setattr(log, "handlers", [handler])

    def order() -> None:
        log.error("no stock")
        execute(engine, "DELETE FROM ledger")

    await run(app, order)
    assert warned() == ["DELETE FROM ledger"]


async def test_warnings_are_bounded(app, engine, warned, monkeypatch):
    """A workflow makes more kinds of writes than a process remembers. The rest do not warn."""
    monkeypatch.setattr(writes, "_MAX_WARNINGS", 1)

    def order() -> None:
        execute(engine)
        execute(engine, "DELETE FROM ledger")

    await run(app, order)
    assert len(warned()) == len(writes._warned) == 1


@pytest.mark.parametrize("has_adapter", [True, False])
async def test_once_excuses_only_its_own_write(
    app, sqlite_store, engine, warned, monkeypatch, has_adapter
):
    """Only the write that `once` does not guard warns, even if its marker uses SQLAlchemy."""
    if not has_adapter:
        monkeypatch.setattr(type(sqlite_store._runtime.engine), "adapt_connection", lambda *_: None)

    def order() -> None:
        with engine.begin() as tx:
            if current_job().once_sync(tx):
                tx.execute(text(INSERT))
        execute(engine, "UPDATE ledger SET cents = cents + 1")
        current_job().sleep_sync("wait", 60)

    await run(app, order)
    assert warned() == ["UPDATE ledger"]


async def test_an_awaited_write_still_holds_the_job(app, engine, path):
    """An async connection writes outside a step. The job is held, as for any other `await`."""
    async with connect("connection-aiosqlite", path) as client:

        async def order() -> None:
            await client.execute(INSERT)

        with pytest.raises(WorkflowHeld):
            await run(app, order)


@pytest.mark.parametrize("is_open", [True, False])
async def test_django_writes_warn(app, engine, path, warned, monkeypatch, is_open):
    """A write outside steps warns, whether Django connects before the function or in it."""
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

        with contextlib.closing(used):
            await run(app, order)
    assert warned() == ["INSERT INTO ledger"]
    assert len(used.execute_wrappers) == 1


@pytest.mark.parametrize(
    ("module", "name"), [(workflow, "write_in"), (writes, "_watch_django"), (writes, "_log")]
)
async def test_a_fault_in_the_check_changes_nothing(app, engine, warned, monkeypatch, module, name):
    """The check raises. The statement and the job still succeed."""
    monkeypatch.setattr(module, name, None)

    def order() -> None:
        execute(engine)

    await run(app, order)
    with engine.connect() as connection:
        assert connection.scalar(text("SELECT count(*) FROM ledger")) == 1
