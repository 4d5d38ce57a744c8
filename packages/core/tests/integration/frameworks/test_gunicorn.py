"""The sync API under gunicorn and gevent, on Postgres and SQLite."""

import contextlib
import http.client
import itertools
import json
import os
import signal
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from alkstore_core import open_store
from alkstore_core.sync import SyncStore

pytestmark = pytest.mark.slow

PROCS = Path(__file__).parents[1] / "procs"
# These cover each worker class and each way to load on both engines. The other setups are repeats.
MARKS = {
    ("sqlite", "gevent", "preload", "request"): (),
    ("sqlite", "sync", "preload", "import"): (),
    ("postgres", "gevent", "preload", "import"): (),
    ("sqlite", "gthread", "plain", "import"): pytest.mark.slow,
    ("sqlite", "gevent", "patched", "import"): pytest.mark.slow,
    ("sqlite", "gevent", "post_fork", "import"): pytest.mark.slow,
    ("postgres", "sync", "plain", "import"): pytest.mark.slow,
    ("postgres", "gthread", "preload", "request"): pytest.mark.slow,
    ("postgres", "gevent", "patched", "import"): pytest.mark.slow,
    ("postgres", "gevent", "post_fork", "import"): pytest.mark.slow,
}
REPEAT = (pytest.mark.slow, pytest.mark.repeat)
CONFIGS = {
    "plain": "",
    "preload": "preload_app = True",
    "patched": "import gevent.monkey; gevent.monkey.patch_all(); preload_app = True",
    "post_fork": "def post_fork(server, worker): import django_site",
}
SETUPS = [
    pytest.param(url, kind, *start, marks=MARKS.get((url, kind, *start), REPEAT))
    for url, kind, start in itertools.product(
        ("sqlite", "postgres"),
        ("sync", "gthread", "gevent"),
        (*((load, "import") for load in CONFIGS), ("preload", "request")),
    )
    if kind == "gevent" or start[0] in {"plain", "preload"}
]


@pytest.fixture
def url(request, tmp_path):
    """Return the URL of an empty database. A host name makes asyncio start resolver threads."""
    if request.param == "sqlite":
        return f"sqlite:///{tmp_path}/app.db"
    return request.getfixturevalue("postgres_url").replace("127.0.0.1", "localhost")


@contextlib.contextmanager
def gunicorn(folder, options, **environment):
    """Serve the site, yield a function that requests a path, and expect a clean shutdown."""
    log = folder / "log"
    with socket.create_server(("127.0.0.1", 0)) as listener, log.open("w") as output:

        def get(path):
            client = http.client.HTTPConnection(*listener.getsockname(), timeout=50)
            with contextlib.closing(client):
                client.request("GET", path)
                response = client.getresponse()
                assert response.status == 200, log.read_text()
                return json.load(response)

        options = [*options, "--graceful-timeout=90", f"--bind=fd://{listener.fileno()}"]
        server = subprocess.Popen(
            [sys.executable, "-m", "gunicorn", *options, "django_site"],
            cwd=PROCS,
            env={**os.environ, "HOME": str(folder), "XDG_RUNTIME_DIR": str(folder), **environment},
            pass_fds=[listener.fileno()],
            stderr=output,
            process_group=0,
        )
        try:
            yield get
            server.terminate()
            assert server.wait(30) == 0
            # Python prints this KeyError for any thread that started before gevent's patch.
            text = log.read_text()
            assert text.count("Traceback") == text.count("del _active[get_ident()]"), text
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(server.pid, signal.SIGKILL)
            server.wait()


@pytest.mark.parametrize(("url", "kind", "load", "open_at"), SETUPS, indirect=["url"])
# Each of these ways to start gevent also runs on the other database.
@pytest.mark.repeat_on("sqlite-gevent-post_fork|postgres-gevent-patched")
@pytest.mark.repeat_on("sqlite-gevent-preload")
def test_django_under_gunicorn_commits_the_jobs_of_requests(tmp_path, url, kind, load, open_at):
    """Gunicorn serves a Django site, and 16 requests enqueue jobs concurrently. All the jobs are
    stored, with each gunicorn worker class. The exception is a SQLite store that was opened before
    gunicorn forked: there, each request gets an error that says to remove `--preload`.
    """
    config = tmp_path / "config.py"
    config.write_text(CONFIGS[load])
    options = [f"--worker-class={kind}", f"--config={config}"]
    options += ["--threads=8"] if kind == "gthread" else []
    numbers = list(range(1, 17))
    with (
        ThreadPoolExecutor(8) as pool,
        gunicorn(tmp_path, options, STORE_URL=url, OPEN_AT=open_at) as get,
    ):
        answers = list(pool.map(get, [f"/write/{number}" for number in numbers]))
        if url.startswith("sqlite") and open_at == "import" and "preload_app" in CONFIGS[load]:
            assert all("remove --preload" in answer for answer in answers)
            numbers = []
        else:
            assert answers == numbers
        if numbers and kind != "sync":
            # A request that waits must not block the one that wakes it.
            waiting = pool.submit(get, "/wait/1")
            while not waiting.done():
                assert get("/notify/2") == 2
            assert waiting.result() == 1
    with SyncStore(open_store(url)) as store:
        stored = sorted(job.payload_as(int) for job in store.queue("q").jobs())
    assert stored == sorted(numbers + [-number for number in numbers])


def output_of(program, url):
    """Run a program that must succeed silently on stderr, and return its lines."""
    command = [sys.executable, "-Wignore::DeprecationWarning", "-uc", program, url]
    done = subprocess.run(command, capture_output=True, text=True, timeout=50, check=False)
    assert (done.returncode, done.stderr) == (0, ""), done.stderr
    return done.stdout.splitlines()


GEVENT = """
import gevent.monkey; gevent.monkey.patch_all()
import sys
from alkstore_core import StopToken, open_store
from alkstore_core.sync import SyncStore
from alkstore_core.worker import Worker

hub, stop = gevent.get_hub(), StopToken()
def handle(payload):
    print(payload, gevent.get_hub() is hub, store.queue("q").stats().processing)
    stop.stop()

with SyncStore(open_store(sys.argv[1])) as store:
    with store.listen("c") as wakes, gevent.Timeout(0.3, False), store.transaction() as tx:
        tx.enqueue_tx("q", "rolled back")
        wakes.recv()
    store.queue("q").enqueue("kept")
    store.run(Worker(store.wrapped, "q", handle), stop=stop)
"""


@pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True)
@pytest.mark.slow
def test_gevent_timeout_rolls_back_a_transaction(url):
    """In a process that gevent has patched, a transaction enqueues a job and then blocks until a
    `gevent.Timeout` interrupts it. That job is rolled back. A job that is enqueued afterwards is
    handled by a worker on the application's own gevent hub.
    """
    assert output_of(GEVENT, url) == ["kept True 1"]


FORK = """
import gc, os, sys
from sqlalchemy import create_engine, make_url
from alkstore_core import DatabaseError, open_store
from alkstore_core.sync import SyncStore

with SyncStore(open_store(sys.argv[1])) as store:
    queue = store.queue("q")
    queue.enqueue("claimed")
    claim, lock, wakes = queue.claim_one("w"), store.try_lock("l", "o", 99), store.listen("c")
    tx = store.begin_tx()
    tx.enqueue_tx(queue, "parent")
    if not os.fork():
        engine = create_engine(make_url(sys.argv[1]).set(drivername="postgresql+psycopg"))
        with engine.begin() as connection:
            store.join(connection).enqueue_tx(queue, "joined")
        engine.dispose()
        queue.enqueue("child")
        for call in (tx.commit, claim.ack, lock.release, wakes.recv):
            try:
                call()
            except DatabaseError as error:
                print("belongs to the parent" in str(error))
        gc.collect()
        sys.exit()
    os.wait()
    tx.commit()
    print(claim.ack(), lock.release(), *(job.payload_as(str) for job in queue.jobs()))
"""


def test_postgres_reconnects_in_a_forked_child(postgres_url):
    """A process forks while its Postgres store is open. The child can enqueue on connections of its
    own, but gets `DatabaseError` if it uses the parent's transaction, claim, lock or listener.
    """
    assert output_of(FORK, postgres_url) == [*["True"] * 4, "True True parent joined child"]
