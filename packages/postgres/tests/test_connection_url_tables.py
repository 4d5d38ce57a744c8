"""What each part of a URL is translated to. These tests need no server."""

import os
import socket
import ssl
from types import SimpleNamespace

import pytest

from alkstore_core import InvalidArgument
from alkstore_postgres import PostgresOpts
from alkstore_postgres._connection import urls

URL = "postgresql://me:secret@db.invalid/shop"
KEEPALIVE = (socket.SOL_SOCKET, socket.SO_KEEPALIVE)


@pytest.fixture(autouse=True)
def no_libpq_variables(monkeypatch):
    """Hide the developer's own connection settings."""
    for name in [name for name in os.environ if name.startswith("PG")]:
        monkeypatch.delenv(name)


def translated(query):
    """Return the grouped parameters of a URL with this query."""
    return urls.for_asyncpg(f"{URL}?{query}")[1]


@pytest.mark.parametrize(
    ("query", "options"),
    [
        ("", {}),
        ("pool_size=1", {"pool_size": 1}),
        ("timeout=0.5", {"connect_timeout": 0.5}),
        ("timeout=7&connect_timeout=8", {"connect_timeout": 8}),
        ("timeout=7&connect_timeout=0", {"connect_timeout": 7}),
        ("connect_timeout=-1", {}),
        ("connect_timeout=2147483647", {"connect_timeout": 2**31 - 1}),
        ("poll_interval=1&poll_interval=2&poll_interval=3m", {"poll_interval": 180}),
        ("pgbouncer=1&vacuum=0", {"pgbouncer": True, "vacuum": False}),
        ("pgbouncer=TRUE&vacuum=False", {"pgbouncer": True, "vacuum": False}),
        ("pgbouncer=0&vacuum=1", {}),
    ],
)
def test_parameters_set_options_and_do_not_reach_the_server(query, options):
    """A parameter of the store sets its option, and is not sent to the server as a setting."""
    assert PostgresOpts(**options) == urls.apply_url_options(f"{URL}?{query}", PostgresOpts())
    assert {} == translated(query).query


def test_given_options_win_over_the_url():
    """The caller and the URL both set an option. The caller's value is used."""
    given = PostgresOpts(pool_size=2, pgbouncer=True, vacuum=False)
    assert given == urls.apply_url_options(f"{URL}?pool_size=3&pgbouncer=0&vacuum=1", given)


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("schema=public&currentSchema=public&min_protocol_version=3.0&hostaddr=::1", {}),
        ("schema=a%22b", {"search_path": '"a""b"'}),
        ("currentSchema=a,b", {"search_path": "a,b"}),
        ("search_path=a&schema=b&currentSchema=c", {"search_path": "a"}),
        ("listen_url=postgres://direct/shop", {}),
        ("tcp_user_timeout=30s", {"tcp_user_timeout": "30s"}),
        ("tcp_user_timeout=30&keepalives=1&keepalives_idle=5", {}),
        ("sslmode=VERIFY_CA", {"sslmode": "verify-ca"}),
        ("ssl=0", {"sslmode": "disable"}),
        ("sslmode=allow&requiressl=0", {"sslmode": "prefer"}),
        ("sslmode=verify-ca&ssl=1", {"sslmode": "verify-ca"}),
        ("sslmode=require&hostaddr=::1", {"sslmode": "require"}),
        ("sslaccept=accept_invalid_certs&sslcertmode=allow&gssdelegation=0", {}),
        ("ssl.mine=a&scram_iterations=9", {"ssl.mine": "a", "scram_iterations": "9"}),
    ],
)
def test_asyncpg_gets_only_parameters_that_it_understands(query, expected):
    """Other clients' spellings are translated, and parameters with no effect are removed."""
    assert expected == translated(query).query


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("", (1, 3)),
        ("keepalives=1", (1, 3)),
        ("keepalives=0", (0, 3)),
        ("keepalives_count=0", (1, None)),
        ("keepalives_count=1.5", (1, 2)),
    ],
)
def test_keepalive_parameters_become_socket_options(query, expected):
    """Keepalives are on, except with `keepalives=0`. A value of 0 means the system's default."""
    options = {(level, name): value for level, name, value in translated(query).socket_options}
    assert expected == (options[KEEPALIVE], options.get((socket.IPPROTO_TCP, socket.TCP_KEEPCNT)))


@pytest.mark.parametrize(
    ("rest", "message"),
    [
        ("a/d?pool_size=0", "pool_size is '0'"),
        ("a/d?pool_size=many", "pool_size is 'many'"),
        ("a/d?vacuum=no", "vacuum .* must be true or false, not 'no'"),
        ("a/d?keepalives=true", "keepalives .* must be 1 or 0$"),
        ("a/d?timeout=2147483648", "timeout .* must be a number"),
        ("a/d?min_protocol_version=3.2", "only protocol 3.0"),
        ("a/d?target_session_attrs=standby", "'standby'.* use any, primary or read-write$"),
        ("a/d?gssencmode=require", "cannot apply gssencmode .* GSSAPI encryption"),
        ("a/d?TLSmode=1", "cannot apply TLSmode"),
        ("a,b/d?port=1,2,3", "different numbers of hosts and ports"),
        ("a,/d", "a host .* is empty"),
        ("a:65536/d", "invalid host or port"),
        ("a,b/d?port=x", "invalid host or port"),
        ("[::1/d", "cannot be used"),
    ],
)
def test_an_invalid_part_is_named(rest, message):
    """An invalid host, port or parameter raises InvalidArgument, which says what is wrong."""
    with pytest.raises(InvalidArgument, match=message):
        urls.check(f"postgres://{rest}")


@pytest.mark.parametrize(
    ("rest", "variables", "expected"),
    [
        ("/d", {}, []),
        ("u:p@a/d", {}, [("a", 5432)]),
        ("[::1]:65535/d", {"PGPORT": "8"}, [("::1", 65535)]),
        ("%2Frun%2Fpg/d", {}, [("/run/pg", 5432)]),
        ("/d?host=a&port=7", {"PGHOST": "b", "PGPORT": "8"}, [("a", 7)]),
        ("/d", {"PGHOST": "b", "PGPORT": "8"}, [("b", 8)]),
        ("/d", {"PGHOST": "a,b", "PGPORT": "7,8"}, [("a", 7), ("b", 8)]),
        ("u@a:7,b/d", {}, [("a", 7), ("b", 5432)]),
        ("/d?host=a&host=b&port=7&port=8", {}, [("a", 7), ("b", 8)]),
        ("a,b/d?host=c", {"PGHOST": "e"}, [("a", 5432), ("b", 5432)]),
        ("localhost/d?host=c", {}, [("localhost", 5432)]),
        ("a/d?host=/run/pg", {}, [("a", 5432)]),
        (":7/d?host=a&hostaddr=::1", {}, [("::1", 7)]),
    ],
)
def test_servers_come_from_the_url_and_then_the_environment(rest, variables, expected, monkeypatch):
    """A host or port before the path wins over a parameter, which wins over the environment."""
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    assert expected == list(urls.servers(f"postgres://{rest}"))


def test_target_session_attrs_comes_from_the_url_and_then_the_environment(monkeypatch):
    """`target_session_attrs` is `any`, unless the URL or else PGTARGETSESSIONATTRS sets it."""
    assert "any" == urls.wanted_attribute(URL)
    monkeypatch.setenv("PGTARGETSESSIONATTRS", "primary")
    assert "primary" == urls.wanted_attribute(URL)
    assert "read-write" == urls.wanted_attribute(f"{URL}?target_session_attrs=read-write")


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("", None),
        ("fallback_application_name=b", "b"),
        ("application_name=a&fallback_application_name=b", "a"),
    ],
)
def test_the_fallback_names_a_session_that_has_no_name(query, expected):
    """`fallback_application_name` counts only without `application_name`."""
    assert expected == urls.application_name(f"{URL}?{query}")


@pytest.mark.parametrize(
    ("rest", "shown"),
    [
        ("", "(default) at the default host"),
        ("/d?port=7", "d at the default host (port 7)"),
        ("/d?host=a&host=b", "d at a,b"),
        ("a/d?host=b", "d at a"),
    ],
)
def test_messages_name_the_database_and_its_hosts(rest, shown):
    """Messages name the hosts that are used, and say which parts are left to a default."""
    assert f"Postgres database {shown}" == urls.describe(f"postgres://{rest}")


@pytest.mark.parametrize(
    ("query", "warning"),
    [
        ("user=me&password=secret&dbname=shop&host=db.invalid", None),
        ("password=other", "two values for password"),
        ("dbname=other", "two values for dbname"),
        ("host=other", "two values for host"),
        ("sslcrl=crl.pem", "sslcrl has no effect with sslmode=prefer"),
        ("sslrootcert=ca.pem&sslmode=allow", "sslrootcert has no effect with sslmode=allow"),
        ("sslrootcert=ca.pem&ssl=true", None),
    ],
)
def test_only_a_setting_without_effect_is_logged(query, warning, caplog):
    """A setting that another one overrides is logged once. Settings that agree are not."""
    urls.check(f"{URL}?{query}")
    assert [warning in message for message in caplog.messages] == ([True] if warning else [])


def test_the_urls_own_service_is_read_from_the_home_directory(monkeypatch, tmp_path):
    """Without PGSERVICEFILE, settings are inherited from the URL's service in the default file."""
    services = "[shop]\npassword=100%\nsslsni=0\n[other]\ngssencmode=require\n"
    (tmp_path / ".pg_service.conf").write_text(services)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("PGSERVICE", "other")
    urls.check(f"{URL}?service=shop&sslsni=1")
    with pytest.raises(InvalidArgument, match="cannot apply sslsni in the service 'shop'"):
        urls.check(f"{URL}?service=shop")


@pytest.mark.parametrize(
    ("bundle", "query", "arguments"),
    [("/ca.pem", {"sslrootcert": "/ca.pem"}, {}), (None, {}, {"ssl": True})],
)
def test_system_certificates_are_always_verified_in_full(bundle, query, arguments, monkeypatch):
    """`sslrootcert=system` uses the system's CA bundle file, or without one, its default store."""
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: SimpleNamespace(cafile=bundle))
    found = translated("sslrootcert=system")
    assert ({"sslmode": "verify-full"} | query, arguments) == (found.query, found.arguments)


def test_system_certificates_can_be_chosen_in_the_environment(monkeypatch):
    """PGSSLROOTCERT is `system`, and the URL has no parameter. The default store is used."""
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: SimpleNamespace(cafile=None))
    monkeypatch.setenv("PGSSLROOTCERT", "system")
    assert {"ssl": True} == translated("").arguments


@pytest.mark.parametrize("name", ["sslcert", "sslcrl", "ssl_min_protocol_version"])
def test_tls_settings_that_the_default_store_would_skip_are_rejected(name, monkeypatch):
    """With `sslrootcert=system` and no CA bundle file, a setting that would be ignored raises."""
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: SimpleNamespace(cafile=None))
    with pytest.raises(InvalidArgument, match=f"cannot combine {name}"):
        translated(f"sslrootcert=system&{name}=x")
