"""Replay what a consumer and its operator did, and compare it with the stream's events."""

import itertools
import math
from dataclasses import dataclass
from typing import Any, NamedTuple

from .generating import CONSUMERS


class Fact(NamedTuple):
    """Something that happened to a consumer. A write has a time at which it held the offset."""

    at: float
    """Negative if a failover has lost the event."""
    kind: str
    """`call`, `effect`, `handled`, `dead`, `skip`, `move`, `saved`, `trim`, `paused`, `resume`."""
    offset: int = 0
    lease: int = 0
    """The same for the calls that a process makes without losing its lock."""


@dataclass
class Handling:
    """One call of a consumer's handler."""

    worker: Any
    offset: int
    began: float
    ended: float = math.inf
    has_returned: bool = False


def check_handlings(history, name, calls, facts):
    """Check that a consumer's calls never overlap, and that a late return is a success."""
    lease, options = history.scenario.get("lease", 30), history.scenario["tasks"][CONSUMERS][name]
    for call, later in itertools.combinations(calls, 2):
        ended = min(call.ended, call.worker.halted)
        if later.began < ended and (
            call.worker is later.worker
            or not any(
                history.may_lose(each.worker, each.began - lease, later.began, lease)
                for each in (call, later)
            )
        ):
            text = f"{call.worker} had offset {call.offset}, and {later.worker} {later.offset}"
            yield "overlapping events", f"{name}: {text} at {later.began - 1000:.3f}"
    for call, later in itertools.pairwise(calls if options["style"] == "plain" else ()):
        is_moved = any(e.kind == "move" and call.began < e.at < later.began for e in facts)
        is_repeated = call.has_returned and call.offset == later.offset and not is_moved
        is_repeated &= call.worker is later.worker
        if is_repeated and history.is_calm(call.began - lease, later.began, call.worker):
            yield "late return", f"{name} returned for offset {call.offset}, and got it again"


def check_consumer(name, facts, offsets, losses):
    """Yield the promises that one consumer has broken. `offsets` lists all published events."""
    if lost := [each.offset for each in facts if each.at < 0 and each.kind == "effect"]:
        yield "exactly once", f"{name} has committed the effects of the lost events {lost}"
    yield from _replay(name, sorted(each for each in facts if each.at > 0), offsets, losses)


def check_saving_consumer(name, facts):
    """Check that a handler which saves its own offset is retried while its process has the lock."""
    last_calls = {}
    for call in sorted(each for each in facts if each.kind == "call"):
        last, last_calls[call.lease] = last_calls.get(call.lease, call), call
        if call.offset > last.offset and not any(_frees(each, last, call) for each in facts):
            yield "own save", f"{name} went on to {call.offset} without finishing {last.offset}"


def check_final_saves(name, facts, has_kept_lock):
    """Check that an event whose handler has committed `save_offset_tx` is not retried.

    Another process may repeat it only if `has_kept_lock(effect)` is false.
    """
    moves = [each.at for each in facts if each.kind == "move"]
    for effect in (each for each in facts if each.kind == "effect"):
        until = min((at for at in moves if at > effect.at), default=math.inf)
        for each in facts:
            if each.offset == effect.offset and effect.at < each.at < until:
                is_bound = each.lease == effect.lease or has_kept_lock(effect)
                if each.kind == "dead" or (each.kind == "call" and is_bound):
                    text = f"{each.kind} {each.offset} at {each.at - 1000:.3f}"
                    yield "final save", f"{name}: {text}, although its offset was committed"


def _frees(fact, last, call):
    if fact.at > call.at:
        return False
    if fact.kind in {"move", "trim"}:
        return fact.offset >= last.offset
    if fact.kind == "call":  # A process that has lost the lock can still save its offset.
        return fact.lease != last.lease and fact.offset >= last.offset
    return fact.kind in {"handled", "effect", "dead", "skip"} and fact.offset == last.offset


def _replay(name, facts, offsets, losses):  # noqa: C901 - a branch for each kind of fact.
    # `passed` covers the events that need no more handling, and `committed` those that forbid it.
    passed = committed = trimmed = 0
    moved, is_paused = None, False
    for at, kind, offset, _ in facts:
        text = f"{name}: {kind} {offset} at {at - 1000:.3f}"
        if (kind == "call" and offset <= (moved or 0)) or (
            kind == "saved" and offset < (moved or 0)
        ):
            yield "move stays", f"{text}, after a move to {moved}"
        if kind in {"paused", "resume"}:
            is_paused = kind == "paused"
        elif kind == "trim":
            trimmed = max(trimmed, offset)
        elif kind == "move":
            passed = committed = moved = offset
        elif kind == "call" and is_paused:
            yield "pause", f"{text}, while its state is paused"
        elif kind != "call":
            until = offset if kind == "saved" else offset - 1
            missed = [each for each in offsets if max(passed, trimmed) < each <= until]
            if missed and kind == "handled" and any(began < at for began, _ in losses):
                continue  # It may follow a lost dead letter. It must then be handled again.
            if missed:
                yield "no loss" if moved is None else "move stays", f"{text} passes over {missed}"
            if kind in {"effect", "dead", "skip"} and offset <= committed:
                yield "exactly once", f"{text}, although {committed} was committed"
            passed = max(passed, offset)
            committed = committed if kind == "handled" else max(committed, offset)
