"""The SQL in the SQLite reference does what the page says."""

import asyncio
import contextlib
import os
import re
import sqlite3

import pytest
from test_examples import fences

from alkstore_core import App, StopToken, current_job, open_store
from alkstore_mem.testing import drain
from wheelhouse import ROOT

PAGE = ROOT / "docs/reference/sqlite-files.md"


def enqueue(path):
    """Store a job in a file, which creates alkstore's tables."""
    app = App(f"sqlite:///{path}")
    app.send_sync("mail", {})
    app.close_sync()


def test_the_removal_script_drops_only_alkstores_tables(tmp_path):
    """A SQLite database holds alkstore's tables and one table of the application. The SQLite
    guide's script for removing alkstore is run, and only the application's table remains. alkstore
    can then be set up in that database again.
    """
    path = tmp_path / "app.db"
    (script,) = [body for _, _, body in fences(PAGE, "sql")]
    enqueue(path)
    with contextlib.closing(sqlite3.connect(path)) as db:
        db.execute("CREATE TABLE orders (item)")
        db.executescript(script)
        db.execute("ALTER TABLE orders RENAME TO purchases")
        names = db.execute("SELECT name FROM sqlite_master WHERE name NOT GLOB 'sqlite_*'")
        assert [("purchases",)] == names.fetchall()
        enqueue(path)
        assert (1,) == db.execute("SELECT count(*) FROM __alkstore_jobs").fetchone()


@pytest.mark.skipif(
    os.environ.get("ALKSTORE_TEST_SQLITE3") == "off", reason="ALKSTORE_TEST_SQLITE3 is off"
)
async def test_the_backup_is_taken_beside_a_worker_and_restores(tmp_path, monkeypatch):
    """The manual's commands back up a file while a worker runs one job after another, and restore
    it. A worker on the restored file finishes the workflow that was waiting.
    """
    backup, restore = re.findall(
        r"^sqlite3 .*", (ROOT / "docs/operations/going-to-production.md").read_text(), re.MULTILINE
    )
    assert backup in (ROOT / "docs/databases/sqlite.md").read_text()
    monkeypatch.chdir(tmp_path)
    app, stop, steps = App("sqlite:///app.db"), StopToken(), []

    @app.task
    async def busy() -> None:
        if not stop.stopped:
            await busy.enqueue()

    @app.workflow(keep_result=600)
    async def order() -> str:
        await current_job().step("charge", steps.append, "charged")
        current_job().publish("stage", "charged")
        return await current_job().receive("address", str)

    ref, _ = await order.enqueue(), await busy.enqueue()
    worker = asyncio.create_task(app.run(stop=stop, signals=False))
    await ref.get("stage", timeout=60)
    statuses = [await (await asyncio.create_subprocess_shell(c)).wait() for c in (backup, restore)]
    stop.stop()
    await worker
    await app.close()
    assert statuses == [0, 0]
    async with open_store("sqlite:///restored.db") as restored:
        with app.use_store(restored):
            assert await ref.send("address", "home")
            await drain(app)
            assert (await ref.result(0), steps) == ("home", ["charged"])
