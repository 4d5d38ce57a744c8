"""Run a program in its own hidden console, and press Ctrl+C there."""

import ctypes
import queue
import re
import subprocess
import sys
import threading
import time

ALKSTORE = ("-c", "from alkstore_core.cli import main; main()")
TIMEOUT = 300

# Under Wine, a signal's write to asyncio's wake-up socket can fail while another thread writes to
# it. Python reports that, and still runs the signal's handler.
BUSY_WAKEUP = re.compile(r"signal wakeup fd:\nTraceback.*\n(?: .*\n)*BlockingIOError")

# Only a process that is attached to a console can send its events.
PRESS = """
import ctypes, sys
kernel = ctypes.windll.kernel32
kernel.FreeConsole()
assert kernel.AttachConsole(int(sys.argv[1]))
kernel.SetConsoleCtrlHandler(None, True)
assert kernel.GenerateConsoleCtrlEvent(0, 0)
"""


class Program:
    """A Python process whose output goes to a pipe."""

    def __init__(self, *arguments):
        # A CI runner may have disabled Ctrl+C, and the program would inherit that.
        ctypes.windll.kernel32.SetConsoleCtrlHandler(None, 0)
        self.process = subprocess.Popen(
            [sys.executable, "-u", *arguments],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="latin-1",
            creationflags=subprocess.CREATE_NO_WINDOW,
        )
        self.output, self._lines = "", queue.SimpleQueue()
        self._deadline = time.monotonic() + TIMEOUT
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        with self.process.stdout as lines:
            for line in lines:
                self._lines.put(line)
        self._lines.put("")

    def _more(self):
        line = self._lines.get(timeout=max(0, self._deadline - time.monotonic()))
        sys.stdout.write(line)
        self.output += line
        return line

    def expect(self, pattern):
        """Wait until the output matches, and return the match."""
        while not (match := re.search(pattern, self.output)):
            assert self._more(), f"the program ended without printing {pattern!r}"
        return match

    def ctrl_c(self):
        """Send Ctrl+C to every process of the console."""
        command = [sys.executable, "-ISc", PRESS, str(self.process.pid)]
        subprocess.run(command, check=True, creationflags=subprocess.DETACHED_PROCESS)

    def finish(self):
        """Wait until the program and its subprocesses have ended, and return its status."""
        while self._more():
            pass
        assert "Traceback" not in BUSY_WAKEUP.sub("", self.output)
        return self.process.wait(TIMEOUT)

    def close(self):
        """Kill the program if it still runs."""
        self.process.kill()
        self.process.wait()
