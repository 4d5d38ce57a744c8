"""Warn a worker whose deployment has its own `search_path`, but has chosen no schema for jobs."""

from __future__ import annotations

import contextlib
from typing import TYPE_CHECKING

from sqlalchemy import Text, literal_column, select

from alkstore_core import DatabaseError
from alkstore_core.support.search_paths import warn_of_own_search_path

if TYPE_CHECKING:
    from alkstore_core.sql.op import Op
    from alkstore_postgres._connection.driver import AutoDriver

SEARCH_PATH = select(literal_column("current_setting('search_path')", Text))


def read_search_path() -> Op[str]:
    """Read the `search_path` that the URL, the role, the database or the engine has set."""
    return str((yield SEARCH_PATH, {}).rows[0][0])


async def check_search_path(driver: AutoDriver, describe: str) -> None:
    """Log the warning, if it applies. A failure must not stop the store."""
    with contextlib.suppress(DatabaseError):
        warn_of_own_search_path(describe, await driver.run_inline(read_search_path))
