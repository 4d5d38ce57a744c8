"""Record calls in one file per process, and read them back."""

import contextlib
import itertools
import json
import math
import time
import types


class Call(types.SimpleNamespace):
    """An operation `op` with its arguments, which ran between the Unix times `start` and `end`.

    A call that raised, was cancelled or lost its process has no `result`, and never ends: the
    database may still carry it out at any later time.
    """

    def __init__(self, op, start, end=math.inf, result=None, **arguments):
        super().__init__(op=op, start=start, end=end, result=result, **arguments)

    @property
    def is_answered(self):
        """Whether the call has returned."""
        return self.end < math.inf


class Log:
    """The calls of one process, as JSON lines. Nothing is buffered, so a kill loses no line."""

    def __init__(self, folder, name):
        self._name = name
        self._file = (folder / f"{name}.jsonl").open("ab", buffering=0)
        self._numbers = itertools.count(1)

    def new_id(self):
        """Return a name that is unique in the run, and shows which process has made it."""
        return f"{self._name}/{next(self._numbers)}"

    @contextlib.contextmanager
    def call(self, op, **arguments):
        """Record the start of a call and, unless the block raises, the `result` that it sets."""
        call = Call(op, time.time(), id=self.new_id())
        self._write(id=call.id, op=op, start=call.start, **arguments)
        yield call
        self._write(id=call.id, end=time.time(), result=call.result)

    def note(self, op, **arguments):
        """Record something that has just happened."""
        now = time.time()
        self._write(id=self.new_id(), op=op, start=now, end=now, **arguments)

    def close(self):
        """Close the file."""
        self._file.close()

    def _write(self, **fields):
        self._file.write(json.dumps(fields).encode() + b"\n")


class LogReader:
    """Reads the logs in a folder while the processes still write them."""

    def __init__(self, folder):
        self._folder = folder
        self._positions = {}
        self._calls = {}

    def calls(self):
        """Return all calls so far."""
        for path in self._folder.glob("*.jsonl"):
            with path.open("rb") as file:
                file.seek(self._positions.get(path, 0))
                *lines, incomplete = file.read().split(b"\n")
                self._positions[path] = file.tell() - len(incomplete)
            for fields in map(json.loads, lines):
                if "op" in fields:
                    self._calls[fields["id"]] = Call(**fields)
                else:
                    vars(self._calls[fields["id"]]).update(fields)
        return list(self._calls.values())
