"""Idempotency keys, chains, named clean-ups and job logs, through the 0.8 public API."""

import logging
import threading
from uuid import UUID

from sample_data import DECADES
from sample_flows import WAIT, Flows
from sample_tasks import KEY

from alkstore_core import current_job

TOPIC = KEY
LINES = 40
"""More lines of 1,000 characters than one run keeps."""
logger = logging.getLogger("shop.chains")
logger.setLevel(logging.INFO)


class Chains(Flows):
    """The sample App. `undone` lists the label and argument of each clean-up."""

    def __init__(self, store, *, recording=False):
        super().__init__(store, recording=recording, keep_logs=True)
        self.undone = []
        self._declare("undo", self._undo)
        options = {"keep_result": DECADES, "keep_dead": None, "visibility_timeout": WAIT}
        self.trip = self.app.workflow(self._trip, name="trip", **options)
        self.other = self.app.workflow(self._trip, name="other", **options)

    def call(self, label, key):
        """Return the call that sends to a job of `RECEIVERS`, with an idempotency key."""
        return self.trip.using(unique_key=label, idempotency_key=key).bind(label, RECEIVERS[label])

    def _note(self, label: str, name: str) -> str:
        value = super()._note(label, name)
        logger.info("rän %s", value)
        if name == "verbose":
            for number in range(LINES):
                logger.warning("%1000d", number)
        return value

    def _block(self) -> None:
        if self.recording:
            threading.Event().wait()

    async def _undo(self, label: str, what: str) -> None:
        self.undone.append((label, what))

    async def _trip(self, label: str, plan: str, inherited: str = "") -> str:
        """Do what each word of `plan` says. The words after `|` are the successor's plan."""
        job, values = current_job(), inherited.split()
        own, _, rest = plan.partition("|")
        for word in own.split():
            so_far = " ".join(values)
            match word.split("="):
                case ["publish", name]:
                    job.publish(name, so_far)
                case ["undo", name, what]:
                    call = self.tasks["undo"].bind(label, what) if what else None
                    job.on_cancel(call, **({"name": name} if name else {}))
                case ["continue"]:
                    job.continue_with(self.trip.bind(label, rest, so_far))
                case ["switch"]:
                    job.continue_with(self.other.bind(label, rest, so_far))
                case _:
                    values.append(await self._checkpoint(label, word, so_far))
        return " ".join(values)

    async def _checkpoint(self, label, word, so_far):
        job = current_job()
        match word:
            case "receive":
                return await job.receive(TOPIC, str)
            case "answer":
                request, value = await job.receive(TOPIC, tuple[str, str])
                job.publish(request, f"{so_far} {value}".strip())
                return value
            case "block":
                await job.step("block", self._block)
                return word
            case "child":
                return await job.call("child", self.trip.bind(f"{label}/0", "block"))
        return await self._flow(label, word)


BOOKED = "undo==unnamed undo=cär=car undo=hotel=hotel undo=boat=boat first undo=boat="
# Each job's plan by label. The commands in `commands.json` expect the first two to be jobs 1 and 2.
JOBS = {
    "in a step": "first hang",
    "dead": "first fail",
    "asleep": "first sleep second",
    "succeeded": "verbose",
    "chain": "first publish=early publish=late continue | second publish=late continue"
    " | receive publish=late continue | third",
    "switched chain": "first publish=early switch | second switch | receive",
    "ended chain": "first publish=early continue | second continue | third",
    "dead chain": "first publish=early continue | fail",
    "cancelled chain": "first publish=early continue | hang continue | third",
    "inherited clean-ups": "undo=boat=boat first continue undo=cär=car undo=hotel=hotel | signal",
    "clean-ups": f"{BOOKED} signal",
    "changed clean-ups": f"{BOOKED} sleep undo=cär=van undo=hotel= publish=changed signal",
    "cancelled": f"{BOOKED} signal",
    "busy thread": "undo=cär=car block",
    "busy child": "undo=cär=car child",
}
KEYS = {"in a step": KEY, "dead": 17, "succeeded": UUID(int=17), "cancelled": "c", "chain": "d"}
"""The idempotency keys of some of those jobs."""
RECEIVERS = {
    "sent": "receive receive receive",
    "sent and ended": "receive",
    "asked": "answer continue | answer answer",
}
"""The plans of the jobs that a message has started. Each message is also its idempotency key."""
