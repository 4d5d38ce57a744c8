"""Roles whose passwords a test changes, on a server that checks them."""

from urllib.parse import urlencode, urlsplit

import psycopg
from psycopg import sql


class Roles:
    """The superusers `first` and `second`, which both start with the password `one`."""

    def __init__(self, admin_url):
        self.admin_url = admin_url
        self.port = urlsplit(admin_url).port
        self.database = urlsplit(admin_url).path[1:]
        self.first, self.second = f"{self.database}_a", f"{self.database}_b"
        for role in self.first, self.second:
            self.run(f"CREATE ROLE {role} LOGIN SUPERUSER PASSWORD 'one'")

    def url(self, **parameters):
        """Return the database's URL, with the login among its parameters."""
        address = {"host": "127.0.0.1", "port": self.port}
        return f"postgresql:///{self.database}?{urlencode(address | parameters)}"

    def run(self, statement):
        """Run a statement as the administrator, and return its rows."""
        with psycopg.connect(self.admin_url, autocommit=True) as connection:
            cursor = connection.execute(statement)
            return cursor.fetchall() if cursor.description else None

    def rotate(self, role, password):
        """Change a role's password, and end its sessions."""
        change = sql.SQL("ALTER ROLE {} PASSWORD {}")
        self.run(change.format(sql.Identifier(role), sql.Literal(password)))
        sessions = f"pg_stat_activity WHERE usename = '{role}'"
        self.run(f"SELECT pg_terminate_backend(pid, 10000) FROM {sessions}")
