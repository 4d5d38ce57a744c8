"""Plan the kills, freezes and server crashes of a run."""

import itertools
from random import Random
from typing import NamedTuple

ROLES = ("writer", "reader", "worker")
PROCESSES = tuple(itertools.product(ROLES, (0, 1)))
"""The role and the number of each process."""


class Fault(NamedTuple):
    """A fault that begins `after` seconds from the end of the previous one, and lasts `seconds`."""

    after: float
    kind: str
    process: tuple[str, int] | None
    seconds: float

    def __str__(self):
        victim = "{}{}".format(*self.process) if self.process else "the server"
        period = f" for {self.seconds} s" if self.seconds else ""
        return f"after {self.after} s, {self.kind} {victim}{period}"


def _shuffled_rounds(random, items):
    """Yield the items forever, in a new order each time, so that none is left out for long."""
    while True:
        yield from random.sample(items, len(items))


def plan(seed, seconds, *, crashes=False):
    """Return faults that take at least `seconds`, and include every kind.

    With the same seed, a longer plan begins with the shorter one.
    """
    random = Random(f"{seed} faults")
    mix = ["kill", "kill", "freeze", *(["crash"] if crashes else [])]
    kinds, victims = _shuffled_rounds(random, mix), _shuffled_rounds(random, PROCESSES)
    faults = []
    while len(faults) < len(mix) or sum(each.after + each.seconds for each in faults) < seconds:
        kind = next(kinds)
        # A long freeze outlasts the claims and the locks of its process.
        period = {"kill": (0, 0), "freeze": (0.5, 3.5), "crash": (0, 1)}[kind]
        after, lasts = round(random.uniform(0.5, 2.5), 1), round(random.uniform(*period), 1)
        faults.append(Fault(after, kind, None if kind == "crash" else next(victims), lasts))
    return faults
