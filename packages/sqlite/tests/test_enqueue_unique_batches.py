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
    """An application calls `enqueue_many_sync` with unique keys in its own transaction. The call's
    first statement on the table that holds unique keys is a write. This matters because SQLite does
    not wait for the write lock in a transaction that has already read.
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
