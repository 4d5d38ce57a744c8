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


def test_stored_control_characters_are_escaped(do, sqlite_sql, alkstore):
    """A store's errors, headers, names and payloads contain terminal control sequences. The
    `alkstore` commands that display these values print no control character other than a newline,
    with or without `--json`.
    """
    do(fill)
    do(lambda store: store.queue("foreign").enqueue(1))
    do(lambda store: store.queue(EVIL).enqueue(1))
    sqlite_sql("UPDATE __alkstore_jobs SET payload = ? WHERE queue = 'foreign'", b"\xff\x1b[31m\0")

    for arguments in SHOWING:
        for done in (alkstore(*arguments), alkstore(*arguments, "--json")):
            assert 0 == done.exit_code, done.output
            assert done.stdout
            assert all(sign.isprintable() or sign == "\n" for sign in done.output)


def test_a_broken_pipe_exits_quietly_with_141(do, start):
    """The output of `alkstore stream read --follow` is piped to a reader that stops after one line,
    as `head` does. The command exits with status 141, and prints no error.
    """
    do(lambda store: store.stream("big").publish_many(["x" * 1_000] * 300))
    process = start("stream", "read", "big", "--follow", "--json")
    process.stdout.readline()
    process.stdout.close()

    assert 141 == process.wait(timeout=30)
    assert "" == process.stderr.read()


def test_an_interrupted_command_exits_with_130(do, start):
    """`alkstore status --watch-for 600` observes a store for ten minutes before it prints. On
    SIGINT during that time, it exits with status 130, and prints neither output nor a traceback.
    """
    do(fill)
    process = start("status", "--watch-for", "600")
    # Once the command has opened the file, it is waiting for its second snapshot.
    while not any("app.db" in file.path for file in psutil.Process(process.pid).open_files()):
        assert process.poll() is None
        time.sleep(0.02)
    process.send_signal(signal.SIGINT)
    out, err = process.communicate(timeout=30)

    assert (130, "", "") == (process.returncode, out, err.strip())
