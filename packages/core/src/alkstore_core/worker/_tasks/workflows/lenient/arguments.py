"""Detect a saved checkpoint that gets other arguments because branches ran in another order.

Its saved value then belongs to other work, as with steps that are numbered from a shared list. If
the order is unchanged, different arguments, such as the current time, are harmless.

If the order has changed, only a new random UUID is tolerated. Any other value may be derived from
the items, like a batch or a total, so it can be wrong even if no other step has received it.
"""

from __future__ import annotations

import contextlib
import functools
import itertools
import json
import re
import time
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final
from uuid import UUID

from alkstore_core._attempts.exceptions import Suspended
from alkstore_core._codec.models import both_forms
from alkstore_core._codec.quoted_classes import ignoring_quoted
from alkstore_core._state.keys import digest
from alkstore_core.errors import CodecError
from alkstore_core.tasks._definition.annotations import codec_of
from alkstore_core.tasks._definition.comparing import is_encodable, is_ignored

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from alkstore_core.worker._tasks.workflows.lenient.checkpoint import LenientCheckpoint
    from alkstore_core.worker._tasks.workflows.lenient.saved_order import Change

_IMMUTABLE: Final = (int, float, str, bytes, tuple, frozenset)
_LENGTH: Final = 12
_UUID4: Final = re.compile(
    r"[0-9a-f]{8}-?[0-9a-f]{4}-?4[0-9a-f]{3}-?[89ab][0-9a-f]{3}-?[0-9a-f]{12}"
)
_CLOCK_TICK_S: Final = 0.05
"""Allows for coarse clocks, such as those of Windows, which advance every 15.6 ms."""
_MANUAL_RUN_S: Final = 60
"""The real seconds that a run is taken to have lasted, if the store has a manual clock."""


def check_arguments(point: LenientCheckpoint, call: Callable[..., Any]) -> None:
    """Note the arguments that `call` has bound, and compare them with the saved ones."""
    order = (point.fork_branch or point.workflow).order
    if "args" in point.fields or not (order or point.fork_branch or point.sequencer):
        return
    if point.sequencer is not None and point.sequencer.order.is_late(point):
        order += 1
    signature, arguments = fingerprint(call)
    point.fields |= {"args": [signature, arguments], "order": order}
    if times := _current_times(point, call):
        point.fields["times"] = times
    saved = point.get("value") or point.get("children") or {}
    # A different signature means that a deploy changed the call, so do not compare the arguments.
    before = saved["args"][1] if saved.get("args", [""])[0] == signature else ""
    changes = {
        n: (f"{signature} {n}", old, new)
        for n, (old, new) in enumerate(itertools.zip_longest(before.split(), arguments.split()))
        if old != new and not (n in times and n in saved.get("times", ()))
    }
    if before and changes:
        older = ignoring_quoted(fingerprint, call)[1].split()
        changes = {n: change for n, change in changes.items() if change[1] != older[n]}
    has_moved = point.sequencer is not None and point.sequencer.order.has_moved(changes.values())
    if not (has_moved or (before and changes)):
        return
    if point.workflow.check_pace(has_departed=True):
        raise Suspended
    if has_moved or (saved["order"] != order and not _accept_new_ids(point, call, changes)):
        point.fail(
            "its arguments differ from those of an earlier run, and branches may have run in "
            "another order; use the list that job.map returns instead of one that branches share, "
            "and get values that change, such as the time, in a step"
        )
    if point.fork_branch is not None:
        point.fork_branch.board.replay.note_mismatch(point)


def fingerprint(call: Callable[..., Any]) -> list[str]:
    """Return the digests of a function's name and parameters, and of the values bound to it."""
    signature, values = _bound(call)
    return [digest(signature)[:_LENGTH], " ".join(digest(_text(v))[:_LENGTH] for v in values)]


def _accept_new_ids(
    point: LenientCheckpoint, call: Callable[..., Any], changes: Mapping[int, Change]
) -> bool:
    """Return true, and warn, if a step in an asyncio branch differs only in new UUIDs."""
    if point.sequencer is None:
        return False
    values = _bound(call)[1]
    if not all(_is_new_id(point, values[n], new) for n, (_, _, new) in changes.items()):
        return False
    if not point.sequencer.order.release_arguments(changes.values()):
        return False
    point.workflow.warn(
        "branch.new_id",
        f"{point} returns the value that it saved for another UUID, although branches have run in "
        "another order; create random ids in a step",
    )
    return True


def _is_new_id(point: LenientCheckpoint, value: object, digested: str) -> bool:
    """Return whether a value is a random UUID that is not in the job's arguments or records."""
    if not (isinstance(value, str | UUID) and _UUID4.fullmatch(text := str(value))):
        return False
    workflow, forms = point.workflow, {digested, str(UUID(text)), UUID(text).hex}
    known = [str(workflow.context.job.payload), *(each.value for each in workflow.saved.values())]
    return not any(form in each for each in known for form in forms)


def _current_times(point: LenientCheckpoint, call: Callable[..., Any]) -> list[int]:
    """Return the positions of the arguments that are a time within this run."""
    now, found = time.time(), []
    is_real = point.workflow.host.has_real_clock
    began = now - (point.store.mark() - point.workflow.run.began_at if is_real else _MANUAL_RUN_S)
    for position, value in enumerate(_bound(call)[1]):
        with contextlib.suppress(ValueError, OverflowError, OSError):  # Such as for `datetime.min`.
            at = value.timestamp() if isinstance(value, datetime) else value
            if isinstance(at, float) and began - _CLOCK_TICK_S <= at <= now + _CLOCK_TICK_S:
                found.append(position)
    return found


def _bound(call: Callable[..., Any]) -> tuple[str, list[Any]]:
    bound = functools.partial(call)
    function: Any = bound.func
    name, values = getattr(function, "__name__", type(function).__name__), list(bound.args)
    if name == "<lambda>":
        # Treat the variables that a lambda captures, as in `lambda: save(item)`, as arguments.
        name += str(function.__code__.co_names + function.__code__.co_freevars)
        values += function.__defaults__ or ()
        for cell in function.__closure__ or ():
            with contextlib.suppress(ValueError):  # The variable has no value yet.
                values += [cell.cell_contents] if type(cell.cell_contents) in _IMMUTABLE else []
    keywords = sorted(bound.keywords)
    return str([name, len(values), keywords]), values + [bound.keywords[key] for key in keywords]


def _text(value: object) -> str:
    try:
        return json.dumps(value, default=_plain, sort_keys=True)
    except (TypeError, ValueError, RuntimeError):
        return type(value).__name__


def _plain(value: object) -> object:
    if isinstance(value, set | frozenset):
        return sorted(map(_text, value))
    kind: type = type(value)
    if is_encodable(kind) and not is_ignored(kind):
        with contextlib.suppress(CodecError):
            return both_forms(codec_of(kind).to_json, value)[1]
    return kind.__name__
