"""`alkstore worker` and its supervisor, in real processes on SQLite and Postgres.

Starting processes is slow, so each test checks several promises. Tests alternate between the
engines; ALKSTORE_TEST_FULL=1 runs each on both.
"""

import asyncio
import collections
import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
from http.client import HTTPConnection
from pathlib import Path
from unittest.mock import Mock

import psutil
import pytest
from prometheus_client.parser import text_string_to_metric_families

from alkstore_core import QueueOpts, open_store
from alkstore_core._app.supervisor.reloading import watch_sources
from alkstore_core._attempts.decision import ONE_START
from alkstore_core._store.process.os_signals import DUPLICATE_S
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App

KILLED = "worker process died: killed by SIGKILL"
FULL = os.environ.get("ALKSTORE_TEST_FULL")
ONCE = QueueOpts(max_attempts=1)

pytestmark = pytest.mark.slow


def on(engine):
    """Choose the engines of a test."""
    return pytest.mark.parametrize(
        "url", ["sqlite", "postgres"] if FULL else [engine], indirect=True
    )


async def until(condition):
    """Wait for a true value and return it."""
    async with asyncio.timeout(60):
        while not (value := condition()):  # noqa: ASYNC110 - other processes change it.
            await asyncio.sleep(0.02)
    return value


def gone(pid):
    """Return whether a process has exited."""
    try:
        return psutil.Process(pid).status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


class Site:
    """A directory with the App, its database and one worker command."""

    def __init__(self, path, url, store):
        self.path, self.url, self.store, self.process = path, url, store, None
        self.source = path / "jobs.py"
        shutil.copy(Path(__file__).parents[1] / "procs/supervised_app.py", self.source)

    def start(self, *flags, **env):
        """Start the command. ALKSTORE_URL names a database that it must not use."""
        main = "from alkstore_core.cli._entry import main; main()"
        with (self.path / "log").open("w") as log:
            self.process = subprocess.Popen(
                [sys.executable, "-c", main, "worker", "jobs:app", *flags],
                cwd=self.path,
                env={**os.environ, "APP_URL": self.url, "ALKSTORE_URL": "mem:", **env},
                stderr=log,
            )

    def task(self, name, **options):
        """Return a producer for one of the App's tasks."""

        def act(what: str) -> None: ...

        return App(self.store).task(act, name=name, **options)

    def log(self):
        """Return the log so far."""
        return (self.path / "log").read_text()

    def pids(self, name):
        """Return the processes that recorded an event, once for each time."""
        file = self.path / f"{name}.seen"
        return list(map(int, file.read_text().split())) if file.exists() else []

    async def seen(self, name, count=1):
        """Wait until an event has happened `count` times."""
        await until(lambda: len(self.pids(name)) >= count)
        return self.pids(name)

    async def logged(self, pattern):
        """Wait for a log line."""
        return await until(lambda: re.search(pattern, self.log()))

    async def status(self):
        """Wait for the exit status."""
        return await asyncio.to_thread(self.process.wait, 90)

    async def jobs(self, queue, state=None):
        """Return the attempts and error of each job."""
        return [(job.attempts, job.last_error) for job in await self.store.queue(queue).jobs(state)]

    async def probe(self, path):
        """Return the status of a health check."""
        return (await self.get(path))[0]

    async def scrape(self, **wanted):
        """Wait until the metrics have these totals, and return the samples by name."""
        async with asyncio.timeout(60):
            while True:
                found = collections.defaultdict(list)
                for family in text_string_to_metric_families((await self.get("/metrics"))[1]):
                    for sample in family.samples:
                        found[sample.name].append(sample)
                if all(sum(s.value for s in found[name]) == n for name, n in wanted.items()):
                    return found
                await asyncio.sleep(0.05)

    async def get(self, path):
        """Return the status and text of a page on the health port."""
        port = int((await self.logged(r"health checks on 127.0.0.1:(\d+)\n"))[1])
        with contextlib.closing(HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
            connection.request("GET", path)
            with connection.getresponse() as response:
                return response.status, response.read().decode()


@pytest.fixture
def url(request, tmp_path):
    """Provide an empty database."""
    if request.param == "sqlite":
        return f"sqlite:///{tmp_path}/app.db"
    return request.getfixturevalue("postgres_url")


@pytest.fixture
async def site(url, tmp_path):
    """Provide a site, and end its processes afterwards."""
    async with open_store(url) as store:
        site = Site(tmp_path, url, store)
        yield site
        site.process.kill()
        site.process.wait()
        sys.stderr.write(site.log())


@on("postgres")
async def test_a_killed_process_is_replaced_and_only_its_jobs_return(site):
    """When a worker process is killed, the supervisor starts a replacement and requeues the killed
    process's jobs, with the crash as their error. A job that another worker has claimed is left
    alone.
    """
    await site.store.queue("plain").enqueue("wait")
    await site.store.queue("plain").claim_one("another worker")
    await site.store.queue("plain").enqueue("wait")
    await site.store.outbox("hooks").enqueue("wait")
    ref = await site.task("task").enqueue("wait")
    site.start("--health-port", "0", "--url", site.url, APP_URL="mem:")
    first, *_ = await site.seen("wait", 3)
    assert site.url not in " ".join(psutil.Process(first).cmdline())
    assert [await site.probe(path) for path in ("/live", "/ready", "/")] == [200, 200, 404]

    os.kill(first, signal.SIGKILL)
    *_, second = await site.seen("wait", 6)
    assert await site.jobs("plain") == [(1, None), (2, KILLED)]
    assert await site.jobs("task") == [(2, KILLED)]
    await site.logged("restarting in")
    assert [failure.error for failure in (await ref.status()).errors] == [KILLED]
    site.process.send_signal(signal.SIGUSR1)
    assert await site.seen("usr1") == [second]

    # As systemd does: the child's two signals must not force a shutdown.
    os.kill(second, signal.SIGTERM)
    site.process.terminate()
    await site.logged("SIGTERM: shutting down")
    assert [await site.probe(path) for path in ("/live", "/ready")] == [200, 503]
    (site.path / "go").touch()
    assert await site.status() == 0
    assert (site.pids("wait-done"), site.pids("closed")) == ([second] * 3, [second])
    assert await site.jobs("task") == []
    assert "Traceback" not in site.log()


MEASURED = """
from prometheus_client import CollectorRegistry, Counter, Gauge
from alkstore_core.prometheus import WorkerMetrics

sold, metrics = Counter("sold", "Sales."), WorkerMetrics(registry=CollectorRegistry())
Gauge("started", "Processes.").set(1)
app.task(lambda what: sold.inc(2), name="sell", middlewares=[metrics.jobs])
"""


@on("sqlite")
async def test_metrics_are_totals_of_all_processes(site):
    """A supervisor runs two worker processes, and replaces each after two jobs. Its `/metrics` page
    adds up the counters of all processes, including those that have exited. The totals stay the
    same when the running processes are killed.
    """
    site.source.write_text(site.source.read_text() + MEASURED)
    for _ in range(3):
        await site.task("sell").enqueue("one")
    site.start("--health-port=0", "--processes=2", "--max-jobs=2")
    await site.seen("closed")
    totals = {"sold_total": 6, "alkstore_job_duration_seconds_count": 3, "started": 2}
    before = await site.scrape(**totals)
    assert sorted(s.labels["worker_process"] for s in before["started"]) == ["0", "1"]
    assert (len(before["alkstore_locks"]), before["sold_created"]) == (1, [])

    for pid in set(site.pids("v1")) - set(site.pids("closed")):
        os.kill(pid, signal.SIGKILL)
    await site.logged("restarting in")
    after = await site.scrape()
    for name in "sold_total", "alkstore_jobs_handled_total", "alkstore_job_duration_seconds_bucket":
        assert after[name] == before[name] != []
    assert "Traceback" not in site.log()


@on("sqlite")
@pytest.mark.parametrize(("processes", "neighbours"), [(1, 2), (2, 60)] if FULL else [(1, 2)])
async def test_only_the_job_that_kills_its_process_becomes_dead(site, processes, neighbours):
    """A job kills its worker process every time that it runs, and is dead after three attempts. The
    other jobs that were running in those processes still succeed. The supervisor waits longer
    before the second restart than before the first.
    """
    await site.store.queue("plain").enqueue_many(["short", "crash"] + ["short"] * neighbours)
    await site.task("task", max_attempts=3).enqueue("short")
    site.start(f"--processes={processes}", "--burst")
    assert await site.status() == 0
    assert await site.jobs("plain", "dead") == [(3, KILLED)]
    assert await site.jobs("task", "dead") == await site.jobs("plain") == []
    assert len(site.pids("short-done")) >= neighbours + 2
    assert {"0.1", "0.2"} <= set(re.findall(r"restarting in (\S+) s", site.log()))


HURRIED = """
from alkstore_core._app.supervisor import blocked, parent, process
from alkstore_core._worker.jobs import loop

blocked.SILENCE_S = parent.MOST_RETIRING = process.EXIT_S = 1
loop.CLEANUP_S = 0.1
"""


@on("sqlite")
async def test_a_hung_thread_ends_with_its_process_after_the_other_jobs(site):
    """A process with a hung job is replaced at once, and that job returns only after the process
    has finished its other job and exited. While there is no room for another old process, the next
    one with a hung job goes on working.
    """
    site.source.write_text(site.source.read_text() + HURRIED)
    await site.store.queue("plain").enqueue("wait")
    site.start(GRACE="0")
    (first,) = await site.seen("wait")
    await site.store.queue("timed", ONCE).enqueue("hang")
    await site.logged("replacing this process")
    await site.store.queue("plain").enqueue("wait")
    _, second = await site.seen("wait", 2)
    await site.task("timed-task", max_attempts=1).enqueue("hang")
    assert await site.seen("hang", 2) == [first, second]
    await asyncio.sleep(1)  # Nothing shows that a process has not been replaced.
    await site.store.queue("plain").enqueue("quick")
    assert await site.seen("quick") == [second]
    assert await site.jobs("timed", "processing") == [(1, None)]
    assert site.log().count("started worker process") == 2

    (site.path / "go").touch()
    for queue in ("timed", "timed-task"):
        await site.logged(f"supervisor: \\w+ '{queue}': job .* failed")
        assert await site.jobs(queue, "dead") == [(1, "timed out after 0.3 s")]
    assert sorted(site.pids("wait-done")) == sorted([first, second])
    await until(lambda: all(map(gone, site.pids("hang") + site.pids("sleeper"))))
    await site.seen("v1", 3)
    site.process.terminate()
    assert await site.status() == 0


LOCKING = """
import pathlib, sqlite3, time
import alkstore_core._app.supervisor.child as child

child.BLOCKED_S = 0.5

@app.task(name="lock", timeout=0.3)
def lock(what: str) -> None:
    database = sqlite3.connect(what.removeprefix("sqlite:///"))
    database.execute("BEGIN IMMEDIATE")
    pathlib.Path("go").touch()
    time.sleep(600)
"""


@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_a_hung_job_that_holds_the_write_lock_ends_with_its_process(site):
    """The other job has returned, but cannot save its outcome until then. So it runs again."""
    site.source.write_text(site.source.read_text() + HURRIED + LOCKING)
    await site.store.queue("plain", QueueOpts(visibility_timeout_s=3)).enqueue("wait")
    site.start(GRACE="0")
    (first,) = await site.seen("wait")
    await site.task("lock", max_attempts=1).enqueue(site.url)
    assert (await site.seen("wait-done", 2))[1] != first
    assert await site.jobs("lock", "dead") == [(1, "timed out after 0.3 s")]


@on("sqlite")
async def test_a_hung_consumer_ends_with_its_process(site):
    """Its event is handled again only after that process has exited, without a grace period."""
    consumer = 'app.consumer("orders", "audit", lease=3, timeout=0.1)(act)\n'
    site.source.write_text(site.source.read_text() + consumer)
    await site.store.stream("orders").publish("hang")
    site.start("--consumer", "audit", GRACE="600")
    first, second = await site.seen("hang", 2)
    assert first != second
    assert gone(first)


@on("sqlite")
async def test_a_process_with_a_blocked_event_loop_is_replaced_after_its_jobs_limits(site):
    """A job blocks the event loop of a worker process. The supervisor kills the process, and logs
    the line of code that was blocking. A replacement process runs the next job.
    """
    site.source.write_text(site.source.read_text() + HURRIED)
    ref = await site.task("block", max_attempts=1, visibility_timeout=3).enqueue("wait")
    site.start("--queue", "block", "--queue", "plain")
    (first,) = await site.seen("wait")
    await site.store.queue("plain").enqueue("quick")
    await site.logged(f"event loop of worker process {first} has been blocked for [3-9] s")
    assert first not in await site.seen("quick-done")
    assert re.search(r'jobs.py", line \d+ in block', site.log())
    await site.logged(
        f"process {first} ended: killed by SIGKILL because its event loop was blocked"
    )
    await site.logged(f"task 'block': job .*{ref.id}.* is dead")


@on("sqlite")
async def test_a_deploy_returns_jobs_only_after_their_code_has_ended(site):
    """A subprocess and a `to_thread` call outlast the grace period, and end with their process. The
    job that may start only once is dead, and says why.
    """
    site.source.write_text(site.source.read_text() + HURRIED)
    await site.task("task", max_attempts=1).enqueue("hang")
    await site.task("threaded").enqueue("wait")
    site.start(GRACE="0")
    (sleeper,) = await site.seen("sleeper")
    await site.seen("wait")
    site.process.terminate()
    assert await site.status() == 0
    assert gone(sleeper)
    assert await site.jobs("threaded", "pending") == [(0, None)]
    assert await site.jobs("task", "dead") == [(1, f"a shutdown interrupted it, and {ONE_START}")]


@on("sqlite")
async def test_without_a_supervisor_a_subprocess_ends_with_the_worker(site):
    """It would otherwise run beside the next attempt of the job that the worker has left."""
    await site.task("task").enqueue("hang")
    site.start("--processes=0", GRACE="0")
    (sleeper,) = await site.seen("sleeper")
    site.process.terminate()
    assert await site.status() == 0
    await until(lambda: gone(sleeper))


@on("sqlite")
async def test_the_plain_command_behaves_like_one_process(site):
    """The App sets uvloop's policy, and a wrapper's `sitecustomize` hides itself from subprocesses.
    The child has both. The log names no process, and stopping the child ends the command.
    """
    (wrapper := site.path / "wrapper").mkdir()
    (wrapper / "sitecustomize.py").write_text(
        "import os; os.environ['PYTHONPATH'] = os.environ['REST']\n"
        "with open('wrapped.seen', 'a') as file: print(os.getpid(), file=file)"
    )
    policy = "import uvloop\nasyncio.set_event_loop_policy(uvloop.EventLoopPolicy())\n"
    site.source.write_text(site.source.read_text() + policy)
    rest = os.environ.get("PYTHONPATH", "")
    await site.store.queue("plain").enqueue("quick")
    site.start(PYTHONPATH=f"{wrapper}{os.pathsep}{rest}", REST=rest)
    (child,) = await site.seen("quick-done")
    assert site.pids("wrapped") == [site.process.pid, child]
    os.kill(child, signal.SIGTERM)
    assert await site.status() == 0
    assert f"[{child}]" not in site.log()


@on("sqlite")
@pytest.mark.parametrize(
    ("code", "message"),
    [
        ("os.mkdir('once')", "supervisor has imported the App too"),
        ("if not Path('1').exists(): Path('1').touch(); app.handler('x')(act)", "for queue 'x'"),
    ],
    ids=["fails", "lacks a handler"],
)
async def test_an_app_that_differs_on_its_second_import_is_refused(site, code, message):
    """The command exits with status 1, and names the option that imports the App only once."""
    site.source.write_text(f"{site.source.read_text()}{code}\n")
    site.start()
    assert await site.status() == 1
    assert re.search(f"{message}.*--processes 0", site.log())


@on("postgres")
@pytest.mark.realtime
async def test_no_process_outlives_a_killed_supervisor(site):
    """A supervisor has two worker processes: one is running an async job, and the other is frozen
    by SIGSTOP. The supervisor is killed with SIGKILL. Both processes and all their subprocesses
    end, and the async job becomes pending without using an attempt.
    """
    await site.store.queue("plain").enqueue("hang")
    site.start("--processes", "2")
    await site.seen("v1", 2)
    await site.seen("sleeper")
    await site.store.queue("async").enqueue(None)
    busy = await site.seen("forever")
    (other,) = set(site.pids("v1")).difference(busy)
    family = psutil.Process(site.process.pid).children(recursive=True)
    os.kill(other, signal.SIGSTOP)
    site.process.kill()
    await until(lambda: all(gone(process.pid) for process in family))
    assert await site.jobs("async", "pending") == [(0, None)]


@on("postgres")
async def test_a_second_signal_returns_running_jobs(site):
    """A worker process under a supervisor is running an async job and a `def` job. One SIGINT
    starts a graceful shutdown, and a second SIGINT makes the worker exit without waiting for the
    jobs. Both jobs become pending again without using an attempt.
    """
    await site.store.queue("async").enqueue(None)
    await site.store.queue("plain").enqueue("wait")
    site.start("--processes", "1")
    await site.seen("wait")
    await site.seen("forever")
    site.process.send_signal(signal.SIGINT)
    await site.logged("SIGINT: shutting down")
    await asyncio.sleep(DUPLICATE_S)  # or else it is a duplicate
    site.process.send_signal(signal.SIGINT)
    assert await site.status() == 0
    assert await site.jobs("async", "pending") == [(0, None)]
    assert await site.jobs("plain", "pending") == [(0, None)]


@on("postgres")
async def test_max_jobs_is_exact_across_queues(site):
    """`--max-jobs 3` replaces a worker process after three jobs. With five jobs in two queues, the
    first process runs exactly three, and its replacement runs the other two.
    """
    await site.store.queue("plain", ONCE).enqueue_many(["quick"] * 4)
    await site.task("task", max_attempts=1).enqueue("quick")
    site.start("--max-jobs", "3", "--burst")
    assert await site.status() == 0
    first, second = site.pids("closed")
    assert site.pids("quick-done") == [first] * 3 + [second] * 2


@on("sqlite")
async def test_max_memory_replaces_a_process_once_it_has_worked(site):
    """A worker is started with a `--max-memory` so low that its process exceeds it from the start.
    The supervisor replaces the process only after it has run a job, so the low limit does not
    prevent progress.
    """
    await site.store.queue("plain").enqueue("quick")
    site.start("--max-memory", "1M", "--queue", "plain")
    first, _ = await site.seen("v1", 2)
    site.process.terminate()
    assert await site.status() == 0
    assert site.pids("quick-done") == [first]
    assert site.log().count("exceeds --max-memory") == 1


@on("sqlite")
async def test_reload_runs_new_code_and_survives_a_syntax_error(site):
    """A worker is started with `--reload`, which restarts it when its source files change. The
    App's file is saved with a syntax error, and the worker logs the error. When the file is
    corrected, a new process starts with the new code.
    """
    text = site.source.read_text()
    site.start("--reload")
    await site.seen("v1")
    site.source.write_text("def (")
    await site.logged("SyntaxError")
    site.source.write_text(text.replace('"v1"', '"v2"'))
    await site.seen("v2")
    site.process.terminate()
    assert await site.status() == 0


async def test_reload_reports_a_watcher_that_fails(monkeypatch):
    """An error in the thread that watches the files is raised, instead of ending reloads unseen."""
    monkeypatch.setattr("watchfiles.watch", Mock(side_effect=OSError("watch limit reached")))
    with pytest.raises(OSError, match="watch limit"):
        await watch_sources("json:app", print)


GEVENT = "from gevent import monkey\nmonkey.patch_all()\n"


@on("sqlite")
async def test_an_application_that_patches_with_gevent_is_supervised(site):
    """The App's module applies gevent's patches. Its process runs a job, reports metrics and is
    reloaded. After SIGTERM, the running job finishes and the supervisor exits normally.
    """
    site.source.write_text(text := GEVENT + site.source.read_text() + MEASURED)
    await site.task("sell").enqueue("one")
    site.start("--reload", "--health-port=0")
    await site.scrape(sold_total=2)
    site.source.write_text(text.replace('"v1"', '"v2"'))
    await site.seen("v2")
    await site.store.queue("plain").enqueue("wait")
    await site.seen("wait")
    site.process.terminate()
    await site.logged("SIGTERM: shutting down")
    (site.path / "go").touch()
    assert await site.status() == 0
    assert site.pids("wait-done") == site.pids("v2")
    assert not re.search("Traceback|ERROR", site.log())


SPINNING = """
import os
from gevent import monkey
from alkstore_core import App, open_store
from alkstore_core.sync import SyncStore

app = App(SyncStore(open_store(os.environ["APP_URL"])))

@app.handler("spin")
def spin() -> None:
    os.write(2, b"spinning")
    while True:
        monkey.get_original("time", "sleep")(0.01)
"""


@on("sqlite")
@pytest.mark.realtime
async def test_a_process_that_starts_patched_notices_the_death_of_its_supervisor(site):
    """`sitecustomize` applies gevent's patches before alkstore is imported. A job on a
    `SyncStore` then blocks all greenlets. The process still logs that its supervisor died.
    """
    (site.path / "sitecustomize.py").write_text(GEVENT)
    site.source.write_text(SPINNING)
    await site.store.queue("spin").enqueue(None)
    site.start("--processes=1", PYTHONPATH=os.pathsep.join([str(site.path), *sys.path]))
    await site.logged("spinning")
    assert "supervisor has died" not in site.log()
    site.process.kill()
    await site.logged("supervisor has died")


@on("sqlite")
async def test_a_failure_at_startup_ends_the_supervisor(site):
    """When the App's lifespan fails at start-up, the supervisor logs the error and exits with
    status 1.
    """
    site.start("--processes", "1", BROKEN="1")
    assert await site.status() == 1
    assert "lifespan failed: RuntimeError: no credentials" in site.log()


@on("sqlite")
@pytest.mark.parametrize("given", ["{}", "open_store({})", "SyncStore(open_store({}))"])
@pytest.mark.repeat_on("^open_store")
async def test_burst_runs_all_due_work_and_exits(site, given):
    """`alkstore worker --burst` is started on a database with a stream event, three jobs that share
    a lock, and a delayed job. It handles the event and runs the three jobs. It then exits with
    status 0, and leaves the delayed job pending.
    """
    imports = "from alkstore_core import open_store\nfrom alkstore_core.sync import SyncStore\n"
    plain = 'os.environ["APP_URL"]'
    site.source.write_text(imports + site.source.read_text().replace(plain, given.format(plain)))
    await site.store.stream("events").publish("quick")
    for _ in range(3):
        await site.task("task").using(lock="one").enqueue("quick")
    await site.task("task").using(delay=3600).enqueue("later")
    await site.store.queue("timed").enqueue("quick")
    await Fleet(site.store).pause("timed")
    site.start("--burst")
    assert await site.status() == 0
    assert site.pids("quick-done") == [site.process.pid] * 4
    assert await site.jobs("task") == [(0, None)]
    assert "queue 'timed', 4 tasks (block, task, threaded, ...)\n" in site.log()
