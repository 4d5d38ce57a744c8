"""What deploys leave of clean-ups, messages and published values, through the 0.9 public API."""

import asyncio
import threading

from sample_data import DECADES
from sample_flows import WAIT, Flows

from alkstore_core import current_job

EXPIRES = 600
ROUNDS = 20


class Leftovers(Flows):
    """The sample App. Its workflows stand for the code of three deploys, selected by `deploy`.

    The recorded worker runs deploys 1 and 2, and the current one deploy 3.
    `undone` lists the label of each clean-up, and the seconds that it had until its expiry.
    """

    def __init__(self, store, *, recording=False):
        super().__init__(store, recording=recording)
        self.deploy, self.undone = 1 if recording else 3, []
        self._declare("undo", self._undo)
        options = {"keep_result": DECADES, "keep_dead": None, "visibility_timeout": WAIT}
        for function in (self._reserve, self._collect, self._count, self._occupy):
            name = function.__name__.removeprefix("_")
            self.tasks[name] = self.app.workflow(function, name=name, **options)

    async def _undo(self, label: str) -> None:
        job = current_job().job
        self.undone.append((label, job.expires_at and job.expires_at - job.created_at))

    async def _reserve(self, label: str, names: list[str]) -> None:
        """Set a clean-up under the name for this deploy, unless that is empty."""
        job = current_job()
        if name := names[self.deploy - 1]:
            job.on_cancel(self.tasks["undo"].bind(label), name=name)
        for deploy in ("2", "3", "never"):
            await job.wait_for(deploy)

    async def _collect(self, label: str) -> None:
        """Receive three messages, of which deploy 2 drops two."""
        job = current_job()
        if self.deploy == 2:
            job.changed("items*")
        for _ in range(1 if self.deploy == 2 else 3):
            await job.receive("items")
        await job.wait_for("2")
        if label == "billed":
            await job.step("bill", int)
        for deploy in ("3", "never"):
            await job.wait_for(deploy)

    async def _count(self) -> int:
        """Return the value that is stored when a step resumes beside a branch that publishes."""
        job = current_job()

        async def look() -> int:
            if self.recording:
                await asyncio.Event().wait()
            return await self.app.ref(job.id).get("round", int, timeout=0)

        async def count():
            for number in range(1, ROUNDS + 1):
                await job.step(f"step {number}", int)
                job.publish("round", number)
            await job.wait_for("never")

        # With these calls, a replay's count passes the stored one before its value does.
        for _ in range(1 if self.recording else 2 * ROUNDS):
            job.publish("round", 0)
        return (await job.race("race", look=lambda: job.step("look", look), count=count))[1]

    async def _occupy(self) -> None:
        """Set a clean-up that expires, and block in a thread for which it must wait."""
        job = current_job()
        job.on_cancel(self.tasks["undo"].using(expires=EXPIRES).bind("expiring"))
        await job.step("block", self._block)

    def _block(self) -> None:
        if self.recording:
            threading.Event().wait()


NAMES = {
    "left": ["cär", "", ""],
    "left later": ["böat", "böat", ""],
    "renamed": ["cär", "van", "van"],
}
"""The name of each job's clean-up in the three deploys."""
COLLECTORS = ("dropped", "billed")
