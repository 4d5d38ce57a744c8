"""Replay what a consumer and its operator did, and compare it with the stream's events."""

from typing import NamedTuple


class Fact(NamedTuple):
    """Something that happened to a consumer. A write has a time at which it held the offset."""

    at: float
    kind: str
    """`call`, `effect`, `handled`, `dead`, `skip`, `move`, `saved`, `trim`, `paused`, `resume`."""
    offset: int = 0


def check_consumer(name, facts, offsets):
    """Yield the promises that one consumer has broken. `offsets` lists all published events."""
    # `passed` covers the events that need no more handling, and `committed` those that forbid it.
    passed = committed = trimmed = 0
    moved, is_paused = None, False
    for at, kind, offset in sorted(facts):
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
        elif kind == "call":
            if is_paused:
                yield "pause", f"{text}, while its state is paused"
        else:
            until = offset if kind == "saved" else offset - 1
            if missed := [each for each in offsets if max(passed, trimmed) < each <= until]:
                yield "no loss" if moved is None else "move stays", f"{text} passes over {missed}"
            if kind in {"effect", "dead", "skip"} and offset <= committed:
                yield "exactly once", f"{text}, although {committed} was committed"
            passed = max(passed, offset)
            committed = committed if kind == "handled" else max(committed, offset)
