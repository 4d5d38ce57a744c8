"""`alkstore web` and `serve` run the status page as a server of its own."""

import os
import signal
import socket
import sqlite3
import subprocess
import sys

import httpx
import pytest
from click.testing import CliRunner
from sqlite_fixtures import COMPILED

from alkstore_core.cli._root import root
from alkstore_core.web import serve, status_app
from alkstore_sqlite import SqliteOpts, SqliteStore

pytestmark = [pytest.mark.slow, pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]

TOKEN = "a-token-of-sixteen-characters"
MAIN = "from alkstore_core.cli import main; main()"
BEARER = {"authorization": f"Bearer {TOKEN}"}


@pytest.fixture
async def path(tmp_path):
    """A file with a queue that has a dead job, a live one and a claimed one."""
    file = tmp_path / "app.db"
    async with SqliteStore(file) as store:
        queue = store.queue("mail")
        await queue.enqueue_many([{"n": n} for n in range(3)])
        await (await queue.claim_one("w")).fail("boom")
        await queue.claim_one("worker-1")
        await store.stream("orders").publish_many(range(5))
        await store.stream("orders").save_offset("billing", 2)
        await store.outbox("hooks").enqueue(1)
        await store.try_lock("import", "host-1", 600)
        await store.schedule("digest", "@every 15m", "mail", None)
    return file


class Serving:
    """A running `alkstore web`, which prints only its address."""

    def __init__(self, file, *options, **variables):
        self.process = subprocess.Popen(
            [sys.executable, "-W", "error", "-c", MAIN, "web", "--port", "0", *options],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env={**os.environ, **COMPILED, "ALKSTORE_URL": f"sqlite:///{file}", **variables},
        )

    def address(self):
        """Wait for the server to start, and return its URL."""
        line = self.process.stdout.readline()
        assert line.startswith("The status page is at http://"), self.process.stderr.read()
        return line.split()[-1]

    def end(self, number=signal.SIGTERM):
        """Send a signal, and return the exit status and the remaining stdout and stderr."""
        self.process.send_signal(number)
        out, err = self.process.communicate(timeout=20)
        return self.process.returncode, out, err


@pytest.fixture
def command(path):
    """Return a function that starts the command."""
    started = []

    def start(*options, file=path, **variables):
        started.append(Serving(file, *options, **variables))
        return started[-1]

    yield start
    for serving in started:
        serving.process.kill()
        serving.process.communicate()


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
@pytest.mark.repeat_on("^2$")
def test_web_serves_with_a_token_until_a_signal(command, path, number):
    """`alkstore web` is started with an access token in `ALKSTORE_WEB_TOKEN`. It answers 401 to a
    request without that token, and serves requests that have it. On SIGTERM or SIGINT, it closes
    the database and exits with status 0.
    """
    serving = command("--actions", ALKSTORE_WEB_TOKEN=TOKEN)
    address = serving.address()
    assert address.endswith("/")  # A configured token is never printed.
    with httpx.Client(base_url=address) as client:
        assert 401 == client.get("/").status_code
        page = client.get("/", headers=BEARER)
        assert all(name in page.text for name in ("mail", "orders", "hooks", "import", "digest"))
        done = client.post("/redrive?queue=mail", data={"one": "1"}, headers=BEARER)
        assert 303 == done.status_code
    assert (0, "", "") == serving.end(number)
    assert not path.with_name("app.db-wal").exists()


@pytest.mark.parametrize(
    ("options", "title"), [((), "app.db"), (("--title", "shop <live>"), "shop &lt;live&gt;")]
)
def test_title_is_the_file_name_or_the_option(command, options, title):
    """The status page's title is the database's file name, or the HTML-escaped value of `--title`
    if that is given.
    """
    address = command(*options, ALKSTORE_WEB_TOKEN=TOKEN).address()
    page = httpx.get(address, headers=BEARER).text
    assert f"<title>Overview · {title}</title>" in page
    assert f'<a class="home" href="./">{title}</a>' in page


def test_token_is_read_from_a_file(command, tmp_path):
    """`alkstore web --token-file` reads the access token from a file, and ignores the file's
    trailing newline.
    """
    (tmp_path / "token").write_text(TOKEN + "\n")
    address = command("--token-file", tmp_path / "token").address()
    assert 200 == httpx.get(address, headers=BEARER).status_code


@pytest.fixture
def refused(path, monkeypatch):
    """Return a function that runs a failing `alkstore web` here, for its status and stderr."""
    monkeypatch.delenv("ALKSTORE_WEB_TOKEN", raising=False)

    def run(*options, **variables):
        environment = {"ALKSTORE_URL": f"sqlite:///{path}", **variables}
        done = CliRunner().invoke(root, ["web", *options], env=environment, prog_name="alkstore")
        assert "" == done.stdout
        assert "hunter2" not in done.stderr
        return done.exit_code, done.stderr

    return run


@pytest.mark.parametrize(
    ("options", "variables", "status", "said"),
    [
        (["--insecure"], {"ALKSTORE_WEB_TOKEN": TOKEN}, 2, "mutually exclusive"),
        ([], {"ALKSTORE_WEB_TOKEN": "short"}, 2, "16 ASCII characters"),
        (["--token-file", "/does/not/exist"], {}, 2, "/does/not/exist"),
        (["--token-file", os.devnull], {}, 2, "16 ASCII characters"),
        (["--port", "99999"], {}, 2, "99999"),
        (["--url", "mem:"], {}, 2, "its process"),
        (["--url", "sqlite:////does/not/exist.db"], {}, 3, "no file /does/not/exist.db"),
        (["--url", "nothing://x:hunter2@y"], {}, 3, "no engine supports"),
        (["nothing://x:hunter2@y"], {}, 2, "***"),
    ],
)
def test_unsafe_or_invalid_options_are_rejected(refused, options, variables, status, said):
    """`alkstore web` is started with an unsafe or invalid setting, such as a short access token
    or port 99999. It exits with a non-zero status, and its message explains the
    problem.
    """
    ended, told = refused(*options, **variables)
    assert (status, True) == (ended, said in told), told


def test_a_large_token_file_is_rejected(refused, tmp_path):
    """`alkstore web --token-file` is given a file of more than a megabyte. The command exits with
    status 2, and says that the file is too large to hold an access token.
    """
    (tmp_path / "dump").write_bytes(b"x" * (2**20 + 1))
    ended, told = refused("--token-file", str(tmp_path / "dump"), "--url", "mem:")
    assert (2, True) == (ended, "too large to be a token file" in told), told


def test_web_reports_a_port_that_is_in_use(refused):
    """`alkstore web` is told to listen on a port that is already in use. It exits with status 1,
    and its message names the host and port.
    """
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = str(taken.getsockname()[1])
        status, told = refused("--port", port)
    assert (1, True) == (status, f"cannot listen on '127.0.0.1', port {port}" in told)


async def test_serve_rejects_an_invalid_port_or_host(path):
    """`serve`, which runs the status page's HTTP server, raises `OSError` if it is given a port
    above 65535 or a malformed host name.
    """
    async with SqliteStore(path) as store:
        with pytest.raises(OSError, match="from 0 to 65535"):
            await serve(store, "127.0.0.1", 65_536 + 8_484, token=TOKEN)
        with pytest.raises(OSError, match=r"cannot listen on 'a\.\.b'"):
            await serve(store, "a..b", 0, token=TOKEN)


def test_insecure_needs_no_token_and_accepts_any_host(command):
    """`alkstore web --insecure --actions` is started without an access token. It answers a request
    whose Host header is not local, and the page is not read-only.
    """
    serving = command("--insecure", "--actions")
    page = httpx.get(serving.address(), headers={"host": "proxied.test"})
    assert (200, True) == (page.status_code, "read-only" not in page.text)


@pytest.mark.parametrize("options", [(), ("--actions",)])
def test_web_generates_a_token_if_none_is_configured(command, options):
    """`alkstore web` is started without an access token. It prints a link with a new token in its
    fragment, and denies the requests that lack this token.
    """
    serving = command(*options, ALKSTORE_WEB_TOKEN="")
    address, token = serving.address().split("#token=")
    with httpx.Client(base_url=address) as client:
        assert [401, 401] == [client.get(path).status_code for path in ("/jobs", "/metrics")]
        page = client.get("/jobs", headers={"alkstore-token": token})
        assert (200, not options) == (page.status_code, "read-only" in page.text)
        assert "Log out" in client.post("/login", data={"token": token}, follow_redirects=True).text
    assert (0, "", "") == serving.end()


async def test_every_page_shows_the_stored_data(path):
    """The status page's overview and its queue, job, stream and event pages each show the data of a
    SQLite store.
    """
    async with SqliteStore(path) as store:
        transport = httpx.ASGITransport(status_app(store, token=TOKEN, actions=True))
        async with httpx.AsyncClient(
            transport=transport, base_url="http://page.test", headers=BEARER
        ) as client:
            for address, shown in [
                ("/", "digest"),
                ("/queue?queue=mail", "worker-1"),
                ("/queue?queue=mail&state=pending", "{&#34;n&#34;:2}"),
                ("/queue?queue=mail&state=processing", "worker-1"),
                ("/queue?queue=mail&state=dead", "boom"),
                ("/queue?outbox=hooks", "Outbox"),
                ("/job?queue=mail&id=1", "boom"),
                ("/job?queue=mail&id=2", "worker-1"),
                ("/stream?stream=orders", "billing"),
                ("/event?stream=orders&offset=5", "4"),
            ]:
                page = await client.get(address)
                assert (address, 200) == (address, page.status_code)
                assert shown in page.text


async def test_actions_answer_503_while_the_database_is_locked(path):
    """Another connection holds SQLite's write lock. The status page still loads, but a request to
    redrive or purge dead jobs gets status 503. Once the lock is released, the redrive succeeds.
    """
    other = sqlite3.connect(path, isolation_level=None)
    async with SqliteStore(path, opts=SqliteOpts(busy_timeout=0.05)) as store:
        transport = httpx.ASGITransport(status_app(store, token=TOKEN, actions=True))
        async with httpx.AsyncClient(
            transport=transport, base_url="http://page.test", headers=BEARER
        ) as client:
            other.execute("BEGIN IMMEDIATE")
            answer = await client.post("/redrive?queue=mail", data={"one": "1"})
            assert 503 == answer.status_code
            assert "0 redriven and 0 already gone when the database failed" in answer.text
            assert (
                503
                == (
                    await client.post("/purge?queue=mail", data={"age": "all", "sure": "yes"})
                ).status_code
            )
            assert 200 == (await client.get("/queue?queue=mail&state=dead")).status_code
            other.execute("ROLLBACK")
            other.close()
            assert 303 == (await client.post("/redrive?queue=mail", data={"one": "1"})).status_code
