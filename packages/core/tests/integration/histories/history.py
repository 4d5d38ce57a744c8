"""What the processes saw and what the database held at the end, as the checks need it."""

import dataclasses
import functools
from collections import defaultdict
from collections.abc import Sequence
from operator import attrgetter
from typing import NamedTuple

STREAMS = ("a", "b")
QUEUE = "jobs"
READERS = ("poller0", "poller1", "subscriber0", "subscriber1")
"""The consumers that log what they read. Each belongs to one process."""
PROJECTOR = "projector"
"""The consumer that two processes share, to copy each event into the table `applied`."""


class Violation(NamedTuple):
    """A broken promise, and the calls or values that show it."""

    kind: str
    evidence: object


class Write(NamedTuple):
    """A committed event or job."""

    id: str
    """Its payload, which is unique in the run."""
    target: str
    """The name of its stream or queue."""
    offset: int | None
    """The offset of an event."""
    commit_start: float
    """A time at which its commit had not begun."""


@dataclasses.dataclass(frozen=True)
class FinalState:
    """The contents of the database after the last process has gone."""

    ledger: Sequence[str] = ()
    """The ids that publishers have inserted together with their events and jobs."""
    applied: Sequence[str] = ()
    """The ids of the events that `PROJECTOR` has applied, with any repeats."""
    jobs_left: Sequence[str] = ()
    """The ids of the jobs that are still in the queue, alive or dead."""
    first_run: int = 0
    """The first run time of the schedule, which is due every second."""
    next_run: int = 0
    fired_at: Sequence[int] = ()
    """When each of the schedule's jobs was enqueued, in order."""
    awaited_run: int = -1
    """A run time after the last fault, which the schedule was given time to fire."""


class History:
    """The calls of all processes, and the final state."""

    def __init__(self, calls, final=None):
        self.final = final or FinalState()
        self._calls = defaultdict(list)
        for call in calls:
            self._calls[call.op].append(call)

    def calls(self, *ops):
        """Return the calls of these operations, in the order in which they started."""
        return sorted((call for op in ops for call in self._calls[op]), key=attrgetter("start"))

    def answered(self, *ops):
        """Return those of the calls that have returned."""
        return [call for call in self.calls(*ops) if call.is_answered]

    def position(self, stream, reader):
        """Return the highest offset that a reader has seen, or 0."""
        return self._positions[stream, reader]

    @functools.cached_property
    def _positions(self):
        positions = defaultdict(int)
        for read in self.answered("read"):
            for offset, _ in read.result:
                key = read.stream, read.reader
                positions[key] = max(positions[key], offset)
        return positions

    @functools.cached_property
    def seen(self):
        """Map the id of each event that was read to its offset, and of each claimed job to None."""
        events = {id_: at for call in self.answered("read", "project") for at, id_ in call.result}
        return events | {each["job"]: None for c in self.answered("claim") for each in c.result}

    @functools.cached_property
    def committed(self):
        """Map the id of each write that is known to have committed to its `Write`.

        The ledger decides for a transaction. An auto-commit call has committed if it has returned,
        or if any process has seen its effect.
        """
        ledger = set(self.final.ledger)
        commit_starts = {id_: call.start for call in self.calls("commit") for id_ in call.ids}
        writes = {}
        for call in self.calls("write"):
            is_auto = call.mode == "auto"
            for index, id_ in enumerate(call.ids):
                if id_ in ledger or (is_auto and (call.is_answered or id_ in self.seen)):
                    offset = call.result[index] if call.is_answered else self.seen[id_]
                    offset = None if call.target == QUEUE else offset
                    start = commit_starts.get(id_, call.start)
                    writes[id_] = Write(id_, call.target, offset, start)
        return writes

    def events(self, stream):
        """Return the committed events of a stream, in the order of their offsets."""
        events = (write for write in self.committed.values() if write.target == stream)
        return sorted(events, key=attrgetter("offset"))
