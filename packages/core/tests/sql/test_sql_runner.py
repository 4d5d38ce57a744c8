"""The SQL `Runner` commits concurrent calls as one group, and handles their errors separately."""

import asyncio
import sqlite3
import threading
from types import SimpleNamespace

import pytest
from sqlalchemy import Column, Integer, MetaData, Table, bindparam, insert, select
from sqlalchemy.dialects import sqlite

from alkstore_core import DatabaseError
from alkstore_core.sql.drivers import group_commit as runner_module
from alkstore_core.sql.drivers.compile import Compiler
from alkstore_core.sql.drivers.group_commit import Fault, Runner
from alkstore_core.sql.op import Mode
from alkstore_core.sql.ops.batching import Merge

notes = Table("notes", MetaData(), Column("number", Integer, primary_key=True))
PUT = insert(notes).values(number=bindparam("n", type_=Integer))
NUMBERS = select(notes.c.number).order_by(notes.c.number)


def put(number):
    """Insert a note and return ten times its number."""
    yield PUT, {"n": number}
    return number * 10


def put_all(calls):
    """Insert the notes of several merged calls, and return 100 times each number."""
    for (number,) in calls:
        yield PUT, {"n": number}
    return [number * 100 for (number,) in calls]


def numbers():
    """Return the numbers of all notes."""
    return [number for (number,) in (yield NUMBERS, {}).rows]


class BusyError(Exception):
    """Another connection holds the write lock."""


class BrokenError(Exception):
    """The connection is broken."""


def classify(error):
    """Classify an error of the fake driver."""
    kinds = {BusyError: Fault.BUSY, BrokenError: Fault.CONNECTION}
    return kinds.get(type(error), Fault.STATEMENT)


class Gate:
    """Stops the runner's thread at a statement."""

    def __init__(self):
        self.reached = threading.Event()
        self.opened = threading.Event()

    async def arrival(self):
        """Wait until the runner's thread has reached the gate."""
        assert await asyncio.to_thread(self.reached.wait, 30)


class Database:
    """A SQLite file whose connections log each statement, and can pause or fail at one."""

    def __init__(self, path):
        self.path = path
        self.log = []
        self.connections = 0
        self.closed = 0
        self.gates = {}
        self.faults = {}
        with sqlite3.connect(path) as connection:
            connection.execute("CREATE TABLE notes (number INTEGER PRIMARY KEY)")
        connection.close()

    def connect(self):
        """A new connection."""
        self.connections += 1
        return Connection(self)

    def gate(self, statement):
        """Return a gate that pauses the next execution of this statement."""
        self.gates[statement] = Gate()
        return self.gates[statement]

    def meet(self, statement):
        """Log a statement, then pause or raise if the test has asked for that."""
        self.log.append(statement)
        gate = self.gates.pop(statement, None)
        if gate is not None:
            gate.reached.set()
            gate.opened.wait(30)
        if self.faults.get(statement):
            raise self.faults[statement].pop(0)


class Connection:
    """A connection to the test's `Database`."""

    def __init__(self, database):
        self._database = database
        self._real = sqlite3.connect(database.path, isolation_level=None)

    @property
    def in_transaction(self):
        return self._real.in_transaction

    def execute(self, sql, parameters=()):
        self._database.meet(" ".join([sql.split()[0], *map(str, parameters)]))
        return self._real.execute(sql, parameters)

    def close(self):
        self._database.closed += 1
        self._real.close()


@pytest.fixture
def database(tmp_path):
    """A file with an empty table."""
    return Database(tmp_path / "notes.db")


@pytest.fixture
def make(database):
    """Make a runner that is not started."""

    def make_runner(**changed):
        options = {
            "begin": "BEGIN",
            "check": lambda: None,
            "busy_timeout": 30,
            "classify": classify,
            "describe": "notes.db",
        }
        compiler = Compiler(sqlite.dialect(paramstyle="qmark"))
        return Runner(database.connect, compiler, lambda: 1_000, **{**options, **changed})

    return make_runner


@pytest.fixture(autouse=True)
def groups_are_not_cut(monkeypatch):
    """A machine that pauses for 20 ms must not split a group that a test looks at."""
    monkeypatch.setattr(runner_module, "GROUP_SECONDS", 60)


@pytest.fixture
async def start(make):
    """Make and start a runner; it ends with the test."""
    runners = []

    async def start_runner(**changed):
        runner = make(**changed)
        await runner.start()
        runners.append(runner)
        return runner

    yield start_runner
    for runner in runners:
        await runner.close()


async def outcomes(*futures):
    """Wait for the futures and return their results or exceptions."""
    async with asyncio.timeout(30):
        return await asyncio.gather(*futures, return_exceptions=True)


def puts(runner, *given):
    """Submit one insert per number within one iteration of the event loop, and return
    the futures.
    """
    return [runner.run(Mode.WRITE, put, number) for number in given]


async def test_concurrent_calls_share_a_commit(database, start):
    """Three inserts are submitted to a SQL `Runner` in the same event loop iteration. It runs them
    in order in one transaction, and each caller gets the result of its own insert.
    """
    runner = await start()

    assert [10, 20, 30] == await outcomes(*puts(runner, 1, 2, 3))
    assert ["BEGIN", "INSERT 1", "INSERT 2", "INSERT 3", "COMMIT"] == database.log


async def test_calls_return_only_after_the_commit(database, start):
    """A SQL `Runner` runs the inserts of two callers in one transaction. Neither caller gets its
    result until the COMMIT has finished.
    """
    runner = await start()
    gate = database.gate("COMMIT")
    futures = puts(runner, 1, 2)
    await gate.arrival()
    assert [False, False] == [future.done() for future in futures]
    gate.opened.set()

    assert [10, 20] == await outcomes(*futures)


async def test_a_failing_call_does_not_fail_the_others_in_its_transaction(database, start):
    """A `Runner` runs three inserts in one transaction, and one of them fails. The runner rolls
    back and reruns each insert in its own transaction, so the other two succeed.
    """
    runner = await start()
    database.faults["INSERT 2"] = [ValueError("no"), ValueError("no")]

    first, second, third = await outcomes(*puts(runner, 1, 2, 3))

    assert [10, 30] == [first, third]
    assert isinstance(second, DatabaseError)
    assert [1, 3] == await runner.run(Mode.READ, numbers)
    # First the whole group, then each call in its own transaction.
    assert [
        *("BEGIN", "INSERT 1", "INSERT 2", "ROLLBACK"),
        *("BEGIN", "INSERT 1", "COMMIT"),
        *("BEGIN", "INSERT 2", "ROLLBACK"),
        *("BEGIN", "INSERT 3", "COMMIT"),
    ] == database.log[:13]


async def test_system_exit_in_a_statement_does_not_stop_later_writes(database, start):
    """A SQL statement raises `SystemExit` while a `Runner` executes it. The caller gets a
    `DatabaseError`, and the next write through that runner succeeds.
    """
    runner = await start()
    database.faults["INSERT 1"] = [SystemExit(3)]

    (error,) = await outcomes(*puts(runner, 1))

    assert isinstance(error, DatabaseError)
    assert isinstance(error.__cause__, SystemExit)
    assert [20] == await outcomes(*puts(runner, 2))


async def test_merged_calls_get_their_own_values(database, start):
    """When a `Runner` merges several concurrent inserts into one batch operation, each caller still
    gets the result of its own insert.
    """
    merges = {put: Merge(lambda arguments: arguments[0] % 2, put_all)}
    runner = await start(merges=merges)

    assert [100, 20, 300, [1, 2, 3]] == await outcomes(
        *puts(runner, 1, 2, 3), runner.run(Mode.WRITE, numbers)
    )


async def test_calls_of_a_failed_merged_operation_run_one_by_one(database, start):
    """A `Runner` merges three inserts into one batch operation, which fails because of one of them.
    It reruns them separately, and only the faulty insert's caller gets an error.
    """
    runner = await start(merges={put: Merge(lambda _: 0, put_all)})
    database.faults["INSERT 2"] = [ValueError("no"), ValueError("no")]

    first, second, third = await outcomes(*puts(runner, 1, 2, 3))

    assert [10, 30] == [first, third]
    assert isinstance(second, DatabaseError)


async def test_urgent_calls_go_first(database, start):
    """Two ordinary writes are waiting for a busy `Runner`. A third write is then submitted with
    `Mode.URGENT`, as a heartbeat would be. It runs before the two that came earlier.
    """
    runner = await start()
    gate = database.gate("INSERT 1")
    busy = puts(runner, 1)
    await gate.arrival()
    waiting = puts(runner, 2)
    await asyncio.sleep(0)
    waiting += puts(runner, 3)
    await asyncio.sleep(0)
    waiting.append(runner.run(Mode.URGENT, put, 4))
    await asyncio.sleep(0)
    gate.opened.set()
    await outcomes(*busy, *waiting)

    inserts = [statement for statement in database.log if statement.startswith("INSERT")]
    assert ["INSERT 1", "INSERT 4", "INSERT 2", "INSERT 3"] == inserts


async def test_begin_is_retried_while_the_database_is_locked(database, start):
    """A `Runner` has two inserts to run, and its BEGIN fails twice because the database is locked.
    It retries BEGIN until that succeeds, and then runs each insert once.
    """
    runner = await start()
    database.faults["BEGIN"] = [BusyError(), BusyError()]

    assert [10, 20] == await outcomes(*puts(runner, 1, 2))
    assert ["BEGIN", "BEGIN", "BEGIN", "INSERT 1", "INSERT 2", "COMMIT"] == database.log


async def test_a_database_locked_beyond_busy_timeout_raises(database, start):
    """A write is submitted to a `Runner`, and the database stays locked for longer than
    `busy_timeout`. The write raises `DatabaseError` and stores nothing. Once the database is
    unlocked, a new write succeeds.
    """
    runner = await start(busy_timeout=0.01)
    database.faults["BEGIN"] = [BusyError("held") for _ in range(100_000)]

    (error,) = await outcomes(*puts(runner, 1))
    database.faults.clear()

    assert isinstance(error, DatabaseError)
    assert "stayed locked" in str(error)
    assert [20] == await outcomes(*puts(runner, 2))
    assert [2] == await runner.run(Mode.READ, numbers)


async def test_each_call_has_its_own_busy_timeout(database, start):
    """Two writes wait in one `Runner` while the database is locked. One was submitted with a
    `busy_timeout` of 0, and raises `DatabaseError`. The other was submitted with 30 seconds, so it
    keeps waiting and succeeds.
    """
    runner = await start()
    gate = database.gate("INSERT 1")
    busy = puts(runner, 1)
    await gate.arrival()
    runner._busy_timeout = 0
    impatient = puts(runner, 2)
    await asyncio.sleep(0)
    runner._busy_timeout = 30
    patient = puts(runner, 3)
    await asyncio.sleep(0)
    database.faults["BEGIN"] = [BusyError()]
    gate.opened.set()

    _, late, value = await outcomes(*busy, *impatient, *patient)

    assert isinstance(late, DatabaseError)
    assert 30 == value


async def test_a_call_cancelled_while_it_waits_for_the_lock_never_runs(database, start):
    """Two inserts wait in a `Runner` because the database is locked, and one of them is cancelled.
    Once the database is unlocked, the other insert commits. The cancelled one never runs.
    """
    runner = await start()
    database.faults["BEGIN"] = [BusyError()]
    gate = database.gate("BEGIN")
    first, second = puts(runner, 1, 2)
    await gate.arrival()
    first.cancel()
    gate.opened.set()

    assert [20] == await outcomes(second)
    assert [2] == await runner.run(Mode.READ, numbers)
    assert "INSERT 1" not in database.log


async def test_a_call_that_has_begun_runs_to_its_end(database, start):
    """If a call to a `Runner` is cancelled while its INSERT is already running, the row is still
    committed.
    """
    runner = await start()
    gate = database.gate("INSERT 1")
    (call,) = puts(runner, 1)
    await gate.arrival()
    call.cancel()
    gate.opened.set()

    assert [1] == await runner.run(Mode.READ, numbers)


async def test_a_failed_commit_fails_every_call_and_is_not_retried(database, start):
    """A `Runner` runs three inserts in one transaction, and the COMMIT fails. Each caller gets a
    `DatabaseError` that says the outcome is unknown, and no insert is retried. The runner uses a
    new connection for its next write.
    """
    runner = await start()
    database.faults["COMMIT"] = [OSError("disk I/O error")]

    errors = await outcomes(*puts(runner, 1, 2, 3))

    assert [DatabaseError] * 3 == [type(error) for error in errors]
    assert [True] * 3 == ["is unknown" in str(error) for error in errors]
    assert ["BEGIN", "INSERT 1", "INSERT 2", "INSERT 3", "COMMIT"] == database.log
    assert [40] == await outcomes(*puts(runner, 4))
    assert (2, 1) == (database.connections, database.closed)
    assert [4] == await runner.run(Mode.READ, numbers)


async def test_a_broken_connection_is_replaced(database, start):
    """A `Runner` runs two inserts in one transaction, and the second fails with a connection error.
    The runner replaces its connection and reruns both inserts, which succeed.
    """
    runner = await start()
    database.faults["INSERT 2"] = [BrokenError("gone")]

    assert [10, 20] == await outcomes(*puts(runner, 1, 2))
    assert (2, 1) == (database.connections, database.closed)


async def test_a_connection_whose_rollback_fails_is_replaced(database, start):
    """An insert fails in a `Runner`, and so does the ROLLBACK that follows. The runner closes its
    connection, and the next insert succeeds on a new one.
    """
    runner = await start()
    database.faults["INSERT 1"] = [ValueError("no")]
    database.faults["ROLLBACK"] = [ValueError("no")]

    (error,) = await outcomes(*puts(runner, 1))

    assert isinstance(error, DatabaseError)
    assert [20] == await outcomes(*puts(runner, 2))
    assert (2, 1) == (database.connections, database.closed)
    assert [2] == await runner.run(Mode.READ, numbers)


async def test_calls_fail_while_reconnecting_fails(database, start, monkeypatch):
    """A `Runner`'s connection breaks, and opening a new one fails. A write then raises
    `DatabaseError`. Once connecting works again, the next write succeeds.
    """
    runner = await start()
    database.faults["COMMIT"] = [BrokenError("gone")]
    await outcomes(*puts(runner, 1))
    connect = runner._connect

    def fail():
        raise OSError("no such file")

    monkeypatch.setattr(runner, "_connect", fail)
    (error,) = await outcomes(*puts(runner, 2))
    assert isinstance(error, DatabaseError)
    monkeypatch.setattr(runner, "_connect", connect)

    assert [30] == await outcomes(*puts(runner, 3))


async def test_a_failed_database_check_runs_no_statement(database, start):
    """A `Runner` is given a `check` function to call before each transaction, such as a check that
    the database file has not been replaced. That function raises while two inserts are waiting. No
    SQL runs, and both callers get an error that ends with "Nothing was written".
    """

    def check():
        raise DatabaseError("replaced")

    runner = await start(check=check)
    errors = await outcomes(*puts(runner, 1, 2))

    assert ["replaced. Nothing was written"] * 2 == [str(error) for error in errors]
    assert [] == database.log


async def test_a_transaction_that_exceeds_its_time_limit_is_split(database, start, monkeypatch):
    """A `Runner` starts to run two inserts in one transaction. After the first, the transaction has
    exceeded its time limit, `GROUP_SECONDS`. The runner commits it, and runs the second insert in a
    new transaction.
    """
    monkeypatch.setattr(runner_module, "GROUP_SECONDS", -1)
    runner = await start()

    assert [10, 20] == await outcomes(*puts(runner, 1, 2))
    assert ["BEGIN", "INSERT 1", "COMMIT", "BEGIN", "INSERT 2", "COMMIT"] == database.log


def time_by_statements(database, monkeypatch):
    """Make each insert take 3 ms on a fake clock, and return the list of the runner's sleeps."""
    slept = []

    def now():
        return sum(line.startswith("INSERT") for line in database.log) * 0.003 + sum(slept)

    monkeypatch.setattr(runner_module, "time", SimpleNamespace(monotonic=now, sleep=slept.append))
    return slept


@pytest.mark.parametrize(("gives_way", "pauses"), [(True, {0.003}), (False, set())])
async def test_continuous_writing_pauses_only_if_the_runner_yields_the_lock(
    database, start, monkeypatch, gives_way, pauses
):
    """A `Runner` is given 40 writes in a row. With `gives_way=True`, it takes pauses of 3 ms so
    that other processes can get the database's write lock. With `gives_way=False`, it never pauses.
    """
    slept = time_by_statements(database, monkeypatch)
    runner = await start(gives_way=gives_way)
    for number in range(40):
        await outcomes(*puts(runner, number))

    assert pauses == {round(seconds, 6) for seconds in slept}


async def test_the_lock_is_yielded_while_calls_are_rerun_one_by_one(database, start, monkeypatch):
    """A SQL `Runner` has 60 inserts to run in one transaction. One fails, so the runner reruns each
    in its own transaction. With the option `gives_way=True`, it pauses regularly during those
    reruns, so that other processes can get the database's write lock.
    """
    slept = time_by_statements(database, monkeypatch)
    runner = await start(gives_way=True)
    database.faults["INSERT 7"] = [ValueError("no"), ValueError("no")]
    await outcomes(*puts(runner, *range(60)))

    assert pytest.approx([0.003] * 3) == slept


async def test_each_rerun_call_is_answered_without_waiting_for_the_rest(database, start):
    """A SQL `Runner` has the inserts of three callers to run in one transaction. One fails, so the
    runner reruns them one by one. While the last insert is still running, the other two callers
    have already received their result or error.
    """
    runner = await start()
    database.faults["INSERT 2"] = [ValueError("no"), ValueError("no")]
    gate = database.gate("INSERT 3")
    futures = puts(runner, 1, 2, 3)
    await gate.arrival()
    assert [True, True, False] == [future.done() for future in futures]
    gate.opened.set()

    assert 10 == (await outcomes(*futures))[0]


async def test_a_closed_runner_rejects_calls(start):
    """After `close`, `Runner.run` raises `DatabaseError` at once."""
    runner = await start()
    await runner.close()

    with pytest.raises(DatabaseError, match="closed"):
        runner.run(Mode.WRITE, put, 1)


async def test_close_finishes_the_calls_already_submitted(database, start):
    """`Runner.close` lets running and queued calls finish with their results, and closes the
    connection.
    """
    runner = await start()
    gate = database.gate("INSERT 1")
    futures = puts(runner, 1)
    await gate.arrival()
    futures += puts(runner, 2)
    closing = asyncio.create_task(runner.close())
    await asyncio.sleep(0)
    gate.opened.set()
    await closing

    assert [10, 20] == await outcomes(*futures)
    assert 1 == database.closed


async def test_a_thread_that_does_not_start_is_an_error(make, monkeypatch):
    """`Runner.start` raises `DatabaseError` if Python cannot start a thread for the runner. After
    that failure, the runner can still be closed without hanging, and can be started again.
    """
    runner = make()
    with monkeypatch.context() as patch:
        patch.setattr(threading.Thread, "start", _no_thread)
        with pytest.raises(DatabaseError, match="can't start new thread"):
            await runner.start()
    async with asyncio.timeout(30):
        await runner.close()
        await runner.start()
        assert [] == await runner.run(Mode.READ, numbers)
        await runner.close()


def _no_thread(_):
    raise RuntimeError("can't start new thread")


async def test_start_raises_if_it_cannot_connect_and_can_be_repeated(database, make, monkeypatch):
    """`Runner.start` cannot connect to the database. It raises `DatabaseError` and leaves no thread
    running. Once connecting works, a second `start` succeeds.
    """
    runner = make()
    before = threading.active_count()
    connect = runner._connect

    def fail():
        raise OSError("no such file")

    monkeypatch.setattr(runner, "_connect", fail)
    with pytest.raises(DatabaseError, match="no such file"):
        await runner.start()
    assert before == threading.active_count()
    monkeypatch.setattr(runner, "_connect", connect)

    await runner.start()
    assert [10] == await outcomes(*puts(runner, 1))
    await runner.close()
