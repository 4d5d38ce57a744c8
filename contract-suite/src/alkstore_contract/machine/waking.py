"""Test steps on listeners and subscriptions, which must wake after a commit and never before."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

from attrs import define, field
from hypothesis import strategies as st

from alkstore_contract._pending import let_tasks_run
from alkstore_contract.expect import UnmetError
from alkstore_contract.machine import sources
from alkstore_contract.machine.actors import Answer, attempt, settled
from alkstore_contract.machine.calls import Call, Client, raised, value_of
from alkstore_contract.machine.compare import expected, same_event
from alkstore_contract.machine.steps import step, where, which, who
from alkstore_contract.machine.streaming import CONSUMERS, STREAMS, Streaming, consumers, streams
from alkstore_contract.machine.transacting import CHANNELS
from alkstore_contract.model.wakes import Listener, Subscriber
from alkstore_core import PayloadTooLarge, StopToken

if TYPE_CHECKING:
    from alkstore_contract.model.jobs import Job

RECEIVERS = 6


def _some(machine: Waking) -> bool:
    return bool(machine.receivers)


@define(eq=False)
class Receiving:
    """A listener or subscription under test. `expects` models what it must or may receive."""

    client: Client
    receiver: Any
    text: str
    channel: str
    expects: Listener | Subscriber
    eager: bool = False
    """Whether to call `recv()` after every commit.

    Otherwise a lost notification could go unnoticed, because a later one also wakes the receiver.
    """

    stop: StopToken = field(factory=StopToken)
    """Stopping this token closes the receiver."""

    knows: set[int] = field(factory=set)
    """The ids of the jobs whose due time the receiver's store must know.

    They existed when the receiver was opened, or were committed through the same store. The
    receiver must wake when they come due.
    """

    ended: bool = False


class Waking(Streaming):
    """Random test steps that open, read and close listeners and subscriptions ("receivers")."""

    def __init__(self) -> None:
        self.receivers: dict[int, Receiving] = {}
        self.touched: set[str] = set()
        super().__init__()

    @step(actor=who, client=where, channel=st.integers(0, 1), large=st.booleans())
    def notify(self, actor: int, client: int, channel: int, *, large: bool) -> None:
        """Notify a channel."""
        at, name, limit = self.clients[client], CHANNELS[channel], self.facts.notify_limit
        holder = self.holder()
        if holder is not None and holder.client is not at:
            # Skip the step: the contract does not say whether `notify` waits for another store's
            # transaction.
            return
        # JSON quotes add two bytes, which puts the large payload one byte over the limit.
        payload = "x" * ((limit or 10_000) - 1) if large else {"hint": 1}
        refused = large and limit is not None

        def check(answer: Answer) -> str:
            if refused:
                return raised(answer, PayloadTooLarge)
            expected(value_of(answer), None)
            self.notified(name)
            return "done"

        text = f"notify({name!r}{', a large payload' * large})"
        work = lambda: at.store.notify(name, payload)  # noqa: E731 - like the other steps
        self.do(Call(actor, at, text, work, check, writes=not refused))

    # -- opening receivers ----------------------------------------------------------------

    @step(client=where, channel=st.integers(0, 1), eager=st.booleans())
    def listen(self, client: int, channel: int, *, eager: bool) -> None:
        """Listen to a channel."""
        at, name = self.clients[client], CHANNELS[channel]
        listener = Listener(name, None)
        self._attach(
            at,
            f"listen({name!r})",
            name,
            lambda stop: at.store.listen(name, stop),
            listener,
            eager=eager,
        )

    @step(2, client=where, name=sources.names, eager=st.sampled_from([True, True, True, False]))
    def wakes(self, client: int, name: int, *, eager: bool) -> None:
        """Open a receiver with `wakes()`, which signals that a queue may have jobs to claim."""
        at, queue = self.clients[client], sources.NAMES[name]
        source = sources.source(at.store, queue)
        listener = Listener(None, queue)
        # If the queue was used before, the receiver may wake immediately: the queue may have due
        # jobs, or an earlier commit's notification may still be on its way.
        listener.possible = queue in self.touched
        self._attach(at, f"{queue!r} wakes()", source.name, source.wakes, listener, eager=eager)

    def _attach(
        self, at: Client, text: str, channel: str, attach: Any, listener: Listener, *, eager: bool
    ) -> None:
        stop = StopToken()

        async def attached() -> Any:
            return await attach(stop)

        self.log(f"store {at.number}: {text}{', to be read after each commit' * eager}")
        receiver = self.observe(attached, text)
        knows = {job.id for job in self.model.queues.live.values()}
        self._keep(Receiving(at, receiver, text, channel, listener, eager, stop, knows))

    @step(client=where, stream=streams, consumer=consumers)
    def subscribe(self, client: int, stream: int, consumer: int) -> None:
        """Subscribe a consumer to a stream."""
        at, name, reader = self.clients[client], STREAMS[stream], CONSUMERS[consumer]
        text = f"{name!r} subscribe({reader!r})"

        stop = StopToken()

        async def attached() -> Any:
            return await at.store.stream(name).subscribe(reader, stop)

        self.log(f"store {at.number}: {text}")
        receiver = self.observe(attached, text)
        expects = Subscriber(name, reader, self.model.streams.position(name, reader))
        self._keep(Receiving(at, receiver, text, "", expects, stop=stop))

    def _keep(self, receiving: Receiving) -> None:
        self.keep(self.receivers, receiving, RECEIVERS)
        self.add(f"receiver {self.counter}")

    # -- expected wakes -------------------------------------------------------------------

    def notified(self, channel: str) -> None:
        """Record that every receiver listening on `channel` must now wake."""
        for number, receiving, listener in self._listeners():
            if listener.channel == channel:
                listener.notified()
                self._read_eagerly(number, receiving, listener)

    def work_came(self, jobs: list[Job], by: Client | None) -> None:
        """Tell the model of each receiver on these jobs' queues that the jobs are now pending."""
        for queue in {job.queue for job in jobs}:
            self.touched.add(queue)
            mine = [job for job in jobs if job.queue == queue]
            for number, receiving, listener in self._listeners():
                if listener.queue == queue:
                    listener.told_of(self.now, mine)
                    if receiving.client is by:
                        receiving.knows |= {job.id for job in mine}
                    self._read_eagerly(number, receiving, listener)

    def time_passed(self, before: int) -> None:
        """Record that receivers must wake for the delayed jobs that came due since `before`."""
        super().time_passed(before)
        came_due = [j for j in self.model.queues.live.values() if before < j.run_at <= self.now]
        for number, receiving, listener in self._listeners():
            mine = [job for job in came_due if job.queue == listener.queue]
            if mine:
                listener.told_of(self.now, [job for job in mine if job.id in receiving.knows])
                self._read_eagerly(number, receiving, listener)

    def _listeners(self) -> list[tuple[int, Receiving, Listener]]:
        return [
            (number, receiving, receiving.expects)
            for number, receiving in self.receivers.items()
            if isinstance(receiving.expects, Listener)
        ]

    def _read_eagerly(self, number: int, receiving: Receiving, listener: Listener) -> None:
        if self.waiting is not None:
            # Do not receive now. The call that was waiting for the write lock may have committed
            # too, and the receiver may wake only once for both commits.
            return
        usable = receiving.eager and not receiving.ended and not receiving.client.closed
        if usable and listener.owed(self.now, self.model.queues.live):
            self._wake(receiving, listener)
            self.add(f"(a wake of receiver {number})")

    # -- receiving ------------------------------------------------------------------------

    @step(4, when=_some, number=which)
    def recv(self, number: int) -> None:
        """Receive from a receiver, and check the result against the model."""
        receiving = self.pick(self.receivers, number)
        if receiving is None:
            return
        self.log(f"store {receiving.client.number}: {receiving.text}, recv()")
        if receiving.ended or receiving.client.closed:
            expected(self.observe(receiving.receiver.recv, "recv()"), None, "an ended receiver")
            self.add("nothing, it has ended")
        elif isinstance(receiving.expects, Listener):
            self.add(self._wake(receiving, receiving.expects))
        else:
            self.add(self._event(receiving, receiving.expects))

    def _wake(self, receiving: Receiving, listener: Listener) -> str:
        owed = listener.owed(self.now, self.model.queues.live)
        wake = self.run(self._receive(receiving.receiver, wait=owed))
        if wake is None:
            return "nothing yet"
        if not listener.possible:
            raise UnmetError(f"expected no wake before a commit, got {wake.value!r}")
        expected(value_of(wake).channel, receiving.channel, "the wake's channel")
        listener.woke()
        return "a wake"

    def _event(self, receiving: Receiving, subscriber: Subscriber) -> str:
        stream, position = subscriber.stream, subscriber.position
        following = self.model.streams.read(stream, position, 1)
        # Trimmed events may still be delivered, if the receiver buffered them before the trim.
        trimmed = [e for e in self.model.streams.trimmed.get(stream, []) if e.offset > position]
        wait = bool(following) and not self.unsettled(stream)
        got = self.run(self._receive(receiving.receiver, wait=wait))
        if got is None:
            return "nothing yet"
        event = value_of(got)
        allowed = {e.offset: e for e in trimmed if not following or e.offset < following[0].offset}
        allowed |= {e.offset: e for e in following}
        if event is None or event.offset not in allowed:
            offset = None if event is None else event.offset
            raise UnmetError(f"expected offset {' or '.join(map(str, allowed))}, got {offset}")
        same_event(event, allowed[event.offset])
        subscriber.position = subscriber.given = event.offset
        return f"offset {event.offset}"

    @staticmethod
    async def _receive(receiver: Any, *, wait: bool) -> Answer | None:
        task = asyncio.ensure_future(attempt(receiver.recv))
        if wait:
            return await settled(task, "recv()")
        await let_tasks_run()
        if task.done():
            return task.result()
        task.cancel()
        await asyncio.wait((task,))
        return None

    @step(when=_some, actor=who, number=which)
    def save(self, actor: int, number: int) -> None:
        """Save the offset of the last event that a subscription returned."""
        receiving = self.pick(self.receivers, number)
        if receiving is None or receiving.client.closed:
            return
        subscriber, receiver = receiving.expects, receiving.receiver
        if not isinstance(subscriber, Subscriber) or subscriber.given is None:
            return
        stream, consumer, given = subscriber.stream, subscriber.consumer, subscriber.given
        if self.being_saved(stream, consumer):
            return

        def check(answer: Answer) -> str:
            expected(value_of(answer), None)
            self.model.streams.save(stream, consumer, given)
            return f"at {self.model.streams.position(stream, consumer)}"

        text = f"{receiving.text}, save_offset()"
        self.do(Call(actor, receiving.client, text, receiver.save_offset, check))

    @step(when=lambda m: len(m.receivers) > RECEIVERS // 2, number=which, stops=st.booleans())
    def close_receiver(self, number: int, *, stops: bool) -> None:
        """End a receiver, by calling `close()` or by stopping its `StopToken`."""
        receiving = self.pick(self.receivers, number)
        if receiving is None or receiving.client.closed or receiving.ended:
            return
        how = "stop()" if stops else "close()"
        self.log(f"store {receiving.client.number}: {receiving.text}, {how}")
        receiving.ended = True
        if not stops:
            self.observe(receiving.receiver.close, how)
            return
        receiving.stop.stop()
        # A `StopToken` may be stopped from any thread, so the receiver reacts asynchronously. Keep
        # receiving until it has ended.
        while self.observe(receiving.receiver.recv, "recv()") is not None:
            pass
        self.add("ended")
