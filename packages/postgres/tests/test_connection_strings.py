"""libpq's `host=... dbname=...` form."""

import traceback

import pytest
from psycopg import pq
from psycopg.conninfo import conninfo_to_dict, make_conninfo

from alkstore_core import InvalidArgument, open_store
from alkstore_postgres import PostgresOpts, PostgresStore, cli
from alkstore_postgres._connection.hosts import Servers
from alkstore_postgres._connection.urls import describe, dsn

KEYWORDS = {each.keyword.decode() for each in pq.Conninfo.get_defaults()}


@pytest.mark.parametrize(
    "text",
    [
        " host = a,::1\tport=7,8\ndbname='a/b?c' ",
        r"password='a \'b\' \\ &#%41+@://'user=a\ b",
        "password=a'b=c\N{NO-BREAK SPACE}d user=a user=b\\",
        "password='password=a' options='-c search_path=a'",
        "user='' password=",
        " ".join(f"{name}=1" for name in sorted(KEYWORDS - {"replication", "servicefile"})),
    ],
    ids=["spaces", "escapes", "unquoted", "nested", "empty", "keywords"],
)
def test_a_connection_string_is_read_as_libpq_reads_it(text):
    """A connection string and the URL that it is converted to mean the same to libpq."""
    assert conninfo_to_dict(text) == conninfo_to_dict(dsn(text))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("password=a MARK", "lacks an = .* character 12"),
        ("password= 'MARK", "closing quote.* character 1;"),
        ("password=a MARK=b", "unknown keyword"),
        ("dbname= password=MARK", "password in its dbname"),
        ("host=a;password=MARK", "password in its host"),
        ("user=a;pwd=MARK", "password in its user"),
        ("dbname=postgres://me:MARK@a", "password in its dbname"),
    ],
)
def test_a_malformed_string_is_rejected_without_its_password(text, message, caplog):
    """The password is not in the error, its traceback's variables, the log or the options."""
    for target, opts in ((text, None), ("host=a", PostgresOpts(listen_url=text))):
        with pytest.raises(InvalidArgument, match=message) as raised:
            PostgresStore(target, opts=opts)
        report = traceback.TracebackException(
            raised.type, raised.value, raised.tb.tb_next, capture_locals=True
        )
        assert "MARK" not in "".join([*report.format(), caplog.text, repr(opts)])


def test_messages_name_the_database():
    """Messages describe a connection string's database as they do a URL's."""
    assert "Postgres database d at a:7" == describe("password=a@b host=a port=7 dbname=d")


def test_a_string_does_not_select_an_engine():
    """`open_store` asks for a URL, and says where a connection string is accepted."""
    with pytest.raises(InvalidArgument, match=r"does not name an engine.*PostgresStore"):
        open_store("host=a dbname=d")


async def test_a_store_connects_and_listens(postgres_url):
    """A connection string works as the target and as `listen_url`, and can set store options."""
    text = make_conninfo(**conninfo_to_dict(postgres_url))
    async with PostgresStore(f"{text} pool_size=2", opts=PostgresOpts(listen_url=text)) as store:
        await store.queue("jobs").enqueue({})
        async with store.queue("jobs").wakes():
            assert 1 == (await store.queue("jobs").stats()).ready


async def test_the_database_can_come_from_the_environment(postgres_url, monkeypatch):
    """Without `dbname`, PGDATABASE chooses the database."""
    settings = conninfo_to_dict(postgres_url)
    monkeypatch.setenv("PGDATABASE", name := settings.pop("dbname"))
    connection = await Servers(make_conninfo(**settings), timeout=30).connect()
    try:
        assert name == await connection.fetchval("SELECT current_database()")
    finally:
        await connection.close()


def test_the_command_accepts_a_connection_string(server_url):
    """`alkstore-postgres --url` takes a connection string."""
    assert 0 == cli.main(["current", "--url", make_conninfo(**conninfo_to_dict(server_url))])
