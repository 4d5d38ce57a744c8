"""Plant one bug at a time in this process, and print the first seed that catches it."""

# ruff: noqa: T201 - this is a command.
import contextlib
import inspect
import sys
import textwrap

from alkstore_core._job_records.conversations import end_conversations
from alkstore_core._state.flows.inboxes import add_message
from alkstore_core._state.flows.lookahead import Lookahead
from alkstore_core._state.unique import find_holder
from alkstore_core.worker._tasks.receivers import Receivers
from alkstore_core.worker._tasks.workflows.engine.conversation import Conversation
from alkstore_core.worker._tasks.workflows.engine.messages import _take
from simulator.databases import Memory
from simulator.scenarios import generate_burst
from simulator.simulation import simulate

from .generating import generate_conversations

BUGS = [
    # A message overwrites the one before it.
    ("lost message", 0, add_message, "{position.number:019d}-{position.offset}", "0-0"),
    ("repeated message", 0, _take, "if await session.delete", "if True or await session.delete"),
    ("reordered message", 0, add_message, "{position.number:", "{999 - position.number:"),
    # A wait stores the value of a `finally` block.
    ("older value", 12, Conversation._stage, "workflow.ending is None", "True"),
    ("find", 2, find_holder, "while (stored", "if (stored"),
    # It runs twice for a waiting job, never for a running one, or with its first arguments.
    ("clean-up", 13, end_conversations, "clean_ups +=", "clean_ups += clean_up_jobs(stored) +"),
    ("clean-up", 35, Conversation.with_writes, "clean_up_jobs(stored)", "[]"),
    ("clean-up", 15, Conversation._writes, "stored.value == value", "'name' not in value"),
    # A wait in the worker takes a message of another topic.
    ("lost message", 16, Receivers.wait, "] = prefix", "] = prefix.rsplit('/', 2)[0]"),
    # An acknowledgement releases the last job that the worker has read ahead.
    ("group order", 12, Lookahead.with_next, "in line if", "in line[::-1] if"),
]
"""The promise that each breaks, the seed to try first, a function, and a change to its source."""


@contextlib.contextmanager
def _changed(function, old, new):
    text, code, names = textwrap.dedent(inspect.getsource(function)), function.__code__, {}
    assert old in text, f"{function.__qualname__} no longer has {old!r}; update BUGS"
    exec(f"from __future__ import annotations\n{text.replace(old, new)}", names)
    function.__code__ = names[function.__name__].__code__
    try:
        yield
    finally:
        function.__code__ = code


def _breaks(promise, seed):
    draw = generate_burst if promise == "group order" else generate_conversations
    violations, _ = simulate(draw(seed, (), ["groups"]), Memory(None), cleans_up=False)
    return promise in dict(violations)


def main():
    """Return an error if the simulator misses a bug."""
    for promise, first, function, old, new in BUGS:
        with _changed(function, old, new):
            seed = next((n for n in range(first, first + 100) if _breaks(promise, n)), None)
        if seed is None or _breaks(promise, seed):
            return f"{promise}: no seed fails because of the bug in {function.__qualname__}"
        print(f"{promise}: seed {seed} catches the bug in {function.__qualname__}")
    return None


if __name__ == "__main__":
    sys.exit(main())
