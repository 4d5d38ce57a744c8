"""The URL's TLS parameters, tested against a server that accepts only TLS."""

import contextlib
import ctypes
import logging
import os
import ssl
import subprocess

import asyncpg
import psycopg
import pytest
from join_clients import connect
from pgbouncer import PgBouncer, program

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore
from alkstore_postgres._connection.hosts import Servers
from alkstore_postgres._connection.urls import for_asyncpg

pytestmark = [pytest.mark.slow, pytest.mark.oldest]

NEON = "sslmode=require&channel_binding=require"


def self_signed(home):
    """Create a self-signed certificate and key for `localhost`, and return the
    certificate's path.
    """
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2"]
    names = ["-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost"]
    files = ["-keyout", home / "key.pem", "-out", home / "cert.pem"]
    subprocess.run([*command, *names, *files], check=True, capture_output=True)
    return home / "cert.pem"


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    """The server's certificate."""
    program()  # Skip first: a machine without PgBouncer may lack openssl too.
    return self_signed(tmp_path_factory.mktemp("tls"))


@pytest.fixture
def secured(postgres_url, certificate):
    """The URL of a PgBouncer that speaks TLS only: not every Postgres is built with it."""
    settings = {
        "pool_mode": "session",  # The listener connects through the pooler too.
        "client_tls_sslmode": "require",
        "client_tls_key_file": "key.pem",
        "client_tls_cert_file": "cert.pem",
    }
    files = {path.name: path.read_bytes() for path in certificate.parent.iterdir()}
    with PgBouncer(postgres_url, settings, files) as pooler:
        yield pooler.url.replace("127.0.0.1", "localhost")


async def use(url):
    """Enqueue and listen, which opens both pooled and listener connections."""
    opts = PostgresOpts(pgbouncer=True, listen_url=url)
    async with PostgresStore(url, opts=opts) as store:
        await store.queue("jobs").enqueue({})
        async with store.queue("jobs").wakes():
            assert 1 == (await store.queue("jobs").stats()).ready


@pytest.mark.parametrize("query", ["", "?sslmode=prefer", "?sslmode=require"])
async def test_tls_is_used_by_default_and_on_request(secured, query):
    """A server accepts only TLS connections. A store can enqueue and listen on it when the URL
    omits `sslmode`, and also when `sslmode` is `prefer` or `require`.
    """
    await use(secured + query)


@pytest.mark.parametrize("mode", ["verify-ca", "verify-full"])
async def test_a_trusted_certificate_is_accepted(secured, certificate, mode):
    """With `verify-ca` or `verify-full` and the server's certificate as `sslrootcert`, the store
    can enqueue and listen.
    """
    await use(f"{secured}?sslmode={mode}&sslrootcert={certificate}")


@pytest.mark.parametrize("driver", ["asyncpg", "psycopg", "psycopg2"])
async def test_a_joined_connection_reports_whether_it_uses_tls(
    store, postgres_url, secured, driver
):
    """Each driver's adapter reports whether its connection is encrypted, which decides whether
    two host names may be taken for one server.
    """
    for url in (secured, postgres_url):
        async with connect(f"raw-{driver}", url) as client:
            route = store._runtime.engine.adapt_connection(client.subject, None).route()
            assert (url == secured) == route.is_encrypted


async def test_sslmode_disable_fails_on_a_server_that_requires_tls(secured):
    """With `sslmode=disable` the store does not use TLS, so a server that requires it rejects the
    connection.
    """
    with pytest.raises(DatabaseError, match="SSL required"):
        await use(f"{secured}?sslmode=disable")


async def test_an_untrusted_certificate_is_rejected(secured, tmp_path):
    """A URL has `sslmode=verify-ca`, and its `sslrootcert` is a certificate that did not sign the
    server's certificate. Connecting raises "certificate verify failed".
    """
    another = self_signed(tmp_path)
    with pytest.raises(DatabaseError, match="certificate verify failed"):
        await use(f"{secured}?sslmode=verify-ca&sslrootcert={another}")


async def test_only_verify_full_checks_the_host_name(secured, certificate):
    """A server's TLS certificate is trusted, but the URL uses a host name that the certificate does
    not cover. Connecting succeeds with `sslmode=verify-ca`, and fails with `sslmode=verify-full`.
    """
    elsewhere = secured.replace("localhost", "127.0.0.1")
    await use(f"{elsewhere}?sslmode=verify-ca&sslrootcert={certificate}")
    with pytest.raises(DatabaseError, match="certificate verify failed"):
        await use(f"{elsewhere}?sslmode=verify-full&sslrootcert={certificate}")


async def test_sslmode_require_fails_on_a_server_without_tls(postgres_url):
    """With `sslmode=require`, opening raises if the server does not offer TLS."""
    with pytest.raises(DatabaseError, match="rejected SSL upgrade"):
        async with PostgresStore(f"{postgres_url}?sslmode=require"):
            pass


@pytest.mark.parametrize("store_kind", ["bundle", "directory"])
async def test_sslrootcert_system_verifies_against_the_systems_certificates(
    secured, certificate, store_kind, tmp_path, monkeypatch
):
    """A URL has `sslrootcert=system`, and connecting fails because the operating system does not
    trust the server's certificate. After that certificate is added to the system's trusted ones,
    connecting succeeds. It still fails under a host name that the certificate does not cover.
    """
    url = f"{secured}?sslrootcert=system"
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "bundle"))
    monkeypatch.setenv("SSL_CERT_DIR", str(tmp_path))
    with pytest.raises(DatabaseError, match="certificate verify failed"):
        await use(url)
    trust(certificate, tmp_path, store_kind)
    await use(url)
    with pytest.raises(DatabaseError, match="certificate verify failed"):
        await use(url.replace("localhost", "127.0.0.1"))


def trust(certificate, directory, store_kind):
    """Install a certificate as a CA bundle or in a hashed directory."""
    name = "bundle" if store_kind == "bundle" else "ca.pem"
    (directory / name).write_bytes(certificate.read_bytes())
    subprocess.run(["openssl", "rehash", directory], check=True, capture_output=True)


async def is_encrypted(url):
    """Make one connection, and return whether it uses TLS."""
    connection = await Servers(url, timeout=30).connect()
    try:
        return connection.is_encrypted()
    finally:
        await connection.close()


@pytest.fixture
def home(tmp_path, monkeypatch):
    """A home directory with an empty `.postgresql`."""
    (tmp_path / "home" / ".postgresql").mkdir(parents=True)
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    return tmp_path / "home"


@pytest.mark.usefixtures("home")
async def test_channel_binding_is_replaced_by_verification(
    secured, certificate, monkeypatch, caplog
):
    """Neon's URL works only with a trusted certificate for the right host. One record says so."""
    caplog.set_level(logging.INFO)
    url = f"{secured}?{NEON}"
    with pytest.raises(DatabaseError, match=r"verify failed.*channel binding.*set sslrootcert to"):
        await use(url)
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate))
    for authority in ("", f"&sslrootcert={certificate}"):
        with pytest.raises(DatabaseError, match="mismatch"):
            await use(url.replace("localhost", "127.0.0.1") + authority)
    await use(url)
    (record,) = (each for each in caplog.records if "channel binding" in each.message)
    assert ("INFO", "alkstore.channel_binding.replaced") == (record.levelname, record.event_name)


async def test_channel_binding_trusts_only_the_users_authority_if_there_is_one(
    secured, certificate, home, monkeypatch
):
    """The system trusts the server, but the user has chosen another authority, which applies."""
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate))
    url, another = f"{secured}?{NEON}", self_signed(home)
    with pytest.raises(OSError, match="verify failed"):
        await is_encrypted(f"{url}&sslrootcert={another}")
    monkeypatch.setenv("PGSSLROOTCERT", str(another))
    with pytest.raises(OSError, match="verify failed"):
        await is_encrypted(url)
    monkeypatch.delenv("PGSSLROOTCERT")
    another.rename(home / ".postgresql" / "root.crt")
    with pytest.raises(OSError, match="verify failed"):
        await is_encrypted(url)


async def test_channel_binding_is_refused_on_a_unix_socket(own_server):
    """A Unix socket has no certificate to verify, so the store refuses it, as libpq does."""
    async with await psycopg.AsyncConnection.connect(own_server.url) as admin:
        (directory,) = await (await admin.execute("SHOW unix_socket_directories")).fetchone()
        target = f"host={directory} port={admin.info.port} user={admin.info.user}"
    with pytest.raises(OSError, match="a Unix socket has no TLS"):
        await is_encrypted(f"{target} channel_binding=require")


@pytest.mark.usefixtures("home")
async def test_inherited_channel_binding_is_replaced_too(secured, certificate, monkeypatch):
    """PGCHANNELBINDING makes the store verify the server, as the URL's parameter does."""
    monkeypatch.setenv("PGCHANNELBINDING", "require")
    with pytest.raises(OSError, match=r"verify failed.*channel binding"):
        await is_encrypted(secured)
    assert await is_encrypted(f"{secured}?sslrootcert={certificate}")


@contextlib.contextmanager
def locked(directory):
    """Deny this thread access to a directory, even if the tests run as root."""
    with contextlib.ExitStack() as stack:
        directory.chmod(0)
        stack.callback(directory.chmod, 0o700)
        if os.geteuid() == 0:
            # Without effective capabilities, root obeys a file's mode. See capset(2).
            libc, header = ctypes.CDLL(None), (ctypes.c_uint32 * 2)(0x20080522, 0)
            sets = (ctypes.c_uint32 * 6)()
            assert 0 == libc.capget(header, sets)
            assert 0 == libc.capset(header, type(sets)(0, *sets[1:]))
            stack.callback(libc.capset, header, sets)
        yield


async def test_every_mode_connects_with_an_unreadable_home(
    postgres_url, secured, certificate, home, monkeypatch
):
    """HOME cannot be entered. The store connects, and the application's asyncpg is unchanged."""
    monkeypatch.setenv("SSL_CERT_FILE", str(certificate))
    with locked(home):
        for mode in ("disable", "allow", "prefer"):
            assert not await is_encrypted(f"{postgres_url}?sslmode={mode}")
        for query in ("", "ssl=true", f"sslmode=verify-ca&sslrootcert={certificate}", NEON):
            assert await is_encrypted(f"{secured}?{query}")
        with pytest.raises(PermissionError):
            await asyncpg.connect(postgres_url)


async def test_an_unreadable_home_weakens_no_setting(postgres_url, secured, home, monkeypatch):
    """HOME cannot be entered. A setting that cannot be met or read still prevents connecting."""
    (home / ".pg_service.conf").write_text("[shop]\nsslmode=verify-full\n")
    with locked(home):
        for url, message in {
            f"{postgres_url}?sslmode=require": "rejected SSL upgrade",
            f"{secured}?{NEON}": "verify failed",
            f"{secured}?sslmode=verify-ca": "cannot verify the server",
            f"{secured}?sslcert={home}/.postgresql/postgresql.crt": "cannot read the sslcert",
            f"{secured}?service=shop": "cannot read the service 'shop'",
        }.items():
            with pytest.raises((OSError, DatabaseError), match=message):
                await is_encrypted(url)
        monkeypatch.setenv("PGSSLROOTCERT", f"{home}/.postgresql/root.crt")
        with pytest.raises(OSError, match="cannot read the sslrootcert"):
            await is_encrypted(f"{secured}?sslmode=require")


async def test_root_files_in_an_unreadable_directory_are_not_skipped(secured, home):
    """`~/.postgresql` exists but cannot be entered. Only the modes that read `root.crt` fail."""
    with locked(home / ".postgresql"):
        assert await is_encrypted(secured)
        for query in ("sslmode=require", NEON):
            with pytest.raises(PermissionError, match=r"~/\.postgresql"):
                await is_encrypted(f"{secured}?{query}")
        assert "sslrootcert" not in for_asyncpg(f"{secured}?{NEON}")[0]


async def test_other_tls_errors_do_not_advise_an_upgrade(server_url, monkeypatch):
    """Without `sslnegotiation=direct`, a TLS error on an old asyncpg is raised unchanged."""
    monkeypatch.setattr(asyncpg, "__version__", "0.31.0")
    with pytest.raises(ssl.SSLError):
        await is_encrypted(f"{server_url}?sslcert={__file__}")


@pytest.mark.parametrize(("version", "is_named"), [("0.31.0", True), ("0.32.0", False)])
async def test_direct_tls_names_the_asyncpg_that_it_needs(
    server_url, version, is_named, monkeypatch
):
    """A server rejects direct TLS. The error advises an upgrade only if asyncpg is too old."""
    monkeypatch.setattr(asyncpg, "__version__", version)
    with pytest.raises((ConnectionError, ssl.SSLError)) as raised:
        await is_encrypted(f"{server_url}?sslmode=require&sslnegotiation=direct")
    assert is_named == ("needs asyncpg 0.32" in str(raised.value))
