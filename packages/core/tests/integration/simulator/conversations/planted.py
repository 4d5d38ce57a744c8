"""Plant one bug at a time in this process, and print the first seed that catches it."""

# ruff: noqa: T201 - this is a command.
import contextlib
import functools
import inspect
import sys
import textwrap

from alkstore_core._execution.admission.clean_up_gate import CleanUpGate
from alkstore_core._execution.executor import TaskExecutor
from alkstore_core._state.flows.cancelling import request_stop
from alkstore_core._state.flows.inboxes import add_messages
from alkstore_core._state.flows.lookahead import Lookahead
from alkstore_core._state.flows.unread import report_signals
from alkstore_core._state.unique import find_holder
from alkstore_core._store.job_records.conversations import end_conversations
from alkstore_core._store.job_records.watches import unstopped_child_records
from alkstore_core._tasks.refs.chains import Chain
from alkstore_core._tasks.refs.keyed_messages import KeyedMessage
from alkstore_core._worker.jobs.attempts import Attempts
from alkstore_core._worker.receivers import Receivers
from alkstore_core._workflows.engine.clean_ups import Leftovers
from alkstore_core._workflows.engine.conversation import Conversation
from alkstore_core._workflows.engine.messages import _take
from alkstore_core._workflows.strict.dropped_messages import with_dropped
from alkstore_core._workflows.strict.past import Past
from simulator.databases import Memory
from simulator.scenarios import generate_burst
from simulator.simulation import simulate

from .generating import generate_conversations

_REPLACE_DEAD_JOB = """is None or (
    job.standing(0) == "dead" and await session.delete_record(new.key_record, ref)
):"""
BUGS = [
    # A message overwrites the one before it.
    ("lost message", 16, add_messages, "{position.number:019d}-{position.offset}", "0-0"),
    ("repeated message", 58, _take, "if await session.delete", "if True or await session.delete"),
    ("reordered message", 58, add_messages, "{position.number:", "{999 - position.number:"),
    # A wait stores the value of a `finally` block.
    ("older value", 86, Conversation._is_going_on, "workflow.ending is None", "True"),
    ("find", 16, find_holder, "while (stored", "if (stored"),
    # It runs twice for a waiting job, never for a running one, or with its first arguments.
    ("clean-up", 34, end_conversations, "clean_ups +=", "clean_ups += clean_up_jobs(job, page) +"),
    ("clean-up", 27, Conversation.with_writes, "jobs = clean_up_jobs", "clean_up_jobs"),
    ("clean-up", 20, Conversation._writes, "stored.value == value", "'cancel' in key"),
    # All names share one clean-up.
    ("clean-up", 34, Conversation.set_clean_up, ".ref, name)", ".ref)"),
    # It does not wait: at all, for a step's thread, or for a running child.
    ("early clean-up", 153, CleanUpGate.too_early, "work = search", "work = None and search"),
    ("early clean-up", 27, Attempts._wait_for_calls, "await run.calls.ended()", "pass"),
    ("early clean-up", 153, unstopped_child_records, "in jobs", "in ()"),
    # A cancel makes no request for the chain, or a successor does not look for it.
    ("outlived cancel", 67, request_stop, "values =", "chain = None; values ="),
    ("outlived cancel", 67, TaskExecutor._is_chain_cancelled, "request is not None", "False"),
    ("chain cancel", 0, Chain._cancel, "return latest.goes_on", "return False"),
    ("chain status", 66, Chain._status, "status.finished and latest.goes_on", "False"),
    ("unread signal", 57, report_signals, "in ended", "in ()"),
    # A wait in the worker takes a message of another topic.
    ("lost message", 12, Receivers.wait, "] = prefix", "] = prefix.rsplit('/', 2)[0]"),
    # A key names the job that its message would have started, and not the one that it reached.
    ("repeated request", 618, KeyedMessage._once, '"ref": ref', '"ref": marker.version'),
    # A message takes the unique key from a dead job, as an enqueue does.
    ("replaced state", 618, KeyedMessage.write, "is None:", _REPLACE_DEAD_JOB),
    # A renamed clean-up stays, and a removed one is dropped or not reported.
    ("clean-up", 181, Leftovers.after_replay, "sorted(renamed)", "()"),
    ("clean-up", 64, Leftovers.after_replay, "sorted(renamed)", "self._unset"),
    ("hidden leftover", 8, Leftovers.after_replay, "left[label] =", "_ ="),
    ("silent leftover", 8, Leftovers.after_replay, "self._warn", ""),
    # A shorter loop is not held, or its messages are not kept or not reported.
    ("lost message", 12, Past.check_return, "workflow.hold(", "workflow and ("),
    ("lost message", 3, with_dropped, ", *copies", ""),
    ("silent drop", 3, with_dropped, "_warn(", "("),
    # An inherited clean-up counts as left, or a message of a held job as dropped.
    ("false warning", 58, Leftovers.after_replay, "is_expected =", "is_expected = False and"),
    ("false warning", 12, with_dropped, "past.has_skipped(name)", "True"),
    # An acknowledgement releases the last job that the worker has read ahead.
    ("group order", 12, Lookahead.with_next, "in line if", "in line[::-1] if"),
]
"""The promise that each breaks, the seed to try first, a function, and a change to its source."""


@contextlib.contextmanager
def _changed(function, old, new):
    function = inspect.unwrap(function)
    text, code = textwrap.dedent(inspect.getsource(function)), function.__code__
    names = dict(function.__globals__)
    assert old in text, f"{function.__qualname__} no longer has {old!r}; update BUGS"
    exec(f"from __future__ import annotations\n{text.replace(old, new)}", names)
    function.__code__ = inspect.unwrap(names[function.__name__]).__code__
    try:
        yield
    finally:
        function.__code__ = code


def _broken(seed, is_burst):
    """Return the promises that a seed breaks."""
    draw = generate_burst if is_burst else generate_conversations
    violations, _ = simulate(draw(seed, (), ["groups"]), Memory(None), cleans_up=False)
    return dict(violations)


def main():
    """Return an error if the simulator misses a bug."""
    without_bug = functools.cache(_broken)
    for promise, first, function, old, new in BUGS:
        seeds, is_burst = range(first, first + 100), promise == "group order"
        with _changed(function, old, new):
            seed = next((n for n in seeds if promise in _broken(n, is_burst)), None)
        if seed is None or promise in without_bug(seed, is_burst):
            return f"{promise}: no seed fails because of the bug in {function.__qualname__}"
        print(f"{promise}: seed {seed} catches the bug in {function.__qualname__}")
    return None


if __name__ == "__main__":
    sys.exit(main())
