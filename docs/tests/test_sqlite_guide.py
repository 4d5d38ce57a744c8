"""The SQL in the SQLite reference does what the page says."""

import contextlib
import sqlite3

from test_examples import fences

from alkstore_core import App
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
