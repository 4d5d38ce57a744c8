"""A job is held if and only if it breaks a rule, and loses nothing by that."""

import itertools
import logging
import math
import re
from collections import Counter

from .rules import breaches_of

_PREFIX = "held: "
_LOST_CLAIM = ("max attempts exceeded", "ClaimLost", "claim", "DatabaseError")
_PAUSES_S = (0, 60, 120, 300, 600, 1800, 3600)


def awaits_operator(claim):
    """Return whether the reason of a hold says that only Run now ends it."""
    return "Run now" in claim.settlement.error


def rejected_signal(claim):
    """Return the name of the signal that the reason of a hold asks for again, if any."""
    found = re.search(r"signal '(\w+)'.*send the signal again", claim.settlement.error)
    return found and found[1]


def irreplaceable_signal(claim):
    """Return the name of the mistyped signal that holds a job inside a fork which had returned."""
    if "now raises CodecError" not in claim.settlement.error:
        return None
    marks = (mark for run in claim.run.job.runs for mark in run.marks)
    passed = tuple(f"{mark.path}/" for mark in marks if mark.got_at < claim.began)
    mistyped = (mark for mark in claim.run.marks if mark.kind == "mistyped")
    return next((mark.name for mark in mistyped if mark.path.startswith(passed)), None)


def accepted(job, name, after=0):
    """Return the values of a signal for which the sender was told true after a time."""
    return [s.value for s in job.signals if s.name == name and s.answer and s.ended > after]


def pauses_after(history, claim, code_of):
    """Return the least and the most seconds for which a hold's pause can last, before rounding."""
    earlier = [each for each in history.claims[claim.ref] if each.began < claim.began]
    same = [c for c in earlier if c.is_held and code_of(c.worker) == code_of(claim.worker)]
    certain = [each for each in same if each.is_saved and not awaits_operator(each)]
    in_a_row = list(itertools.takewhile(certain.__contains__, reversed(earlier)))
    return [max(_PAUSES_S[: len(holds) + 1]) for holds in (in_a_row, same)]


def check_holds(history, code_of):
    """Run this module's checks. `code_of` returns the version of the workflow that a worker has."""
    for job in history.jobs.values():
        for run, breaches in breaches_of(job).items():
            for promise, problem in _run_problems(history, run, breaches):
                yield promise, f"{job}, in the run at {run.began - 1000:.2f} s, {problem}"
        for promise, problem in (*_values(job), *_retries(history, job, code_of)):
            yield promise, f"{job} {problem}"
    for worker in history.workers:
        for record in worker.records:
            is_error = record.levelno >= logging.ERROR
            if is_error and record.event not in {"workflow.held", "job.dead"}:
                yield f"log {record.event}", f"{worker} logged {record.getMessage()}"


def _run_problems(history, run, breaches):
    for breach in breaches:
        if breach.is_certain:
            yield from _unheld(history, run, breach)
    if run.raises() and run.claim.action in {"retry", "dead"} and history.is_sound(run.claim):
        yield "error uses an attempt", f"ended with {run.claim.action}"
    if run.claim.is_held:
        yield from _reason(run, breaches)
        yield from _logged(history, run)


def _unheld(history, run, breach):
    """After a breach, its branch starts nothing, and the job neither succeeds, waits nor fails."""
    claim, mark = run.claim, breach.mark
    for later in run.marks:
        if later.branch == mark.branch and later.at >= mark.at and later.began_at < math.inf:
            yield "not held", f"started {later.path!r} after {breach.text}"
    if claim.action == "ack":
        yield "wrong success", f"succeeded after {breach.text}"
    elif claim.settlement and not (claim.is_held or run.raises()):
        has_failed = claim.action in {"retry", "dead"} and history.is_sound(claim)
        if has_failed or claim.settlement.wait:
            yield "not held", f"ended with {claim.action} after {breach.text}"


def _reason(run, breaches):
    """A hold has a cause, says what it is, and waits for the operator if an effect may repeat."""
    claim, error = run.claim, run.claim.settlement.error or ""
    if not (error.startswith(_PREFIX) and error.removeprefix(_PREFIX).strip()):
        yield "hold reason", f"is held with the error {error!r}"
    elif not breaches:
        yield "needless hold", f"is {error}"
    elif not any(_text_of(each.mark) in error for each in breaches):
        yield "hold reason", f"is {error}, after {[each.text for each in breaches]}"
    elif awaits_operator(claim) != any(each.may_have_effect for each in breaches):
        yield "kind of hold", f"is {error}, after {[each.text for each in breaches]}"
    if claim.action != "release":
        yield "hold uses an attempt", f"is held with {claim.action}"


def _text_of(mark):
    """Return what a reason has to contain if this mark is its cause."""
    if mark.kind == "violation":
        texts = {"plain": "not async", "no_skip": "job.skip()"}
        return texts.get(mark.name, f"__init__.py:{mark.work}: ")
    texts = {"typo": "scripted typo", "return": "returned before", "mistyped": repr(mark.name)}
    return texts.get(mark.kind, repr(mark.path))


def _logged(history, run):
    """A hold is logged once, however often the job is tried again."""
    claim, claims = run.claim, history.claims[run.job.id]
    if history.was_touched(run.job, before=claim.settled):
        return
    count = sum(
        each.event == "workflow.held" and each.job_id == claim.row.id
        for each in run.worker.records
        if claim.began < each.at < claim.settled
    )
    earlier = claims[: claims.index(claim)]
    same = [each.is_held and each.settlement.error == claim.settlement.error for each in earlier]
    if not (not any(same)) <= count <= (same[-1:] != [True]):
        yield "hold log", f"logged its hold {count} times"


def _values(job):
    """A saved step never runs again, and every run gets the value of the same call."""
    marks = [(run, mark) for run in job.runs for mark in run.marks]
    first = {}
    for _, mark in sorted(marks, key=lambda pair: pair[1].got_at):
        if mark.got_at < math.inf:
            saved = first.setdefault((mark.path, mark.kind), mark)
            if saved.value != mark.value:
                yield "runs disagree", f"got {saved.value}, then {mark.value}, from {mark.path!r}"
            if mark.kind == "wait" and [mark.value] != (sent := accepted(job, mark.name))[-1:]:
                yield "signal lost", f"got {mark.value} from {mark.path!r}, but accepted {sent}"
    for run, mark in marks:
        if mark.kind in {"step", "transaction"} and (saved := first.get((mark.path, mark.kind))):
            if saved.got_at < run.claim.began and mark.began_at < math.inf:
                yield "effect repeats", f"ran {mark.path!r} again after it was saved"
            if saved.value.split()[0] != mark.path:
                yield "result differs", f"got {saved.value} from {mark.path!r}"


def _retries(history, job, code_of):
    """A held job keeps its attempt, and runs again only if something may have ended the cause."""
    for claim, later in itertools.pairwise(history.claims[job.id]):
        if not (claim.is_held and claim.is_saved):
            continue
        if later.row.attempts > claim.row.attempts:
            yield "hold uses an attempt", f"got attempt {later.row.attempts} after a hold"
        has_deploy = any(
            code_of(each) != code_of(claim.worker)
            for each in history.workers
            if each.began < later.began and claim.began < each.exited
        )
        is_hurried = any(claim.began < at < later.began for at in job.hurried)
        # A fault can keep a worker off the list of those that are alive.
        is_listed = history.is_calm(0, later.began, claim.worker)
        is_paused = later.began + 1 < claim.began + pauses_after(history, claim, code_of)[0]
        is_due = not is_paused and (claim.worker.ended < later.began or not is_listed)
        mistyped = (mark.name for mark in claim.run.marks if mark.kind == "mistyped")
        is_sent = any(accepted(job, name, claim.settled) for name in mistyped)
        if not (is_hurried or ((has_deploy or is_due or is_sent) and not awaits_operator(claim))):
            yield "hold ends", f"ran at {later.began - 1000:.2f} s, but is {claim.settlement.error}"


def check_endings(history, told):
    """Only lost claims kill a job. `told` has what each parent got from its child, by its key."""
    for job in history.jobs.values():
        runs = (run for run in job.runs if run.claim.action == "ack")
        results = [mark.value for run in runs for mark in run.marks[-1:]]
        if job.state == "dead" and job.task == "flow":
            is_lost = history.was_touched(job) and any(text in job.error for text in _LOST_CLAIM)
            if not (is_lost or history.died_of_loss(job, job.error)):
                yield "death", f"{job} died of {job.error!r}"
            continue
        if job.alerts:
            yield "on_dead", f"{job} was reported, but is {job.state}"
        if job.task == "flow" and any(each not in results for each in told.get(job.key, ())):
            yield "parent", f"{job} returned {results}, but its parent got {told[job.key]}"
        if job.task == "flow" and (job.state != "succeeded" or job.result not in results):
            yield "result", f"{job} is {job.state} with {job.result}, but returned {results}"
    for (ref, path), count in Counter((ref, path) for ref, path, _ in history.ledger).items():
        if count > 1:
            yield "exactly once", f"{path} of {history.jobs[ref]} committed {count} times"
