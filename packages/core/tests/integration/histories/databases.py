"""The database of a run, as the test itself reaches it."""

import contextlib
import shutil
import signal
import sqlite3
import tempfile
from pathlib import Path

import psycopg

from .faults import ROLES


class Sqlite:
    """A temporary SQLite file."""

    is_postgres = False

    def __init__(self):
        self._path = Path(tempfile.mkdtemp(prefix="alkstore-")) / "store.db"
        self.url = f"sqlite:///{self._path}"

    def url_for(self, _role):
        """Return the URL for the processes of a role."""
        return self.url

    def execute(self, sql):
        """Run a statement, and return the first column of its rows."""
        with contextlib.closing(sqlite3.connect(self._path, isolation_level=None)) as connection:
            return [row[0] for row in connection.execute(sql)]

    def is_serving(self, _role):
        """Return false, because no work of a dead process goes on."""
        return False

    def close(self):
        """Delete the file."""
        shutil.rmtree(self._path.parent)


class Postgres:
    """A server for this run alone. It flushes each commit, so a crash must lose none."""

    is_postgres = True

    def __init__(self, cluster):
        self._server = cluster.server()
        self.url = self._server.url
        for role in ROLES:
            self.execute(f"CREATE ROLE {role} SUPERUSER LOGIN")

    def url_for(self, role):
        """Return the URL for the processes of a role, which connect as a user of that name."""
        return self.url.replace("postgres@", f"{role}@")

    def execute(self, sql):
        """Run a statement, and return the first column of its rows."""
        with psycopg.connect(self.url, autocommit=True) as connection:
            cursor = connection.execute(sql)
            return [row[0] for row in cursor] if cursor.description else []

    def is_serving(self, role):
        """Return whether a role has a backend. That of a killed process may still commit."""
        return role in self.execute("SELECT usename FROM pg_stat_activity")

    def crash(self):
        """Stop the server without a checkpoint, so that its next start needs recovery."""
        self._server.stop(signal.SIGQUIT)

    def recover(self):
        """Start the server, and wait until it accepts connections."""
        self._server.start()

    def close(self):
        """Stop the server and delete its data."""
        self.crash()
        shutil.rmtree(self._server.data)
