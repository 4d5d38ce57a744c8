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
        """Kill a process and its children."""
        if process := self.processes.pop(role, None):
            _signal_group(process, signal.SIGKILL)
            process.wait()

    def freeze(self):
        """Stop every process, and wait until it has stopped."""
        for process in self.processes.values():
            _signal_group(process, signal.SIGSTOP)
        each = [psutil.Process(process.pid) for process in self.processes.values()]
        wait_until_empty("a freeze", lambda: [p for p in each if p.status() != "stopped"])

    def thaw(self):
        for process in self.processes.values():
            _signal_group(process, signal.SIGCONT)


def _signal_group(process, number):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, number)
