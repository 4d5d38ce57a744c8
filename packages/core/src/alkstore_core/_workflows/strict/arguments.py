"""Compare the arguments of steps and children, and the items of forks, with the saved ones.

Any change holds the job, unless `job.changed` names the checkpoint. `check_arguments=False` allows
it, except in `parallel` and `gather`, and if one step gets the arguments that another had.
"""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._codec.quoted_classes import ignoring_quoted
from alkstore_core._state.keys import digest
from alkstore_core._tasks.definition.comparing import stored_text_of, text_of, with_lazy_values
from alkstore_core._workflows.engine.children import has_other_tasks
from alkstore_core._workflows.engine.forks import items
from alkstore_core._workflows.strict.call_texts import (
    DIFFER,
    LENGTH,
    MAX_NAMED,
    argument_texts,
    call_difference,
    call_digest,
    call_text,
    checksum,
    digest_of,
    name_of,
    spelled,
)
from alkstore_core._workflows.strict.captured import Captured, Watch, differing
from alkstore_core._workflows.strict.old_arguments import has_other_arguments
from alkstore_core._workflows.strict.outlines import differs_only_in_fields, outline_of
from alkstore_core._workflows.strict.past import ANONYMOUS, declaration
from alkstore_core.errors import CodecError
from alkstore_core.support.stored_names import MISMATCHES_PART

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from alkstore_core._tasks.api.calls import Call
    from alkstore_core._tasks.running.job_context import JobContext
    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.strict.past import Past

MAX_OUTLINED: Final = 10_000
"""The most children whose calls get an outline, because building it blocks the event loop."""

_OTHER_WORK: Final = (
    "going on could skip or repeat work, so if a deploy has caused this, roll it back, and "
    "otherwise read what the call depends on in a step; only if it is still the same work, which "
    "then counts as done"
)


class Arguments:
    """Compares the calls of one run."""

    def __init__(self, past: Past, context: JobContext) -> None:
        self._past = past
        self._captured = Captured(context)
        self._replaced: dict[str, str] = {}
        """The names of the saved checkpoints whose call has changed, by the old call's digest."""
        self._latest = ""
        """The checkpoint or branch at which the function's code went on most recently."""
        self._find_lost: dict[str, Callable[[], list[str]]] = {}
        """For each step that is being replayed, a cached search for the changes that it lacks."""
        self._due_after: dict[str, list[Callable[[], list[str]]]] = {}
        """The same searches, by the value that `_latest` had when the step's call ended."""

    def is_same(self, call: Callable[..., Any], saved: dict[str, Any]) -> bool:
        """Return whether a call equals that of a step's record, and needs no other check."""
        bound = functools.partial(call)
        if "lazy" in saved or "altered" in saved or saved.get("call") != call_digest(bound):
            return False
        return "captured" not in saved or not differing(
            saved["captured"], self._captured.describe(bound, Watch())
        )

    def check_call(self, point: Checkpoint, call: Callable[..., Any]) -> None:
        """Note the call of a step or transaction, and compare it with the saved one."""
        if "call" in point.fields:
            return
        bound, watch = functools.partial(call), Watch()
        name = point.fields["function"] = name_of(bound)
        texts = argument_texts(bound, watch)
        text = " ".join([spelled(name), *texts])
        if 1 < len(bound.args) + bool(bound.keywords) <= MAX_NAMED:
            point.fields["each"] = " ".join(map(checksum, texts))
        if lazy := with_lazy_values(text, lambda: call_text(name, bound)):
            point.fields["lazy"] = digest(lazy)[:LENGTH]
        saved = point.workflow.peek(point.prefix + "value")
        arguments, is_built_in = (bound.args, bound.keywords), watch.is_built_in()
        if saved and has_other_arguments(saved, bound):
            self._report(point, DIFFER, _OTHER_WORK, is_held=_is_held(point))
        # Other owners, such as clients, may change as they like, because they can outlive the run.
        owner = getattr(bound.func, "__self__", None)
        if owner in point.workflow.received:
            watch.add_argument("method's object", owner, text_of(owner))
        self._compare(
            point,
            digest_of(text),
            lambda: call_digest(bound),
            lambda: None if is_built_in else outline_of((spelled(name), *arguments)),
            lambda: call_difference(bound, saved),
        )
        if captured := self._captured.describe(bound, watch):
            point.fields["captured"] = captured
        if saved:
            self._compare_captured(point, saved, watch)
        else:
            point.find_altered = functools.partial(self._describe_changes, watch)

    def check_children(self, point: Checkpoint, calls: Sequence[Call[Any]]) -> None:
        """Like `check_call`, for child jobs."""
        if "call" in point.fields:
            return
        if has_other_tasks(point, calls):
            self._past.differs(point, "its calls differ from those that an earlier run has started")
        compared = [call._compared for call in calls]
        if "args" in (old := point.workflow.peek(point.prefix + "children")):
            named = [(call.name, call._compared) for call in calls]
            if has_other_arguments(old, functools.partial(list, named)):
                self._report(point, DIFFER, _OTHER_WORK, is_held=_is_held(point))
        # An old record has only a digest of the payloads, which changes with a model's defaults.
        if (payloads := [call._payload for call in calls]) != compared:
            point.fields["payloads"] = _children_digest(calls, payloads)
        identify = functools.partial(_children_digest, calls, compared)
        self._compare(point, identify(), identify, lambda: _children_outline(calls), lambda: DIFFER)

    def go_on(self, name: str) -> None:
        """Note that the function's code goes on after a checkpoint, or in a new branch.

        Other branches can change a step's data during its call, and a replay repeats their changes.
        So the data is compared at the place in the order of branches at which that call ended.
        """
        for find_lost in self._due_after.pop(self._latest, ()):
            find_lost()
        self._latest = name

    def check_altered(self, point: Checkpoint) -> None:
        """Hold the job if a replayed step ends without a change that its call made in place."""
        self.go_on(point.name)
        find_lost = self._find_lost.pop(point.name, None)
        if find_lost is None or not (lost := find_lost()):
            return
        what = f"the variable {lost[0]!r}" if lost[0].isidentifier() else f"its {lost[0]}"
        self._report(
            point,
            f"{what} changed during the call, which a replay does not repeat",
            "make that change outside the step, or return the value from a new step that "
            "job.changed names too; then, or if nothing needs the change",
            is_held=point.workflow.task.check_arguments,
        )

    def _compare(
        self,
        point: Checkpoint,
        given: str,
        identify: Callable[[], str],
        outline: Callable[[], str | None],
        difference: Callable[[], str],
    ) -> None:
        point.fields["call"] = given
        # The results of a `gather` belong to the calls that started it, whichever run saved them.
        peek = point.workflow.peek
        record = peek(point.prefix + "children") or peek(point.prefix + "value")
        saved = record.get("call")
        if saved == given and "lazy" in record and record["lazy"] != point.fields.get("lazy"):
            self._report(point, DIFFER, _OTHER_WORK, is_held=_is_held(point))
        if saved == given or record.get("payloads", saved) == point.fields.get("payloads", given):
            return
        if saved is not None and saved == ignoring_quoted(identify):
            return
        if "outline" in record and differs_only_in_fields(record["outline"], outline()):
            return
        if (other := self._replaced.get(given)) is not None:
            self._past.differs(point, f"it has the arguments that {other!r} had in an earlier run")
        if saved is not None:
            if not saved.startswith(ANONYMOUS):
                self._replaced[saved] = point.name
            self._report(point, difference(), _OTHER_WORK, is_held=_is_held(point))
        elif not record and (text := outline()):
            point.fields["outline"] = text

    def _compare_captured(self, point: Checkpoint, saved: dict[str, Any], watch: Watch) -> None:
        others = differing(saved.get("captured", {}), point.fields.get("captured", {}))
        altered = saved.get("altered", {})
        # A variable that outlives the run may still be as the step has left it.
        since = differing(altered, point.fields.get("captured", {}))
        if names := [name for name in others if name not in altered or name in since]:
            problem = f"its function captures {names[0]!r}, whose value differs from an earlier run"
            self._report(point, problem, _OTHER_WORK, is_held=_is_held(point))
        if due := {n: each for n, each in altered.items() if n in watch.before and n not in others}:
            find_lost = self._find_lost[point.name] = functools.cache(lambda: _lost(due, watch))
            if "after" in saved:
                self._due_after.setdefault(saved["after"], []).append(find_lost)

    def _describe_changes(self, watch: Watch) -> dict[str, Any]:
        altered = watch.changed()
        return {"altered": altered, "after": self._latest} if altered else {}

    def _report(self, point: Checkpoint, problem: str, remedy: str, *, is_held: bool) -> None:
        """Hold the job because of a finished checkpoint's call, or only note it in the timeline."""
        if self._past.is_declared(point.name):
            self._past.differs(point, problem)
        elif is_held:
            point.mismatch(
                f"{problem}; {remedy}, call {declaration([point.name])} at the top of the workflow"
            )
        else:
            self._past.note(MISMATCHES_PART, point.name, problem)


def _lost(altered: dict[str, str], watch: Watch) -> list[str]:
    """Return the names of the data that is not as a step's call has left it."""
    return differing(altered, dict.fromkeys(altered, "") | watch.changed())


def _is_held(point: Checkpoint) -> bool:
    """Return whether other arguments hold the job. They always do if results go by position."""
    forks = point.fork_branch.path if point.fork_branch else ()
    is_positional = point.kind == "gather" or any(f.point.kind == "parallel" for f in forks)
    return is_positional or point.workflow.task.check_arguments


# ruff: noqa: SLF001 - internal to core.
def _children_digest(calls: Sequence[Call[Any]], payloads: list[bytes]) -> str:
    return digest("\n".join(map(_child_text, calls, payloads)))[:LENGTH]


def _child_text(call: Call[Any], payload: bytes) -> str:
    has_sets = call._task.signature.has_sets()
    text = stored_text_of(_arguments(call, payload)) if has_sets else payload.decode()
    return f"{call.name} {text}"


def _arguments(call: Call[Any], payload: bytes) -> object:
    return call._task.signature.decode(payload, call._options.get("headers"))


def _children_outline(calls: Sequence[Call[Any]]) -> str | None:
    # Decoding is slow, so skip it unless a payload has a nested JSON object, which may have fields.
    if len(calls) > MAX_OUTLINED or not any(b"{" in call._payload[1:] for call in calls):
        return None
    try:
        return outline_of([(c.name, _arguments(c, c._payload)) for c in calls])
    except CodecError:  # The child job reports this error.
        return None


async def open_fork(point: Checkpoint, given: Any) -> list[Any]:
    """Save a new fork's items, or compare them with the saved ones. Return those of a `map`."""
    # Only the number of `parallel` functions matters, but 1.0 reads two digests for each in a task.
    listed = items.listed(point, [["", ""]] * len(given) if point.kind == "parallel" else given)
    # Examine the items before waiting for a turn, because another branch may change them meanwhile.
    if items.is_new(point):
        encoded, problem = items.encode(point, listed), None
        if outline := outline_of(listed):
            point.fields["outline"] = outline
        await point.begin()
        await items.save(point, encoded)
    else:
        problem = _difference(point, listed) if point.has("items") else None
    if problem is not None:
        point.workflow.differs(point, problem)
    saved = await items.start(point)
    # The saved results belong to the saved items, so a declared change keeps those.
    return items.decode(point, saved) if problem and point.kind == "map" else listed


def _difference(point: Checkpoint, listed: list[Any]) -> str | None:
    saved = point.get("items") or {}
    if saved["kind"] != point.kind:
        return None  # `items.start` rejects that.
    if point.kind == "parallel" and saved["count"] != len(listed):
        return (
            f"it had {saved['count']} functions in an earlier run, and now has {len(listed)}, "
            "of which the older ones must keep their positions"
        )
    if point.kind == "race" and set(saved["value"]) != set(listed):
        return "its branches differ from those of an earlier run"
    if point.kind != "map" or items.are_saved(point, listed):
        return None
    if "outline" in saved and differs_only_in_fields(saved["outline"], outline_of(listed)):
        return None
    return "its items differ from those of an earlier run, to which its results belong"
