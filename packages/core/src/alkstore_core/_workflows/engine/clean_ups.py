"""Keep track of the clean-ups that one run has set, to hold a job if one would be lost.

A *leftover* is a stored clean-up that this run has not set, because a deploy has renamed or removed
it. A renamed leftover is deleted, because a cancel would otherwise run it twice. Any other leftover
may still have work to undo, so it is kept and reported.
"""

from __future__ import annotations

import json
import logging
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core._attempts.exceptions import Suspended
from alkstore_core._state import keys
from alkstore_core._state.flows.holds import changes_key
from alkstore_core._state.keys import digest
from alkstore_core._store.job_records.clean_ups import clean_up_key, is_set
from alkstore_core._store.records import new_id, record
from alkstore_core.spi import RecordWrite, StoredRecord
from alkstore_core.support.logs import job_event
from alkstore_core.support.stored_names import LEFT_CLEAN_UPS_PART

if TYPE_CHECKING:
    from collections.abc import Sequence

SHOWN: Final = 100
"""The most leftover clean-ups that a job's timeline shows."""

_DROPPED: Final = {"count": 0, "value": None}

_log = logging.getLogger("alkstore_core.worker.tasks")


class _Call(NamedTuple):
    name: str | None
    text: str
    path: dict[str, str]
    """The name of each fork around the call, with the key of the branch that leads to it."""
    set_at: int | None
    """The number of checkpoints entered before this call, or `None` before `continue_with`."""


class CleanUps:
    """The latest call of `on_cancel` for each name. `workflow` is the `RunState`."""

    def __init__(self, workflow: Any) -> None:
        self._workflow = workflow
        self._calls: dict[str, _Call] = {}
        self.leftovers: Leftovers = Leftovers(workflow)

    def note(self, key: str, name: str | None, text: str) -> None:
        """Record a call of `on_cancel`, given the key, name and value of its record."""
        workflow, before = self._workflow, self._calls.get(key)
        branch = workflow.current_fork_branch()
        path = {fork.point.name: side for fork, side in branch.path.items()} if branch else {}
        set_at = len(workflow.entered) if workflow.context.successor else None
        call = _Call(name, text, path, set_at)
        if name is None and before is not None and before.text != "null":
            self._check_siblings(before, call)
        self.leftovers.note(key, text)
        self._calls[key] = call

    def _check_siblings(self, before: _Call, call: _Call) -> None:
        """Hold the job if a branch would replace the clean-up of another branch of its fork."""
        fork = next((f for f, side in call.path.items() if before.path.get(f, side) != side), None)
        if fork is None:
            return
        if (job := json.loads(call.text)) and _call_of(job) == _call_of(json.loads(before.text)):
            return
        new, old = f"{fork}/{call.path[fork]}", f"{fork}/{before.path[fork]}"
        self._workflow.hold(
            f"on_cancel in branch {new!r} replaces the clean-up of branch {old!r}, so a cancel "
            "would not run both; give each its own with on_cancel(call, name=...)"
        )
        raise Suspended

    def for_successor(self) -> list[RecordWrite]:
        """Return the records that pass the clean-ups set after `continue_with` to the successor.

        An earlier clean-up is not passed on, because it could undo this job's finished work.
        """
        workflow, successor = self._workflow, self._workflow.context.successor
        if not (successor and successor.is_workflow):
            return []
        prefix, writes = clean_up_key(workflow.context.ref), []
        stored = {k for k, each in workflow.saved.items() if k.startswith(prefix) and is_set(each)}
        for key in sorted(stored.difference(self.leftovers.renamed()) | self._calls.keys()):
            call = self._calls.get(key)
            if call and call.text == "null":
                continue
            if call and call.set_at == len(workflow.entered):
                new, ref = clean_up_key(successor.ref) + key.removeprefix(prefix), successor.ref
                value = f'{{"count": 0, "name": {json.dumps(call.name)}, "value": {call.text}}}'
                writes.append(RecordWrite(new, value, new_id(), keys.STATUS_TTL, ref))
            else:
                self._hold_for(key, call.name if call else workflow.peek(key).get("name"))
        return writes

    def _hold_for(self, key: str, name: str | None) -> None:
        if key == clean_up_key(self._workflow.context.ref):
            label, call = "its clean-up", "on_cancel(...)"
        elif name is None:  # Its record has only a digest.
            label, call = "a clean-up", "on_cancel(..., name=...) with its old name"
        else:
            label, call = f"its clean-up {name!r}", f"on_cancel(..., name={name!r})"
        self._workflow.hold(
            f"{label} would end with it, so a cancel of its successor would not run it; after "
            f"continue_with and the last checkpoint, call {call}, passing the successor's "
            "clean-up, or None if nothing is left to undo"
        )


class _Stored(NamedTuple):
    call: str
    task: str
    name: str | None
    """The clean-up's name, or `None` if it has none or its record has only a digest."""
    turn: int
    is_inherited: bool


class Leftovers:
    """The stored clean-ups whose names one run has not used. `workflow` is the `RunState`."""

    def __init__(self, workflow: Any) -> None:
        self._workflow = workflow
        self._has_warned = False
        self._stored: dict[str, _Stored] = {}
        self._unset: dict[str, _Stored] = {}
        self._used: set[str] = set()
        """The keys of the clean-ups that earlier runs have set or removed."""
        self._latest: dict[str, str] = {}
        """For each key in `_used`, the latest JSON that this run has set."""
        self._calls: set[str] = set()
        """The digests (`_call_of`) of the clean-ups that this run has set at any time."""
        self._new_keys: defaultdict[str, set[str]] = defaultdict(set)
        """For each such digest, the keys under which only this run has set that clean-up."""

    def load(self, records: Sequence[StoredRecord]) -> None:
        """Index the clean-ups among the records that were loaded at the start of the run."""
        prefix = clean_up_key(self._workflow.context.ref)
        for each in (each for each in records if each.key.startswith(prefix)):
            if (fields := json.loads(each.value)) != _DROPPED:
                self._used.add(each.key)
            if fields["value"]:
                self._stored[each.key] = self._unset[each.key] = _Stored(
                    call=_call_of(fields["value"]),
                    task=fields["value"][0],
                    name=fields.get("name"),
                    turn=fields.get("turn", 0),
                    is_inherited=not fields["count"],
                )

    def note(self, key: str, text: str) -> None:
        """Note a call of `on_cancel`, given the key and the value of its record."""
        self._unset.pop(key, None)
        if key in self._used:
            self._latest[key] = text
        if self._unset and (job := json.loads(text)):
            self._calls.add(call := _call_of(job))
            if key not in self._used:
                self._new_keys[call].add(key)

    def renamed(self) -> set[str]:
        """Return the keys of the stored clean-ups that this run has set under other names.

        A job can set the same call under several names, so each new name replaces only one old
        name. An inherited clean-up is never replaced, because it may undo the work of a
        predecessor.
        """
        own = {key: each.call for key, each in self._unset.copy().items() if not each.is_inherited}
        # For a name that earlier runs used, only the latest call counts, because a replay also sets
        # the older ones again.
        for key, text in self._latest.copy().items() if own else ():
            if job := json.loads(text):
                call, stored = _call_of(job), self._stored.get(key)
                if stored is None or stored.call != call:
                    self._new_keys[call].add(key)
        renamed, counts = set[str](), Counter[str]()
        for key, call in own.items():
            counts[call] += 1
            if counts[call] <= len(self._new_keys[call]):
                renamed.add(key)
        return renamed

    def during_replay(self, writes: list[RecordWrite]) -> list[RecordWrite]:
        """Omit new clean-ups from `writes` while one that they may replace is still stored."""
        workflow, written = self._workflow, {each.key for each in writes}
        prefix, turn = clean_up_key(workflow.context.ref), workflow.turn
        new = {key for key in written if key.startswith(prefix) and key not in self._stored}
        may_replace = new and any(
            not each.is_inherited and each.turn <= turn and is_set(workflow.saved[key])
            for key, each in self._stored.items()
            if key in self._unset or (self._latest.get(key) == "null" and key not in written)
        )
        return [each for each in writes if each.key not in new] if may_replace else writes

    def after_replay(self) -> list[RecordWrite]:
        """Return writes that drop the renamed leftovers and list the others in the timeline."""
        workflow, ref = self._workflow, self._workflow.context.ref
        report = changes_key(ref, LEFT_CLEAN_UPS_PART)
        if not (self._unset or report in workflow.saved):
            return []
        renamed, left = self.renamed(), dict[str, str]()
        for key, each in list(self._unset.items()):
            is_expected = each.is_inherited and each.call not in self._calls
            if not (key in renamed or is_expected) and len(left) < SHOWN:
                label, problem = self._describe(key, each)
                left[label] = problem
        self._warn({k: v for k, v in left.items() if k not in workflow.peek(report)})
        values: dict[str, Any] = dict.fromkeys(sorted(renamed), _DROPPED)
        values[report] = left
        return [
            record(key, value, workflow.task.published_ttl, ref)
            for key, value in values.items()
            if workflow.peek(key) != value
        ]

    def _warn(self, unreported: dict[str, str]) -> None:
        """Log the first leftover that the timeline does not show yet, at most once per run."""
        if not unreported or self._has_warned:
            return
        self._has_warned, run = True, self._workflow.run
        _log.warning(
            "%s: job %d: %s",
            *(run.route.executor.label, run.job.id, next(iter(unreported.values()))),
            extra=job_event("workflow.clean_up_left", run.job, count=len(unreported)),
        )

    def _describe(self, key: str, stored: _Stored) -> tuple[str, str]:
        """Return a leftover's name in the timeline, and the text of its warning."""
        if key == clean_up_key(self._workflow.context.ref):
            label, removal = "clean-up", "on_cancel(None)"
        elif stored.name is None:
            label, removal = f"clean-up {key[-8:]}", "on_cancel(None) with its old name"
        else:
            label, removal = f"clean-up {stored.name}", f"on_cancel(None, name={stored.name!r})"
        if not self._workflow.task.is_workflow:
            removal += " under @app.workflow"
        if stored.is_inherited:
            cause = "its predecessor has set, although this code sets that call under another name"
        else:
            cause = "an earlier run has stored under a name that this code has not set"
        return label, (
            f"a cancel would also run the clean-up {stored.task!r} that {cause}; call {removal} "
            "just before the clean-up that replaces it, or if none does, where it stops applying"
        )


def _call_of(job: Sequence[Any]) -> str:
    """Identify a clean-up by its task and arguments. A trace header can differ in every run."""
    queue, payload, _ = job
    return digest(json.dumps([queue, json.loads(payload)], sort_keys=True))
