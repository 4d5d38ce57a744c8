"""Commands escape stored text, and exit quietly on a broken pipe or an interrupt."""

import signal
import time

import psutil
import pytest
from cli_rig import EVIL, fill

pytestmark = [pytest.mark.slow, pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]

SHOWING = [
    ("jobs", "mail"),
    ("jobs", "mail", "--id", 3),
    ("dead", "list", "mail"),
    ("dead", "show", "mail", 1),
    ("jobs", "later", "--id", 7),
    ("jobs", "foreign"),
    ("jobs", "foreign", "--id", 9),
    ("status",),
]


def test_nothing_stored_speaks_to_the_terminal(do, sqlite_sql, alkstore):
    """Escape sequences in errors, headers, names and foreign payloads are shown escaped."""
    do(fill)
    do(lambda store: store.queue("foreign").enqueue(1))
    do(lambda store: store.queue(EVIL).enqueue(1))
    sqlite_sql("UPDATE __alkstore_jobs SET payload = ? WHERE queue = 'foreign'", b"\xff\x1b[31m\0")

    for arguments in SHOWING:
        for done in (alkstore(*arguments), alkstore(*arguments, "--json")):
            assert 0 == done.exit_code, done.output
            assert done.stdout
            assert all(sign.isprintable() or sign == "\n" for sign in done.output)


def test_a_reader_that_leaves_is_no_error(do, start):
    """`alkstore … | head -1` ends quietly, with the status of a broken pipe."""
    do(lambda store: store.stream("big").publish_many(["x" * 1_000] * 300))
    process = start("stream", "read", "big", "--follow", "--json")
    process.stdout.readline()
    process.stdout.close()

    assert 141 == process.wait(timeout=30)
    assert "" == process.stderr.read()


def test_an_interrupted_command_has_the_status_of_its_signal(do, start):
    """Without a traceback."""
    do(fill)
    process = start("status", "--watch-for", "600")
    # It is in its pause when it has the file open.
    while not any("app.db" in file.path for file in psutil.Process(process.pid).open_files()):
        assert process.poll() is None
        time.sleep(0.02)
    process.send_signal(signal.SIGINT)
    out, err = process.communicate(timeout=30)

    assert (130, "", "") == (process.returncode, out, err.strip())
