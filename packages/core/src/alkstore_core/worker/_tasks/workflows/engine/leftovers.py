"""Find the stored clean-ups that a run has not set, because a deploy has renamed or removed them.

A renamed one is dropped, or a cancel would run it twice. Any other may still have work to undo, so
it stays, and is reported.
"""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from alkstore_core._job_records.clean_ups import clean_up_key, is_set
from alkstore_core._state.flows.holds import changes_key
from alkstore_core._state.keys import digest
from alkstore_core._store.records import record
from alkstore_core.support.stored_names import LEFT_CLEAN_UPS_PART

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core.spi import RecordWrite, StoredRecord

SHOWN: Final = 100
"""The most leftover clean-ups that a job's timeline shows."""


class _Stored(NamedTuple):
    call: str
    task: str
    name: str | None
    """`None` if it has no name, or if release 0.8 has stored it."""
    turn: int
    is_inherited: bool


class Leftovers:
    """The stored clean-ups whose names one run has not used. `workflow` is the `RunState`."""

    def __init__(self, workflow: Any) -> None:
        self._workflow = workflow
        self._stored: dict[str, _Stored] = {}
        self._unset: dict[str, _Stored] = {}
        self._removed: set[str] = set()
        """The keys whose latest call in this run is `on_cancel(None)`."""
        self._calls: set[str] = set()
        """The calls that this run has set at any time."""

    def load(self, records: Sequence[StoredRecord]) -> None:
        """Take the records with which the run starts."""
        prefix = clean_up_key(self._workflow.context.ref)
        for each in records:
            if each.key.startswith(prefix) and (fields := json.loads(each.value))["value"]:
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
        self._removed.discard(key)
        if text == "null":
            self._removed.add(key)
        elif self._unset:
            self._calls.add(_call_of(json.loads(text)))

    def renamed(self) -> set[str]:
        """Return the keys of the clean-ups that the run has set under other names.

        An inherited one may undo the work of a predecessor, so the same call can be due twice.
        """
        unset = list(self._unset.items())
        return {key for key, each in unset if each.call in self._calls and not each.is_inherited}

    def during_replay(self, writes: list[RecordWrite]) -> list[RecordWrite]:
        """Leave out new clean-ups, as long as one that they may replace stays stored."""
        workflow, written = self._workflow, {each.key for each in writes}
        prefix, turn = clean_up_key(workflow.context.ref), workflow.turn
        new = {key for key in written if key.startswith(prefix) and key not in self._stored}
        may_replace = new and any(
            not each.is_inherited and each.turn <= turn and is_set(workflow.saved[key])
            for key, each in self._stored.items()
            if key in self._unset or (key in self._removed and key not in written)
        )
        return [each for each in writes if each.key not in new] if may_replace else writes

    def after_replay(self) -> list[RecordWrite]:
        """Drop the renamed clean-ups, and list the others for the timeline."""
        workflow, ref = self._workflow, self._workflow.context.ref
        renamed, left = self.renamed(), dict[str, str]()
        for key, each in list(self._unset.items()):
            is_expected = each.is_inherited and each.call not in self._calls
            if not (key in renamed or is_expected) and len(left) < SHOWN:
                label, problem = self._describe(key, each)
                left[label] = problem
                workflow.warn_once("workflow.clean_up_left", problem)
        values: dict[str, Any] = {key: {"count": 0, "value": None} for key in sorted(renamed)}
        values[changes_key(ref, LEFT_CLEAN_UPS_PART)] = left
        return [
            record(key, value, workflow.task.published_ttl, ref)
            for key, value in values.items()
            if workflow.peek(key) != value
        ]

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
            "at the point from which it must not run"
        )


def _call_of(job: Sequence[Any]) -> str:
    """Identify a clean-up by its task and arguments. A trace header can differ in every run."""
    queue, payload, _ = job
    return digest(json.dumps([queue, json.loads(payload)], sort_keys=True))
