"""Find the rules that each run breaks, from what the runs did. It uses nothing of alkstore.

A fault can lose a checkpoint before it is saved. So some breaches are certain and demand a hold,
and the others only permit one.
"""

import math
from collections import defaultdict
from typing import NamedTuple

from .tracer import ERRORS, FORKS, Mark

_CALLS = ("step", "transaction")


class Breach(NamedTuple):
    """A reason to hold a job."""

    mark: Mark
    text: str
    is_certain: bool

    @property
    def may_have_effect(self):
        """Whether another run may repeat an effect, so that only Run now may end the hold."""
        return self.mark.kind == "violation" and self.mark.name in {"future", "no_skip"}


class _Record(NamedTuple):
    """What a run may have saved of a checkpoint, and when it may have and certainly had done so."""

    mark: Mark
    work: object
    possible_at: float
    certain_at: float


def breaches_of(job):
    """Return the list of breaches of each run."""
    records, found = [], {}
    for run in job.runs:
        past = _Past(run, records)
        found[run] = list(past.breaches())
        refused = {breach.mark for breach in found[run] if breach.is_certain}
        records += [past.record(mark) for mark in run.marks if _may_save(run, mark, refused)]
    return found


def _may_save(run, mark, refused):
    if mark.kind in {"return", "violation", *ERRORS}:
        return False
    if mark.kind in _CALLS:
        return min(mark.began_at, mark.got_at) < math.inf
    # A rollback has to end a hold, so a held run must not save the waits that it has passed.
    is_dropped = mark.kind in {"wait", "sleep"} and not mark.branch and run.claim.is_held
    return not (mark in refused or is_dropped)


class _Past:
    """The checkpoints that were saved when a run began, and how that run treats them."""

    def __init__(self, run, records):
        self._run = run
        self._possible = defaultdict(list)
        for record in records:
            if record.possible_at < run.began:
                self._possible[record.mark.path].append(record)
        # Limitation: a call is not recognized under another name once its class has other fields.
        earlier = (each for each in run.job.runs if each.began <= run.began)
        self._has_same_class = len({each.release.get("fields", "") for each in earlier}) == 1
        self._entered = set()
        self._replaced = {}
        """The saved arguments of the checkpoints that have got others, and whether for certain."""

    def record(self, mark):
        """Return what the run may have saved at a mark."""
        run, claim = self._run, self._run.claim
        is_waiting = claim.is_saved and claim.settlement.wait and not claim.is_held
        settled = claim.settled if is_waiting and not run.raises() else math.inf
        if mark.kind in _CALLS:
            certain_at = mark.got_at
        elif mark.kind in FORKS:
            certain_at = mark.began_at
        else:
            certain_at = settled if mark.kind == "wait" else min(mark.got_at, settled)
        is_replayed = mark.began_at == math.inf if mark.kind in _CALLS else self._is_saved(mark)
        return _Record(mark, None if is_replayed else mark.work, mark.at, certain_at)

    def breaches(self):
        """Yield the run's breaches."""
        for mark in self._run.marks:
            if mark.kind in {"violation", *ERRORS}:
                yield Breach(mark, f"{mark.kind} {mark.name}", mark.kind == "violation")
            elif mark.kind == "return":
                yield from self._skips(mark, is_certain=True)
            else:
                self._entered.add(mark.path)
                found = [
                    *self._other_kind(mark),
                    *self._other_work(mark),
                    *self._is_unfinished(mark),
                ]
                yield from self._repeats(mark) if self._run.declares(mark.path) else found

    def _certain(self, path):
        began = self._run.claim.began
        return [each for each in self._possible.get(path, ()) if each.certain_at < began]

    def _is_saved(self, mark):
        return any(each.mark.kind == mark.kind for each in self._certain(mark.path))

    def _skips(self, mark, *, is_certain):
        """Yield a breach for each saved, undeclared checkpoint that a branch has not reached."""
        for path in self._ahead(mark):
            text = f"{mark.kind} {mark.path!r} before the saved {path!r}"
            yield Breach(mark, text, is_certain and bool(self._certain(path)))

    def _ahead(self, mark):
        for path, (record, *_) in self._possible.items():
            is_ahead = record.mark.branch == mark.branch and path not in self._entered
            if is_ahead and not self._run.declares(path):
                yield path

    def _is_unfinished(self, mark):
        """Yield the breaches of a checkpoint that would work or wait before the saved ones."""
        began, records = self._run.claim.began, self._possible.get(mark.path, ())
        if any(each.mark.kind == mark.kind and each.mark.got_at < began for each in records):
            return
        # A wait whose signal has come starts nothing.
        is_mistyped = any(m.kind == "mistyped" and m.path == mark.path for m in self._run.marks)
        is_wait, has_value = mark.kind == "wait", mark.got_at < math.inf or is_mistyped
        is_new = not records and not (is_wait and has_value and not mark.branch)
        yield from self._skips(mark, is_certain=is_new or (is_wait and not has_value))

    def _repeats(self, mark):
        """Yield a breach if a declared checkpoint makes the call of a saved, undeclared one."""
        for path in self._ahead(mark) if mark.kind in {*_CALLS, "gather"} else ():
            calls = {(each.mark.kind, each.work) for each in self._possible[path] if each.work}
            if (mark.kind, mark.work) in calls and not self._certain(mark.path):
                is_certain = len(calls) == 1 and mark.path not in self._possible
                is_certain &= self._has_same_class
                text = f"{mark.path!r} repeats the call of {path!r}"
                yield Breach(mark, text, is_certain and bool(self._certain(path)))

    def _other_kind(self, mark):
        kinds = {each.mark.kind for each in self._possible.get(mark.path, ())}
        if kinds - {mark.kind}:
            is_certain = mark.kind not in kinds and bool(self._certain(mark.path))
            yield Breach(mark, f"{mark.path!r} was a {kinds}", is_certain)

    def _other_work(self, mark):
        records = [
            each for each in self._possible.get(mark.path, ()) if each.mark.kind == mark.kind
        ]
        works = {each.work for each in records} - {None}
        is_sure = mark.work not in works
        others = works - {mark.work}
        is_same = works == {mark.work} and self._is_saved(mark)
        if mark.work in self._replaced and not is_same:
            text = f"{mark.path!r} has the arguments of another checkpoint"
            yield Breach(mark, text, is_sure and self._replaced[mark.work] and self._has_same_class)
        is_certain = is_sure and self._is_saved(mark)
        if mark.kind not in FORKS:
            self._replaced |= dict.fromkeys(others, is_certain and len(others) == 1)
        is_checked = mark.kind not in _CALLS or self._run.release.get("check_arguments")
        if others and (is_checked or self._is_in_parallel(mark)):
            yield Breach(mark, f"{mark.path!r} had other work: {others}", is_certain)

    def _is_in_parallel(self, mark):
        forks = (each for each in self._run.marks if each.kind == "parallel")
        return any(mark.branch.startswith(f"{each.path}/") for each in forks)
