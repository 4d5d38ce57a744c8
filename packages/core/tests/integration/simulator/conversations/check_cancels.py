"""Check that a clean-up starts after the work that it undoes, and that a cancel ends its chain."""

from collections import Counter

from .generating import VISIBILITY_S
from .program import chain_of

POLL_S = 1
"""How often a worker checks whether a clean-up can start."""


def check_cancels(history, clean_ups, cancels):
    """Run this module's checks. `clean_ups` are keyed by the id of their job."""
    for ref, clean_up in clean_ups.items():
        yield from _overtaking(history, clean_up)
        yield from _delay(history, clean_up, history.claims[ref][0].began)
    ancestors = Counter((e.key, e.position) for e in clean_ups.values() if not e.lane)
    for (key, level), count in ancestors.items():
        if count > 1:
            yield "clean-up", f"ancestor {level} of {key} has {count} clean-ups"
    for cancel in (each for each in cancels if each.value is not None):
        yield from _outliving(history, cancel)
    for talk in (each for each in history.jobs.values() if each.state == "cancelled"):
        revived = max(talk.revivals, default=0)
        if not any(e.name in {"", talk.key} and e.ended > revived for e in cancels):
            yield "stale cancel", f"{talk} is cancelled, without a request since its last redrive"


def _runs(history, clean_up):
    """Return the runs that a clean-up waits for: of its job, predecessors and descendants."""
    runs = [run for talk in chain_of(history, clean_up.key) for run in talk.runs]
    # A parent's cancel leaves a dead child as it is, so that can be redriven at any time.
    return [run for run in runs if clean_up.lane or all(run.began < at for at in run.job.revivals)]


def _overtaking(history, clean_up):
    """Check that no effect follows a clean-up."""
    for run in _runs(history, clean_up):
        for call in run.calls:
            if call.ended > clean_up.began and not _may_look_killed(history, run, clean_up.began):
                late = f"{call.ended - clean_up.began:.3f} s"
                yield "early clean-up", f"{call.name} of {run.job} ended {late} after a clean-up"


def _may_look_killed(history, run, before):
    """Return whether faults may have cost a run its claim before a time."""
    lost = 0
    for each in history.troubles:
        if (
            each.worker in {None, run.worker}
            and not each.keeps_claims
            and run.claim.began <= each.ended
            and each.began < before
        ):
            # A worker's retries back off, so its outage can delay a write by twice its length.
            seconds = (each.ended - each.began) * (2 if each.worker else 1)
            lost += VISIBILITY_S if each.is_fatal else seconds
    # A renewal is due after a third of the time, and the engine counts whole seconds.
    return lost >= 2 / 3 * VISIBILITY_S - 1


def _delay(history, clean_up, claimed):
    """Check that a clean-up starts soon after the work has stopped, or its claims have expired."""
    runs = [run for talk in chain_of(history, clean_up.key) for run in talk.runs]
    lost = (claim.lost_run for claim in history.lost_claims if claim.lost_run)
    runs += [run for run in lost if run.job.key == clean_up.key]
    due = max([claimed, *(run.busy_until for run in runs if run.began < clean_up.began)])
    # A cancel that follows an attempt's timeout ends the job only after the delay of its retry.
    retried = [run.claim for run in runs if run.claim.action == "retry"]
    due = max(
        [due, *(c.settled + c.settlement.delay for c in retried if c.settled < clean_up.began)]
    )
    ends = [each.recovered for each in history.troubles if each.began < clean_up.began]
    ends += [worker.exited for worker in history.workers if worker.ended < clean_up.began]
    due = max([due, *(end + VISIBILITY_S for end in ends)])
    if (late := clean_up.began - due) > POLL_S + 2 * history.margin:
        yield "late clean-up", f"a clean-up of {clean_up.key} started {late:.1f} s after it was due"


def _outliving(history, cancel):
    """Check that no successor starts after a cancel, unless its job died and was redriven."""
    chain = chain_of(history, cancel.name)
    later = [talk for talk in chain if talk.number > cancel.value and talk.runs]
    if later and not any(at > cancel.began for talk in chain for at in talk.redrives):
        yield "outlived cancel", f"{later[0]} started after a cancel had returned true"
