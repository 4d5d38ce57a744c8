"""Inboxes, published values, clean-ups and successors, through the 0.7 public API."""

from functools import partial

from sample_data import DECADES
from sample_flows import WAIT, Flows
from sample_strict import CUSTOMER, ORDER, Order
from sample_tasks import KEY

from alkstore_core import current_job

TOPIC = KEY
MANY = [f"m{n}" for n in range(12)]
"""Enough messages for their positions to have two digits."""


def is_intact(order):
    """Return whether a value is `ORDER`, with the same unset fields."""
    return (ORDER, CUSTOMER.model_fields_set) == (order, order.customer.model_fields_set)


class Conversations(Flows):
    """The sample App. `undone` lists the label, values and trace header of each clean-up."""

    def __init__(self, store, *, recording=False):
        super().__init__(store, recording=recording)
        self.undone = []
        self._declare("undo", self._undo)
        options = {"keep_result": DECADES, "keep_finished": DECADES, "keep_dead": None}
        self.talk = self.app.workflow(self._talk, name="talk", visibility_timeout=WAIT, **options)

    async def _undo(self, label: str, values: str, order: Order) -> None:
        assert is_intact(order)
        self.undone.append((label, values, current_job().headers.get("trace")))

    async def _talk(self, label: str, plan: str, inherited: str = "") -> str:
        """Do what each word of `plan` says. The words after `|` are the successor's plan."""
        job, values = current_job(), inherited.split()
        own, _, rest = plan.partition("|")
        for word in own.split():
            so_far = " ".join(values)
            match word:
                case "publish":
                    job.publish("values", so_far)
                    job.publish("örder", ORDER)
                case "undo":
                    job.on_cancel(self.tasks["undo"].bind(label, so_far, ORDER))
                case "keep":
                    job.on_cancel(None)
                case "continue":
                    job.continue_with(self.talk.bind(label, rest, so_far))
                case "postpone":
                    job.continue_with(self.talk.using(delay=WAIT).bind(label, rest, so_far))
                case _:
                    values.append(await self._checkpoint(label, word))
        return " ".join(values)

    async def _checkpoint(self, label, word):
        job = current_job()
        match word:
            case "receive":
                return await job.receive(TOPIC, str)
            case "order":
                return f"order:{is_intact(await job.receive(TOPIC, Order))}"
            case "either":
                other, usual = (partial(job.receive, each, str) for each in ("other", TOPIC))
                return ":".join(await job.race("either", other=other, usual=usual))
            case "close" | "deadline":
                timeout = 0 if word == "close" else WAIT
                try:
                    return await job.receive(TOPIC, str, timeout=timeout, close=True)
                except TimeoutError:
                    return "closed"
        return await self._flow(label, word)


# Each job's plan and first messages by label, which is also its unique key.
# The commands in `commands.json` expect the first two to be jobs 1 and 2.
JOBS = {
    "waiting": ("receive publish receive publish receive publish", ["a", "b"]),
    "wrong type": ("receive receive", ["a", {"not": "text"}, "b"]),
    "partly read": ("receive receive sleep" + " receive" * 11, MANY),
    "typed": ("order sleep order", [ORDER, ORDER]),
    "in a step": ("receive hang receive", ["a", "b"]),
    "dead": ("receive publish undo fail receive", ["a", "b"]),
    "sent unnoticed": ("receive receive", ["a"]),
    "at a race": ("either", []),
    "after a race": ("either sleep receive", ["a", "b"]),
    "closed": ("close close sleep", ["a"]),
    "before a deadline": ("deadline", []),
    "past a deadline": ("deadline", []),
    "left unread": ("receive publish", ["a", "b"]),
    "discarded": ("receive sleep", [{"not": "text"}, "a"]),
    "continued": (
        "receive continue | receive continue | receive publish sleep receive receive",
        ["a", "b", "c", "d"],
    ),
    "waiting successor": ("receive publish continue | receive publish", ["a"]),
    "new successor": ("receive postpone | receive receive", ["a", "b"]),
    "to continue": ("receive sleep continue | receive publish", ["a", "b"]),
    "clean-up": ("undo first undo second signal", []),
    "removed clean-up": ("undo first keep signal", []),
    "inherited clean-up": ("first postpone undo | signal", []),
    "cancelled": ("first publish undo signal", []),
    "cancelled in a step": ("first undo hang", []),
}
CONTINUED = ("continued", "waiting successor", "new successor", "inherited clean-up")
"""The jobs that have a successor. The latest one has the label `after LABEL`."""
