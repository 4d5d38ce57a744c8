"""Make each request with an idempotency key twice, and again whenever its job has changed.

If message N finds the unique key K free, it starts the chain `K+N`.
"""

import asyncio
import contextlib
import functools

from alkstore_core.worker import ResultUnavailable
from simulator.engine import database_error
from simulator.events import Events

from .checks import Message
from .generating import TALK
from .program import talk_of, unique_key


def _lose_connection():
    raise database_error("the commit failed", not_written=False)


class RepeatingEvents(Events):
    """The part of a conversation's client that uses idempotency keys."""

    def __init__(self, world):
        super().__init__(world)
        self._answered = {}
        """By the text of each committed request, its unique key, its function and its job's id."""
        self._asked = {}

    async def keyed_request(self, text, work, event):
        """Call `work(client, tx)` until its commit is certain, and return the job's ref."""
        world, client, is_repeat = self._world, self._world.client, text in self._answered
        if "unknown" in event and "tx" not in event:
            # The shared client also makes calls that are unsafe to repeat.
            client = world.process_type(world, client.engine.database, latency=0.01)
            await client.store.open()
            client.engine.traps.append([0, "write", event["unknown"], _lose_connection])
        write = functools.partial(self._write, event, functools.partial(work, client))
        ref = (await self.request(f"{text} {event.get('tx', '')}", write)).answer
        if event.get("tx") != "rollback":
            *_, first = self._answered.setdefault(text, (event["job"], work, ref.id))
            if ref.id != first or (is_repeat and not ref.duplicate):
                self._history.violate("repeated request", f"{text} gave {first}, and then {ref}")
        return ref

    async def repeat_requests(self, chain=None):
        """Repeat the latest two requests for a chain's unique key, or all that have committed."""
        requests = [(text, work, {"job": key}) for text, (key, work, _) in self._answered.items()]
        if chain:
            requests = [each for each in requests if each[2]["job"] == unique_key(chain)][-2:]
        for each in requests:
            await self.keyed_request(*each)

    async def send_or_start(self, event):
        """Send one message twice. The second call may overlap the first, or even overtake it."""
        history, key, topic = self._history, event["job"], event["target"]
        value, began = next(self._values), history.now()

        def call(client, tx=None):
            task = client.tasks[TALK].using(unique_key=key, idempotency_key=value, tx=tx)
            return task.bind(f"{key}+{value}")

        async def ask(seconds):
            with contextlib.suppress(TimeoutError, ResultUnavailable):
                return await call(self._world.client).ask(topic, value, int, timeout=seconds)

        async def send(event, delay=0):
            await asyncio.sleep(delay)
            text = f"send or start {value} on {topic} to {key}"
            try:
                ref = await self.keyed_request(text, lambda *a: call(*a).send(topic, value), event)
            except TimeoutError as error:  # Other checks fail if it has stored the message.
                history.note(f"client: {text} -> {error}")
                return
            if event.get("tx") != "rollback":
                talk = await self._receiver(ref.id, f"{key}+{value}")
                if all(each.value != value for each in self.sent):
                    message = Message(talk, topic, value, True, began, history.now())
                    self.sent.append(message._replace(may_start=value not in self._asked))

        async def twice():
            if event.get("asks"):
                self._asked[value] = ask
                await self.request(f"ask {value} on {topic} of {key}", lambda: ask(1))
            await asyncio.gather(send(event), send({"job": key}, event.get("again", 0)))

        self._world.in_background(twice())

    async def _receiver(self, ref, new_chain):
        """Return the job that has got a message. Check that no other chain has its unique key."""
        key, talks = unique_key(new_chain), await self._talks("dead_jobs") | await self._talks()
        # A child has no unique key.
        chains = {talk.key for talk in talks if unique_key(talk.key) == key} - self._parents.keys()
        if len(chains) > 1:
            self._history.violate("replaced state", f"{sorted(chains)} are all live or dead")
        if ref not in self._history.jobs:
            await self.add_unstarted_successors()
        return talk_of(self._history, ref, new_chain)

    async def check_replies(self):
        """Check that a repeated `ask` returns the reply of a job that has succeeded."""
        for talk in (each for each in self._history.jobs.values() if each.state == "succeeded"):
            for value in sorted(talk.replied):
                if (reply := await self._asked[value](0)) != -value:
                    self._history.violate("reply", f"{talk} answered {value}, but ask gave {reply}")
