"""Databases, servers and proxies for every test suite that needs Postgres."""

import asyncio
import contextlib
import os
import shutil
import signal
import sys
from urllib.parse import urlsplit

import asyncpg
import pytest
from pgbouncer import PgBouncer
from proxy import Proxy
from roles import Roles
from server import GIVEN_SERVER, Cluster, Databases

from alkstore_core import open_store
from alkstore_core.sync import SyncStore


@pytest.fixture(scope="session")
def cluster():
    """An initialized data directory, from copies of which servers start quickly."""
    cluster = Cluster()
    yield cluster
    cluster.close()


@pytest.fixture(scope="session")
def server_url(request):
    """The URL of the shared server: `ALKSTORE_TEST_POSTGRES`, or one started for the session."""
    given = os.environ.get(GIVEN_SERVER)
    if given:
        yield given
        return
    server = request.getfixturevalue("cluster").server()
    yield server.url
    server.stop(signal.SIGQUIT)  # Skip the shutdown checkpoint.


@pytest.fixture(scope="session")
def databases(server_url):
    """A factory of empty databases on the shared server."""
    databases = Databases(server_url)
    yield databases
    databases.close()


@pytest.fixture(scope="session")
def migrated(databases):
    """The name of a database that has alkstore's tables and nothing else."""
    with databases.empty() as url:
        with SyncStore(open_store(url)):
            pass
        yield urlsplit(url).path[1:]


@pytest.fixture
def has_tables():
    """Whether `postgres_url` starts with a copy of the tables, which is faster than migrating."""
    return False


@pytest.fixture
def postgres_url(databases, has_tables, request):
    """The URL of an empty database that only this test uses."""
    with databases.empty(request.getfixturevalue("migrated") if has_tables else "template1") as url:
        yield url


@pytest.fixture(scope="session")
def shared_pgbouncer(server_url):
    """PgBouncer in transaction mode, which changes a client's server connection when it can."""
    with PgBouncer(server_url, {"default_pool_size": "20", "server_round_robin": "1"}) as pooler:
        yield pooler


@pytest.fixture
def pgbouncer_url(shared_pgbouncer, postgres_url):
    """The test's database through PgBouncer, with no other way to reach the server."""
    database = urlsplit(postgres_url).path
    return urlsplit(shared_pgbouncer.url)._replace(path=database, query="pgbouncer=true").geturl()


@pytest.fixture
def own_server(cluster):
    """A server that a test may stop, crash and restart."""
    server = cluster.server()
    yield server
    server.stop(signal.SIGQUIT)  # Skip the shutdown checkpoint.
    shutil.rmtree(server.data)


@pytest.fixture(scope="session")
def password_server(cluster):
    """A server that asks every role but `postgres` for its password."""
    server = cluster.server()
    rules = "host all postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"
    (server.data / "pg_hba.conf").write_text(rules)
    server.restart()
    yield server
    server.stop(signal.SIGQUIT)  # Skip the shutdown checkpoint.


@pytest.fixture
def roles(password_server):
    """A database on that server with two new roles; see `Roles`."""
    with contextlib.closing(Databases(password_server.url)) as databases, databases.empty() as url:
        yield Roles(url)


@pytest.fixture
async def proxy_to():
    """Start a proxy in front of a URL's server."""
    async with contextlib.AsyncExitStack() as stack:

        async def start(url) -> Proxy:
            return await stack.enter_async_context(Proxy(url))

        yield start


@pytest.fixture
async def sql(postgres_url):
    """A plain connection to the test's database."""
    connection = await asyncpg.connect(postgres_url)
    yield connection
    await connection.close()


@pytest.fixture
async def spawn(request):
    """Start a script of the nearest `procs/`, await its first line, and kill it at the end."""
    children = []
    procs = next(d / "procs" for d in request.path.parents if (d / "procs").is_dir())

    async def start(script, *arguments) -> asyncio.subprocess.Process:
        child = await asyncio.create_subprocess_exec(
            sys.executable, procs / script, *arguments, stdout=asyncio.subprocess.PIPE
        )
        children.append(child)
        async with asyncio.timeout(60):
            assert await child.stdout.readline(), f"{script} ended before it said anything"
        return child

    yield start
    for child in children:
        with contextlib.suppress(ProcessLookupError):
            child.kill()
        await child.wait()
