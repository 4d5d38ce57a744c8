"""The application's own tables. alkstore keeps its tables in the same database."""

import os

from sqlalchemy import Column, ForeignKey, Integer, MetaData, Table, Text, make_url
from sqlalchemy.ext.asyncio import create_async_engine

from alkstore_sqlite import prepare_engine

url = make_url(os.environ["ALKSTORE_URL"])
if url.get_backend_name() == "sqlite":
    engine = prepare_engine(create_async_engine(url.set(drivername="sqlite+aiosqlite")))
else:
    engine = create_async_engine(url.set(drivername="postgresql+asyncpg"))

metadata = MetaData()

censuses = Table(
    "censuses",
    metadata,
    Column("id", Text, primary_key=True),
    Column("report_path", Text, nullable=False),
    Column("packages_left", Integer, nullable=False),
    Column("files", Integer, nullable=False, default=0),
    Column("lines", Integer, nullable=False, default=0),
    Column("functions", Integer, nullable=False, default=0),
)

packages = Table(
    "census_packages",
    metadata,
    Column("census", ForeignKey(censuses.c.id), primary_key=True),
    Column("name", Text, primary_key=True),
    Column("files", Integer, nullable=False, default=0),
    Column("lines", Integer, nullable=False, default=0),
    Column("functions", Integer, nullable=False, default=0),
)
