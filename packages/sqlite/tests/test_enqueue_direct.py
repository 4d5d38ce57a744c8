"""A synchronous enqueue that runs in the caller's thread keeps every guarantee."""

import itertools
import sqlite3
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest
from opentelemetry.sdk.trace import TracerProvider

from alkstore_core import Closed, DatabaseError, EnqueueOpts, InvalidArgument
from alkstore_core.otel import instrument
from alkstore_core.sql.drivers import fairness, sqlite_wal
from alkstore_core.sync import SyncStore
from alkstore_core.worker import App
from alkstore_sqlite import SqliteStore, _direct


@pytest.fixture
def store(path, monkeypatch):
    """A store that takes the direct path regardless of timing."""
    monkeypatch.setattr(_direct, "CONTENDED_SECONDS", 0)
    monkeypatch.setattr(fairness, "FREE_SHARE", -1)
    with SyncStore(SqliteStore(path)) as store:
        store.queue("warm-up").enqueue(0)
        yield store


@pytest.fixture
def task(store):
    """A task whose jobs go to the queue `q`."""

    def work(n: int) -> None:
        pass

    return App(store).task(work, name="q", priority=2, max_attempts=7)


def connection_of(store):
    """Return the direct writer's connection."""
    return store.wrapped._runtime.engine.direct_writer._connection


def test_job_is_committed_durably_in_the_calling_thread(store):
    """A synchronous `queue.enqueue` stores a job with one SQL statement, which runs in the caller's
    own thread. Its connection has `PRAGMA synchronous=FULL`, so the commit is durable. The job has
    the requested delay and priority.
    """
    assert (2,) == connection_of(store).execute("PRAGMA synchronous").fetchone()
    threads, queue = [], store.queue("q")
    connection_of(store).set_trace_callback(lambda _: threads.append(threading.get_ident()))
    job = queue.get_job(queue.enqueue("tea", EnqueueOpts(delay=60, priority=3)))

    assert [threading.get_ident()] == threads
    assert ("tea", 3, 60) == (job.payload_as(str), job.priority, job.run_at - job.created_at)


def test_concurrent_callers_get_their_own_ids(store):
    """When eight threads enqueue synchronously at once, every job is stored once, and each caller
    gets its own job's id.
    """
    queue = store.queue("q")
    with ThreadPoolExecutor(8) as threads:
        ids = list(threads.map(queue.enqueue, range(80)))

    assert dict(enumerate(ids)) == {job.payload_as(int): job.id for job in queue.jobs()}
    assert 80 == len(queue.jobs())


def test_locked_database_is_waited_for(path, store):
    """A synchronous enqueue waits for another connection's write transaction, and then succeeds."""
    with closing(sqlite3.connect(path, check_same_thread=False)) as other:
        other.execute("BEGIN IMMEDIATE")
        timer = threading.Timer(0.05, other.rollback)
        timer.start()
        job_id = store.queue("q").enqueue(1)
        timer.join()

    assert [job_id] == [job.id for job in store.queue("q").jobs()]


@pytest.mark.parametrize("through_task", [False, True, "group"])
def test_interruption_never_leaves_a_lock_held(path, store, task, through_task):
    """A synchronous enqueue is repeated many times, and KeyboardInterrupt is raised one step
    further into the call each time. After every interruption, another connection can take SQLite's
    write lock at once. No job is stored twice.
    """
    queue, before = store.queue("q"), sys.gettrace()
    task = task.using(group="g") if through_task == "group" else task
    enqueue = task.enqueue_sync if through_task else queue.enqueue
    enqueue(-1)  # The first call of a task resolves its annotations.

    def interrupt(*_):
        if next(calls) == point:
            store.queue("handler").enqueue(point)
            raise KeyboardInterrupt

    for point in itertools.count():
        calls = itertools.count()
        sys.settrace(interrupt)
        try:
            enqueue(point)
            break
        except KeyboardInterrupt:
            with closing(sqlite3.connect(path, timeout=0)) as other:
                other.execute("BEGIN IMMEDIATE")
        finally:
            sys.settrace(before)

    stored = [job.payload_as(object) for job in queue.jobs(limit=1000)]
    stored = [payload["n"] if through_task else payload for payload in stored]
    assert sorted(set(stored)) == stored
    assert point == stored[-1] > 10
    assert store.wrapped._runtime.engine.direct_writer.available()


@pytest.mark.parametrize("action", ["IGNORE", "ABORT, 'no'"])
def test_rejected_insert_raises(store, task, sql, action):
    """A database trigger ignores or aborts every insert into the jobs table. A synchronous enqueue
    then raises DatabaseError instead of returning an id for a job that was not stored.
    """
    sql(f"CREATE TRIGGER t BEFORE INSERT ON __alkstore_jobs BEGIN SELECT RAISE({action}); END")
    with pytest.raises(DatabaseError):
        store.queue("q").enqueue(1)
    with pytest.raises(DatabaseError):
        task.using(group="g").enqueue_sync(1)
    assert not sql("SELECT key FROM __alkstore_records WHERE key GLOB 'line/*'")


def test_job_in_a_group_is_stored_alike_on_every_path(store, task, sql, monkeypatch):
    """A job is enqueued into a group in a transaction, in the calling thread, and by the writer
    thread. Each time it gets the same row, a place under its id, a watch and a notification.
    """
    grouped, threads, stored = task.using(group="it's 100%", expires=60), set(), []
    connection_of(store).set_trace_callback(lambda _: threads.add(threading.get_ident()))

    def note(ref):
        ((job_id, *row),) = sql(
            "SELECT id, payload, substr(headers, 50), state, priority, max_attempts, wait_reason, "
            "run_at - created_at, expires_at > created_at, wait_since - created_at, "
            "wait_until - run_at FROM __alkstore_jobs WHERE queue = 'q' ORDER BY id DESC LIMIT 1"
        )
        watch, place = sorted(sql("DELETE FROM __alkstore_records RETURNING *"))
        assert place[0].endswith(f"/{job_id:019d}")
        assert place[1:] == ("null", ref.id, None, ref.id)
        channels = sql("DELETE FROM __alkstore_channels RETURNING channel")
        stored.append((row, place[0][:-19], watch[0][:-32], watch[3:], channels))

    with store.transaction() as tx:
        ref = grouped.using(tx=tx).enqueue_sync(1)
    note(ref)
    note(grouped.enqueue_sync(1))
    assert threads == {threading.get_ident()}
    monkeypatch.setattr(_direct.DirectWriter, "available", lambda _: False)
    note(grouped.enqueue_sync(1))

    assert stored[0] == stored[1] == stored[2]
    assert not sql("SELECT name FROM sqlite_master WHERE name GLOB '*in_line*'")


@pytest.mark.parametrize("direct", [False, True])
def test_group_enqueue_survives_a_schema_change(store, task, sql, monkeypatch, direct):
    """Another connection's DDL makes SQLite prepare the statements again."""
    monkeypatch.setattr(_direct.DirectWriter, "available", lambda _: direct)
    for number in range(3):
        task.using(group="g").enqueue_sync(number)
        sql(f"CREATE TABLE own{number} (a)")
    places = sql("SELECT key FROM __alkstore_records WHERE key GLOB 'line/*' ORDER BY key")
    assert [int(key[-19:]) for (key,) in places] == [job.id for job in store.queue("q").jobs()]


def test_deleted_file_is_detected(path, store):
    """After the database file has been deleted, a synchronous enqueue raises DatabaseError."""
    Path(path).unlink()
    with pytest.raises(DatabaseError, match="deleted or replaced"):
        store.queue("q").enqueue(1)


def test_log_is_checkpointed_and_removed_on_close(path, store, monkeypatch):
    """After 14 synchronous enqueues of 1 MB each, SQLite's write-ahead log is still under 10 MB,
    because it is checkpointed along the way. Closing the store removes the log file, and a further
    enqueue raises Closed.
    """
    monkeypatch.setattr(sqlite_wal, "_CHECK_SECONDS", 0)
    queue, log = store.queue("q"), Path(f"{path}-wal")
    for _ in range(14):
        queue.enqueue("x" * 1_000_000)
    assert log.stat().st_size < 10_000_000

    store.close()
    assert not log.exists()
    with pytest.raises(Closed):
        queue.enqueue(1)


def test_task_is_committed_in_the_calling_thread(store, task):
    """`task.enqueue_sync` runs its SQL in the caller's own thread. The stored job has the priority
    and `max_attempts` that the task declares.
    """
    threads = []
    connection_of(store).set_trace_callback(lambda _: threads.append(threading.get_ident()))
    ref = task.enqueue_sync(1)
    [job] = store.queue("q").jobs()

    assert [threading.get_ident()] == threads
    assert (2, 7, {"alkstore-ref": ref.id}) == (job.priority, job.max_attempts, job.headers)
    assert not ref.duplicate
    assert ref.cancel_sync()


def test_a_repeated_unique_key_is_reported_as_a_duplicate(task):
    """A task is enqueued twice with `enqueue_sync` and the same `unique_key`. Only the ref returned
    by the second call has `duplicate` set to True.
    """
    refs = [task.using(unique_key="k").enqueue_sync(n) for n in range(2)]
    assert [False, True] == [ref.duplicate for ref in refs]


def test_task_is_traced(store, task):
    """When a store is instrumented with OpenTelemetry, a job enqueued with `task.enqueue_sync` has
    a `traceparent` header.
    """
    instrument(store, tracer_provider=TracerProvider())
    task.enqueue_sync(1)
    assert "traceparent" in store.queue("q").jobs()[0].headers


def test_task_in_a_transaction_needs_tx(store, task):
    """A thread opens `store.transaction()` and, inside it, calls `task.enqueue_sync` without
    passing that transaction. The call raises an error that suggests `using(tx=...)`.
    """
    with store.transaction(), pytest.raises(DatabaseError) as raised:
        task.enqueue_sync(1)
    assert "using(tx=...)" in raised.value.__notes__[0]


def test_task_on_a_joined_store_rolls_back(path, store):
    """An App is created from `store.join(connection)`, so it writes in that sqlite3 connection's
    open transaction. A job enqueued with `enqueue_sync` is discarded when the connection rolls
    back.
    """
    with closing(sqlite3.connect(path)) as connection:
        connection.execute("BEGIN")
        App(store.join(connection)).task(lambda: None, name="q").enqueue_sync()
        connection.rollback()
    assert [] == store.queue("q").jobs()


def test_task_does_not_block_the_stores_loop(store, task):
    """A coroutine on the store's own event loop calls `task.enqueue_sync`, which would block that
    loop. The call raises an error that says to use `await task.enqueue` instead.
    """

    async def block():
        task.enqueue_sync(1)

    with pytest.raises(InvalidArgument, match=r"use `await task\.enqueue"):
        store.call(block)
