"""Compare the path of a run with the checkpoints that earlier runs have saved.

No comparison depends on the version of the code. Any deploy changes that version, so an unrelated
one would switch the comparison off. The application declares its changes with `job.changed`.
"""

from __future__ import annotations

import json
import logging
import re
import weakref
from itertools import accumulate
from typing import TYPE_CHECKING, Final

from alkstore_core._state.flows.holds import changes_key
from alkstore_core._store.records import record
from alkstore_core._workflows.engine.run_state import PARTS
from alkstore_core.support.logs import job_event
from alkstore_core.support.stored_names import CHANGES_PART

if TYPE_CHECKING:
    from collections.abc import Sequence

    from alkstore_core._workflows.engine.checkpoint import Checkpoint
    from alkstore_core._workflows.engine.run_state import RunState

NAMED: Final = 10
"""The most checkpoints that the reason of a hold names."""
NOTED: Final = 100
"""The most mismatches that are stored for a job, counted separately for declared ones."""

ANONYMOUS: Final = "?"
"""The digest prefix of a lambda without arguments, whose digest is the same as any other's."""

_SHORTER_LOOP: Final = (
    "if a deploy or a rollback has shortened a loop, make its length a parameter whose default is "
    "the longer one, and pass the shorter one only to successors and new jobs"
)
_LONGER_LOOP: Final = (
    "if it has lengthened a loop, keep the shorter length for this job, choosing it by job.id, "
    "because its saved steps would not cover further rounds"
)

_REACHED: Final = (*PARTS, ".waited", ".turn", ".begun")

_log = logging.getLogger("alkstore_core.worker.tasks")


def declaration(names: Sequence[str]) -> str:
    """Return the call of `job.changed` for these checkpoints."""
    more = ", ..." if len(names) > NAMED else ""
    return f"job.changed({', '.join(map(repr, names[:NAMED]))}{more})"


class Past:
    """The saved checkpoints of a job, by branch. The task function is the branch ""."""

    def __init__(self, workflow: RunState) -> None:
        self._workflow: RunState = weakref.proxy(workflow)
        self._declared: list[re.Pattern[str]] = []
        self.kinds: dict[str, str] = {}
        """The kind of each saved checkpoint."""
        self._unreached: dict[str, dict[str, None]] = {}
        """For each branch, the saved checkpoints that this run has not entered, in their order."""
        self._positions: dict[str, int] = {}
        self._calls: dict[str, str | None] = {}
        self.plain_steps: dict[str, str] = {}
        """The key of the value of each step that has succeeded."""
        self.messages: dict[str, str] = {}
        """The key of each message that the job has received."""
        self._skipped: set[str] = set()
        """The saved checkpoints that this run has skipped, as `job.changed` allows."""
        self.ended_forks: set[str] = set()
        self._inserted: set[str] = set()
        """The new checkpoints that `job.changed` has allowed to begin before saved ones."""
        self._noted: dict[str, dict[str, str]] = {}
        """The content of each record that `note` has read."""

    def load(self) -> None:
        """Index the records that the workflow has read."""
        keys = [key for key in self._workflow.saved if key.endswith(_REACHED)]
        heads = self._workflow.peek_many(keys)
        for head in sorted(heads, key=lambda each: each.get("n", 0)):
            if head["kind"] != "branch":  # See `whole_branches.py`.
                name = head["name"]
                self.kinds[name], self._positions[name] = head["kind"], head.get("n", 0)
                self._calls[name] = head.get("call")
                self._unreached.setdefault(head.get("branch", ""), {})[name] = None
        for key, head in zip(keys, heads, strict=True):
            if "value" in head and head["kind"] == self.kinds.get(head["name"]) == "step":
                self.plain_steps[head["name"]] = key
            elif "value" in head and head["kind"] == "receive":
                self.messages[head["name"]] = key
        self._inserted = {head["name"] for head in heads if "declared" in head}

    def declare(self, names: Sequence[str]) -> None:
        """Let these checkpoints differ from the saved ones. Only `*` is special in a name."""
        patterns = (".*".join(map(re.escape, name.split("*"))) for name in names)
        self._declared += [re.compile(each, re.DOTALL) for each in patterns]

    def is_declared(self, name: str) -> bool:
        """Return whether `job.changed` has named a checkpoint."""
        return any(pattern.fullmatch(name) for pattern in self._declared)

    def ahead(self, branch: str) -> list[str]:
        """Return the saved checkpoints that a branch has yet to reach, except declared ones."""
        return [name for name in self._unreached.get(branch, ()) if not self.is_declared(name)]

    def is_behind(self, branch: str) -> bool:
        """Return whether `ahead(branch)` is not empty. Any thread may call this."""
        unreached = self._unreached.get(branch, {})
        return (
            not all(map(self.is_declared, list(unreached))) if self._declared else bool(unreached)
        )

    def is_early(self, branch: str, sources: Sequence[str]) -> bool:
        """Return whether an error that a branch raises now contradicts its history.

        `sources` are the checkpoints that raised the error. A newly inserted one may fail anywhere.
        """
        return bool(self.ahead(branch)) and self._inserted.isdisjoint(sources)

    def has_skipped(self, name: str) -> bool:
        """Return whether this run has moved past a saved checkpoint without entering it."""
        paths = list(accumulate(name.split("/"), "{}/{}".format))
        if self._declared and self.ended_forks.intersection(paths):
            return True
        return any(each in self._skipped and each not in self._workflow.entered for each in paths)

    def reach(self, branch: str, name: str) -> None:
        """Note that a branch has reached a checkpoint."""
        self._unreached.get(branch, {}).pop(name, None)

    def enter(self, point: Checkpoint) -> None:
        """Like `reach`, but also compare the checkpoint's kind."""
        self.reach(_branch_of(point), point.name)
        if (kind := self.kinds.get(point.name, point.kind)) != point.kind:
            self.differs(point, f"it was a {kind} in an earlier run")

    def differs(self, point: Checkpoint, problem: str) -> None:
        """Hold the job, unless the change of this checkpoint is declared."""
        if not self.is_declared(point.name):
            point.mismatch(
                f"{problem}; if a deploy has changed this on purpose, call "
                f"{declaration([point.name])} at the top of the workflow, and otherwise read what "
                "it depends on in a step"
            )
        self._excuse(point.name, problem)

    def check_new(self, point: Checkpoint) -> None:
        """Keep a checkpoint from working or waiting before the saved ones are replayed."""
        if not self.kinds:
            return
        branch, is_new = _branch_of(point), point.name not in self.kinds
        ahead = self.ahead(branch)
        if point.kind == "sleep" and not is_new:
            # If the clock is set back, a job waits again at a sleep that it has passed.
            ahead = [each for each in ahead if self._positions[each] <= self._positions[point.name]]
        if not ahead:
            for name in filter(self.is_declared, self._unreached.get(branch, ())):
                self._skipped.add(name)
                self._excuse(name, f"it is saved, but the job went on to {point.name!r} without it")
            return
        call = point.fields.get("call", ANONYMOUS)
        same = [each for each in ahead if self._calls[each] == call]
        if same and is_new and not call.startswith(ANONYMOUS):
            point.mismatch(
                f"it makes the same call as the saved {same[0]!r}, and would repeat its work; if a "
                "deploy has renamed that, give it its old name again, choosing the name by "
                "job.id if other jobs have saved the new one; if the call is meant to "
                f"run twice, call {declaration([point.name, *same])} at the top of the workflow"
            )
        if self.is_declared(point.name):
            self._inserted.add(point.name)
            point.fields["declared"] = True
            self._excuse(point.name, f"it came before the saved {ahead[0]!r}")
            return
        inserted = f"if it has inserted {point.name!r}, call {declaration([point.name])}; "
        if point.kind == "receive" and not point.name.endswith(" #1"):
            inserted = ""  # Do not suggest it: a further loop round's message would be lost.
        inserted = f"{_LONGER_LOOP}; {inserted}"
        point.mismatch(
            f"this run has not reached the saved {ahead[0]!r}; if a deploy has renamed or moved "
            f"that, undo it, or it runs again; {self._if_removed(ahead[:1], 'it')}; "
            f"{inserted * is_new}otherwise read what the path depends on in a step"
        )

    def check_return(self, branch: str) -> None:
        """Hold the job if the function or a branch has returned before its saved checkpoints."""
        caller = f"branch {branch!r}" if branch else "the workflow"
        if ahead := self.ahead(branch):
            self._workflow.hold(
                f"{caller} returned before the saved {ahead[0]!r}; "
                f"{self._if_removed(ahead, 'that')}; otherwise read what the path depends on "
                "in a step"
            )
            return
        for name in self._unreached.get(branch, ()):
            self._skipped.add(name)
            self._excuse(name, f"it is saved, but {caller} returned without it")

    def note(self, part: str, name: str, problem: str) -> bool:
        """Add a checkpoint's mismatch to a record for the timeline. Return whether it was added."""
        workflow, ref = self._workflow, self._workflow.context.ref
        if (key := changes_key(ref, part)) not in self._noted:
            stored = workflow.saved.get(key)
            self._noted[key] = json.loads(stored.value) if stored else {}
        noted = self._noted[key]
        if name in noted or len(noted) >= NOTED:
            return False
        noted[name] = problem
        write = record(key, noted, workflow.task.status_ttl, ref)
        workflow.deferred[key] = workflow.times[key] = write
        return True

    def _if_removed(self, names: Sequence[str], pronoun: str) -> str:
        """Return advice for missing checkpoints. Suggest `job.changed` only where it is safe."""
        paths = tuple(f"{name}/" for name in names)
        # Even if this job has received nothing there, a declaration applies to other jobs too.
        if any(kind == "receive" and f"{n}/".startswith(paths) for n, kind in self.kinds.items()):
            return (
                f"{_SHORTER_LOOP}; job.changed would drop messages that jobs have received there, "
                "so use it only if none of those is needed"
            )
        if self._workflow.context.successor:
            return (
                f"{_SHORTER_LOOP}, or the successor repeats that work; declare a removed "
                "checkpoint with job.changed only if no job is to run it any more"
            )
        return (
            f"if a deploy or a rollback has removed {pronoun}, call {declaration(names)} at the "
            "top of the workflow, but restore a shortened loop instead, or a successor repeats it"
        )

    def _excuse(self, name: str, problem: str) -> None:
        """Store a declared mismatch for the timeline, since a wrong declaration can skip work."""
        if not self.note(CHANGES_PART, name, problem):
            return
        workflow, job = self._workflow, self._workflow.run.job
        _log.info(
            "%s: job %d: job.changed has excused %r: %s",
            *(workflow.run.route.executor.label, job.id, name, problem),
            extra=job_event("workflow.changed", job, step=name),
        )


def _branch_of(point: Checkpoint) -> str:
    return "" if point.fork_branch is None else str(point.fork_branch.name)
