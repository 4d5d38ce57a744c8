"""A consumer whose events a test can make fail or wait, and the means to watch it."""

import asyncio
import contextlib

from waiting import until

from alkstore_core import NotSupported, StopToken, TxHandle
from alkstore_core._app.activity import Activity
from alkstore_core.fleet import Fleet
from alkstore_core.worker import Consumer, Worker

LEASE = 30_000


class Desk:
    """Runs the consumer `ledger` of the stream `orders`, whose payloads are numbers."""

    def __init__(self, store):
        self.store, self.fleet, self.stream = store, Fleet(store), store.stream("orders")
        self.errors, self.gates = {}, {}
        self.tried, self.handled = [], []

    async def publish(self, *numbers):
        """Publish events with an event of another stream after each, and return their offsets."""
        offsets = []
        for number in numbers:
            offsets.append(await self.stream.publish(number))
            await self.store.stream("other").publish(number)
        return offsets

    async def handle(self, number: int):
        """Handle an event without a transaction."""
        self.tried.append(number)
        if number in self.gates:
            await self.gates[number].wait()
        if number in self.errors:
            raise self.errors[number]
        self.handled.append(number)

    async def handle_in_tx(self, number: int, tx: TxHandle):
        """Handle an event in a transaction, which also enqueues it in `effects`."""
        await tx.enqueue_tx("effects", number)
        await self.handle(number)

    @contextlib.asynccontextmanager
    async def running(self, handler=None, *, resident=False, **options):
        """Run the consumer. If `resident`, it is treated as in a worker that has other work."""
        options = {"lease": LEASE, "grace": 0, **options}
        consumer = Consumer(self.store, "orders", "ledger", handler or self.handle, **options)
        if resident:
            other = Worker(self.store, "mail", self.handle)
            Activity([consumer, other], None).outlast_poisoned_events()
        stop = StopToken()
        task = asyncio.create_task(consumer.run(stop))
        polling = asyncio.create_task(self._poll_if_deaf(consumer))
        try:
            yield task
        finally:
            polling.cancel()
            stop.stop()
            await task

    async def _poll_if_deaf(self, consumer):
        """Behind a pooler a consumer has only its polls, which the manual clock would hold up."""
        try:
            async with self.store.listen("probe"):
                return
        except NotSupported:
            while True:
                consumer._alarm.ring()
                consumer._consumer_context.controls.check_now()
                await asyncio.sleep(0.05)

    async def details(self):
        """Return the consumer's details, or `None` if it is not listed."""
        return next((c for c in await self.fleet.consumers("orders") if c.name == "ledger"), None)

    async def reaches(self, *, attempts=None, **expected):
        """Wait until the consumer's details have these values, and return them."""

        async def check():
            found = await self.details()
            if found is None or (
                attempts and (found.failure and found.failure.attempts) != attempts
            ):
                return None
            return all(getattr(found, key) == value for key, value in expected.items()) and found

        return await until(check)

    async def has_handled(self, *numbers):
        """Wait until exactly these events have succeeded, in this order."""
        await until(lambda: len(self.handled) >= len(numbers))
        assert list(numbers) == self.handled

    async def jobs(self, queue):
        """Return the payloads of a queue's jobs."""
        return [job.payload_as(object) for job in await self.store.queue(queue).jobs()]


async def sleeps_until(clock, due):
    """Wait until a task sleeps on the manual clock until the time `due`."""
    await until(lambda: due in {sleeper.due for sleeper in clock._sleepers})


async def wait_out(clock, seconds):
    """Advance the clock to the end of a wait of this length, once that wait has begun."""
    await sleeps_until(clock, clock.now() + seconds)
    await clock.advance(seconds)
