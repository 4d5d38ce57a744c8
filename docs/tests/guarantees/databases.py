"""What a scene does to its database directly, on each engine."""

import contextlib
import sqlite3

import psycopg


class Sqlite:
    """A SQLite file."""

    engine = "sqlite"
    jobs = "__alkstore_jobs"

    def __init__(self, path):
        self._path = path
        self.url = f"sqlite:///{path}"

    def query(self, statement):
        with self._connect() as connection:
            return connection.execute(statement).fetchall()

    def freeze(self, host):
        """Freeze a host while it cannot have the write lock, which all others would wait for."""
        with self._connect() as connection:
            connection.execute("BEGIN IMMEDIATE")
            host.freeze()

    def _connect(self):
        return contextlib.closing(sqlite3.connect(self._path, timeout=60, isolation_level=None))


class Postgres:
    """A database on a Postgres server."""

    engine = "postgres"
    jobs = "alkstore.__alkstore_jobs"

    def __init__(self, url):
        self.url = url

    def query(self, statement):
        with psycopg.connect(self.url, autocommit=True) as connection:
            cursor = connection.execute(statement)
            return cursor.fetchall() if cursor.description else []

    def freeze(self, host):
        """Freeze a host. The server or the next worker ends the transactions that it has open."""
        host.freeze()
