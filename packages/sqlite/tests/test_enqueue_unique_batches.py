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
    """An application calls `enqueue_many_sync` with unique keys in its own transaction. The call
    writes to the table of unique keys before it reads from that table. After a read, SQLite would
    fail a write at once if another connection held the write lock, instead of waiting.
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
