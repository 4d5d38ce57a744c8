"""SQLite URLs, including those that the application also gives to SQLAlchemy."""

import pytest
from sqlalchemy import create_engine

from alkstore_core import DatabaseError, InvalidArgument, open_store
from alkstore_sqlite import SqliteStore, engine_from_url
from alkstore_sqlite._urls import parse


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
    """A job is enqueued through `open_store(url)`. A SQLAlchemy engine for the same URL finds that
    job, so both use the same file. The URLs include driver names, percent escapes and query
    parameters.
    """
    monkeypatch.chdir(tmp_path)
    async with open_store(url) as store:
        await store.queue("q").enqueue(1)
    engine = create_engine(url.replace("+aiosqlite", ""))
    with engine.connect() as connection:
        assert 1 == connection.exec_driver_sql("SELECT count(*) FROM __alkstore_jobs").scalar()
    engine.dispose()


@pytest.mark.parametrize("query", ["cache=shared", "mode=rwc", "journal_mode=WAL", ""])
async def test_an_option_creates_no_second_database(path, query):
    """When a URL ends in a supported parameter such as `?cache=shared`, or in a bare `?`,
    `open_store` opens the file named before the `?` and creates no other file.
    """
    async with open_store(f"sqlite:///{path}?{query}"):
        pass
    assert [path.name] == [file.name for file in path.parent.iterdir()]


@pytest.mark.parametrize("query", ["cache=shared", "mode=ro", "foreign_keys=on"])
async def test_an_existing_file_with_an_option_in_its_name_opens(path, query):
    """Earlier releases treated a URL's query as part of the file name. If a file such as
    `app.db?cache=shared` exists, `open_store` with that URL opens it and finds its jobs.
    """
    async with SqliteStore(f"{path}?{query}") as store:
        await store.queue("q").enqueue(1)
    async with open_store(f"sqlite:///{path}?{query}") as store:
        assert 1 == len(await store.queue("q").jobs())


def test_parameters_apply_unless_they_are_part_of_an_existing_name(path):
    """A URL that ends in `app.db?timeout=30` normally means the file `app.db` with a `busy_timeout`
    of 30. If a file named `app.db?timeout=30` exists, the URL means that file instead.
    """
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
    """A URL for an in-memory, read-only or encrypted database, or with an unsupported parameter,
    raises InvalidArgument with the reason.
    """
    with pytest.raises(InvalidArgument, match=cause):
        open_store(url)


def test_two_possible_files_cause_a_warning(path, caplog):
    """When files named `app.db` and `app.db?cache=shared` both exist, a URL that ends in
    `app.db?cache=shared` uses the second file, and a warning says that the first exists too.
    """
    (literal := path.with_name(f"{path.name}?cache=shared")).touch()
    assert (parse(f"sqlite:///{literal}")[0], caplog.text) == (str(literal), "")
    path.touch()
    assert parse(f"sqlite:///{literal}")[0] == str(literal)
    assert f"{str(path)!r} exists too" in caplog.text


ODD = ["app.db", "my app.db", "50%25.db", "a?mode=ro.db", "a#b.db", "ä☃.db", "file:x.db"]


@pytest.mark.parametrize("name", ODD)
@pytest.mark.parametrize("make", [engine_from_url, open_store])
async def test_a_url_holds_a_path_verbatim(tmp_path, monkeypatch, make, name):
    """The path after `sqlite:///` contains unusual characters, as in `my app.db`, `50%25.db` or
    `a#b.db`. The store creates a file of exactly that name, without decoding or removing any part
    of it.
    """
    monkeypatch.chdir(tmp_path)
    async with make(f"sqlite:///{name}") as store:
        await store.queue("x").enqueue(1)

    assert [name] == [file.name for file in tmp_path.iterdir()]


async def test_a_url_with_four_slashes_is_absolute(path):
    """A URL with four slashes, `sqlite:////…`, opens the file at that absolute path."""
    async with engine_from_url(f"sqlite:///{path}") as store:
        await store.queue("x").enqueue(1)

    assert path.exists()


@pytest.mark.parametrize("scheme", ["SQLITE", "Sqlite"])
async def test_a_urls_scheme_is_case_insensitive(path, scheme):
    """A URL whose scheme is `SQLITE` or `Sqlite` opens a working store."""
    async with engine_from_url(f"{scheme}:///{path}") as store:
        assert 1 == await store.queue("x").enqueue(1)


async def test_a_url_takes_a_clock(path, clock):
    """A store from `engine_from_url` takes its timestamps from the `clock` argument."""
    async with engine_from_url(f"sqlite:///{path}", clock=clock) as store:
        await store.queue("x").enqueue(1)
        assert [1_000_000] == [job.created_at for job in await store.queue("x").jobs()]


@pytest.mark.parametrize(
    "url",
    [
        "sqlite://",
        "sqlite:///",
        "sqlite:app.db",
        "sqlite://host/app.db",
        "sqlite:/app.db",
        "postgresql:///app.db",
        "app.db",
        "",
    ],
)
def test_a_url_of_another_shape_is_refused(url):
    """`engine_from_url` is given a URL that does not have the form `sqlite:///path`. For example,
    the URL lacks a path, names a host, or starts with `postgresql:`. The call raises an error that
    shows an example of a valid URL.
    """
    with pytest.raises(DatabaseError, match=r"sqlite:///app\.db"):
        engine_from_url(url)
