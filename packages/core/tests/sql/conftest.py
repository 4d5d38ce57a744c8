"""Fixtures that run SQL operations on a real SQLite database, at a time that the test sets."""

from __future__ import annotations

import pytest
from connection_driver import run_on
from sqlalchemy import create_engine

from alkstore_core.jobspec import JobSpec
from alkstore_core.sql.ops.claims import claim
from alkstore_core.sql.ops.queues import insert_jobs
from alkstore_core.sql.tables import ddl


class Database:
    """`db(op, *args)` runs an operation at the time `db.now` and returns its result."""

    def __init__(self, connection):
        self.connection = connection
        self.now = 1_000

    def __call__(self, op, *args):
        return run_on(self.connection, lambda: self.now, op, *args)

    def rows(self, sql):
        """Run plain SQL and return its rows."""
        return [tuple(row) for row in self.connection.exec_driver_sql(sql)]


@pytest.fixture
def db(tmp_path):
    """An empty database with our tables."""
    engine = create_engine(f"sqlite:///{tmp_path}/ops.db")
    with engine.connect() as connection:
        for statement in ddl(connection.dialect):
            connection.exec_driver_sql(statement)
        yield Database(connection)
    engine.dispose()


@pytest.fixture
def spec():
    """Make a `JobSpec` with a plain queue's defaults."""

    def make(**changed):
        defaults = {
            "priority": 0,
            "delay": None,
            "run_at": None,
            "expires": None,
            "max_attempts": 3,
            "visibility_timeout_s": 300,
            "backoff_base_s": 5,
            "dead_letter_retention_s": None,
            "headers": None,
        }
        return JobSpec(**{**defaults, **changed})

    return make


@pytest.fixture
def put(db, spec):
    """Return a function that inserts jobs, by default into queue `q`, and returns their ids."""

    def store(*payloads, queue="q", **changed):
        return db(insert_jobs, queue, payloads or (b"1",), spec(**changed))

    return store


@pytest.fixture
def take(db):
    """Return a function that claims jobs, by default from queue `q`."""

    def claim_some(limit=100, worker="w", queue="q"):
        return db(claim, queue, worker, limit)

    return claim_some
