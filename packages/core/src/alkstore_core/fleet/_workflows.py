"""Read a job's checkpoints, children, parent and group.

To limit the cost for large workflows, long records are truncated and children are sampled.
"""

from __future__ import annotations

import bisect
import itertools
import json
import re
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core._records import PAGE
from alkstore_core._state import keys
from alkstore_core._state.flows import layout
from alkstore_core._state.waits import PLACEHOLDERS, is_placeholder, locate_waits, read_waits
from alkstore_core.fleet._values import ChildJob, WorkflowDetails, WorkflowStep

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from alkstore_core._records import Records

COUNTED: Final = 1000
"""The maximum number of children to read when counting their states. More are sampled."""
SHOWN: Final = 200
"""The maximum length of a value's preview, in characters."""

_READ: Final = 3000
"""How many characters to read of each record.

This must cover the checkpoint's name, which can take 2,400 characters when JSON-escaped.
"""
_KEY: Final = re.compile(r'[{,]\s*"(\w+)":\s*')
_DECODER: Final = json.JSONDecoder()

_Parts = dict[str, dict[str, Any]]
"""One checkpoint's records, parsed from JSON, by key suffix such as `value` or `tries`."""


class _Cut(str):
    """The raw JSON text of a value that was truncated when its record was read."""

    __slots__ = ()


class _FanOut(NamedTuple):
    started: dict[str, Any]
    value_key: str


async def read_workflow(
    records: Records, ref: str, offset: int, limit: int
) -> WorkflowDetails | None:
    """Return the details, or `None` for a job without checkpoints, a parent or a group."""
    located, now = (await locate_waits(records, (ref,))).get(ref), await records.store.now()
    job = located.job if located else None
    found = await _read_checkpoints(records, ref)
    stored = await records.get(layout.wait(ref))
    current = located.wait(now, stored) if located else None
    parked: set[str] = set()
    if stored:
        wait = json.loads(stored.value)
        # The record of what the job waits for is not deleted when the wait ends, so check that the
        # job is still waiting.
        if current and current.reason not in PLACEHOLDERS:
            parked = {name for _, name in wait["for"]}
        signals = iter(wait["signals"])
        for kind, name in wait["for"]:
            signal = next(signals, name) if kind == "wait_for" else name
            found[keys.digest(name)]["wait"] = {"name": name, "kind": kind, "signal": signal}
    for parts in found.values():
        # A job that dies deletes its steps' failures for the redrive, and keeps a copy to show.
        if "failure" in parts and job and job.died_at is not None and "tries" not in parts:
            parts.setdefault("value", parts["failure"])
    ordered = sorted(found.values(), key=_position)
    due = current.until if current and not is_placeholder(current) else None
    steps = tuple(_step(parts, parked, now, due) for parts in ordered)
    parent = layout.parent_of(job) if job else None
    group = (job.headers or {}).get(layout.GROUP_HEADER) if job else None
    if not steps and parent is None and group is None:
        return None
    started = [parts["children"] for parts in ordered if "children" in parts]
    fan_outs = [_FanOut(each, layout.step(ref, each["name"], "value")) for each in started]
    total = sum(each["count"] for each in started)
    counted = min(total, COUNTED)
    sample = [n * total // counted for n in range(counted)]
    page = range(offset, min(offset + limit, total))
    children = await _read_children(records, fan_outs, {*sample, *page}, now)
    return WorkflowDetails(
        steps=steps,
        parent=parent,
        group=group,
        in_line=current is not None and current.reason == "group",
        child_count=total,
        child_states=dict(Counter(children[n].state for n in sample).most_common()),
        children=tuple(children[n] for n in page),
    )


async def _read_checkpoints(records: Records, ref: str) -> dict[str, _Parts]:
    """Return the records of each checkpoint, keyed by the digest of the checkpoint's name."""
    found: dict[str, _Parts] = defaultdict(dict)
    prefix, after = layout.steps(ref), ""
    while True:
        page = await records.reader().scan_previews(prefix, after, PAGE, _READ)
        for stored, _ in page:
            digest, _, part = stored.key.removeprefix(prefix).partition(".")
            if part:
                found[digest][part] = _fields(stored.value)
        if len(page) < PAGE:
            return found
        after = page[-1].record.key


def _fields(text: str) -> dict[str, Any]:
    """Parse a JSON object that may be truncated. A value that is cut off becomes a `_Cut`."""
    fields: dict[str, Any] = {}
    position = 0
    while key := _KEY.match(text, position):
        try:
            fields[key[1]], position = _DECODER.raw_decode(text, key.end())
        except (ValueError, RecursionError):
            fields[key[1]] = _Cut(text[key.end() :])
            break
    return fields


def _position(parts: _Parts) -> tuple[float, str]:
    """Return the sort key that orders checkpoints as the workflow reached them.

    A checkpoint with no recorded position `n`, such as a signal, sorts last.
    """
    places = [part["n"] for part in parts.values() if "n" in part]
    return min(places, default=float("inf")), next(iter(parts.values()))["name"]


def _step(parts: _Parts, parked: set[str], now: int, due: int | None) -> WorkflowStep:
    saved = parts.get("value") or parts.get("signal") or {}
    head, tries = saved or next(iter(parts.values())), parts.get("tries", {})
    until, error = parts.get("until", {}).get("until"), saved.get("error", tries.get("error"))
    calls = head["kind"] in {"step", "transaction"}
    if "error" in saved or saved.get("failed"):
        state = "failed"
    elif head["kind"] == "wait_for" and saved:
        state = "received" if "value" in saved else "timed out"
    elif saved or (head["kind"] == "sleep" and until is not None and until <= now):
        state = "done"
    else:
        state = "waiting" if head["name"] in parked else "unfinished"
    signal = parts["wait"]["signal"] if state == "waiting" else None
    if calls and state == "waiting":
        until = due
    return WorkflowStep(
        name=head["name"],
        kind=head["kind"],
        state=state,
        attempts=tries.get("count", 0) + bool(saved) if calls else None,
        error=error[1:] + "…" if isinstance(error, _Cut) else error,
        until=None if until is None or until - now > layout.FOREVER_S // 2 else until,
        preview=_preview(saved["value"]) if "value" in saved else None,
        signal=None if signal == head["name"] else signal,
    )


def _preview(value: object) -> str:
    text = value if isinstance(value, _Cut) else json.dumps(value, ensure_ascii=False)
    return text[:SHOWN] + "…" if len(text) > SHOWN or isinstance(value, _Cut) else text


async def _read_children(
    records: Records, fan_outs: Sequence[_FanOut], numbers: Iterable[int], now: int
) -> dict[int, ChildJob]:
    """Read the children with the given `numbers`.

    Children are numbered from 0, consecutively across all the job's `call`s and `gather`s.
    """
    starts = [0, *itertools.accumulate(each.started["count"] for each in fan_outs)]
    places: dict[str, tuple[int, _FanOut, int]] = {}
    for number in numbers:
        which = bisect.bisect_right(starts, number) - 1
        fan_out, index = fan_outs[which], number - starts[which]
        places[layout.child(fan_out.started["base"], index)] = number, fan_out, index
    # When a child finishes, its state moves from its job to a result record, and later into the
    # parent's checkpoint. Read the three places in that order, so that a child whose state moves
    # meanwhile is still found.
    located = await locate_waits(records, places)
    jobs = {ref: each.job for ref, each in located.items()}
    waits = await read_waits(records, located.values(), now)
    gone = [ref for ref in places if ref not in jobs]
    results = await _read_starts(records, [layout.CHILDREN + ref for ref in gone], 1)
    outcomes = await _read_starts(records, [keys.job(ref, "outcome") for ref in gone], 1000)
    values = await _read_starts(records, list({places[ref][1].value_key for ref in gone}), _READ)
    children = {}
    for ref, (number, fan_out, index) in places.items():
        job, outcome = jobs.get(ref), outcomes.get(keys.job(ref, "outcome"), {})
        state: str
        if job is not None:
            state = "waiting" if ref in waits and is_placeholder(waits[ref]) else job.standing(now)
        elif layout.CHILDREN + ref in results:
            state = "succeeded"
        else:
            state = outcome.get("state") or _collected(values.get(fan_out.value_key), index)
        children[number] = ChildJob(
            step=fan_out.started["name"],
            ref=ref,
            task=job.queue if job else _task_at(fan_out.started.get("tasks"), index),
            id=job.id if job else None,
            state=state,
            error=job.last_error if job else None,
            stored=bool(job or outcome),
        )
    return children


async def _read_starts(records: Records, wanted: Sequence[str], length: int) -> _Parts:
    found = {}
    for start in range(0, len(wanted), PAGE):
        for stored, _ in await records.reader().get_previews(wanted[start : start + PAGE], length):
            found[stored.key] = _fields(stored.value)
    return found


def _collected(value: dict[str, Any] | None, index: int) -> str:
    """Return the state of child number `index` from `value`, the parent's saved checkpoint.

    Once a finished child's job and records are deleted, only that checkpoint has its state.
    """
    if value is None:
        return "deleted"
    if not isinstance(failed := value.get("failed"), dict):
        return "ended"
    state: str = failed.get(str(index), ["succeeded"])[0]
    return state


def _task_at(tasks: object, index: int) -> str | None:
    for name, count in tasks if isinstance(tasks, list) else ():
        if (index := index - count) < 0:
            return str(name)
    return None
