"""A step on a connection that a tracer has wrapped behaves as on the bare connection."""

import contextlib
import sqlite3

import psycopg
import pytest
from flow_rig import settle
from sqlalchemy import StaticPool, create_engine

from alkstore_core import ManualClock
from alkstore_core.worker import App, current_job
from alkstore_mem import MemStore

BOOK = "INSERT INTO ledger VALUES (1)"
PROGRAMS = {
    "left open": (BOOK, False, "failed"),
    "committed": (BOOK, True, "succeeded"),
    "read": ("SELECT * FROM ledger", False, "succeeded"),
}


class ObjectProxy:
    """Behaves like wrapt's class of that name."""

    def __init__(self, wrapped):
        vars(self)["__wrapped__"] = wrapped

    @property
    def __class__(self):
        return self.__wrapped__.__class__

    def __getattr__(self, name):
        return getattr(self.__wrapped__, name)


@pytest.fixture(params=["sqlite", "postgresql+psycopg"])
def driver(request):
    """Return a SQLAlchemy dialect, and a connection of its driver to a database with a ledger."""
    if request.param == "sqlite":
        connection = sqlite3.connect(":memory:", check_same_thread=False)
    else:
        connection = psycopg.connect(request.getfixturevalue("postgres_url"))
    with contextlib.closing(connection):
        connection.execute("CREATE TABLE ledger (amount INT)")
        connection.commit()
        yield request.param, connection


@pytest.mark.parametrize("is_traced", [False, True], ids=["bare", "traced"])
@pytest.mark.parametrize("through", ["driver", "sqlalchemy"])
@pytest.mark.parametrize("program", PROGRAMS)
async def test_only_an_uncommitted_write_fails_the_job(driver, is_traced, through, program):
    """The step would otherwise count as done, although its write is rolled back."""
    (dialect, bare), (statement, commits, expected) = driver, PROGRAMS[program]
    raw = ObjectProxy(bare) if is_traced else bare
    engine = create_engine(f"{dialect}://", creator=lambda: raw, poolclass=StaticPool)

    def book(connection):
        run = connection.execute if through == "driver" else connection.exec_driver_sql
        run(statement)
        if commits:
            connection.commit()

    async with MemStore(clock=ManualClock()) as store:
        app = App(store)

        @app.workflow(keep_result=60)
        def pay() -> None:
            with contextlib.nullcontext(raw) if through == "driver" else engine.connect() as db:
                current_job().step_sync("book", book, db)

        ref = await pay.enqueue()
        await settle(app)
        status = await ref.status()
    assert status.state == expected
    assert (expected == "failed") == ("job.transaction" in (status.last_error or ""))
