"""Workers wait out a database outage, while other processes get an error."""

import contextvars
import signal
import time
from types import SimpleNamespace
from urllib.parse import urlsplit

import psycopg
import pytest
from billiard.pool import soft_timeout_sighandler
from celery.app.trace import build_tracer
from celery.exceptions import SoftTimeLimitExceeded, TimeLimitExceeded
from celery_rig import PATIENCE, until

from alkstore_celery import Backend, _backlog, _outages, using
from alkstore_celery._database import Database
from alkstore_core import DatabaseError

# Only the first loop that meets an outage logs a warning. The others log at DEBUG.
DEBUG_LOG = ("--loglevel=debug", "--logfile=worker.log")


def has_logged(rig, text):
    """Return whether a worker that was started with `DEBUG_LOG` has logged a text."""
    return text in (rig.home / "worker.log").read_text(errors="replace")


@pytest.fixture
def allow(server_url, postgres_url):
    """A function that makes the test's database accept or refuse connections."""
    name = urlsplit(postgres_url).path[1:]
    with psycopg.connect(server_url, autocommit=True) as admin:

        def allow(is_allowed):
            admin.execute(f'ALTER DATABASE "{name}" ALLOW_CONNECTIONS {is_allowed}')
            if not is_allowed:
                end = "SELECT pg_terminate_backend(pid, 9000) FROM pg_stat_activity"
                admin.execute(f"{end} WHERE datname = %s", [name])

        yield allow
        allow(True)


@pytest.fixture
def pauses(allow, monkeypatch):
    """The pauses of waiting callers. Each counts as an hour, and every third ends the outage."""
    pauses = []

    def sleep(seconds):
        pauses.append(seconds)
        if len(pauses) % 3 == 0:
            allow(True)
        elif len(pauses) % 3 == 2:
            raise SoftTimeLimitExceeded

    clock = SimpleNamespace(sleep=sleep, monotonic=lambda: time.monotonic() + 3600 * len(pauses))
    monkeypatch.setattr(_outages, "time", clock)
    monkeypatch.setattr(Backend, "retry_policy", {"max_retries": 1, "interval_start": 0})
    return pauses


def run(rig, function, **request):
    """Run a function as a worker runs a task."""
    function.__name__ = "run"
    task = rig.app.task(name="run", shared=False)(function)
    tracer = build_tracer(task.name, task, app=rig.app)
    return tracer("t", (), {}, {"id": "t", "delivery_info": {}, **request})


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.parametrize("then", ["chord", "chain"])
def test_a_finished_task_waits_for_the_database(postgres_url, rigs, allow, pauses, then):
    """The database goes down just as a task in a chain or chord finishes. The worker waits for the
    database, even past the task's soft time limit, and then stores the result and sends the next
    task.
    """
    rig = rigs(postgres_url)
    rig.app.backend.set_chord_size("g", 1)
    request = {"chain": [rig.sig("echo")]}
    if then == "chord":
        request = {"chord": rig.sig("echo"), "group": "g"}
    run(rig, lambda: allow(False), **request)
    assert ("SUCCESS", 1, 3) == (rig.app.AsyncResult("t").state, len(rig.queue.jobs()), len(pauses))


def test_a_soft_time_limit_does_not_repeat_a_send(postgres_url, rigs, monkeypatch):
    """A Celery task in a chain finishes, and its worker sends the chain's next task. The first
    task's soft time limit fires just after that message is stored. The first task still succeeds,
    and the next task is queued only once.
    """
    rig, patiently, signals = rigs(postgres_url), Database._patiently, [signal.SIGUSR1]

    def interrupted(database, function):
        def call():
            value = function()
            if signals and rig.queue.jobs():
                signal.raise_signal(signals.pop())
            return value

        return patiently(database, call)

    monkeypatch.setattr(Database, "_patiently", interrupted)
    before = signal.signal(signal.SIGUSR1, soft_timeout_sighandler)
    try:
        run(rig, lambda: None, chain=[rig.sig("echo")])
    finally:
        assert soft_timeout_sighandler is signal.signal(signal.SIGUSR1, before)
    assert ("SUCCESS", 1, []) == (rig.app.AsyncResult("t").state, len(rig.queue.jobs()), signals)


def test_a_send_during_an_outage_waits_until_the_soft_time_limit(postgres_url, rigs, allow, pauses):
    """A running Celery task sends another task while the database is down. The send blocks until
    the running task's soft time limit raises `SoftTimeLimitExceeded`. The task catches that and
    sends again, which blocks until the database is back and then succeeds.
    """
    rig = rigs(postgres_url)

    def send():
        allow(False)
        with pytest.raises(SoftTimeLimitExceeded):
            rig.send("echo", 1)
        rig.send("echo", 2)

    run(rig, send)
    assert (1, 3) == (len(rig.queue.jobs()), len(pauses))


def test_only_workers_wait_out_an_outage(postgres_url, rigs, allow, pauses):
    """While the database is down, client code that calls Celery's result backend gets
    `DatabaseError` at once. When a worker's message consumer calls the backend, the call waits
    until the database is back, and then succeeds.
    """
    backend = rigs(postgres_url).app.backend
    allow(False)
    with pytest.raises(DatabaseError):
        backend.get_state("t")
    assert [] == pauses

    def consume():
        _outages.note_consumer()
        pauses.extend([0, 0])
        backend.mark_as_failure("t", KeyError())

    contextvars.copy_context().run(consume)
    assert "FAILURE" == backend.get_state("t")


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.parametrize(
    "settings",
    [
        {"result_backend_transport_options": {"retry_policy": {"max_retries": 0}}},
        {"result_backend_always_retry": True, "result_backend_max_retries": 1},
        {"result_backend_always_retry": False},
    ],
)
def test_explicit_retry_settings_replace_waiting_for_the_database(
    postgres_url, rigs, allow, pauses, settings
):
    """By default, a Celery task that writes to the result backend waits out a database outage. If
    the application limits the backend's retries, for example with
    `result_backend_always_retry=False`, the write raises `DatabaseError` instead.
    """
    rig = rigs(postgres_url, settings=settings)

    def store():
        allow(False)
        with pytest.raises(DatabaseError):
            rig.app.backend.store_result("t", 1, "PROGRESS")
        allow(True)

    run(rig, store)
    assert ("SUCCESS", []) == (rig.app.AsyncResult("t").state, pauses)


@pytest.mark.slow
@pytest.mark.oldest
def test_buffered_events_are_stored_after_an_outage(postgres_url, rigs, allow, monkeypatch):
    """Five Celery monitoring events are sent while the database is down. The sender does not block,
    but buffers them, and its buffer holds only three. When the database is back, the first three
    events are stored in order.
    """
    monkeypatch.setattr(_backlog, "LIMIT", 3)
    rig = rigs(postgres_url)
    with rig.app.events.default_dispatcher() as events:
        assert events.producer.channel
        allow(False)
        for number in range(5):
            events.send(f"task-{number}")
        with using(tx=object()):  # Commands that are sent in a transaction are all kept.
            for _ in range(5):
                rig.app.control.enable_events()
    allow(True)
    commands = rig.store.stream("kombu:celery.pidbox")
    until(lambda: commands.bounds().count == 5)
    stored = [each.payload_as(dict) for each in rig.store.stream("kombu:celeryev").read_since(0, 9)]
    keys = [each["properties"]["delivery_info"]["routing_key"] for each in stored]
    assert ["task.0", "task.1", "task.2"] == keys


@pytest.mark.slow
@pytest.mark.parametrize("pool", ["prefork", "threads"])
@pytest.mark.repeat_on("threads")
def test_a_cold_shutdown_ends_the_wait_to_store_a_result(postgres_url, rigs, allow, pool):
    """A Celery task finishes while the database is down, so its worker waits to store the result.
    SIGQUIT stops the waiting worker, and the task is not recorded as failed.
    """
    rig = rigs(postgres_url)
    worker, result = rig.start(pool, "--without-mingle", *DEBUG_LOG), rig.send("hold", "a")
    until(lambda: rig.runs("a"))
    allow(False)
    rig.let_finish("a")
    until(lambda: has_logged(rig, "waiting for the database"))
    worker.send_signal(signal.SIGQUIT)
    worker.wait(PATIENCE)
    allow(True)
    assert "PENDING" == result.state


@pytest.mark.slow
def test_waiting_to_acknowledge_does_not_use_up_the_time_limit(postgres_url, rigs, allow):
    """A Celery worker with the gevent pool must acknowledge a task's message before it starts the
    task. A database outage delays that by two seconds, and the task's time limit is one second. The
    delay does not count towards the limit, so the task still starts.
    """
    rig = rigs(postgres_url)
    rig.app.send_task("occupy", ("a",), ignore_result=True)
    waits = rig.app.send_task("occupy", ("b",), time_limit=1)
    rig.start("gevent", "--without-mingle", "--include=celery_depot", "-c1", *DEBUG_LOG)
    until(lambda: rig.runs("a") and has_logged(rig, f"{waits.id}] received"))
    allow(False)
    rig.let_finish("a")
    time.sleep(2)
    allow(True)
    assert isinstance(waits.get(PATIENCE, propagate=False), TimeLimitExceeded)
    assert 1 == len(rig.runs("b"))


@pytest.mark.slow
def test_a_cold_shutdown_ends_the_wait_for_an_ack(postgres_url, rigs, allow):
    """A Celery worker must acknowledge a task before running it, but the database is down, so the
    worker waits. SIGQUIT stops the waiting worker. The task has not run, and is still queued.
    """
    rig = rigs(postgres_url)
    rig.app.send_task("occupy", ("a",), ignore_result=True)
    waits = rig.app.send_task("occupy", ("b",), ignore_result=True)
    worker = rig.start("threads", "--without-mingle", "--include=celery_depot", "-c1", *DEBUG_LOG)
    until(lambda: rig.runs("a") and has_logged(rig, f"{waits.id}] received"))
    allow(False)
    rig.let_finish("a")
    until(lambda: has_logged(rig, "cannot acknowledge a message"))
    worker.send_signal(signal.SIGQUIT)
    worker.wait(PATIENCE)
    allow(True)
    assert ([], 1) == (rig.runs("b"), len(rig.queue.jobs()))


def await_ack_in_prefork(rig, allow):
    """Return a prefork worker that cannot acknowledge task "b", and has prefetched task "c"."""
    sent = [rig.app.send_task("occupy", (name,), ignore_result=True) for name in "abc"]
    quick = ("--without-mingle", "--include=celery_depot", "-c1")
    worker = rig.start("prefork", *quick, *DEBUG_LOG)
    until(lambda: rig.runs("a") and has_logged(rig, f"{sent[2].id}] received"))
    assert 2 == len(rig.queue.jobs())  # A full pool acknowledges no further task.
    allow(False)
    rig.let_finish("a")
    until(lambda: has_logged(rig, "cannot acknowledge a message"))
    assert [] == rig.runs("b")
    return worker


@pytest.mark.oldest
@pytest.mark.slow
@pytest.mark.parametrize("putlocks", [True, pytest.param(False, marks=pytest.mark.repeat)])
def test_a_warm_shutdown_runs_the_task_that_prefork_was_acknowledging(
    postgres_url, rigs, allow, putlocks
):
    """A prefork worker starts no task until its acknowledgement commits. If it is told to stop
    meanwhile, it runs that task once, and returns the prefetched one to the queue.
    """
    rig = rigs(postgres_url, settings={"worker_pool_putlocks": putlocks})
    worker = await_ack_in_prefork(rig, allow)
    rig.let_finish("b")
    worker.terminate()
    allow(True)
    assert 0 == worker.wait(PATIENCE)
    assert (1, []) == (len(rig.runs("b")), rig.runs("c"))
    assert [("pending", 0)] == [(job.state, job.attempts) for job in rig.queue.jobs()]


@pytest.mark.slow
def test_prefork_skips_a_task_that_is_deleted_before_it_is_acknowledged(postgres_url, rigs):
    """A message is deleted after a prefork worker has prefetched it. Its task does not run,
    and the next task gets its slot.
    """
    rig = rigs(postgres_url)
    sent = [rig.app.send_task("occupy", (name,), ignore_result=True) for name in "abc"]
    rig.start("prefork", "--without-mingle", "--include=celery_depot", "-c1", *DEBUG_LOG)
    until(lambda: rig.runs("a") and has_logged(rig, f"{sent[2].id}] received"))
    assert rig.queue.cancel(rig.queue.jobs()[0].id)
    rig.let_finish("a")
    until(lambda: rig.runs("c"))
    assert [] == rig.runs("b")


@pytest.mark.slow
def test_prefork_enforces_time_limits_while_it_waits_for_an_ack(postgres_url, rigs, allow):
    """One slot of a prefork worker waits out an outage to acknowledge a task. The task in its other
    slot is still stopped at its time limit, and SIGQUIT still stops the worker.
    """
    rig = rigs(postgres_url)
    rig.app.send_task("occupy", ("limited",), ignore_result=True, soft_time_limit=3)
    sent = [rig.app.send_task("occupy", (name,), ignore_result=True) for name in "ab"]
    worker = rig.start("prefork", "--without-mingle", "--include=celery_depot", *DEBUG_LOG)
    until(lambda: rig.runs("a") and has_logged(rig, f"{sent[1].id}] received"))
    allow(False)
    rig.let_finish("a")
    until(lambda: has_logged(rig, "cannot acknowledge a message"))
    until(lambda: has_logged(rig, "Soft time limit"))
    worker.send_signal(signal.SIGQUIT)
    worker.wait(PATIENCE)
    allow(True)
    assert ([], 1) == (rig.runs("b"), len(rig.queue.jobs()))
