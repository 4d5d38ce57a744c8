"""The application's Alembic migrations leave the store's tables alone."""

import subprocess
import sys
from importlib.util import find_spec

import pytest
from alembic.autogenerate import compare_metadata
from alembic.runtime.migration import MigrationContext
from sqlalchemy import Column, Integer, MetaData, Table, create_engine

import alkstore_alembic
from alkstore_core.sql.tables import PREFIX
from alkstore_sqlite.migrations import leave_out

HAS_PLUGINS = find_spec("alembic.runtime.plugins") is not None
WITHOUT_OURS = {
    "autogenerate_plugins": ["alembic.autogenerate.*", "~alembic.autogenerate.alkstore"]
}


def proposed(path, metadata, **options):
    """Return the changes that autogenerate proposes."""
    engine = create_engine(f"sqlite:///{path}")
    with engine.connect() as connection:
        changes = compare_metadata(MigrationContext.configure(connection, opts=options), metadata)
    engine.dispose()
    return changes


@pytest.mark.usefixtures("store")
async def test_the_filter_hides_the_stores_tables(path, sql):
    """With `leave_out()`, autogenerate sees only the application's table, even without a plugin."""
    sql("CREATE TABLE obsolete (n INTEGER)")
    changes = proposed(path, MetaData(), include_name=leave_out(), **WITHOUT_OURS)
    assert [("remove_table", "obsolete")] == [(kind, table.name) for kind, table in changes]


@pytest.mark.filterwarnings("ignore:.*expression-based index")
@pytest.mark.usefixtures("store")
async def test_the_plugin_protects_the_stores_tables(path, sql):
    """Since Alembic has plugins, it neither drops them nor alters one that a model maps in part."""
    sql("CREATE TABLE obsolete (n INTEGER)")
    Table(f"{PREFIX}jobs", metadata := MetaData(), Column("id", Integer, primary_key=True))
    changes = proposed(path, metadata)
    assert "obsolete" in str(changes)
    assert (len(changes) == 1) == HAS_PLUGINS
    assert len(proposed(path, metadata, **WITHOUT_OURS)) > 1


def test_importing_alembic_does_not_import_alkstore():
    """A broken or slow import of alkstore cannot affect the programs that only use Alembic."""
    code = "import sys, alembic.autogenerate; print(*(m for m in sys.modules if 'alkstore' in m))"
    ran = subprocess.run([sys.executable, "-c", code], check=True, capture_output=True, text=True)
    assert ran.stdout.split() == ["alkstore_alembic"] * HAS_PLUGINS


def test_a_plugin_that_cannot_register_only_logs_an_error(caplog):
    """`import alembic` survives a change of Alembic's interface, whichever way it loads plugins."""
    (module,) = alkstore_alembic.plugin
    module.setup(object())
    assert module is alkstore_alembic.plugin
    assert "include_name=leave_out()" in caplog.text
