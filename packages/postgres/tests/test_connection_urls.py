"""URLs as libpq, SQLAlchemy and hosting providers spell them."""

import socket
from urllib.parse import unquote, urlsplit

import pytest
from psycopg import pq

from alkstore_core.errors import DatabaseError, InvalidArgument
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._connection.hosts import Servers
from alkstore_postgres._connection.urls import (
    Place,
    apply_url_options,
    describe,
    for_asyncpg,
    places,
)

UNOPENED = "postgresql://me:secret@db.invalid/shop"


async def setting(url, name):
    """Connect and return a server setting."""
    connection = await Servers(url, timeout=30).connect()
    try:
        return await connection.fetchval("SELECT current_setting($1)", name)
    finally:
        await connection.close()


async def test_a_url_with_parameters_meant_for_other_clients_works(postgres_url):
    """A URL has the scheme `postgres+psycopg2`, and query parameters that are meant for other
    clients, such as Supabase's `supa`. A store opens with this URL and can enqueue a job.
    """
    url = postgres_url.replace("postgresql:", "postgres+psycopg2:") + (
        "?connect_timeout=30&keepalives=1&channel_binding=prefer&gssencmode=disable&schema=public"
        "&supa=base-pooler.x&prepared_statement_cache_size=0&client_encoding=LATIN1"
    )
    async with PostgresStore(url) as store, store.queue("郵便").wakes() as wakes:
        await store.queue("郵便").enqueue(1)
        await wakes.recv()
        assert ["郵便"] == [job.queue for job in await store.queue("郵便").jobs()]


@pytest.mark.parametrize("scheme", ["postgres", "POSTGRESQL+pg8000", "postgis", "psql", "pgsql"])
async def test_common_url_schemes_connect(server_url, scheme):
    """A URL with any common Postgres scheme connects, even with a trailing newline from a secrets
    file.
    """
    url = server_url.replace("postgresql", scheme, 1) + "?application_name=shop\n"
    assert "shop" == await setting(url, "application_name")


@pytest.mark.parametrize(
    ("query", "name", "expected"),
    [
        ("options=-c%20work_mem%3D8MB", "work_mem", "8MB"),
        ("work_mem=9MB&", "work_mem", "9MB"),
        ("channel.name=a%26b", "channel.name", "a&b"),
        ("fallback_application_name=b", "application_name", "b"),
        ("application_name=a&fallback_application_name=b", "application_name", "a"),
        ("schema=Shop", "search_path", '"Shop"'),
        ("client_encoding=LATIN1", "client_encoding", "UTF8"),
    ],
)
async def test_url_parameters_become_session_settings(server_url, query, name, expected):
    """A URL's query parameters, such as `work_mem`, `options` or `application_name`, become
    settings of the Postgres session. `client_encoding` is an exception: it stays UTF8 whatever the
    URL says.
    """
    assert expected == await setting(f"{server_url}?{query}", name)


async def test_a_url_with_every_libpq_default_connects(server_url):
    """A URL spells out every connection parameter for which the installed libpq has a built-in
    default, each with that default value. Connecting with this URL succeeds.
    """
    defaults = [option for option in pq.Conninfo.get_defaults() if option.compiled]
    query = b"&".join(option.keyword + b"=" + option.compiled for option in defaults).decode()
    assert "sslsni=1" in query
    assert "UTF8" == await setting(f"{server_url}?{query}", "client_encoding")


async def test_keepalive_parameters_are_set_on_the_socket(server_url):
    """`keepalives_interval` and `keepalives_count` in the URL are set on the client's socket."""
    url = f"{server_url}?keepalives_interval=7&keepalives_count=4"
    connection = await Servers(url, timeout=30).connect()
    try:
        sock = connection._transport.get_extra_info("socket")
        assert sock.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)
        assert 7 == sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL)
        assert 4 == sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPCNT)
    finally:
        await connection.close()


async def test_open_raises_after_the_urls_connect_timeout():
    """When the server never answers, `open` raises after the `connect_timeout` given in the URL."""
    with socket.create_server(("127.0.0.1", 0)) as silent:
        query = f"hostaddr=127.0.0.1&port={silent.getsockname()[1]}&connect_timeout=0.05"
        with pytest.raises(DatabaseError, match=r"timed out after 0\.05 s"):
            await PostgresStore(f"postgresql://me@/shop?{query}").open()


def test_poll_interval_and_listen_url_are_read_from_the_url():
    """A database URL has the query parameters `poll_interval` and `listen_url`. They set the
    `PostgresOpts` options of the same names. If the caller has already set one of those two
    options, the URL sets neither.
    """
    url = f"{UNOPENED}?poll_interval=0.1&listen_url=postgres%3A%2F%2Fdirect%2Fd%3Fsslmode%3Dallow"
    expected = PostgresOpts(poll_interval=0.1, listen_url="postgres://direct/d?sslmode=allow")
    assert expected == apply_url_options(url, PostgresOpts())
    for given in (PostgresOpts(poll_interval=2), PostgresOpts(listen_url=UNOPENED)):
        assert given == apply_url_options(url, given)


@pytest.mark.parametrize("value", ["0", "-1", "nan", "inf", "1M"])
def test_an_invalid_poll_interval_in_the_url_is_rejected(value):
    """A `poll_interval` in the URL that is not a positive, finite duration raises InvalidArgument,
    which quotes the value.
    """
    with pytest.raises(InvalidArgument, match=f"poll_interval is '{value}'"):
        apply_url_options(f"{UNOPENED}?poll_interval={value}", PostgresOpts())


def test_url_parameters_set_only_options_left_at_their_default():
    """A URL has the query parameters `connect_timeout=60` and `pgbouncer=true`, which set the
    `PostgresOpts` options of the same names. If the caller has passed
    `PostgresOpts(connect_timeout=3)`, that value wins over the URL's.
    """
    url = f"{UNOPENED}?connect_timeout=60&pgbouncer=true"
    expected = PostgresOpts(connect_timeout=60, pgbouncer=True)
    assert expected == apply_url_options(url, PostgresOpts())
    assert 3 == apply_url_options(url, PostgresOpts(connect_timeout=3)).connect_timeout


@pytest.mark.parametrize(
    ("rest", "expected"),
    [
        ("a/d?port=7", [Place("a", 7)]),
        ("a:7/d?hostaddr=::1", [Place("::1", 7)]),
        ("/d?hostaddr=::1,::2&port=7", [Place("::1", 7), Place("::2", 7)]),
        ("/d?host=::1&port=7", [Place("::1", 7)]),
        ("/d?host=2001:db8::5,a&port=7", [Place("2001:db8::5", 7), Place("a", 7)]),
        ("u@:7/d?host=/run/pg", [Place("/run/pg", 7)]),
        ("u@localhost:7/d?host=/cloudsql/a:b:c", [Place("/cloudsql/a:b:c", 7)]),
        ("u@/d?host=/cloudsql/a:b:c", []),
    ],
)
def test_address_parameters_are_combined_with_the_urls_host(rest, expected):
    """`places` returns the addresses to connect to for a URL. It combines the URL's host and port
    with its query parameters: for example, `postgres://a/d?port=7` gives host "a" and port 7. Other
    cases use the parameters `host` and `hostaddr`.
    """
    assert expected == list(places(f"postgres://{rest}"))


@pytest.mark.parametrize("password", ["a#b", "a@b", "[a]:b", "a%2Fb", "a+b"])
def test_a_password_with_special_characters_is_passed_on_but_not_shown(password):
    """When a URL's password contains characters such as `#` or `@`, asyncpg receives it intact. The
    text that names the database in error messages contains no part of it.
    """
    url = f"postgres://me@tenant:{password}@db.invalid/shop"
    credentials = urlsplit(for_asyncpg(url)[0]).netloc.partition("@")[0]
    assert f"me@tenant:{unquote(password)}" == unquote(credentials)
    assert "Postgres database shop at db.invalid" == describe(url)


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("ssl=true", "rejected SSL upgrade"),
        ("ssl=require&sslmode=disable", "rejected SSL upgrade"),
        ("requiressl=1", "rejected SSL upgrade"),
        ("sslmode=no-verify", "rejected SSL upgrade"),
        ("sslmode=verify-full", "set sslrootcert to the path"),
        ("channel_binding=require", "rejected SSL upgrade"),
        ("sslmode=verify-full&sslrootcert=missing.pem", "sslrootcert file 'missing.pem'"),
    ],
)
async def test_no_fallback_to_plain_text(server_url, query, message, tmp_path, monkeypatch):
    """A URL asks for TLS, for example with `ssl=true` or `sslmode=verify-full`, and the server does
    not offer TLS. Opening a store raises an error that gives a reason, instead of connecting
    without encryption.
    """
    monkeypatch.setenv("HOME", str(tmp_path))
    with pytest.raises(DatabaseError, match=message):
        await PostgresStore(f"{server_url}?{query}").open()


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("channel_binding=required", "channel binding.*sslmode=verify-full"),
        ("channel_binding=require&ssl=false", "needs TLS"),
        ("channel_binding=require&hostaddr=::1", "remove hostaddr"),
        ("gssencmode=require", "GSSAPI encryption.*sslmode=verify-full"),
        ("require_auth=scram-sha-256", "authentication method"),
        ("requirepeer=postgres", "socket directory"),
        ("sslcrldir=/crl", "one file as sslcrl"),
        ("sslcertmode=require", "clientcert"),
        ("sslsni=0", "SNI"),
        ("sslMode=require", "use one of .*sslmode"),
        ("oauth_client_secret=secret", "does not support"),
        ("sslmode=required", "must be one of"),
        ("sslmode=require&sslrootcert=system", "requires sslmode=verify-full"),
        ("sslrootcert=system&hostaddr=::1", "remove hostaddr"),
        ("password=secret#1&sslmode=require", "%23"),
        ("sslmode", "has no value"),
        ("connect_timeout=soon", "must be a number"),
    ],
)
def test_unsupported_url_parameters_are_rejected(query, message):
    """A URL has a query parameter that is invalid or unsupported, such as
    `gssencmode=require`. `PostgresStore` raises InvalidArgument before it connects. The
    message explains the problem, and contains no password or other secret from the URL.
    """
    with pytest.raises(InvalidArgument, match=message) as raised:
        PostgresStore(f"{UNOPENED}?{query}")
    assert "secret" not in str(raised.value).replace("oauth_client_secret", "")


@pytest.mark.parametrize("password", ["secret/secret", "secret?secret"])
def test_an_unescaped_password_is_rejected_without_being_quoted(password):
    """A password with an unescaped `/` or `?` raises an error that explains the escaping and does
    not quote the password.
    """
    with pytest.raises(InvalidArgument, match="%2F") as raised:
        PostgresStore(f"postgres://me:{password}@db.invalid/shop")
    assert "secret" not in str(raised.value)


def test_ineffective_settings_are_logged(caplog):
    """The log names each setting in a URL that another one overrides."""
    PostgresStore(f"{UNOPENED}?sslrootcert=ca.pem&user=other")
    for part in ("sslrootcert has no effect", "values for user"):
        assert part in caplog.text


async def test_an_invalid_listen_url_is_logged_and_fails_only_listen(postgres_url, caplog):
    """An invalid `listen_url` is logged when the store opens. Enqueueing still works, and `listen`
    raises.
    """
    opts = PostgresOpts(listen_url=f"{postgres_url}?gssencmode=require")
    async with PostgresStore(postgres_url, opts=opts) as store:
        assert "listen_url is invalid" in caplog.text
        await store.queue("mail").enqueue(1)
        with pytest.raises(DatabaseError, match="GSSAPI encryption"):
            await store.listen("news")


@pytest.mark.parametrize(
    "rest", ["db/a&password=MARK", "db/a?user=me?password=MARK", "/a?host=postgres://me:MARK@db"]
)
def test_a_password_in_the_wrong_part_of_the_url_is_rejected(rest):
    """A typing mistake has made a URL's password part of its database name, user name or host.
    `PostgresStore` raises InvalidArgument before it connects, because the server or driver would
    show that value in an error message.
    """
    with pytest.raises(InvalidArgument, match="has a password or another URL in its"):
        PostgresStore(f"postgres://{rest}")


@pytest.mark.parametrize(("host", "shown"), [("a", "a:7"), ("a:8", "a:8"), ("a,b", "a,b (port 7)")])
def test_messages_name_the_port(host, shown):
    """A URL gives its host and port as query parameters, as in `postgres:///d?host=a&port=7`. Error
    messages then describe the database with its port, as "Postgres database d at a:7".
    """
    assert f"Postgres database d at {shown}" == describe(f"postgres:///d?host={host}&port=7")


@pytest.mark.parametrize("target", ["mysql://x", "postgres:x", "nonsense", 7, None])
def test_a_target_that_is_not_a_postgres_url_is_rejected(target):
    """`PostgresStore` is given something other than a Postgres URL, such as a MySQL URL, malformed
    text or a number. The constructor raises a DatabaseError that asks for a Postgres URL.
    """
    with pytest.raises(DatabaseError, match=r"postgresql://|Postgres URL"):
        PostgresStore(target)


@pytest.mark.parametrize(
    "url", ["postgresql://me:hush@127.0.0.1:1/x", "postgresql://me:hu:sh@h:o:st/x"]
)
async def test_no_password_in_errors(url):
    """When a store cannot connect or parse its URL, the password appears neither in the error nor
    in its chain of causes.
    """
    with pytest.raises(DatabaseError) as caught:
        await PostgresStore(url, opts=PostgresOpts(connect_timeout=1)).open()
    error = caught.value
    while error is not None:
        assert "hush" not in f"{error!r} {error}"
        assert "hu:sh" not in f"{error!r} {error}"
        error = error.__cause__ or error.__context__


@pytest.mark.parametrize(
    ("variable", "value", "message"),
    [
        ("PGGSSENCMODE", "require", "gssencmode from the environment variable PGGSSENCMODE"),
        ("PGREQUIREAUTH", "scram-sha-256", "cannot apply require_auth from"),
        ("PGCHANNELBINDING", "require", "rejected SSL upgrade"),
        ("PGREQUIRESSL", "1", "rejected SSL upgrade"),
        ("PGSERVICE", "tls", "rejected SSL upgrade|parameter .service"),  # asyncpg 0.30 has none.
        ("PGSERVICE", "oauth", "cannot apply oauth_issuer in the service 'oauth'"),
        ("PGSERVICE", "percent", "cannot parse the service file[^%]*% to |parameter .service"),
        ("PGSERVICE", "missing", "cannot read the service 'missing'"),
    ],
)
async def test_protection_that_the_environment_demands_is_enforced(
    postgres_url, monkeypatch, tmp_path, variable, value, message
):
    """The server has no TLS, so the store refuses it, as it does for the same setting in a URL."""
    services = "[tls]\nsslmode=require\n[oauth]\noauth_issuer=x\n[percent]\npassword=a%b\n"
    (tmp_path / "services").write_text(services)
    monkeypatch.setenv("PGSERVICEFILE", str(tmp_path / "services"))
    monkeypatch.setenv(variable, value)
    with pytest.raises(DatabaseError, match=message):
        await PostgresStore(postgres_url).open()


async def test_the_url_overrides_the_environment(postgres_url, monkeypatch):
    """Variables that are meant for another program need not stop the store."""
    for name in ("PGGSSENCMODE", "PGCHANNELBINDING"):
        monkeypatch.setenv(name, "require")
    async with PostgresStore(f"{postgres_url}?gssencmode=prefer&channel_binding=prefer") as store:
        assert await store.queue("q").enqueue(1)
