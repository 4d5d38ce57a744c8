"""Start, kill and freeze the six processes."""

import contextlib
import json
import os
import signal
import subprocess
import sys
from collections import Counter
from pathlib import Path

from .faults import PROCESSES


class Processes:
    """The running processes, by role and number. Leaving the block kills them, even if frozen."""

    def __init__(self, database, folder, log, seed, bug):
        self._database, self._folder, self._log = database, folder, log
        self._settings = {"folder": str(folder), "seed": seed, "bug": bug, "parent": os.getpid()}
        self._running = {}
        self._starts = Counter()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill_all()

    def name(self, key):
        """Return the name of the latest process in this place, such as `writer0.3`."""
        role, number = key
        return f"{role}{number}.{self._starts[key]}"

    def start(self, key):
        """Start a process. It writes its warnings to a file beside its log."""
        self._starts[key] += 1
        (role, number), name = key, self.name(key)
        own = {"url": self._database.url_for(role), "role": role, "number": number, "name": name}
        with (self._folder / f"{name}.txt").open("wb") as output:
            self._running[key] = subprocess.Popen(
                [sys.executable, "-m", "histories.process", json.dumps(self._settings | own)],
                cwd=Path(__file__).parents[1],
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    def has_exited(self, key):
        """Return whether a process has ended by itself."""
        return self._running[key].poll() is not None

    def kill(self, key):
        """Kill a process and wait for it. Log it as unexpected if it had already ended."""
        process = self._running[key]
        process.kill()
        if process.wait() != -signal.SIGKILL:
            output = (self._folder / f"{self.name(key)}.txt").read_text()
            self._log.note("unexpected", text=f"{self.name(key)} has exited: {output[-2000:]}")
        del self._running[key]

    def kill_all(self, role=None):
        """Kill the processes of one role, or of all."""
        for key in PROCESSES:
            if key in self._running and role in {None, key[0]}:
                self.kill(key)

    @contextlib.contextmanager
    def frozen(self, key):
        """Stop a process for the duration of the block."""
        process = self._running[key]
        process.send_signal(signal.SIGSTOP)
        if process.returncode is None:
            os.waitpid(process.pid, os.WUNTRACED)
        yield
        process.send_signal(signal.SIGCONT)
