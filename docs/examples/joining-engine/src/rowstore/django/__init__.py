"""Keep the jobs of a Django project in its database, if that has the vendor `rowdb`."""

from collections.abc import Mapping
from typing import Any


def store_url(database: Mapping[str, Any], _options: Mapping[str, Any]) -> str:
    """Return the store's URL for an entry of `DATABASES`."""
    return f"row:///{database['NAME']}"


def empty_tables(connection: Any) -> None:
    """Delete the store's committed data between tests."""
    with connection.cursor() as cursor:
        # Read first, because the transaction of `setUpTestData` may hold the write lock.
        if cursor.execute("SELECT 1 FROM rowstore").fetchall():
            cursor.execute("DELETE FROM rowstore")
