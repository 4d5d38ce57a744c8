"""Plant one bug at a time in the handling of lost commits, and print the seed that catches it."""

# ruff: noqa: T201 - this is a command.
import sys

from alkstore_core._attempts.decision import after_loss
from alkstore_core._store.basis import Basis
from alkstore_core._workflows.watcher import Watcher

from .__main__ import parse, scenario_of
from .conversations.planted import _changed
from .databases import Memory
from .epochs import EpochSession
from .simulation import simulate

_UNVERIFIED = Basis.verify, "epoch is not None", "False"
_GROUPS = "--failovers --bursts --always groups"
BUGS = [
    # Jobs do not look for the commits that they rely on, or consumers for theirs.
    ("--failovers", 8, *_UNVERIFIED),
    ("--failovers --branches", 2, *_UNVERIFIED),
    ("--failovers --holds", 18, *_UNVERIFIED),
    ("--failovers --conversations", 21, *_UNVERIFIED),
    ("--failovers --consumers", 4, EpochSession.has_lost, "= progress", "= progress; return False"),
    # A harmless new epoch makes a job start over, or abandon its claim.
    ("--restarts --branches", 0, Basis.verify, "await self._finds(", "not await self._finds("),
    ("--restarts --conversations", 15, Basis._find_claim, " not in ", " in "),
    # A job with a single attempt starts over, or another one uses an attempt to do so.
    ("--failovers --branches", 0, after_loss, "job.max_attempts == 1", "False"),
    ("--failovers --branches", 2, after_loss, "Snooze(0)", "OSError()"),
    # A group moves on by what a worker has read before a loss.
    (_GROUPS, 1, Watcher.follow_epoch, "self.releaser =", "_ ="),
]
"""The simulator's options, the seed to try first, a function, and a change to its source."""


def _broken(seed, flags):
    scenario = scenario_of(seed, parse(flags.split()))
    return sorted(dict(simulate(scenario, Memory(None), cleans_up=False)[0]))


def main():
    """Return an error if the simulator misses a bug."""
    for flags, first, function, old, new in BUGS:
        with _changed(function, old, new):
            found = (
                (n, broken) for n in range(first, first + 300) if (broken := _broken(n, flags))
            )
            seed, promises = next(found, (None, None))
        if seed is None or _broken(seed, flags):
            return f"{flags}: no seed fails because of the bug in {function.__qualname__}"
        print(f"{flags}: seed {seed} catches the bug in {function.__qualname__} with {promises}")
    return None


if __name__ == "__main__":
    sys.exit(main())
