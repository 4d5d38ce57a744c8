"""Steps that leave a SQLAlchemy session open, on a driver that alkstore does not know."""

import asyncio
import contextlib
import json

import pytest
from flow_rig import redrive, settle
from sqlalchemy import create_engine, make_url, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session
from task_rig import reaches, running, url_for

from alkstore_core._store.job_records import layout
from alkstore_core._store.records import Records, record
from alkstore_core.worker import App, current_job

pytestmark = [pytest.mark.drivers, pytest.mark.slow]

BOOK, READ = "INSERT INTO ledger VALUES (1)", "SELECT * FROM ledger"
NO_ROWS = "DELETE FROM ledger WHERE false"


def _undone(session):
    savepoint = session.begin_nested()
    session.execute(text(BOOK))
    savepoint.rollback()


def _rejected(session):
    with contextlib.suppress(DBAPIError):
        session.execute(text("INSERT INTO ledger VALUES ('x')"))


def _autocommit(session):
    session.connection(execution_options={"isolation_level": "AUTOCOMMIT"})


LOST = {
    "insert": [BOOK],
    "returning": [f"{BOOK} RETURNING amount"],
    "cte": ["WITH x AS (INSERT INTO ledger VALUES (1)) SELECT 1 WHERE false"],
    "between empty writes": [NO_ROWS, BOOK, NO_ROWS],
    "before a savepoint": [BOOK, _undone],
    "before an error": [BOOK, _rejected],
    "after a commit": [BOOK, "COMMIT", BOOK],
}
SAFE = {
    "commit": [BOOK, Session.commit, READ],
    "read": ["SET LOCAL lock_timeout = 5000", f"{READ} FOR UPDATE"],
    "quoted verb": ["WITH x AS (SELECT ') update ') SELECT * FROM ledger FOR UPDATE"],
    "autocommit": [_autocommit, BOOK],
    "commit statement": [BOOK, "COMMIT", f"{READ} FOR UPDATE"],
    "commit on the driver": [BOOK, lambda session: session.connection().connection.commit()],
    "no rows": [f"{READ} FOR UPDATE", NO_ROWS],
    "undone": [_undone],
    "rejected": [_rejected],
}


@pytest.fixture
def url(request):
    """The jobs are in memory, apart from the application's data."""
    return url_for("mem", request)


@pytest.fixture
def engine(postgres_url):
    """A pg8000 engine on a database with a `ledger` table."""
    engine = create_engine(make_url(postgres_url).set(drivername="postgresql+pg8000"))
    with engine.begin() as connection:
        connection.execute(text("CREATE TABLE ledger AS SELECT 1 AS amount"))
    yield engine
    engine.dispose()


@pytest.mark.parametrize("blocks", [False, True])
async def test_only_an_uncommitted_write_fails_the_job(store, engine, blocks):
    """A step returns while its pg8000 session is open. The job dies only if closing the session
    loses a write.
    """
    app, cases = App(store), LOST | SAFE

    def run(session, case) -> None:
        for each in cases[case]:
            each(session) if callable(each) else session.execute(text(each))

    def plain(case: str) -> None:
        with Session(engine) as session:
            current_job().step_sync("book", lambda: run(session, case))

    async def awaiting(case: str) -> None:
        with Session(engine) as session:
            await current_job().step("book", lambda: run(session, case))

    order = app.workflow(keep_result=600)(plain if blocks else awaiting)
    for case in cases:
        ref = await order.enqueue(case)
        await settle(app)
        status = await ref.status()
        assert status.state == ("failed" if case in LOST else "succeeded"), case
        assert case in SAFE or "transaction still open" in status.last_error, case


def booked(engine):
    """Delete the rows that jobs have committed, and return their number."""
    with engine.begin() as connection:
        count = connection.execute(text("DELETE FROM ledger")).rowcount
        return count - connection.execute(text(BOOK)).rowcount


async def book(session, name="book"):
    """Write in a step, without a commit."""
    await current_job().step(name, lambda: session.execute(text(BOOK)).rowcount)


def _failed_commit(session):
    session.execute(text("CREATE TEMP TABLE twice (n int UNIQUE INITIALLY DEFERRED)"))
    session.execute(text("INSERT INTO twice VALUES (1), (1)"))
    with contextlib.suppress(DBAPIError):
        session.commit()


def _rolled_back_by_the_server(session):
    with contextlib.suppress(DBAPIError):
        session.connection().exec_driver_sql("ABORT; SELECT 1 / 0")


LATER = {
    "commit": ([book, Session.commit], 1),
    "commit statement": ([book, "COMMIT"], 1),
    "two steps": ([book, book, Session.commit], 2),
    "later savepoint": ([book, _undone, Session.commit], 1),
    "handled error": ([book, "SAVEPOINT a", _rejected, "ROLLBACK TO a", Session.commit], 1),
    "later failure": ([book, Session.commit, _failed_commit], 1),
    "nothing": ([book], 0),
    "rollback": ([book, Session.rollback, READ, Session.commit], 0),
    "step after a rollback": ([book, Session.rollback, book, Session.commit], 0),
    "earlier savepoint": (["SAVEPOINT a", book, "ROLLBACK TO a", Session.commit], 0),
    "failed commit": ([book, _failed_commit], 0),
    "as after a deadlock on MySQL": ([book, _rolled_back_by_the_server, READ, Session.commit], 0),
    "aborted": ([book, _rejected, Session.commit], 0),
}


@pytest.mark.parametrize("forks", [False, True])
@pytest.mark.parametrize("kind", ["task", "workflow"])
async def test_a_job_can_commit_after_the_step(store, engine, kind, forks):
    """A job goes on with its session after a step, and then sleeps. It dies exactly if the write is
    lost, and a redrive with a commit then repeats the step.
    """
    app, program, slept = App(store), [], []

    async def work():
        with Session(engine) as session:
            # A replay that repeated a write outside steps would be held.
            for each in [book] * program.count(book) if slept else program:
                if each is book:
                    session.info["steps"] = session.info.get("steps", "") + "i"
                    await book(session, session.info["steps"])
                else:
                    each(session) if callable(each) else session.execute(text(each))
            slept.append(True)
            await current_job().sleep("pause", 60)

    @getattr(app, kind)(keep_result="1d")
    async def order() -> None:
        await (current_job().parallel("all", work) if forks else work())

    for case, (actions, rows) in LATER.items():
        program[:], slept[:] = actions, ()
        ref = await order.enqueue()
        await settle(app)
        assert booked(engine) == rows, case
        if not rows:
            assert "transaction still open" in (await ref.status()).last_error, case
            program[:], slept[:] = (book, Session.commit), ()
            await redrive(store, ref)
            await settle(app)
            assert booked(engine) == 1, case
        assert (await ref.status()).state == "succeeded", case


@pytest.mark.parametrize("commits", [False, True])
async def test_a_middleware_can_commit(store, engine, commits):
    """A middleware commits the session of a job that is suspended, or else the job dies."""
    app = App(store)

    async def middleware(_job, call_next):
        try:
            return await call_next()
        finally:
            if commits:
                session.commit()

    @app.task(keep_result="1d", middlewares=[middleware])
    async def order() -> None:
        await book(session)
        await current_job().sleep("pause", 60)

    with Session(engine) as session:
        ref = await order.enqueue()
        await settle(app)
    assert (await ref.status()).state == ("succeeded" if commits else "failed")
    assert commits or "transaction still open" in (await ref.status()).last_error
    assert booked(engine) == commits


@pytest.mark.parametrize("ends", [False, True])
async def test_a_session_can_commit_into_a_tests_transaction(store, engine, ends):
    """A session's commit counts while the transaction that it has joined stays open."""
    app = App(store)

    @app.task(keep_result="1d")
    async def order() -> None:
        with Session(connection) as session:
            await book(session)
            session.commit()
        await current_job().step("next", connection.rollback if ends else int)
        await current_job().sleep("pause", 60)

    with engine.connect() as connection:
        connection.begin()
        ref = await order.enqueue()
        await settle(app)
    assert (await ref.status()).state == ("failed" if ends else "succeeded")


@pytest.mark.parametrize("kind", ["task", "workflow"])
async def test_a_crash_before_the_commit_fails_the_job(store, engine, kind):
    """A job has the record that a worker leaves if it is killed before the commit. It dies at that
    step, and a redrive books. With the record from after the next checkpoint, it just goes on.
    """
    app, records, left = App(store), Records(store), []

    async def note() -> None:
        left.append(await records.get(layout.step(current_job().id, "book", "value")))

    @getattr(app, kind)(keep_result="1d")
    async def order() -> None:
        with Session(engine) as session:
            await book(session)
            passed.add(current_job().id)
            await current_job().step("before", note)
            session.commit()
        await current_job().step("after", note)

    async def resume(stored):
        ref = await order.enqueue()
        write = record(layout.step(ref.id, "book", "value"), json.loads(stored.value), 60, ref.id)
        await (await records.writer()).put_records([write])
        await settle(app)
        return ref

    passed = set()
    await order.enqueue()
    await settle(app)
    before, after = [await resume(each) for each in left[:2]]
    assert ((await after.status()).state, booked(engine)) == ("succeeded", 1)
    assert "its run was interrupted" in (await before.status()).last_error
    assert before.id not in passed
    await redrive(store, before)
    await settle(app)
    assert ((await before.status()).state, booked(engine)) == ("succeeded", 1)


async def test_a_cancel_before_the_commit_is_no_failure(store, engine):
    """A job with a middleware is cancelled between its step and the commit. It does not die."""
    app, has_booked = App(store), asyncio.Event()

    @app.task(keep_result="1d", middlewares=[lambda _job, call_next: call_next()])
    async def order() -> None:
        with Session(engine) as session:
            await book(session)
            has_booked.set()
            await asyncio.Event().wait()

    ref = await order.enqueue()
    async with running(app):
        await has_booked.wait()
        await ref.cancel()
        await reaches(ref, state="cancelled")
    assert booked(engine) == 0


async def test_a_cancel_that_the_job_ignores_excuses_no_lost_write(store, engine):
    """A plain function gets a cancel request, and returns without a commit. It does not succeed."""
    app = App(store)

    @app.task(keep_result="1d")
    def order() -> None:
        with Session(engine) as session:
            current_job().step_sync("book", lambda: session.execute(text(BOOK)).rowcount)
            current_job()._context.cancel()

    ref = await order.enqueue()
    await settle(app)
    assert (await ref.status()).state == "cancelled"


async def test_the_error_names_a_hold_that_prevented_the_commit(store, engine):
    """A workflow breaks a rule before its commit. It is dead, and its error has both reasons."""
    app = App(store)

    @app.workflow(keep_result="1d")
    async def order() -> None:
        with Session(engine) as session:
            await book(session)
            await order.enqueue()

    ref = await order.enqueue()
    await settle(app)
    error = (await ref.status()).last_error
    assert "transaction still open" in error
    assert "every replay would enqueue" in error
