"""Jobs of a task with `at_most_once`, through the 1.0 public API."""

import asyncio

from sample_data import DECADES
from sample_flows import WAIT, Flows

from alkstore_core.worker import Fail, TaskFailed, current_job


class Starts(Flows):
    """The sample App. `started` lists the label of each call of `pay`."""

    def __init__(self, store, *, recording=False, **options):
        super().__init__(store, recording=recording, **options)
        self.started = []
        self._declare("pay", self._pay, at_most_once=True, on_dead="alert")
        options = {"keep_result": DECADES, "keep_dead": None, "visibility_timeout": WAIT}
        self.tasks["order"] = self.app.workflow(self._order, name="order", **options)

    async def _pay(self, label: str, plan: str) -> str:
        """While recording, do what the next word of `plan` says."""
        self.started.append(label)
        if not self.recording:
            return "new"
        match plan.split()[self.started.count(label) - 1]:
            case "fail":
                raise Fail("déclined")
            case "hang":
                await asyncio.Event().wait()
        return "old"

    async def _order(self) -> str:
        try:
            return await current_job().call("pay", self.tasks["pay"].bind("child", "hang"))
        except TaskFailed:
            return "unknown"
