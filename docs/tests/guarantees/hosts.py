"""Start, signal and stop a scene's processes."""

import contextlib
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

import psutil

PATIENCE_S = 60


def wait_until_empty(description, remaining):
    """Poll a function until it returns nothing more to wait for."""
    deadline = time.monotonic() + PATIENCE_S
    while left := remaining():
        assert time.monotonic() < deadline, f"still waiting for {description}: {left}"
        time.sleep(0.1)


class Host(contextlib.ExitStack):
    """Processes that an event strikes together. Leaving the `with` block kills them."""

    def __init__(self, name, folder):
        super().__init__()
        self.name, self._folder = name, folder
        self.processes = {}

    def start(self, role, *arguments):
        """Run Python in a process group of its own, with its output in a log file."""
        paths = [str(Path(__file__).parents[1]), os.environ.get("PYTHONPATH")]
        environment = os.environ | {
            "PYTHONPATH": os.pathsep.join(filter(None, paths)),
            "DJANGO_SETTINGS_MODULE": "guarantees.project.settings",
            "HOST_NAME": self.name,
        }
        with (self._folder / f"{self.name}-{role}.log").open("ab") as log:
            process = subprocess.Popen(
                [sys.executable, *arguments],
                cwd=self._folder,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        self.processes[role] = process
        self.callback(self.kill, role)
        return process

    def terminate(self):
        """Send SIGTERM to each main process, as a service manager does."""
        for process in self.processes.values():
            process.terminate()

    def kill(self, role):
        """Kill a process and its descendants, without letting any notice the end of another."""
        if process := self.processes.pop(role, None):
            tree = _tree(process)
            _signal(tree, signal.SIGSTOP)
            _signal(reversed(tree), signal.SIGKILL)
            process.wait()

    def freeze(self):
        """Stop every process and its descendants, and wait until they have stopped."""
        trees = self._trees()
        _signal(trees, signal.SIGSTOP)
        wait_until_empty("a freeze", lambda: [p for p in trees if p.status() != "stopped"])

    def thaw(self):
        _signal(reversed(self._trees()), signal.SIGCONT)

    def _trees(self):
        return [each for process in self.processes.values() for each in _tree(process)]


def is_alive(pid):
    """Return whether a process can still run code. A killed orphan may stay a zombie."""
    try:
        return psutil.Process(pid).status() != psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return False


def _tree(process):
    """Return a process and then its descendants. A supervisor's child has another process group."""
    if process.poll() is not None:
        return []
    root = psutil.Process(process.pid)
    return [root, *root.children(recursive=True)]


def _signal(processes, number):
    for process in processes:
        with contextlib.suppress(psutil.NoSuchProcess):
            process.send_signal(number)
