"""Talk to a scenario's workflows under its faults, then help each job to its end."""

import asyncio
import contextlib
import functools
import itertools
import json
from collections import defaultdict

from alkstore_core._state.flows.unread import discard_message
from alkstore_core._store.records import Records
from alkstore_core.support.stored_names import REF_HEADER
from alkstore_core.worker import ResultUnavailable
from simulator.check_stored_names import check_record_keys
from simulator.ending import check_leftovers, read_outcomes
from simulator.events import Events
from simulator.loop import outside

from .checks import Message, check_conversations, is_in_inbox, note_settled_values
from .generating import TALK
from .program import CLEAN_UP, function, successors, talk_of

STALL_S = 90
"""How long the jobs may go without a run, once the faults are over."""


async def run_conversations(world, cleans_up):
    """Run a scenario and check its history."""
    history, events = world.history, _Events(world)
    world.function = functools.partial(function, world)
    # A workflow that starts an asyncio task itself is held.
    world.reach = lambda *args: world.loop.call_soon(events.reach, *args, context=outside())
    world.client = await world.new_client()
    # A worker must be able to commit between two reads of one call.
    world.client.engine._latency = lambda: world.latency(world.scenario.get("client_latency", 0))
    for options in world.scenario.get("workers") or [{}]:
        world.start_worker(options)
    reader = asyncio.create_task(events.keep_reading())
    for event in world.scenario.get("events", []):
        await events.apply(event)
    await events.finish()
    history.ended = history.now()
    await asyncio.gather(reader, *world.waiters, *(worker.stop() for worker in world.workers))
    if history.violations:
        return
    await events.add_unstarted_successors()
    await read_outcomes(world)
    for talk in history.jobs.values():
        await events.read_values(talk)
    history.violations += check_conversations(
        history, events.sent, await world.stored_rows("records")
    )
    await check_record_keys(world)
    if cleans_up and not history.violations:
        await check_leftovers(world)


class _Events(Events):
    def __init__(self, world):
        super().__init__(world)
        self.sent = []
        self._values = itertools.count(1)
        self._parents = {}
        self._moments = defaultdict(list)

    async def apply(self, event):
        if event.get("moment"):
            self._world.in_background(self._apply_at_moment(event))
        else:
            await super().apply(event)

    async def _apply_at_moment(self, event):
        """Wait until the event's chain reaches a step, a new `receive` or the end of a job."""
        self._moments[event["moment"], event["job"]].append(reached := asyncio.Event())
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(reached.wait(), 15)
        await super().apply(event | {"after": 0})

    def reach(self, moment, run):
        """Start what waits for this moment of a run."""
        for reached in self._moments.pop((moment, run.job.key), ()):
            reached.set()
        if moment == "end" and run.job.number < successors(self._history, run.job):
            self._world.waiters.append(asyncio.create_task(self._keep_finding(run)))

    async def _talks(self, table="jobs"):
        """Return the rows of the workflow's live or dead jobs, by their entry in the history."""
        return {
            talk_of(self._history, ref, **json.loads(row["payload"])): row
            for ref, row in (await self._world.stored_jobs(table)).items()
            if row["queue"] == TALK
        }

    def _chain(self, key):
        return [talk for talk in self._history.jobs.values() if talk.key == key]

    def _job(self, event):
        choose = min if event.get("stale") else max
        return choose(self._chain(event["job"]), key=lambda talk: talk.number, default=None)

    # -- reading --------------------------------------------------------------------------

    async def _keep_finding(self, run):
        """Call `find` without a pause until a hand-over has been saved."""
        history, key = self._history, run.job.key
        for _ in range(100):
            began = history.now()
            if (found := await self._world.client.tasks[TALK].find(key)) is None:
                live = [talk for talk in await self._talks() if talk.key == key]
                if live and not any(at > began for t in self._chain(key) for at in t.redrives):
                    history.violate("find", f"find returned None, but {live[0]} is live")
            if found is None or found.id != run.job.id:
                return

    async def keep_reading(self):
        """Read the values of the live jobs whenever they may have changed."""
        while self._history.now() < self._history.ended:
            if (database := self._world.client.engine.database).has_changed:
                database.has_changed = False
                await asyncio.gather(*map(self.read_values, await self._talks()))
            await asyncio.sleep(0.047)

    async def read_values(self, talk):
        note_settled_values(talk)
        names = {name for run in talk.runs for name in run.value} | {"main"}
        await asyncio.gather(*(self._read(talk, name) for name in sorted(names - {CLEAN_UP})))

    async def _read(self, talk, name):
        floor, value = talk.floors.get(name, 0), 0
        with contextlib.suppress(TimeoutError, ResultUnavailable):
            number, value = await self._world.client.app.ref(talk.id).get(name, tuple[int, int])
            value *= number == talk.number  # Otherwise it is a successor's.
        if value != floor:
            self._history.note(f"client: get {name} of {talk} -> {value}")
        if value < floor and not (talk.redrives and name in talk.undone):
            self._history.violate("older value", f"{talk} shows {name} = {value} after {floor}")
        talk.must_show({name: value})

    # -- events ---------------------------------------------------------------------------

    async def begin(self, event):
        key, name = event["job"], "parent" if event.get("child") else TALK
        task = self._world.client.tasks[name].using(unique_key=key)
        ref = (await self.request(f"enqueue {name} {key}", lambda: task.enqueue(key))).answer
        if name == TALK:
            talk_of(self._history, ref.id, key)
        else:
            self._parents[key] = ref.id

    async def send(self, event):
        """Send values that no other message has, all in one transaction if the event has one."""
        talk, count = self._job(event), event.get("count", 1)
        for size in ([count] if "tx" in event else [1] * count) if talk else ():
            values = [next(self._values) for _ in range(size)]
            await self._send(
                talk, [f"text {n}" if "mistyped" in event else n for n in values], event
            )

    async def _send(self, talk, values, event):
        history, topic, times = self._history, event["target"], []

        async def work(tx):
            ref, began = self._world.client.app.ref(talk.id), history.now()
            answers = [await ref.send(topic, value, tx=tx) for value in values]
            times.append(history.now() + min(event.get("hold", 0), 3) if tx else began)
            return answers

        text = f"send {values} on {topic} to {talk} {event.get('tx', '')}"
        done = await self.request(text, lambda: self._write(event, work))
        is_gone = not all(done.answer) and not await self._records.locate_job(talk.id)
        for value, answer in zip(values, done.answer, strict=True):
            if event.get("tx") != "rollback" and (answer or not is_gone):
                self.sent.append(Message(talk, topic, value, answer, times[-1], done.ended))

    @property
    def _records(self):
        return Records(self._world.client.store)

    async def cancel(self, event):
        """Cancel a job. With `loses`, first kill or freeze the worker that is running it."""
        talk, how = self._job(event), event["how"]
        run = talk and talk.runs and talk.runs[-1]
        if event.get("loses") and run and not run.claim.settlement and run.worker.is_serving:
            fault = {"worker": self._world.workers.index(run.worker), "seconds": 12}
            await getattr(self, event["loses"])(fault)
            await asyncio.sleep(self._world.latency(8))
        if how == "parent" and event["job"] in self._parents:
            parent = self._world.client.app.ref(self._parents[event["job"]])
            done = await self.request(f"cancel the parent of {talk}", parent.cancel)
            if talk:
                talk.cancels.append(done)
        elif how in {"bulk", "pending"}:
            filters = {"task": TALK} | ({"state": how} if how == "pending" else {})
            await self.request(f"cancel {filters}", lambda: self._fleet.cancel_matching(**filters))
        else:
            await super().cancel(event)

    async def redrive(self, _event):
        queue = self._world.client.store.queue(TALK)
        for talk, row in (await self._talks("dead_jobs")).items():
            if not any(text in row["last_error"] for text in ("scripted", "arrived in time")):
                self._history.violate("death", f"{talk} is dead of {row['last_error']}")
            talk.redrives.append(float("inf"))
            done = await self.request(
                f"redrive {talk}", functools.partial(queue.redrive, row["id"])
            )
            talk.redrives[-1] = done.ended

    async def discard(self, _event):
        for talk in await self._talks():
            is_held = any(claim.is_held for claim in self._history.claims[talk.id][-2:])
            if is_held and (job := await self._records.locate_job(talk.id)):
                work = functools.partial(discard_message, self._records, job)
                await self.request(f"discard a message of {talk}", work)

    # -- the end --------------------------------------------------------------------------

    async def finish(self):
        """Redrive, discard and send until no job is left."""
        world, history = self._world, self._history
        await self.calm_down()
        began = history.now()
        while not history.violations:
            await self.redrive({})
            await self.discard({})
            for talk in await self._talks():
                for topic in self._starved_topics(talk):
                    await self.send({"job": talk.key, "target": topic, "count": 2})
            await asyncio.sleep(1)
            if not (left := await world.stored_jobs() or await world.stored_jobs("dead_jobs")):
                break
            runs = (run.began for talk in history.jobs.values() for run in talk.runs)
            if history.now() > min(max([began, *runs]) + STALL_S, began + 20 * STALL_S):
                history.violate("stranded", ", ".join(str(history.jobs.get(r, r)) for r in left))
        for _ in range(STALL_S):  # Let the workers report the unread messages.
            if not any(is_in_inbox(row) for row in await world.stored_rows("records")):
                break
            await asyncio.sleep(1)

    def _starved_topics(self, talk):
        """Return the topics that a job needs. A needless message would hide a missed wake-up."""
        chain = self._chain(talk.key)
        is_cancelled = any(each.answer for job in chain for each in job.cancels)
        if is_cancelled and not any(job.redrives for job in chain):
            return []
        seen = {each.message for job in chain for each in job.receives.values()}
        unread = {m.topic for m in self.sent if m.to in chain and m.is_due and m.value not in seen}
        waits = [each.node for each in talk.receives.values() if each.ended is None]
        return sorted({node["target"] for node in waits if "timeout" not in node} - unread)

    async def add_unstarted_successors(self):
        """Add the jobs to the history that were cancelled before anything had seen them."""
        for claim in self._history.all_claims:
            for new in claim.settlement.jobs if claim.settlement else ():
                ref = self._world.client.app.ref(json.loads(new.spec.headers)[REF_HEADER])
                if new.queue == TALK and (await ref.status()).state != "unknown":
                    talk_of(self._history, ref.id, **json.loads(new.payload))
