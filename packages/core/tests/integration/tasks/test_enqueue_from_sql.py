"""The view `__alkstore_enqueue` behaves the same on SQLite and Postgres."""

import asyncio
import contextlib
import json
import sqlite3

import attrs
import psycopg
import pytest
from click.testing import CliRunner
from simulator import sql_view
from spellings import BAD_TIMES, SQL_TIMES
from task_rig import running, url_for
from waiting import until

from alkstore_core import App, current_job
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_core.headers import is_ref
from alkstore_mem.testing import assert_enqueued, drain

BLANKS = "".join(filter(str.isspace, map(chr, range(0x3001))))
REJECTED = [
    *(({"task": name}, "task must be a name") for name in (None, "", BLANKS)),
    *(({"queue": name}, "queue must be NULL, or a name") for name in ("", BLANKS, "a@b")),
    *(({column: "__alkstore_x"}, "__alkstore_ are reserved") for column in ("task", "queue")),
    ({"task": "é" * 128}, "longer than 255 bytes"),
    ({"queue": "q" * 254}, "longer than 255 bytes"),
    *(
        ({"arguments": text}, "arguments must be a JSON object")
        for text in ("", "[]", "null", "1", '"{}"', "{", "{a: 1}", '{"a": NaN}', "{} {}")
    ),
    ({"arguments": json.dumps({"a": "x" * (2**20 - 8)})}, "larger than 1 MiB"),
    *(
        ({"headers": text}, "headers must be")
        for text in ("", "[]", "null", "{", '{"a": 1}', '{"a": null}', '{"a": {}}')
    ),
    *(({"headers": json.dumps({"a": text})}, "headers must be") for text in ("\0", "\ud800")),
    ({"headers": '{"a": "b", "alkstore-lock": "x"}'}, "alkstore- are reserved"),
    ({"headers": r'{"\u0061lkstore-ref": "x"}'}, "alkstore- are reserved"),
    ({"headers": json.dumps({"a": "x" * 3993})}, "larger than 4000 bytes"),
    *(({"run_at": text}, "run_at must be") for text in ("infinity", "0001-01-01")),
]


@pytest.fixture(params=["sqlite", "postgres"])
def url(request):
    """The URL of a database that other programs can reach."""
    return url_for(request.param, request)


@pytest.fixture
def client(url, store):
    """Another program's connection, in autocommit mode."""
    if url.startswith("sqlite"):
        path = url.removeprefix("sqlite:///")
        connection = sqlite3.connect(
            path, timeout=60, isolation_level=None, check_same_thread=False
        )
    else:
        connection = psycopg.connect(url, autocommit=True, options="-c search_path=alkstore")
    with contextlib.closing(connection):
        yield connection


def insert(client, **columns):
    """Insert one row into the view."""
    columns = {"task": "t"} | columns
    marks = ", ".join("?" if isinstance(client, sqlite3.Connection) else "%s" for _ in columns)
    statement = f"INSERT INTO __alkstore_enqueue ({', '.join(columns)}) VALUES ({marks})"
    client.execute(statement, list(columns.values()))


def comparable(job, **cleared):
    """Return a job without its ids, its times and the mark of where it came from."""
    times = dict.fromkeys(("run_at", "created_at", "claimed_at", "claim_expires_at"), 0)
    headers = job.headers | {"alkstore-ref": "", "alkstore-sql": ""}
    return attrs.evolve(job, id=0, worker_id=None, headers=headers, **times, **cleared)


async def test_invalid_rows_fail_the_statement(client, store):
    """Jobs can be enqueued with an SQL INSERT into the view `__alkstore_enqueue`. If a row is
    invalid, for example with an empty task name, the INSERT fails with a message that states the
    broken rule. No job is stored, even for a valid row of the same statement.
    """
    for columns, message in REJECTED:
        with pytest.raises((sqlite3.IntegrityError, psycopg.DataError), match=message):
            insert(client, **columns)
    with pytest.raises((sqlite3.IntegrityError, psycopg.DataError)):
        client.execute("INSERT INTO __alkstore_enqueue (task) VALUES ('t'), ('')")
    assert [] == await store.queues()


async def test_values_at_the_limits_run(client, store):
    """A job is enqueued with an SQL INSERT. Its task name, arguments and headers each have the
    largest size that is allowed. The job runs, and receives its argument and its header at their
    full length.
    """
    app, name, ran = App(store), "é" * 127 + "x", []

    @app.task(name=name)
    async def task(a: str) -> None:
        ran.append((len(a), len(current_job().job.headers["a"])))

    arguments, headers = (json.dumps({"a": "x" * size}) for size in (2**20 - 9, 3992))
    insert(client, task=name, arguments=arguments, headers=headers, priority=-(2**63))
    await drain(app)
    assert [(2**20 - 9, 3992)] == ran


async def test_the_simulator_stores_the_same_rows(client, store):
    """The simulation tests use a Python imitation of the SQL view for enqueuing. Given the same
    values, the imitation stores the same job as an INSERT into the real view, also for NULL columns
    and unusual headers.
    """
    insert(client)
    insert(client, arguments=None, queue=None, priority=None, run_at=None, headers=None)
    insert(client, arguments="{}", headers="{ }")
    await sql_view.insert(store, "t", {})
    headers = {"": "", 'é"\n': "😀%s\\u0000", "Alkstore-x": '{"a": 1}'}
    for text in json.dumps(headers), json.dumps(headers, ensure_ascii=False):
        insert(client, arguments='{"a":"é"}', queue="q", priority=0, headers=text)
    await sql_view.insert(store, "t", {"a": "é"}, queue="q", priority=0, headers=headers)
    for queue, count in ("t", 4), ("t@q", 3):
        jobs = [comparable(job) for job in await store.queue(queue).jobs()]
        assert [jobs[-1]] * count == jobs


async def test_multi_row_insert_creates_one_job_per_row(client, store):
    """One SQL INSERT into the view `__alkstore_enqueue` has three rows. It creates three jobs in
    the order of the rows, each with its own headers and ref. If the INSERT is rolled back, it
    creates none.
    """
    for end in "ROLLBACK", "COMMIT":
        client.execute("BEGIN")
        client.execute("""
            INSERT INTO __alkstore_enqueue (task, headers)
            SELECT 't', '{"n": "é' || column1 || '"}' FROM (VALUES (1), (2), (3)) AS numbers
        """)
        client.execute(end)
    jobs = sorted(await store.queue("t").jobs(), key=lambda job: job.id)
    assert ["é1", "é2", "é3"] == [job.headers["n"] for job in jobs]
    refs = {job.headers["alkstore-ref"] for job in jobs}
    assert 3 == len(list(filter(is_ref, refs)))
    assert await App(store).ref(refs.pop()).cancel()
    assert await store.queue("t").enqueue({}) > jobs[-1].id
    assert [] == client.execute("SELECT * FROM __alkstore_enqueue").fetchall()


async def test_row_without_a_priority_gets_its_tasks_priority(client, store):
    """A worker has saved its tasks' priorities in the database. A job that is then enqueued with an
    SQL INSERT gets its task's priority, unless the inserted row gives a priority of its own.
    """
    app, priorities = App(store), {"shop.t_1-~": None, "a:b/c d%\t": -(2**63), "é😀Z": 7}
    for name, priority in priorities.items():
        app.task(lambda: None, name=name, **({"priority": priority} if priority else {}))
    await app.run(burst=True, signals=False)
    for name, priority in priorities.items():
        insert(client, task=name)
        await sql_view.insert(store, name, {})
        insert(client, task=name, priority=3)
        jobs = await store.queue(name).jobs()
        assert [priority or 0, priority or 0, 3] == [job.priority for job in jobs]


async def test_run_at_is_never_early(client):
    """Jobs are enqueued with an SQL INSERT that gives a `run_at`. A future time with a fraction of
    a second is rounded up, so that the job cannot start early. A time in the past makes the job
    ready at once.
    """
    for text in "2100-01-01T01:00:00+01:00", "2100-01-01 00:00:00.25Z", "2001-09-09 01:46:40.5Z":
        insert(client, run_at=text)
    rows = client.execute("SELECT state, run_at FROM __alkstore_jobs ORDER BY id").fetchall()
    assert [("delayed", 4102444800), ("delayed", 4102444801), ("ready", 10**9)] == rows


async def test_run_at_accepts_the_command_lines_date_formats(client):
    """An SQL INSERT that enqueues a job gives `run_at` as text, in the date formats that the
    `alkstore` command accepts. SQLite and Postgres both store the time that the text means. A date
    that does not exist fails the INSERT.
    """
    is_sqlite = isinstance(client, sqlite3.Connection)
    # Postgres does not read Unix seconds, and guesses where SQLite rejects an ambiguous time.
    accepted = {t: at for t, at in SQL_TIMES.items() if is_sqlite or not t.startswith(str(at))}
    if not is_sqlite:
        client.execute("SET TIME ZONE 'UTC'")
    for text in accepted:
        insert(client, run_at=text)
    rows = client.execute("SELECT run_at FROM __alkstore_jobs ORDER BY id").fetchall()
    assert accepted == {text: at for text, (at,) in zip(accepted, rows, strict=True)}
    for text, cause in BAD_TIMES.items():
        if is_sqlite or cause == "does not exist":
            with pytest.raises(
                (sqlite3.IntegrityError, psycopg.DataError), match=r"run_at|date/time"
            ):
                insert(client, run_at=text)


@pytest.mark.slow
@pytest.mark.parametrize("clock", [None])
async def test_inserted_job_equals_one_from_alkstore_enqueue(client, store, url):
    """The same call is enqueued with an SQL INSERT and with `alkstore enqueue`. When a worker runs
    the jobs, they have the same options and headers, and return the same result.
    """
    seen = []
    app = App(store, on_enqueue=[lambda _, headers: headers.update(hook="yes", own="hook's")])
    options = {"max_attempts": 2, "backoff": 0, "visibility_timeout": 90, "keep_dead": 77}
    options |= {"rate_limit": "100/s", "global_concurrency": 1, "keep_finished": 600}

    @app.task(name="t", queue="q", priority=7, keep_result=600, **options)
    async def task(n: int) -> int:
        seen.append(job := current_job().job)
        doubled = await current_job().step("double", lambda: 2 * n * current_job().attempt)
        if job.attempts == 1:
            raise ValueError("once")
        return doubled

    command = ["enqueue", "--url", url, "--priority", "7", "--header", "own=1", "t@q", '{"n":2}']
    done = await asyncio.to_thread(CliRunner().invoke, root, command)
    assert 0 == done.exit_code, done.output
    insert(client, arguments='{"n":2}', headers='{"own": "1"}')
    insert(client, arguments='{"n":2}', headers='{"own": "1"}', queue="q")
    async with running(app):
        await until(lambda: len(seen) == 6)
        retried = [job for job in seen if job.attempts == 2]
        for job in retried:
            assert 4 == await task.ref(job.headers["alkstore-ref"]).result()
    first, *others = (comparable(job, queue="") for job in retried)
    assert [first, first] == others
    assert {"alkstore-ref": "", "alkstore-sql": "", "own": "1", "hook": "yes"} == first.headers
    kept = client.execute("SELECT task, queue, priority FROM __alkstore_finished_jobs").fetchall()
    assert [("t", "q", 7)] * 3 == kept


async def test_unusual_json_does_not_block_the_worker(client, store, clock):
    """Jobs are enqueued with SQL, and their JSON arguments are unusual: for example, one has a
    5,000-digit number and another is nested 900 levels deep. None of them blocks the worker. An
    hour later, every job has either run or become dead.
    """
    app, ran = App(store, keep_finished="1d"), []

    @app.task(name="t", max_attempts=1)
    async def task(n: int, extra=None) -> None:
        ran.append(n)

    unfit = ["{}", '{"n": "x"}', '{"n": 1, "m": 1}', '{"n": ' + "9" * 5000 + "}"]
    odd = [r'"\u0000"', r'"\ud800"', "1e999", "[" * 900 + "]" * 900]
    for text in *unfit, *(f'{{"n": 0, "extra": {each}}}' for each in odd), ' {"n": 1, "n": 2}\n':
        insert(client, arguments=text)

    await app.run(burst=True, signals=False)
    waiting = await store.queue("t").jobs()
    assert "task 't': missing argument 'n'" in [job.last_error for job in waiting]
    await clock.advance(3600)  # Until then, the jobs wait for a newer worker.
    await app.run(burst=True, signals=False)
    dead = await store.queue("t").dead_jobs()
    assert "task 't': missing argument 'n'" in [job.last_error for job in dead]
    assert [2] == [n for n in ran if n]
    assert len(unfit) + len(odd) + 1 == len(dead) + len(ran)
    assert len(dead) + len(ran) == len(await Fleet(store).search(task="t"))


@pytest.mark.parametrize("clock", [None])
async def test_search_finds_indented_json(client, store):
    """A job is enqueued with SQL, and its JSON arguments have tabs and line breaks between the
    tokens. `Fleet.search` still finds the job by the value of an argument.
    """
    insert(client, arguments='{"n" :\t1\r\n}')
    assert 1 == len(await Fleet(store).search(arguments={"n": 1}))


@pytest.mark.slow
@pytest.mark.parametrize("clock", [None])
async def test_an_idle_worker_finds_the_job(client, store):
    """Jobs are enqueued with an SQL INSERT while a worker is idle, and the caller does nothing to
    wake the worker. The worker runs every job, including one whose `run_at` is a second in the
    future.
    """
    app, ran = App(store), asyncio.Queue()

    @app.task(name="t", queue="q")
    async def task() -> None:
        ran.put_nowait(None)

    soon = "now() + '1 s'"
    if isinstance(client, sqlite3.Connection):
        soon = "datetime('now', '+1 second')"
    async with running(app):
        for run_at in "NULL", "NULL", soon:
            statement = f"INSERT INTO __alkstore_enqueue (task, run_at) VALUES ('t', {run_at})"
            await asyncio.to_thread(client.execute, statement)
            await ran.get()


async def test_assert_enqueued_finds_an_sql_job_in_its_tasks_queue(store, client):
    """A task is declared with `queue="urgent"`, and a job for it is enqueued with an SQL INSERT
    that names no queue. The test helper `assert_enqueued` finds that job in "urgent", and not in
    another named queue.
    """
    task = App(store, queues=["other"]).task(lambda: None, name="t", queue="urgent")
    insert(client)
    for queue, count in (None, 1), ("urgent", 1), ("other", 0):
        await assert_enqueued(task.using(queue=queue), count=count)


async def test_at_most_once_applies_to_a_job_from_sql(client, store):
    """The worker gives the job its task's options before it marks the start."""
    app, starts = App(store), []

    @app.task(name="t", at_most_once=True)
    async def pay() -> None:
        starts.append(1)
        raise OSError

    await asyncio.to_thread(insert, client)
    await drain(app, advance=True, collect_errors=True)
    assert (starts, (await store.queue("t").stats()).dead) == ([1], 1)
