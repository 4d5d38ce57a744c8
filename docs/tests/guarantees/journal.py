"""Files through which the test and its workers communicate.

They are outside the database, like a payment, so no rollback or failover undoes them.
"""

import json
import os
import time


class Journal:
    """What the probes have done, and the signals that the test has given them."""

    def __init__(self, folder):
        self.folder = folder
        self._entries = folder / "journal.jsonl"

    def write(self, kind, name, **details):
        """Append an entry. One short write in append mode cannot mix with another process's."""
        entry = {"kind": kind, "name": name, "pid": os.getpid(), "at": time.time(), **details}
        with self._entries.open("ab", buffering=0) as file:
            file.write(f"{json.dumps(entry)}\n".encode())

    def read(self, kind):
        """Return the entries of one kind by their name, oldest first."""
        text = self._entries.read_text() if self._entries.exists() else ""
        found = {}
        for entry in map(json.loads, text.split("\n")[:-1]):
            if entry["kind"] == kind:
                found.setdefault(entry["name"], []).append(entry)
        return found

    def signal(self, name):
        """Give a signal, which stays set. Return false if it was set already."""
        try:
            (self.folder / f"{name}.signal").touch(exist_ok=False)
        except FileExistsError:
            return False
        return True

    def has_signal(self, name):
        return (self.folder / f"{name}.signal").exists()

    def wait_for_signal(self, name):
        while not self.has_signal(name):
            time.sleep(0.05)
