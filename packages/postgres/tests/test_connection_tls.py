"""The URL's TLS parameters, tested against a server that accepts only TLS."""

import subprocess

import pytest
from join_clients import connect
from pgbouncer import PgBouncer, program

from alkstore_core import DatabaseError
from alkstore_postgres import PostgresOpts, PostgresStore

pytestmark = [pytest.mark.slow, pytest.mark.oldest]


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
