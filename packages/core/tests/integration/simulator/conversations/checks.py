"""Account for every message, signal, clean-up and successor, once all jobs have ended."""

import itertools
import json
import math
from collections import defaultdict
from typing import NamedTuple

from alkstore_core.support.stored_names import INBOX_PREFIX, STEP_PREFIX, UNREAD_PREFIX
from simulator.check_logs import _BUGS

from .changes import ROUND, SHORTER, change_of
from .program import HAND_OVER, Talk, chain_of, successors, unique_key


class Message(NamedTuple):
    """A send that has committed between two times."""

    to: Talk
    topic: str
    value: int | str
    is_accepted: bool
    earliest: float
    latest: float
    is_chained: bool = False
    """Whether it went through `ref.chain`, and so perhaps to a successor of `to`."""
    may_start: bool = False
    """Whether it went through `Call.send`, and so starts a job if `to` leaves it unread."""

    def __str__(self):
        return f"message {self.value!r} on {self.topic} to {self.to}"

    @property
    def is_due(self):
        """Whether it was accepted and has the right type."""
        return self.is_accepted and isinstance(self.value, int)

    def precedes(self, other):
        """Return whether it is certainly ahead of another message in the same topic."""
        is_ahead = self.latest == other.latest and self.value < other.value  # One transaction.
        is_rival = (self.to.key, self.topic) == (other.to.key, other.topic)
        return is_rival and (is_ahead or self.latest < other.earliest)


def is_in_inbox(row):
    """Return whether a record is a message that nothing has taken yet."""
    return row["key"].startswith(INBOX_PREFIX) and not row["owner"]


def has_settled(run):
    """Return whether a run has led to a wait or to success."""
    claim = run.claim
    waits = run.ending == "suspended" and claim.action == "release" and claim.settlement.wait
    succeeds = claim.action == "ack" and run.job.state == "succeeded"
    return claim.is_saved and not claim.is_held and (waits or succeeds)


def note_settled_values(talk):
    """Record that the values of the runs that have led to a wait or to success must be stored."""
    for run in filter(has_settled, talk.runs):
        talk.must_show(run.value)


def dropped_messages(history, records):
    """Return the job of each message that is kept as dropped, by the message's value."""
    found = _stored(history, records, UNREAD_PREFIX)
    return {fields["value"]: talk for talk, fields in found if fields["state"] == "dropped"}


def check_conversations(history, sent, clean_ups, records):
    """Run this module's checks."""
    _assign_clean_ups(history, clean_ups)
    yield from _fates(history, sent, records)
    yield from _set_aside(history, records)
    yield from _passed_on(history, sent, records)
    dropped = dropped_messages(history, records)
    yield from _order(history, [each for each in sent if each.value not in dropped])
    for talk in history.jobs.values():
        yield from _closing(history, talk, sent)
        yield from _signals(history, talk, records)
        yield from _ending(history, talk)
    for claim in history.all_claims:
        if claim.is_held and not _may_be_held(history, claim):
            yield "held", f"{history.jobs.get(claim.ref)} is {claim.settlement.error}"
    for worker in history.workers:
        for record in worker.records:
            if record.exc_info and isinstance(record.exc_info[1], _BUGS):
                yield f"log {record.event}", f"{worker} logged {record.exc_info[1]!r}"


def _may_be_held(history, claim):
    reason = claim.settlement.error
    is_shorter = change_of(claim.worker) == "shorten" and "before the saved" in reason
    accepted = [each.name for each in history.jobs[claim.ref].signals if each.answer]
    is_unread = any(f"has accepted signal {name!r}" in reason for name in accepted)
    is_left = change_of(claim.worker) == "remove" and "would end with it" in reason
    return is_shorter or is_unread or is_left or "message has the wrong type" in reason


def _stored(history, records, prefix, *, signals=False):
    """Yield the owner and the fields of the records with a prefix: of signals, or the others."""
    for row in records:
        talk = history.jobs.get(row["owner"])
        if (
            talk
            and row["key"].startswith(prefix)
            and isinstance(v := json.loads(row["value"]), dict)
            and (v.get("kind") == "signal") == signals
        ):
            is_request = isinstance(v.get("value"), list) and len(v["value"]) == 2
            yield talk, (v | {"value": v["value"][1]} if is_request else v)


def _set_aside(history, records):
    """Check that each message that was set aside could not have been received."""
    for talk, fields in _stored(history, records, UNREAD_PREFIX):
        value = fields["value"]
        if fields["state"] == "discarded":
            if isinstance(value, int):
                yield "lost message", f"{value} has the right type, but was discarded"
        elif fields["state"] == "dropped":
            if all(change_of(run.worker) != "declare" for run in talk.runs):
                yield "lost message", f"{talk} has dropped {value} without a declaration"
        elif _successors_of(history, talk) or _closed_at(talk, fields["topic"]) < math.inf:
            yield "lost message", f"{talk} has continued or closed, but left {value} unread"


def _passed_on(history, sent, records):
    """Check that a job which succeeds sets aside no message of `Call.send` for a topic it reads."""
    keyed = {each.value for each in sent if each.may_start}
    for talk, fields in _stored(history, records, UNREAD_PREFIX):
        chain, value = chain_of(history, talk.key), fields["value"]
        read = {
            each.node["target"] for job in chain for each in job.receives.values() if each.message
        }
        has_succeeded = talk.state == "succeeded" and "+" in talk.key and not talk.cancels
        is_due = has_succeeded and fields["state"] == "unread" and fields["topic"] in read
        if is_due and value in keyed:
            yield "unhandled message", f"{talk} has left {value} unread, and no job has got it"


def _has_skipped(history, talk, receive, dropped):
    """Return whether a job has ended without a message that a later round had received."""
    if talk.state == "succeeded":
        # A late success can follow a later claim, whose run was held.
        claims = [each for each in history.claims[talk.id] if not each.is_held]
        return change_of(claims[-1].worker) in SHORTER
    return receive.message in dropped


def _fates(history, sent, records):
    """Check that each accepted message is received or set aside once, and no other is."""
    fates, dropped = defaultdict(list), dropped_messages(history, records)
    for talk in history.jobs.values():
        for at, each in talk.receives.items():
            if each.message and not (at >= ROUND and _has_skipped(history, talk, each, dropped)):
                key = unique_key(talk.key)  # A later chain can get what `Call.send` has sent.
                fates[key, each.node["target"], each.message].append(f"{talk} at {at}")
                if not each.is_handled and talk.state == "succeeded":
                    yield "lost in a race", f"{talk} took {each.message} at {at}, and dropped it"
    for talk, fields in _stored(history, records, UNREAD_PREFIX):
        fates[unique_key(talk.key), fields["topic"], fields["value"]].append(fields["state"])
    # A cancel can come between a checkpoint's commit and its return.
    interrupted = [
        fields.get("value")
        for talk, fields in _stored(history, records, STEP_PREFIX)
        if talk.state == "cancelled" and fields.get("kind") == "receive"
    ]
    for message in (each for each in sent if each.is_accepted):
        found = fates.pop((unique_key(message.to.key), message.topic, message.value), [])
        if len(found) > 1:
            yield "repeated message", f"{message} went to {found}"
        elif not found and message.value not in interrupted:
            yield "lost message", f"{message} was neither received nor reported"
    for message, found in fates.items():
        yield "unsent message", f"{message} was refused or rolled back, but went to {found}"


def _order(history, sent):
    """Check that neither a later message nor a timeout overtakes a message."""
    receives = [(t, each) for t in history.jobs.values() for each in t.receives.values()]
    taken = defaultdict(lambda: math.inf, {each.message: each.ended for _, each in receives})
    due = [message for message in sent if message.is_due]
    for first, second in itertools.permutations(due, 2):
        if second.may_start and not first.may_start and taken[first.value] == math.inf:
            continue  # Only the second goes to the key's next job.
        if taken[second.value] < taken[first.value] and first.precedes(second):
            yield "reordered message", f"{second} has overtaken {first.value}"
    for (talk, each), message in itertools.product(receives, due):
        is_own = (talk.key, each.node["target"]) == (message.to.key, message.topic)
        timed_out = is_own and each.ended and each.message is None
        if timed_out and message.latest < each.entered and each.ended < taken[message.value]:
            yield "timeout", f"{talk} timed out although {message} was there"


def _closers(talk, topic):
    """Return a job's receives with `close=True` for one topic."""
    receives = talk.receives.values()
    return [r for r in receives if r.node["target"] == topic and {"close", "timeout"} <= {*r.node}]


def _closed_at(talk, topic):
    times = (each.ended for each in _closers(talk, topic) if each.ended and not each.message)
    return min(times, default=math.inf)


def _closing(history, talk, sent):
    """Check that a job that has not ended refuses messages if and only if the topic is closed."""
    for message in (each for each in sent if each.to is talk):
        may_be_closed = any(
            each.entered < message.latest and (not each.message or each.has_timed_out)
            for job in (chain_of(history, talk.key) if message.is_chained else [talk])
            for each in _closers(job, message.topic)
        )
        if not (message.is_accepted or may_be_closed):
            yield "refused", f"{message} was refused, but the topic is open"
        may_be_passed = message.is_chained and _successors_of(history, talk)
        is_closed = _closed_at(talk, message.topic) < message.earliest and not may_be_passed
        if message.is_accepted and is_closed:
            yield "closed", f"{message} was accepted, but the topic is closed"


def _signals(history, talk, records):
    """Check that each signal is reported once if its job has continued. No job reads one."""
    sent = sorted(each.name for each in talk.signals if each.answer)
    found = _stored(history, records, UNREAD_PREFIX, signals=True) if talk.signals else ()
    reported = sorted(fields["topic"] for job, fields in found if job is talk)
    if _successors_of(history, talk):
        expected = sent
    else:  # The operator has discarded those that held it.
        holds = [each.settlement.error for each in history.claims[talk.id] if each.is_held]
        expected = [name for name in reported if any(f"signal {name!r}" in e for e in holds)]
    if reported != expected:
        yield "unread signal", f"{talk} is {talk.state}, accepted {sent} and reports {reported}"


def _successors_of(history, talk):
    return [t for t in history.jobs.values() if (t.key, t.number) == (talk.key, talk.number + 1)]


def _assign_clean_ups(history, clean_ups):
    """Give each job its clean-ups. One set after `continue_with` is the successor's first."""
    for talk in history.jobs.values():
        for lane in [lane for lane, named in talk.named.items() if named.get(HAND_OVER)]:
            for successor in _successors_of(history, talk):
                successor.named[lane][0] = [0]
    for each in (each for each in clean_ups if each.lane):
        talk = history.jobs[each.owner]
        if each.position == HAND_OVER and (later := _successors_of(history, talk)):
            later[0].clean_ups.append(each._replace(position=0))
        else:
            talk.clean_ups.append(each)


def _ending(history, talk):
    """Check that only success starts the successor, and only a cancel the latest clean-ups."""
    continues = talk.state == "succeeded" and talk.number < successors(history, talk)
    if (count := len(_successors_of(history, talk))) != continues:
        yield "successor", f"{talk} is {talk.state}, and has {count} successors"
    if talk.state not in {"succeeded", "cancelled"}:
        yield "ending", f"{talk} is {talk.state}"
    if talk.state == "succeeded" and all(run.ending != "returned" for run in talk.runs):
        yield "ending", f"{talk} has succeeded, but no run returned"
    for lane in talk.named:
        allowed = talk.possible_clean_ups(lane) if talk.state == "cancelled" else [[]]
        if (ran := [each.position for each in talk.clean_ups if each.lane == lane]) not in allowed:
            yield "clean-up", f"{talk} is {talk.state}, and {lane} ran {ran}, not one of {allowed}"
