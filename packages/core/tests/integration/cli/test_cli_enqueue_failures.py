"""When `alkstore enqueue` fails, it reports which jobs were enqueued."""

import asyncio
import os
import subprocess
import sys

import pytest
from click.testing import CliRunner

from alkstore_core.cli._root import root
from alkstore_sqlite import SqliteStore

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]

COMMAND = [sys.executable, "-c", "from alkstore_core.cli import main; main()"]


@pytest.fixture
def enqueue(path):
    """Return a function that enqueues lines in the queue `q`, two per transaction."""

    def run(stdin, *options):
        arguments = ["enqueue", "q", "--lines", "--batch", "2", "--create", *options]
        url = {"ALKSTORE_URL": f"sqlite:///{path}"}
        return CliRunner().invoke(root, arguments, input=stdin, env=url)

    return run


def ready(path):
    """Return the number of ready jobs in the queue `q`."""

    async def count():
        async with SqliteStore(path) as store:
            return (await store.queue("q").stats()).ready

    return asyncio.run(count())


@pytest.mark.parametrize("outbox", [[], ["--outbox"]])
def test_a_database_error_reports_its_batch_as_uncertain(enqueue, sqlite_sql, outbox):
    """`enqueue --lines` commits its input in batches, and the second batch fails with a database
    error. The message says that the first batch was enqueued, that the second may or may not have
    been, and that later lines were not.
    """
    assert 0 == enqueue("1\n", *outbox).exit_code
    sqlite_sql(
        "CREATE TRIGGER no BEFORE INSERT ON __alkstore_jobs WHEN NEW.payload = CAST('6' AS BLOB) "
        "BEGIN SELECT RAISE(ABORT, 'no'); END"
    )

    done = enqueue("2\n3\n\n5\n6\n7\n", *outbox)

    assert 3 == done.exit_code
    look = f"alkstore jobs {'--outbox ' if outbox else ''}-- q"
    assert (
        "2 jobs were enqueued up to line 2, the last one with id 3; the next 2 "
        f"(lines 4-5) may or may not have been enqueued, check with: {look}; "
        "later lines were not enqueued"
    ) == done.stderr.splitlines()[0]


def test_a_database_error_in_the_first_batch_reports_it_as_uncertain(enqueue, sqlite_sql):
    """`alkstore enqueue --lines` commits its input lines in batches, and the first batch fails with
    a database error. The error message begins by naming that batch's lines, and says that they may
    or may not have been enqueued.
    """
    enqueue("1\n")
    sqlite_sql(
        "CREATE TRIGGER no BEFORE INSERT ON __alkstore_jobs BEGIN SELECT RAISE(ABORT, 'no'); END"
    )

    assert enqueue("2\n").stderr.startswith(
        "the next 1 (lines 1-1) may or may not have been enqueued"
    )


@pytest.mark.parametrize("wrong", ["NaN", "1e999", r'"\ud800"', "[" * 600 + "]" * 600, "{"])
def test_a_payload_that_cannot_be_stored_is_reported_by_line(enqueue, path, wrong):
    """`alkstore enqueue --lines` makes one job from each input line. Line 5 has a payload that
    cannot be stored, such as `NaN`. The command exits with status 2, names line 5, and says how
    many jobs it has already enqueued.
    """
    done = enqueue(f"1\n2\n\n4\n{wrong}\n")

    assert 2 == done.exit_code
    assert "line 5: " in done.stderr
    assert "2 jobs were enqueued up to line 2, the last one with id 2; later" in done.stderr
    assert 2 == ready(path)


@pytest.mark.parametrize("wrong", ["{", "1e999"])
def test_an_invalid_first_batch_reports_that_nothing_was_enqueued(enqueue, path, wrong):
    """`alkstore enqueue --lines` commits its input lines in batches. The first batch has a valid
    line followed by an invalid one. The command stores neither, and says "nothing was enqueued".
    """
    assert enqueue(f"1\n{wrong}\n").stderr.startswith("nothing was enqueued\n")
    assert 0 == ready(path)


@pytest.fixture
def alkstore(path, compiled):
    """Return a function that runs a shell line with `$A` as the command, for status and stderr."""
    environment = {**os.environ, **compiled, "ALKSTORE_URL": f"sqlite:///{path}"}

    def run(line, **streams):
        done = subprocess.run(
            ["sh", "-c", line.replace("$A", '"$@"'), "sh", *COMMAND],
            env=environment,
            stderr=subprocess.PIPE,
            text=True,
            check=False,
            **streams,
        )
        return done.returncode, done.stderr

    return run


FULL = (
    "Error: completed changes are kept, but the output cannot be written: No space left on device\n"
)


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="/dev/full exists only on Linux")
def test_a_full_disk_on_stdout_reports_the_enqueued_jobs(alkstore, path):
    """`alkstore enqueue` stores jobs, but cannot print their ids because stdout goes to a full
    disk. The command exits with status 74, and says on stderr which jobs it has enqueued.
    """
    told = alkstore("$A enqueue q 1 --create > /dev/full")
    lines = alkstore("printf '1\n2\n' | $A enqueue q --lines --json > /dev/full")

    assert (74, f"1 job was enqueued, with id 1\n{FULL}") == told
    in_ = (
        "2 jobs were enqueued up to line 2, the last one with id 3; later lines were not enqueued\n"
    )
    assert (74, in_ + FULL) == lines
    assert 3 == ready(path)
    assert (74, FULL) == alkstore("$A status > /dev/full")


@pytest.mark.slow
def test_a_broken_pipe_reports_the_enqueued_jobs(alkstore, path):
    """`alkstore enqueue --lines` stores a job, but cannot print its id because stdout is a pipe
    that nobody reads any more. The command exits with status 141, and says on stderr that the job
    was enqueued.
    """
    ours, theirs = os.pipe()
    os.close(ours)

    told = alkstore("printf '1\n' | $A enqueue q --lines --create", stdout=theirs)

    os.close(theirs)
    in_ = "1 job was enqueued up to line 1, the last one with id 1; later lines were not enqueued\n"
    assert (141, in_) == told
    assert 1 == ready(path)


@pytest.mark.slow
def test_closed_standard_streams_fail_before_enqueuing(alkstore, path):
    """`alkstore enqueue --create` is started with its stdout closed. It prints a short error, and
    creates no database. The same happens when it must read its payload from a stdin that is closed
    or unreadable.
    """
    closed = "Error: standard output is closed, so nothing was done; redirect it to a file\n"
    assert (74, closed) == alkstore("$A enqueue q 1 --create >&-")
    status, err = alkstore("$A enqueue q - --create <&-")

    assert (2, True) == (status, "standard input is closed" in err)
    assert "Traceback" not in err
    assert (1, "Error: standard input cannot be read: Bad file descriptor\n") == alkstore(
        "$A enqueue q - --create 0> /dev/null"
    )
    assert not path.exists()
