"""Plant one bug at a time in this process, and print the first seed that catches it."""

# ruff: noqa: T201 - this is a command.
import sys

from alkstore_core._consumers.controls import Controls
from alkstore_core._consumers.dispatch import EventCalls
from alkstore_core._consumers.following import follow, wait_until_freed
from alkstore_core._consumers.offsets import Offsets
from alkstore_core.fleet._actions import consumers as actions
from alkstore_core.fleet._streams_api import FleetStreams
from simulator.conversations.planted import _changed
from simulator.databases import Memory
from simulator.simulation import simulate

from .generating import generate_consumers

BUGS = [
    # A transaction does not save the offset, or saves it without the dead letter.
    ("exactly once", 0, EventCalls._advance, "await checkpoint.save_in(session, event)", "True"),
    ("no loss", 1, EventCalls.dead_letter, "(payload,)", "()"),
    ("pause", 0, follow, "if pause is not None", "if False"),
    # A move does not wait for the last save, or a process saves after it has lost its lease.
    ("move stays", 41, follow, "await _save(context)", "pass"),
    ("move stays", 107, Offsets.lock, "raise MovedError", "pass"),
    # A move gives up when a worker whose lock has expired commits once more.
    ("late commit", 2, FleetStreams.move_consumer, "if has_advanced", "if True"),
    ("repeated skip", 4, actions.skip, "return False", "return True"),
    ("no loss", 3, actions.skip, "keys.name, offset)", "keys.name, offset + 1)"),
    ("keep_unread", 1, FleetStreams.trim_stream, "min([", "max(["),
    # A handler's own save ends its retries.
    ("own save", 5, Controls.is_freed, "saved > self.own_saves.offset", "True"),
    # A stopped consumer does not notice a skip.
    ("recovers", 0, wait_until_freed, "with _watching(context)", "if True"),
]
"""The promise that each breaks, the seed to try first, a function, and a change to its source."""


def _broken(seed):
    return dict(simulate(generate_consumers(seed), Memory(None))[0])


def main():
    """Return an error if the simulator misses a bug."""
    for promise, first, function, old, new in BUGS:
        with _changed(function, old, new):
            seed = next((n for n in range(first, first + 100) if promise in _broken(n)), None)
        if seed is None or promise in _broken(seed):
            return f"{promise}: no seed fails because of the bug in {function.__qualname__}"
        print(f"{promise}: seed {seed} catches the bug in {function.__qualname__}")
    return None


if __name__ == "__main__":
    sys.exit(main())
