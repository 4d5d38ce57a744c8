"""Start `peer.py` on the latest release and on the current code, and talk to both processes."""

import contextlib
import json
import subprocess
import sys
import time
from pathlib import Path

from releases import LATEST

QUIET_S = 0.7
"""How long a job that must not start is watched. A worker rechecks a limit every 0.5 s."""


class Peer:
    """Calls the methods of `peer.Peer` in another process."""

    def __init__(self, process):
        self._process = process

    def __getattr__(self, method):
        def call(*arguments):
            self._process.stdin.write(json.dumps([method, *arguments]) + "\n")
            self._process.stdin.flush()
            answer = self._process.stdout.readline()
            assert answer, f"the process ended during {method}{arguments}"
            return json.loads(answer)

        return call

    def put(self, task, label, then="return", **options):
        """Enqueue a job that is not a duplicate, and return its ref."""
        ref, duplicate = self.enqueue(task, label, then, options)
        assert not duplicate
        return ref


class Calls:
    """The calls of tasks in both processes."""

    def __init__(self, directory):
        self._directory = directory
        for file in directory.iterdir():
            file.unlink()
        (directory / "calls").touch()

    def all(self):
        """Return the calls, oldest first."""
        lines = (self._directory / "calls").read_text().split("\n")
        return [json.loads(line) for line in lines[:-1]]

    def labels(self):
        """Return the label of each call."""
        return [call["label"] for call in self.all()]

    def stay(self, *labels):
        """Wait until exactly these jobs have started, and check that no other follows."""
        until(lambda: len(self.all()) >= len(labels))
        time.sleep(QUIET_S)
        assert sorted(labels) == sorted(self.labels())

    def finish(self, label):
        """Let a job that holds its slot return."""
        (self._directory / label).touch()


def until(condition):
    """Wait until a function returns a true value."""
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


@contextlib.contextmanager
def running_peers(request, engine):
    """Start both processes on one database, and return them with their directory."""
    folders, old = (request.getfixturevalue(n) for n in ("tmp_path_factory", "environment_of"))
    directory = folders.mktemp("calls")
    with contextlib.ExitStack() as stack:
        url = f"sqlite:///{folders.mktemp('shared')}/store.sqlite"
        if engine == "postgres":
            url = stack.enter_context(request.getfixturevalue("databases").empty())
        command = [sys.executable, Path(__file__).with_name("peer.py"), url, directory]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        started = []
        for env, version in ((old(LATEST), f"{LATEST.version}.0"), (None, "current")):
            process = stack.enter_context(subprocess.Popen(command, env=env, **pipes))
            stack.callback(process.kill)
            started.append(Peer(process))
            assert version == started[-1].version()
        yield *started, directory
