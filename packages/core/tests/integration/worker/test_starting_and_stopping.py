"""A worker waits for its database, and obeys a stop request at every stage."""

import asyncio
import contextlib
import os
import shutil
import signal
import socket
import sqlite3
import ssl
import subprocess
import sys
from pathlib import Path

import asyncpg
import psutil
import pytest
from sqlalchemy import make_url
from task_rig import running

from alkstore_core import DatabaseError, StopToken, open_store
from alkstore_core._app.database_wait import VARIABLE
from alkstore_core._store.process import os_signals
from alkstore_core.support.availability import unavailability
from alkstore_core.worker import App

COMMAND = [str(Path(sys.executable).with_name("alkstore")), "worker", "jobs:app"]
MODES = {
    "command": [*COMMAND, "--processes", "0"],
    "supervised": COMMAND,
    "run": [sys.executable, "jobs.py"],
}
NAMESPACE = ["unshare", "--map-root-user", "--pid", "--fork", "--mount-proc", "--kill-child"]
SUBREAPER = """
import ctypes, os, sys
ctypes.CDLL(None).prctl(36, 1, 0, 0, 0)  # PR_SET_CHILD_SUBREAPER
del sys.argv[0]
getpid, os.getpid = os.getpid, lambda: setattr(os, "getpid", getpid) or 1
from alkstore_core.cli import main
main()
"""


async def eventually(condition):
    """Wait for another process to make a condition true."""
    async with asyncio.timeout(90):
        while not condition():  # noqa: ASYNC110 - another process changes it.
            await asyncio.sleep(0.02)


class Site:
    """A directory with a copy of `procs/starting_app.py`, and one worker process that runs it."""

    def __init__(self, path):
        self.path, self.url, self.process = path, f"sqlite:///{path}/a.db", None
        shutil.copy(Path(__file__).parents[1] / "procs/starting_app.py", path / "jobs.py")

    async def enqueue(self, name):
        """Enqueue a job without importing the App."""
        async with open_store(self.url) as store:
            return (await App(store).task(lambda: None, name=name).enqueue()).id

    async def start(self, command, stage, **env):
        """Start the worker and wait until it is held at a stage."""
        env = {**os.environ, "ALKSTORE_URL": self.url, "STAGE": stage, **env}
        with (self.path / "log").open("w") as log:
            self.process = psutil.Popen(command, cwd=self.path, env=env, stderr=log)
        await eventually(lambda: self.reached(stage) or stage in self.log())

    def reached(self, stage):
        """Return whether the App has reached a stage."""
        return (self.path / stage).exists()

    def log(self):
        """Return the log so far."""
        return (self.path / "log").read_text()

    async def status(self):
        """Wait for the exit status."""
        await eventually(lambda: self.process.poll() is not None)
        return self.process.returncode


@pytest.fixture
def site(tmp_path):
    """Provide a site, and end its worker afterwards."""
    site = Site(tmp_path)
    yield site
    if site.process.poll() is None:
        for process in (*site.process.children(recursive=True), site.process):
            with contextlib.suppress(psutil.NoSuchProcess):
                process.kill()
        site.process.wait()
    sys.stderr.write(site.log())


@pytest.fixture
def down():
    """The URL of a Postgres server that refuses connections."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"postgresql://me@127.0.0.1:{reserved.getsockname()[1]}/app"


def test_signals_within_a_second_are_one_request(monkeypatch):
    """`StopRequests.is_new` is asked about six stop signals, such as SIGTERM, that arrive within
    about two seconds. A signal that comes less than a second after the last accepted one is treated
    as a duplicate. The others are accepted as new requests to stop.
    """
    requests, now = os_signals.StopRequests(), iter((5, 5.02, 5.99, 6, 6.5, 7.1))
    with monkeypatch.context() as patch:
        patch.setattr(os_signals.time, "monotonic", lambda: next(now))
        new = [requests.is_new() for _ in range(6)]
    assert new == [True, False, False, True, False, True]


@pytest.mark.slow
@pytest.mark.parametrize("mode", MODES)
@pytest.mark.repeat_on("command")
async def test_two_simultaneous_signals_do_not_force_a_shutdown(site, mode):
    """A second stop signal normally forces a worker to exit at once. Here, a worker gets SIGTERM
    and SIGINT at the same moment, and treats them as one request. It finishes its running job, runs
    the App's clean-up code, and exits with status 0.
    """
    await site.enqueue("job")
    await site.start(MODES[mode], "running")
    site.process.suspend()  # so that a slow test cannot separate them
    for process in (*site.process.children(), site.process):
        process.send_signal(signal.SIGTERM)
        process.send_signal(signal.SIGINT)
    site.process.resume()
    await eventually(lambda: mode == "run" or "shutting down" in site.log())
    (site.path / "go").touch()
    assert await site.status() == 0
    assert site.reached("finished")
    assert site.reached("left")
    assert "forcing" not in site.log()


@pytest.mark.slow
@pytest.mark.parametrize("mode", MODES)
@pytest.mark.repeat_on("command")
async def test_sigterm_cancels_a_lifespan_that_is_starting(site, mode):
    """A worker gets SIGTERM while its App's lifespan is still starting up. The lifespan's `finally`
    block runs, no job starts, and the worker exits with status 0.
    """
    await site.enqueue("job")
    await site.start(MODES[mode], "entering")
    site.process.terminate()
    assert await site.status() == 0
    assert (site.reached("left"), site.reached("running")) == (True, False)


@pytest.mark.slow
async def test_sigterm_ends_a_start_up_that_blocks(site):
    """When the App's lifespan blocks the event loop while the worker starts, SIGTERM still
    terminates the worker process.
    """
    await site.start(MODES["command"], "blocked", STARTUP_S="1.1")
    site.process.terminate()
    assert await site.status() == -signal.SIGTERM


@pytest.mark.slow
def test_a_blocked_start_up_can_be_signalled_under_gevent():
    """The signal that ends a blocked start-up arrives although gevent has replaced thread ids."""
    program = (
        "from gevent import monkey; monkey.patch_all(); "
        "from alkstore_core.support.platforms import signal_main_thread; signal_main_thread(15)"
    )
    assert subprocess.call([sys.executable, "-c", program]) == -signal.SIGTERM


@pytest.mark.slow
async def test_only_a_second_sigterm_interrupts_the_clean_up(site):
    """A worker started with `--burst` has run out of jobs, and is in the clean-up code of the App's
    lifespan. It keeps running after one SIGTERM. Another SIGTERM, sent after a short pause,
    terminates it.
    """
    await site.start([*COMMAND, "--burst"], "leaving")
    site.process.terminate()
    await eventually(lambda: "shutting down" in site.log())
    await asyncio.sleep(os_signals.DUPLICATE_S)
    assert site.process.poll() is None
    site.process.terminate()
    assert await site.status() == -signal.SIGTERM


@pytest.mark.slow
@pytest.mark.parametrize("stage", ["importing", "running"])
@pytest.mark.skipif(sys.platform != "linux", reason="PID namespaces exist only on Linux")
async def test_worker_as_pid_1_stops_and_reaps_orphans(site, stage):
    """`alkstore worker` runs as process 1 of a container, and reaps the orphaned processes that it
    inherits. On SIGTERM it exits with status 0, whether it is still importing the App or is running
    a job.
    """
    real = shutil.which("unshare") and not subprocess.call([*NAMESPACE, "true"])  # noqa: ASYNC221
    await site.enqueue("job")
    await site.start([*(NAMESPACE if real else [sys.executable, "-c", SUBREAPER]), *COMMAND], stage)
    first = site.process.children()[0] if real else site.process
    await eventually(lambda: len(first.children()) == 1)
    first.terminate()
    if stage == "running":
        await eventually(lambda: "shutting down" in site.log())
        (site.path / "go").touch()
    assert await site.status() == 0
    assert site.reached("finished") == (stage == "running")


@pytest.mark.slow
@pytest.mark.parametrize("url", ["postgres"], indirect=True)
async def test_a_jobs_forked_child_enqueues(site, url):
    """On Postgres, a child process that a job has forked can enqueue a job, which the worker then
    runs.
    """
    site.url = url
    ref = await site.enqueue("forks")
    await site.start([*COMMAND, "--burst"], "left")
    assert await site.status() == 0
    async with open_store(url) as store:
        task = App(store).task(lambda: None, name="forks", keep_result=60)
        assert await task.ref(ref).result() == 0
    assert site.reached("finished")


@pytest.mark.slow
async def test_the_command_stops_while_it_waits_for_the_database(site, down):
    """`alkstore worker --wait-for-database 600` starts while its database is unreachable. It waits,
    because the option overrides `ALKSTORE_WAIT_FOR_DATABASE=0`. On SIGTERM during the wait, it
    exits with status 0.
    """
    command = [*MODES["supervised"], "--wait-for-database", "600"]
    await site.start(command, "waiting up to", ALKSTORE_URL=down, **{VARIABLE: "0"})
    site.process.terminate()
    assert await site.status() == 0


@pytest.mark.slow
async def test_the_command_gives_up_on_the_database(site, down):
    """`alkstore worker` is told to wait 0.2 seconds for its database at start-up. When the database
    stays unreachable, the command exits with status 3.
    """
    await site.start(COMMAND, "Error: cannot", ALKSTORE_URL=down, **{VARIABLE: "0.2"})
    assert await site.status() == 3


@pytest.mark.slow
async def test_a_worker_waits_for_its_database(postgres_url, proxy_to, caplog):
    """A worker that starts while Postgres refuses connections logs that it is waiting, and runs the
    pending job once it can connect.
    """
    proxy, done = await proxy_to(postgres_url), asyncio.Event()
    app = App(proxy.url)

    @app.handler("q")
    async def work() -> None:
        done.set()

    async with open_store(postgres_url) as store:
        await store.queue("q").enqueue(None)
    proxy.refuse()
    async with running(app):
        await eventually(lambda: "waiting up to" in caplog.text)
        proxy.refuse(refusing=False)
        await done.wait()


async def test_wait_for_the_database_can_be_disabled_or_stopped(down, caplog, monkeypatch):
    """`App.run` is called while the database is down. With `ALKSTORE_WAIT_FOR_DATABASE=0`, it
    raises `DatabaseError` at once. With the argument `wait_for_database=600`, it waits for the
    database instead, and returns when it is asked to stop.
    """
    monkeypatch.setenv(VARIABLE, "0")
    with pytest.raises(DatabaseError, match="cannot use"):
        await App(down).run()
    assert "waiting" not in caplog.text
    stop = StopToken()
    worker = asyncio.create_task(App(down).run(stop=stop, signals=False, wait_for_database=600))
    await eventually(lambda: "waiting up to" in caplog.text)
    stop.stop()
    await worker


@pytest.mark.parametrize("wrong", ["username", "database", "file"])
async def test_a_wrong_url_fails_at_once(postgres_url, tmp_path, caplog, wrong):
    """An App's database URL names a Postgres user, a Postgres database or a SQLite directory that
    does not exist. `App.run` raises `DatabaseError` at once, instead of waiting for the database as
    it would in an outage.
    """
    url = f"sqlite:///{tmp_path}/missing/a.db"
    if wrong != "file":
        url = make_url(postgres_url).set(**{wrong: "missing"})
    with pytest.raises(DatabaseError, match="missing"):
        await App(url).run()
    assert "waiting" not in caplog.text


@pytest.mark.parametrize(
    ("cause", "waits"),
    [
        (asyncpg.CannotConnectNowError("the database system is starting up"), True),
        (asyncpg.TooManyConnectionsError("too many clients already"), True),
        (asyncpg.ProtocolViolationError("server login has been failing"), True),
        (socket.gaierror(-2, "Name or service not known"), True),
        (TimeoutError(), True),
        (asyncpg.InvalidPasswordError("password authentication failed"), False),
        (asyncpg.ProtocolViolationError("SASL authentication failed"), False),
        (ssl.SSLCertVerificationError("self-signed certificate"), False),
        (sqlite3.DatabaseError("file is not a database"), False),
    ],
)
def test_start_up_waits_for_outages_but_not_for_permanent_errors(cause, waits):
    """A starting worker uses `unavailability` to decide whether to wait for its database after a
    connection error. The function returns true for temporary errors, such as a timeout. It returns
    false for permanent ones, such as a wrong password.
    """
    error = DatabaseError("cannot use the database")
    error.__cause__ = cause
    assert bool(unavailability(error)) is waits


@pytest.mark.parametrize("value", ["soon", "-1", "nan", "inf"])
async def test_invalid_database_wait_in_the_environment_is_rejected(monkeypatch, value):
    """If `ALKSTORE_WAIT_FOR_DATABASE` is anything but a finite, non-negative number, `App.run`
    raises a `ValueError` that names the variable and its value.
    """
    monkeypatch.setenv(VARIABLE, value)
    with pytest.raises(ValueError, match=f"{VARIABLE} must be .* not '{value}'"):
        await App("mem:").run()
