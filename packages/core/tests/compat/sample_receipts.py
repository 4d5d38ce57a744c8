"""Digests of arguments, receipts of unread messages and saved zones, through the 0.9 public API."""

import dataclasses
from datetime import UTC, datetime, timedelta, timezone
from decimal import Decimal
from functools import partial
from uuid import UUID, uuid4
from zoneinfo import ZoneInfo

from sample_data import DECADES
from sample_flows import WAIT, Flows
from sample_tasks import KEY

from alkstore_core import current_job

TOPIC = KEY
BERLIN, INDIA = ZoneInfo("Europe/Berlin"), timezone(timedelta(hours=5.5), "IST")


@dataclasses.dataclass
class Basket:
    """An argument whose JSON differs in each call, because of its `id`."""

    items: set[str]
    total: Decimal
    due: datetime
    id: UUID = dataclasses.field(default_factory=uuid4)


@dataclasses.dataclass
class Booking:
    """A signal or message whose sender leaves out the times."""

    guest: str
    here: datetime = dataclasses.field(default_factory=partial(datetime.now, BERLIN))
    there: datetime = dataclasses.field(default_factory=partial(datetime.now, INDIA))


def basket(total="9.90"):
    """Return a new basket. Those with equal totals are the same argument."""
    return Basket({"tëa", "milk", "jam"}, Decimal(total), datetime(2030, 1, 1, tzinfo=UTC))


def times_of(booking: Booking) -> list[str]:
    """Describe a booking's times with their zones."""
    return [f"{each.isoformat()} {each.tzinfo}" for each in (booking.here, booking.there)]


class Receipts(Flows):
    """The sample App."""

    def __init__(self, store, *, recording=False):
        super().__init__(store, recording=recording)
        self._declare("buy", self._buy)
        options = {"keep_result": DECADES, "keep_dead": None, "visibility_timeout": WAIT}
        self.listen = self.app.workflow(self._listen, name="listen", **options)
        self.book = self.app.workflow(self._book_room, name="book", **options)

    def buy(self, key):
        """Return the task `buy` with an idempotency key."""
        return self.tasks["buy"].using(idempotency_key=key)

    def call(self, label, key):
        """Return the call that sends to the listener `label`, with an idempotency key."""
        return self.listen.using(unique_key=label, idempotency_key=key).bind(label)

    async def _buy(self, what: Basket | dict[str, list[float]], note: str = "") -> None:
        pass

    async def _listen(self, label: str) -> None:
        """Receive one message, and end after a signal without having replied."""
        await current_job().receive(TOPIC, int if label == "discarded" else object)
        await current_job().wait_for("end")

    async def _book_room(self, source: str) -> list[list[str]]:
        """Return the times as the first run saw them, and as the last one does."""
        job = current_job()
        booking = await (job.wait_for if source == "signal" else job.receive)(source, Booking)
        first = await job.step("describe", partial(times_of, booking))
        await job.wait_for("end")
        return [first, times_of(booking)]
