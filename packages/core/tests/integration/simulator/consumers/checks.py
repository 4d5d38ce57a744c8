"""Replay what a consumer and its operator did, and compare it with the stream's events."""

from typing import NamedTuple


class Fact(NamedTuple):
    """Something that happened to a consumer. A write has a time at which it held the offset."""

    at: float
    """Negative if a failover has lost the event."""
    kind: str
    """`call`, `effect`, `handled`, `dead`, `skip`, `move`, `saved`, `trim`, `paused`, `resume`."""
    offset: int = 0


def check_consumer(name, facts, offsets, losses):
    """Yield the promises that one consumer has broken. `offsets` lists all published events."""
    if lost := [each.offset for each in facts if each.at < 0 and each.kind == "effect"]:
        yield "exactly once", f"{name} has committed the effects of the lost events {lost}"
    yield from _replay(name, sorted(each for each in facts if each.at > 0), offsets, losses)


def _replay(name, facts, offsets, losses):  # noqa: C901 - a branch for each kind of fact.
    # `passed` covers the events that need no more handling, and `committed` those that forbid it.
    passed = committed = trimmed = 0
    moved, is_paused = None, False
    for at, kind, offset in facts:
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
