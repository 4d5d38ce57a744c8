"""Fixtures that run the `alkstore` command on the SQLite file `path`."""

import asyncio
import fcntl
import json
import os
import pty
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
# Background jobs and CI runners inherit SIGINT as ignored.
HEED_INTERRUPTS = "import signal; signal.signal(signal.SIGINT, signal.default_int_handler); "


@pytest.fixture
def do(path):
    """Return a function that runs `work(store)` on the open store and returns its result."""

    def do(work):
        async def within():
            async with SqliteStore(path) as store:
                return await work(store)

        return asyncio.run(within())

    return do


@pytest.fixture
def alkstore(path):
    """Return a function that runs the command in this process."""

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
    """Return a function that runs the command with `--json`, expects success and parses stdout."""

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


@pytest.fixture
def start(path, tmp_path, compiled):
    """Return a function that starts the command in a new process."""
    environment = os.environ | compiled | {"ALKSTORE_URL": f"sqlite:///{path}"}
    # Tox tells its children how wide its own terminal is.
    for name in ("COLUMNS", "LINES"):
        environment.pop(name, None)
    environment.pop("PYTHONUNBUFFERED", None)
    started = []

    def start(*arguments, **options):
        process = subprocess.Popen(
            [sys.executable, "-c", HEED_INTERRUPTS + MAIN, *map(str, arguments)],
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
    """The test's end and the command's end of a terminal with 20 lines and 40 columns."""
    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 20, 40, 0, 0))
    yield ours, theirs
    os.close(ours)
    os.close(theirs)
