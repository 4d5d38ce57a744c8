"""Steps that leave a SQLAlchemy session open, on a driver that alkstore does not know."""

import contextlib

import pytest
from flow_rig import settle
from sqlalchemy import create_engine, make_url, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session
from task_rig import url_for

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
