"""The application's Alembic migrations leave the store's tables alone."""

import pytest
from alembic.autogenerate import compare_metadata
from alembic.runtime.migration import MigrationContext
from sqlalchemy import MetaData, create_engine

from alkstore_sqlite.migrations import leave_out


@pytest.mark.usefixtures("store")
async def test_autogenerate_sees_only_the_applications_tables(path, sql):
    """When an application passes `leave_out()` as Alembic's `include_name`, autogenerate proposes
    changes to the application's own table and none to alkstore's tables.
    """
    sql("CREATE TABLE obsolete (n INTEGER)")
    engine = create_engine(f"sqlite:///{path}")
    with engine.connect() as connection:
        context = MigrationContext.configure(connection, opts={"include_name": leave_out()})
        changes = compare_metadata(context, MetaData())
    engine.dispose()

    assert [("remove_table", "obsolete")] == [(kind, table.name) for kind, table in changes]
