"""What release 0.7 saves to check and repeat a run, through its public API."""

import dataclasses
import enum

from sample_data import DECADES
from sample_flows import WAIT, Flows
from sample_strict import ARGUMENTS, ORDER, Order

from alkstore_core import current_job

STOP = 12
"""How many items of a changing set have a saved step when its loop stops."""
CHECKED = ("same arguments", "added field", "other arguments", "other field", "other child")
UNCHECKED = ("mismatch", "enum member", "rejected signal", "failed replay", "still failing")


class Colour(enum.StrEnum):
    """The result of a step that has no annotation."""

    RED = "red"


class Replays(Flows):
    """The sample App. A workflow's label selects what it does, and what the upgrade changes."""

    def __init__(self, store, *, recording=False):
        super().__init__(store, recording=recording)
        self._declare("ship", self._ship)
        self._declare("changing set", self._changing_set)
        options = {"keep_result": DECADES, "keep_finished": DECADES, "visibility_timeout": WAIT}
        self.checked = self.app.workflow(
            self._checked, name="checked", check_arguments=True, **options
        )
        self.unchecked = self.app.workflow(self._unchecked, name="unchecked", **options)

    async def _use(self, label: str, *_values: object, **_named: object) -> str:
        return self._note(label, "use")

    async def _ship(self, label: str, order: Order, amount: int) -> str:  # noqa: ARG002
        return self._note(label, "ship")

    async def _colour(self):
        return Colour.RED

    async def _checked(self, label: str, order: Order) -> str:
        job = current_job()
        amount = 2 if label.startswith("other") and not self.recording else 1
        match label:
            case "same arguments":
                for n, each in enumerate([order, *ARGUMENTS]):
                    await job.step(f"use {n}", self._use, label, each, named=each)
                await self._flow(label, "transaction")
                value = await job.call("ship", self.tasks["ship"].bind(label, order, amount))
            case "other child":
                value = await job.call("ship", self.tasks["ship"].bind(label, ORDER, amount))
            case "other arguments":
                value = await job.step("use", self._use, label, amount)
            case _:
                added = [] if self.recording else [("note", str, "")]
                payment = dataclasses.make_dataclass("Payment", [("amount", int), *added])
                value = await job.step("use", self._use, label, payment(amount))
        return f"{value} {await self._flow(label, 'sleep after')}"

    async def _unchecked(self, label: str) -> str:
        """Setting `gate` stands for a bad deploy, which the upgrade undoes for all but one job."""
        job = current_job()
        match label:
            case "mismatch":
                value = await job.step("use", self._use, label, self.gate.is_set())
            case "enum member":
                value = f"member:{await job.step('colour', self._colour) is Colour.RED}"
            case "rejected signal":
                value = await job.wait_for("amount", int if self.recording else str)
            case _:
                if self.gate.is_set() or (label == "still failing" and not self.recording):
                    self._note(label, "raise")
                    raise RuntimeError("bäd deploy")
                value = await self._flow(label, "first")
        return f"{value} {await self._flow(label, 'signal until')}"

    async def _changing_set(self, label: str, words: set[str]) -> list[list[str]]:
        """Grow a set, which reorders it. Return each item with the value of its numbered step."""
        job, found = current_job(), []
        await job.step("first", self._use, label)
        words.update([f"{word}{n}" for word in words for n in range(2)])
        await job.step("grown", self._use, label)
        items = (words.pop() for _ in range(len(words))) if label == "popped" else words
        for n, item in enumerate(items):
            found.append([item, await job.step(str(n), self._act, label, item)])
            if len(found) == STOP:
                await job.sleep("sleep", WAIT)
        return found
