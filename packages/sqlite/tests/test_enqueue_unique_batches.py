"""Batches with unique keys in the application's transaction."""

import contextlib
import sqlite3
from pathlib import Path

import pytest

from alkstore_core import App
from alkstore_core.spi import Session
from alkstore_core.sql.session import SqlSession


@pytest.mark.parametrize("owner", [SqlSession, Session])
def test_a_batch_writes_before_it_reads(
    owner: type[Session], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """If a SQLite transaction reads first, a later write fails instead of waiting for a busy write
    lock. So when `enqueue_many_sync` adds jobs with unique keys in an application's transaction,
    its first statement on the table of those keys is a write, not a read.
    """
    monkeypatch.setattr(SqlSession, "add_or_lock_records", owner.add_or_lock_records)
    app = App(f"sqlite:///{tmp_path / 'jobs.db'}")

    @app.task(name="refresh")
    def refresh() -> None: ...

    statements: list[str] = []
    try:
        refresh.enqueue_sync()
        with contextlib.closing(sqlite3.connect(tmp_path / "jobs.db")) as tx:
            tx.execute("BEGIN")
            tx.set_trace_callback(statements.append)
            app.enqueue_many_sync([refresh.using(unique_key=key).bind() for key in "ab"], tx=tx)
    finally:
        app.close_sync()
    assert next(sql for sql in statements if "records" in sql).startswith(("INSERT", "DELETE"))
