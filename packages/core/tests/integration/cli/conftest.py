"""Fixtures that run the `alkstore` command on the SQLite file `path`."""

import asyncio
import fcntl
import json
import os
import pty
import signal
import struct
import subprocess
import sys
import termios

import pytest
from click.testing import CliRunner

from alkstore_core.cli._root import root
from alkstore_core.sync import SyncStore
from alkstore_sqlite import SqliteStore

MAIN = "from alkstore_core.cli import main; main()"
COMMAND = [sys.executable, "-u", "-c", MAIN]


@pytest.fixture
def do(path):
    """Do something with an open store, between two commands."""

    def do(work):
        async def within():
            async with SqliteStore(path) as store:
                return await work(store)

        return asyncio.run(within())

    return do


@pytest.fixture
def alkstore(path):
    """Run the command in this process."""

    def run(*arguments, stdin=None, columns=80, url=None):
        return CliRunner().invoke(
            root,
            [*map(str, arguments)],
            input=stdin,
            prog_name="alkstore",
            env={"ALKSTORE_URL": url or f"sqlite:///{path}", "COLUMNS": str(columns)},
        )

    return run


@pytest.fixture
def told(alkstore):
    """Run the command with `--json`; it has to succeed."""

    def run(*arguments, **options):
        done = alkstore(*arguments, "--json", **options)
        assert 0 == done.exit_code, done.output
        return json.loads(done.stdout)

    return run


@pytest.fixture
def enqueue(path):
    """Run `enqueue` on some input; return the result and the stored payloads."""

    def run(mode, data):
        arguments = ["enqueue", "q", mode, "--create", "--url", f"sqlite:///{path}"]
        result = CliRunner().invoke(root, arguments, input=data)
        with SyncStore(SqliteStore(path)) as store:
            return result, [job.payload_as(object) for job in store.queue("q").jobs()]

    return run


def heed_interrupts():
    """A shell's background jobs, and so a CI's, are begun with SIGINT ignored."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)


@pytest.fixture
def start(path, tmp_path, compiled):
    """Start the command as a process of its own."""
    environment = os.environ | compiled | {"ALKSTORE_URL": f"sqlite:///{path}"}
    # Tox tells its children how wide its own terminal is.
    for name in ("COLUMNS", "LINES"):
        environment.pop(name, None)
    started = []

    def start(*arguments, **options):
        process = subprocess.Popen(
            [*COMMAND, *map(str, arguments)],
            preexec_fn=heed_interrupts,  # noqa: PLW1509 - one call, before exec
            stdout=options.pop("stdout", subprocess.PIPE),
            stderr=options.pop("stderr", subprocess.PIPE),
            env=environment,
            cwd=tmp_path,
            text=True,
            **options,
        )
        started.append(process)
        return process

    yield start
    for process in started:
        process.kill()
        process.communicate()


@pytest.fixture
def terminal():
    """Our end and a command's end of a terminal of 20 lines and 40 columns."""
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 20, 40, 0, 0))
    yield ours, theirs
    os.close(ours)
    os.close(theirs)
