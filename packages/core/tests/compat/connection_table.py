"""The rows of the Connections table: each form of URL, with each driver and state of the tables.

The names in braces stand for the addresses in `connection_servers.py`. A row with the name of a
hosting service has the login and parameters of that service's URLs.
"""

import inspect
import itertools
from typing import NamedTuple

import asyncpg
import attrs

NO_TX = ("no_tx-sync", "no_tx-async")
# `django` joins its atomic block without `tx=`. `app-django` gives its connection to a plain App.
DJANGO = ("django", "django-tx", "app-django")


def _with_layers(*drivers):
    return [f"{layer}{each}" for layer in ("", "connection-", "session-") for each in drivers]


POSTGRES = (*NO_TX, *_with_layers("asyncpg", "psycopg", "psycopg_async", "psycopg2"), *DJANGO)
SQLITE = (*NO_TX, *_with_layers("sqlite3", "aiosqlite"), *DJANGO)
SHARING = ("no_tx-async", "connection-asyncpg", "session-asyncpg")
FEW = ("psycopg", "session-asyncpg", "django")


class Cell(NamedTuple):
    """One first call."""

    form: str
    driver: str
    tables: str
    """Whether alkstore's tables are `present` or `missing`."""
    position: str
    """Whether the enqueue comes `first` in its transaction, or `later`."""


@attrs.frozen
class Form:
    """The App's URL, and how the application itself connects."""

    url: str
    client: str = attrs.field(default=attrs.Factory(lambda self: self.url, takes_self=True))
    """The URL for the drivers, if some of them reject `url`. For SQLite, the file's path."""
    environment: dict = attrs.Factory(dict)
    files: dict = attrs.Factory(dict)
    """The names and texts of files in the working directory, which is also the home directory."""
    engine: dict | None = None
    """The options of an engine that the store shares, instead of using `url`."""
    database: str = "shop"
    drivers: tuple = POSTGRES
    tables: tuple = ("missing", "present")
    positions: tuple = ("later",)
    is_rejected: bool = False

    @property
    def is_sqlite(self):
        """Whether the URL names a SQLite file."""
        return self.drivers == SQLITE


def _sqlite(url, path="app.db"):
    return Form(url, path, drivers=SQLITE)


def _at(place, query="", login="shop:secret", scheme="postgresql"):
    return f"{scheme}://{login}@{place}/{{database}}{query}"


BOTH = ("first", "later")
HOST, TLS, POOLED = "127.0.0.1:{port}", "localhost:{tls}", "localhost:{pooled_tls}"
PLAIN, REQUIRE = _at(HOST), "?sslmode=require"
LOGIN = {"PGUSER": "shop", "PGPASSWORD": "secret", "PGDATABASE": "{name}"}
PASSWORD_FILE = {"passwords": "*:*:*:shop:secret\n"}
SERVICE_FILE = {".pg_service.conf": "[shop]\nhost=127.0.0.1\nport={port}\nuser=shop\n"}
SCHEMES = ("postgres", "postgis", "pgsql", "psql", "timescale", "timescaledb", "POSTGRESQL+pg8000")
SUPABASE = "shop.abcdefghijklmnop:secret"
ONE = {"pool_size": 1, "max_overflow": 0, "pool_timeout": 2}

SPELLINGS = {
    "plain": Form(PLAIN, positions=BOTH),
    **{f"scheme {name}": Form(_at(HOST, scheme=name), PLAIN) for name in SCHEMES},
    "scheme of SQLAlchemy": Form(_at(HOST, scheme="postgresql+asyncpg"), PLAIN),
    "trailing newline": Form(PLAIN + "\n", PLAIN),
    "localhost": Form(_at("localhost:{port}")),
    "name against address": Form(_at("LOCALHOST:{port}"), PLAIN),
    "IPv6": Form(_at("[::1]:{ipv6}")),
    "parameters only": Form(
        "postgresql://?host=127.0.0.1&port={port}&user=shop&password=secret&dbname={database}"
    ),
    "port parameter": Form(_at("127.0.0.1", "?port={port}"), PLAIN),
    "hostaddr": Form(_at("localhost:{port}", "?hostaddr=127.0.0.1"), PLAIN),
    "hostaddr only": Form(_at("", "?hostaddr=::1&port={ipv6}"), _at("[::1]:{ipv6}")),
    "space in the database name": Form(PLAIN, database="my shop"),
    "escaped password": Form(_at(HOST, login="escaped:{escaped_password}")),
    "unescaped password": Form(
        _at(HOST, login="unescaped:a@b#[c]:d+e"), _at(HOST, login="unescaped:{unescaped_password}")
    ),
    "another role": Form(PLAIN, _at(HOST, login="escaped:{escaped_password}")),
    "passfile": Form(_at(HOST, "?passfile=passwords", "shop"), files=PASSWORD_FILE),
    "service": Form(
        "postgresql:///{database}?service=shop&host=127.0.0.1&port={port}&user=shop&password=secret",
        PLAIN,
        files=SERVICE_FILE,
        # The oldest supported asyncpg cannot read a service file.
        is_rejected="service" not in inspect.signature(asyncpg.connect).parameters,
    ),
    "variables": Form(
        "postgresql://", environment=LOGIN | {"PGHOST": "127.0.0.1", "PGPORT": "{port}"}
    ),
    "variable for the port": Form(_at("localhost"), environment={"PGPORT": "{port}"}),
    "session settings": Form(
        _at(HOST, "?options=-c%20work_mem%3D8MB&application_name=shop"),
    ),
    "server settings": Form(_at(HOST, "?work_mem=9MB&currentSchema=public,shop&"), PLAIN),
    "client settings": Form(
        _at(
            HOST, "?connect_timeout=30&keepalives_idle=30&client_encoding=LATIN1&gssencmode=disable"
        ),
        PLAIN,
    ),
    "store options": Form(_at(HOST, "?pool_size=1&vacuum=false&poll_interval=0.1"), PLAIN),
    "Prisma": Form(_at(HOST, "?schema=public&connection_limit=1&pool_timeout=20"), PLAIN),
}
SOCKETS = {
    "socket": Form(_at("", "?host={socket}")),
    "socket with a port": Form(_at("", "?host={socket}&port=6000")),
    "socket after a port": Form(
        _at(":6000", "?host={socket}"), _at("", "?host={socket}&port=6000")
    ),
    "socket as the host": Form(_at("{quoted_socket}")),
    "socket against TCP": Form(_at("", "?host={socket}"), PLAIN),
    "two sockets": Form(_at("{quoted_socket},{quoted_socket}:6000")),
}
SEVERAL_HOSTS = {
    "hosts": Form(_at("127.0.0.1:{closed}," + HOST, "?target_session_attrs=read-write")),
    "hosts with IPv6": Form(_at("[::1]:{ipv6}," + HOST)),
    "hosts as parameters": Form(_at("", "?host=127.0.0.1,localhost&port={closed},{port}")),
    "hosts of SQLAlchemy": Form(_at("", "?host=127.0.0.1:{closed}&host=" + HOST), PLAIN),
    "hosts as variables": Form(
        "postgresql://",
        environment=LOGIN | {"PGHOST": "127.0.0.1,localhost", "PGPORT": "{closed},{port}"},
    ),
}
HOSTING = {
    "Cloud SQL": Form(_at("", "?host={cloudsql}"), positions=BOTH),
    "Cloud SQL escaped": Form(_at("", "?host={quoted_cloudsql}")),
    "Cloud SQL as the host": Form(_at("{quoted_cloudsql}")),
    "Cloud SQL with localhost": Form(
        _at("localhost", "?host={cloudsql}"), _at("{quoted_cloudsql}")
    ),
    "Cloud SQL socket file": Form(
        _at("", "?host={cloudsql}/.s.PGSQL.5432"), _at("{quoted_cloudsql}")
    ),
    "Cloud SQL variables": Form("postgresql://", environment=LOGIN | {"PGHOST": "{cloudsql}"}),
    "Cloud SQL IAM": Form(_at(HOST, "?sslmode=disable", "shop%40project.iam:secret")),
    "Heroku, Render": Form(_at(TLS, scheme="postgres")),
    "RDS": Form(_at(TLS, "?sslmode=verify-full&sslrootcert={certificate}")),
    "RDS IAM": Form(_at(TLS, REQUIRE, "token:{token_password}")),
    "Azure": Form(_at(TLS, REQUIRE, "shop%40server:secret")),
    "Azure unescaped": Form(
        _at(TLS, "?ssl=true", "shop@server:secret"), _at(TLS, REQUIRE, "shop%40server:secret")
    ),
    "DigitalOcean": Form(_at(TLS, REQUIRE)),
    "DigitalOcean pool": Form(_at(POOLED, REQUIRE)),
    "Fly": Form(_at("[::1]:{ipv6}", "?sslmode=disable", scheme="postgres")),
    "Neon": Form(
        _at(POOLED, REQUIRE + "&channel_binding=require"),
        _at(POOLED, REQUIRE),
        environment={"SSL_CERT_FILE": "{certificate}"},
    ),
    "Neon with the system's certificates": Form(
        _at(POOLED, "?sslrootcert=system"),
        _at(POOLED, REQUIRE),
        environment={"SSL_CERT_FILE": "{certificate}"},
    ),
    "Neon endpoint": Form(_at(POOLED, REQUIRE + "&options=endpoint%3Dep-1")),
    "Neon endpoint in the password": Form(_at(TLS, REQUIRE, "neon:{neon_password}")),
    "Supabase": Form(_at(POOLED, login=SUPABASE)),
    "Supabase on Vercel": Form(
        _at(POOLED, REQUIRE + "&supa=base-pooler.x&pgbouncer=true", SUPABASE, "postgres"),
        _at(POOLED, REQUIRE, SUPABASE),
    ),
    "pooler with listen_url": Form(
        _at("127.0.0.1:{pooled}", "?listen_url=postgresql%3A%2F%2Fpostgres%40127.0.0.1%3A{port}"),
        _at("127.0.0.1:{pooled}"),
    ),
}
SCARCE_OR_SLOW = {
    "shared engine": Form(PLAIN, engine={"pool_size": 5}, drivers=SHARING, positions=BOTH),
    "shared pool of one": Form(PLAIN, engine=ONE, drivers=SHARING, positions=BOTH),
    "pooler of one": Form(_at("127.0.0.1:{single}"), positions=BOTH),
    "Cloud SQL pooler of one": Form(
        _at("", "?host={cloudsql_single}"), drivers=FEW, tables=("present",)
    ),
    "slow server": Form(_at("127.0.0.1:{slow}"), drivers=FEW),
    "slow other address": Form(_at("127.0.0.1:{slow}"), PLAIN, drivers=FEW[:2]),
    "slow shared engine": Form(
        _at("127.0.0.1:{slow}"), engine={"pool_size": 5}, drivers=SHARING[2:]
    ),
    "silent first pooler": Form(
        _at("127.0.0.1:{silent},127.0.0.1:{pooled}", "?connect_timeout=3"),
        _at("127.0.0.1:{pooled}"),
        drivers=FEW[:1],
    ),
}
FILES = {
    "SQLite": Form("sqlite:///app.db", "app.db", drivers=SQLITE, positions=BOTH),
    "SQLite absolute": _sqlite("sqlite:///{directory}/app.db"),
    "SQLite aiosqlite": _sqlite("sqlite+aiosqlite:///./app.db"),
    "SQLite escaped": _sqlite("sqlite+pysqlite:///my%20app.db", "{unquoted_file}"),
    "SQLite options": _sqlite("sqlite:///app.db?check_same_thread=False&timeout=30"),
    "SQLite URI": _sqlite("sqlite:///file:app.db?mode=rwc&uri=true"),
    **{
        f"SQLite query {query}".strip(): _sqlite(f"sqlite:///app.db?{query}")
        for query in ("", "cache=shared", "mode=rwc", "journal_mode=WAL")
    },
    **{
        f"SQLite name {name}": _sqlite(f"sqlite:///{name}", f"./{name}")
        for name in ("my app.db", "50%25.db", "a?mode=ro.db", "a#b.db", "ä☃.db", "file:x.db")
    },
}
FORMS = SPELLINGS | SOCKETS | SEVERAL_HOSTS | HOSTING | SCARCE_OR_SLOW | FILES


def all_cells(name):
    """Return the cells of a form. Those that leave the tables behind come first."""
    form = FORMS[name]
    return [
        Cell(name, driver, tables, position)
        for tables, driver in itertools.product(form.tables, form.drivers)
        for position in (("first",) if driver in NO_TX else form.positions)
    ]


SAMPLE = [
    Cell("plain", "no_tx-sync", "missing", "first"),
    Cell("plain", "session-psycopg", "present", "first"),
    Cell("variables", "psycopg2", "present", "later"),
    Cell("hosts with IPv6", "psycopg_async", "present", "later"),
    Cell("hosts with IPv6", "django", "missing", "later"),
    Cell("Cloud SQL", "psycopg", "present", "later"),
    Cell("Cloud SQL", "session-asyncpg", "present", "later"),
    Cell("Cloud SQL variables", "connection-psycopg2", "present", "later"),
    Cell("RDS", "asyncpg", "present", "later"),
    Cell("Neon", "psycopg", "present", "later"),
    Cell("Supabase", "session-psycopg2", "present", "later"),
    Cell("Supabase", "django", "present", "later"),
    Cell("shared pool of one", "session-asyncpg", "missing", "first"),
    Cell("pooler of one", "psycopg", "missing", "first"),
    Cell("Cloud SQL pooler of one", "psycopg", "present", "later"),
    Cell("slow other address", "psycopg", "present", "later"),
    Cell("SQLite", "session-aiosqlite", "missing", "first"),
    Cell("SQLite query cache=shared", "sqlite3", "present", "later"),
]
"""The cells that every run of CI compares. They include one for each fault that the table found."""
