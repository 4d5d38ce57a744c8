"""A database backend whose vendor core does not know. A real database has its own already."""

from django.db.backends.sqlite3 import base


class DatabaseWrapper(base.DatabaseWrapper):  # type: ignore[misc]
    """SQLite under another name."""

    vendor = "rowdb"
