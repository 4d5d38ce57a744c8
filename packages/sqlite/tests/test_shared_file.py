"""A store shares the application's database URL and survives its migrations."""

import pytest
from alembic.autogenerate import compare_metadata
from alembic.runtime.migration import MigrationContext
from sqlalchemy import MetaData, create_engine

from alkstore_core import InvalidArgument, open_store
from alkstore_sqlite import SqliteStore
from alkstore_sqlite._urls import parse
from alkstore_sqlite.migrations import leave_out


@pytest.mark.parametrize(
    "url",
    [
        "sqlite+aiosqlite:///./app.db",
        "sqlite+pysqlite:///my%20app.db",
        "sqlite:///app.db?check_same_thread=False&timeout=30",
        "sqlite:///file:app.db?mode=rwc&uri=true",
        "sqlite:///app.db?",
    ],
)
async def test_a_url_names_the_same_file_as_in_sqlalchemy(tmp_path, monkeypatch, url):
    """The application's engine sees the store's job."""
    monkeypatch.chdir(tmp_path)
    async with open_store(url) as store:
        await store.queue("q").enqueue(1)
    engine = create_engine(url.replace("+aiosqlite", ""))
    with engine.connect() as connection:
        assert 1 == connection.exec_driver_sql("SELECT count(*) FROM __alkstore_jobs").scalar()
    engine.dispose()


@pytest.mark.parametrize("query", ["cache=shared", "mode=rwc", "journal_mode=WAL", ""])
async def test_an_option_creates_no_second_database(path, query):
    """A URL with only this option opens the file before the question mark."""
    async with open_store(f"sqlite:///{path}?{query}"):
        pass
    assert [path.name] == [file.name for file in path.parent.iterdir()]


@pytest.mark.parametrize("query", ["cache=shared", "mode=ro", "foreign_keys=on"])
async def test_an_existing_file_with_an_option_in_its_name_opens(path, query):
    """Earlier releases created such a file, and its jobs are still found."""
    async with SqliteStore(f"{path}?{query}") as store:
        await store.queue("q").enqueue(1)
    async with open_store(f"sqlite:///{path}?{query}") as store:
        assert 1 == len(await store.queue("q").jobs())


def test_parameters_apply_unless_they_are_part_of_an_existing_name(path):
    """A file that release 0.1 created for such a URL keeps opening."""
    literal = path.with_name("app.db?timeout=30")
    found, opts = parse(f"sqlite:///{literal}")
    assert (str(path), 30) == (found, opts.busy_timeout)

    literal.touch()
    assert str(literal) == parse(f"sqlite:///{literal}")[0]


@pytest.mark.parametrize(
    ("url", "cause"),
    [
        ("sqlite+aiosqlite:///:memory:", "in-memory"),
        ("sqlite:///file:x?mode=memory&uri=true", "in-memory"),
        ("sqlite:///file:x?mode=ro&uri=true", "'mode'"),
        ("sqlite:///:memory:?cache=shared", "in-memory"),
        ("sqlite:///app.db?mode=ro", "'mode'"),
        ("sqlite:///app?immutable", "'immutable'"),
        ("sqlite:///app.db?attach=other.db", "'attach'"),
        ("sqlite+pysqlcipher:///app.db", "encrypt"),
        ("sqlite:///app.db?timeout=soon", "'soon'"),
    ],
)
def test_a_url_that_cannot_be_honoured_is_rejected(url, cause):
    """The error names the cause."""
    with pytest.raises(InvalidArgument, match=cause):
        open_store(url)


@pytest.mark.usefixtures("store")
async def test_autogenerate_sees_only_the_applications_tables(path, sql):
    """`leave_out` hides every table and index of the store."""
    sql("CREATE TABLE obsolete (n INTEGER)")
    engine = create_engine(f"sqlite:///{path}")
    with engine.connect() as connection:
        context = MigrationContext.configure(connection, opts={"include_name": leave_out()})
        changes = compare_metadata(context, MetaData())
    engine.dispose()

    assert [("remove_table", "obsolete")] == [(kind, table.name) for kind, table in changes]


def test_two_possible_files_cause_a_warning(path, caplog):
    """If an earlier release has created the second file, the log names both."""
    (literal := path.with_name(f"{path.name}?cache=shared")).touch()
    assert (parse(f"sqlite:///{literal}")[0], caplog.text) == (str(literal), "")
    path.touch()
    assert parse(f"sqlite:///{literal}")[0] == str(literal)
    assert f"{str(path)!r} exists too" in caplog.text
