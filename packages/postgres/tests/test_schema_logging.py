"""Our Alembic run logs at DEBUG, and leaves the lines of the application's own run alone."""

import logging
import subprocess
import sys
import threading

import pytest
from alembic.runtime.migration import MigrationContext

from alkstore_postgres import PostgresStore
from alkstore_postgres.migrations import as_sql, scripts
from alkstore_postgres.migrations._log_level import logging_at_debug


def levels(caplog):
    """Return the levels of Alembic's records."""
    return {record.levelname for record in caplog.records if record.name.startswith("alembic")}


@pytest.mark.parametrize(("level", "expected"), [("INFO", set()), ("DEBUG", {"DEBUG"})])
async def test_creating_the_schema_logs_only_at_debug(postgres_url, caplog, level, expected):
    """A store opens on an empty database."""
    caplog.set_level(level)

    async with PostgresStore(postgres_url):
        assert levels(caplog) == expected


@pytest.mark.slow
def test_importing_alembic_for_a_script_logs_nothing_at_info():
    """Alembic logs its plugins when it is first imported, which needs a new process."""
    code = (
        "import logging; logging.basicConfig(level='INFO')\n"
        "from alkstore_postgres.migrations import as_sql, scripts\n"
        "as_sql('alkstore', scripts())"
    )

    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)

    assert done.stderr == ""


def test_the_applications_later_run_logs_at_info(caplog):
    """It runs in the same thread, after ours."""
    caplog.set_level("INFO")
    as_sql("alkstore", scripts())

    MigrationContext.configure(dialect_name="postgresql")

    assert levels(caplog) == {"INFO"}


def test_the_applications_concurrent_run_logs_at_info(caplog):
    """It runs in another thread, during ours."""
    caplog.set_level("INFO")
    theirs = threading.Thread(target=MigrationContext.configure, args=(None, "postgresql://"))

    with logging_at_debug():
        theirs.start()
        theirs.join()

    assert levels(caplog) == {"INFO"}


def test_a_warning_keeps_its_level(caplog):
    """Only INFO is lowered."""
    with logging_at_debug():
        logging.getLogger("alembic.runtime.migration").warning("careful")

    assert levels(caplog) == {"WARNING"}
