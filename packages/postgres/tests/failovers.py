"""A primary and its streaming standby, and the ways in which one server replaces the other."""

import contextlib
import os
import shutil
import signal
import time
from urllib.parse import urlsplit

import psycopg
from pgbouncer import PgBouncer
from server import PATIENCE

from alkstore_core import DatabaseError


def query(url, statement, *values):
    """Run a statement on a new connection, and return its rows."""
    with psycopg.connect(url, autocommit=True) as connection:
        cursor = connection.execute(statement, values or None)
        return cursor.description and cursor.fetchall()


def wait_until_empty(remaining):
    """Poll a function, also through an outage, until it returns nothing more to wait for."""
    deadline = time.monotonic() + PATIENCE
    while True:
        try:
            left = remaining()
        except (psycopg.OperationalError, DatabaseError) as error:
            left = error
        if not left:
            return
        assert time.monotonic() < deadline, f"still waiting for {left}"
        time.sleep(0.1)


def configure(server, **settings):
    """Change a running server's settings."""
    for name, value in settings.items():
        query(server.url, f"ALTER SYSTEM SET {name} = '{value}'")
    query(server.url, "SELECT pg_reload_conf()")


class Failover(contextlib.ExitStack):
    """Servers with the ordinary role `bank`, which fail in one of these modes.

    * `crash`: the primary crashes, and its standby lags.
    * `pooler`: the same behind PgBouncer, which is then pointed at the standby.
    * `unflushed`: a server process crashes under `synchronous_commit = off`.
    * `switchover`, `synchronous` and `restart` lose nothing.
    """

    def __init__(self, mode):
        super().__init__()
        self.mode = mode
        self.loses_commits = mode in {"crash", "pooler", "unflushed"}

    def start(self, cluster):
        self.primary = self._own(cluster.server())
        query(self.primary.url, "CREATE ROLE bank LOGIN")
        self._hosts = f"127.0.0.1:{self.primary.port}"
        if self.mode == "unflushed":
            # Only the WAL writer may write the log.
            configure(self.primary, synchronous_commit="off", wal_buffers="16MB")
            configure(self.primary, autovacuum="off", bgwriter_lru_maxpages=0)
            self.primary.restart()
        elif self.mode != "restart":
            self.standby = self._own(self.primary.standby())
            self._hosts += f",127.0.0.1:{self.standby.port}"
        if self.mode == "synchronous":
            configure(self.primary, synchronous_standby_names="*")
        if self.mode == "pooler":
            url = self.primary.url.replace("postgres@", "bank@")
            settings = {"default_pool_size": "40", "server_login_retry": "0"}
            self._pooler = self.enter_context(PgBouncer(url, settings))
            self._hosts = urlsplit(self._pooler.url).netloc.removeprefix("bank@")

    def database(self, name):
        """Create a database with a ledger, and return a URL that follows the primary."""
        query(self.primary.url, f"CREATE DATABASE {name} OWNER bank")
        url = f"postgresql://bank@{self._hosts}/{name}?target_session_attrs=read-write"
        query(url, "CREATE TABLE ledger (scene text, entry text, n serial)")
        return url

    def cut(self):
        """Make the commits so far safe. A mode that loses commits will lose all later ones."""
        url = self.primary.url
        if self.mode == "unflushed":
            writer = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'"
            ((self._writer,),) = query(url, writer)
            query(url, "CHECKPOINT")
            os.kill(self._writer, signal.SIGSTOP)
        elif self.mode != "restart":
            ((position,),) = query(url, "SELECT pg_current_wal_flush_lsn()")
            behind = "SELECT 'the standby' WHERE pg_last_wal_replay_lsn() < %s"
            wait_until_empty(lambda: query(self.standby.url, behind, position))
            if self.loses_commits:
                configure(self.standby, primary_conninfo="")
                wait_until_empty(lambda: query(url, "SELECT pid FROM pg_stat_replication"))

    def fail(self):
        """Take the primary down."""
        if self.mode == "unflushed":
            os.kill(self._writer, signal.SIGKILL)
            alive = "SELECT pid FROM pg_stat_activity WHERE pid = %s"
            wait_until_empty(lambda: query(self.primary.url, alive, self._writer))
        else:
            is_clean = self.mode in {"switchover", "restart"}
            self.primary.stop(signal.SIGINT if is_clean else signal.SIGQUIT)

    def recover(self):
        """Bring a primary up."""
        if self.mode == "restart":
            self.primary.start()
        elif self.mode != "unflushed":
            self.standby.promote()
            self.primary, self.standby = self.standby, self.primary
        if self.mode == "pooler":
            self._pooler.repoint(self.primary.port)

    def replace_standby(self):
        """Start a new standby at the address of the failed primary."""
        shutil.rmtree(self.standby.data)
        self.standby = self._own(self.primary.standby(self.standby.port))

    def _own(self, server):
        self.callback(shutil.rmtree, server.data, ignore_errors=True)
        self.callback(server.stop, signal.SIGQUIT)
        return server
