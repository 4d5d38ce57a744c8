"""Talk to a scenario's workflows under its faults, then help each job to its end."""

import asyncio
import contextlib
import functools
import itertools
import json
import math
from collections import defaultdict

from alkstore_core._attempts.decision import ONE_START
from alkstore_core._state.flows.unread import discard_message
from alkstore_core._store.records import Records
from alkstore_core.support.stored_names import CANCEL_PREFIX, REF_HEADER
from alkstore_core.worker import ResultUnavailable
from simulator.check_last_cancels import check_last_cancels, must_be_cancelled, watch
from simulator.check_stored_names import check_record_keys
from simulator.ending import check_leftovers, read_outcomes
from simulator.loop import outside

from .changes import ROUND, change_of
from .check_cancels import check_cancels
from .check_changes import check_leftovers_shown, check_warnings
from .checks import Message, check_conversations, dropped_messages, is_in_inbox, note_settled_values
from .generating import TALK
from .program import CLEAN_UP, chain_of, function, successors, talk_of, unique_key
from .repeating import RepeatingEvents

STALL_S = 90
"""How long the jobs may go without a run, once the faults are over."""


async def run_conversations(world, cleans_up):
    """Run a scenario and check its history."""
    history, events = world.history, _Events(world)
    world.function, world.clean_ups = functools.partial(function, world), {}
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
    await events.repeat_requests()
    history.ended = history.now()
    await asyncio.gather(reader, *world.waiters, *(worker.stop() for worker in world.workers))
    if history.violations:
        return
    await events.add_unstarted_successors()
    await read_outcomes(world)
    for talk in history.jobs.values():
        if talk.is_deleted and talk.state == "unknown":  # `Queue.cancel` stores no status.
            talk.state = "cancelled"
        await events.read_values(talk)
    await events.check_replies()
    records, clean_ups = await world.stored_rows("records"), world.clean_ups
    history.violations += check_conversations(history, events.sent, clean_ups.values(), records)
    history.violations += check_cancels(history, clean_ups, events.cancels)
    history.violations += check_last_cancels(history)
    history.violations += check_warnings(history, records)
    await check_record_keys(world)
    if cleans_up and not history.violations:
        await check_leftovers(world)


class _Events(RepeatingEvents):
    def __init__(self, world):
        super().__init__(world)
        self.sent = []
        self.cancels = []
        """The name of each is the chain's key, and the value the number of its job afterwards."""
        self._values = itertools.count(1)
        self._parents = {}
        self._moments = defaultdict(list)

    async def apply(self, event):
        if event.get("moment"):
            self._world.in_background(self._apply_at_moment(event))
        else:
            await super().apply(event)

    async def _apply_at_moment(self, event):
        """Wait until the event's chain reaches a step, a new `receive` or another such moment."""
        self._moments[event["moment"], event["job"]].append(reached := asyncio.Event())
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(reached.wait(), 15)
        await super().apply(event | {"after": event.get("lag", 0)})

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
        return chain_of(self._history, key)

    def _job(self, event):
        chain = self._chain(event["job"])
        return chain[0 if event.get("stale") else -1] if chain else None

    def _handle(self, key):
        """Return `ref.chain` for the id of a chain's first job."""
        return self._world.client.app.ref(self._chain(key)[0].id).chain

    async def _live_since(self, key, began):
        """Return the live job of a chain, unless a redrive may have revived it after `began`."""
        live = next((talk for talk in await self._talks() if talk.key == key), None)
        return None if any(at > began for t in self._chain(key) for at in t.redrives) else live

    # -- reading --------------------------------------------------------------------------

    async def _keep_finding(self, run):
        """Call `find` without a pause until a hand-over has been saved."""
        history, key = self._history, run.job.key
        for _ in range(100):
            began = history.now()
            found = await self._world.client.tasks[TALK].find(unique_key(key))
            if found is None and (live := await self._live_since(key, began)):
                history.violate("find", f"find returned None, but {live} is live")
            if found is None or found.id != run.job.id:
                return

    async def keep_reading(self):
        """Read the values of the live jobs whenever they may have changed."""
        while self._history.now() < self._history.ended:
            if (database := self._world.client.engine.database).has_changed:
                database.has_changed = False
                talks = await self._talks()
                keys = [talk.key for talk in talks if successors(self._history, talk)]
                await asyncio.gather(*map(self.read_values, talks), *map(self._read_chain, keys))
            await asyncio.sleep(0.047)

    async def read_values(self, talk):
        note_settled_values(talk)
        names = {name for run in talk.runs for name in run.value} | {"main"}
        names = sorted(name for name in names if not name.startswith(CLEAN_UP))
        await asyncio.gather(*(self._read(talk, name) for name in names))
        await check_leftovers_shown(self._world, talk)

    async def _read_chain(self, key):
        """Check a chain's status, and that its value is no older than that of any of its jobs."""
        history, began, value = self._history, self._history.now(), (0, 0)
        status = await self._handle(key).status()
        if status.finished and (live := await self._live_since(key, began)):
            history.violate("chain status", f"the chain is {status.state}, but {live} is live")
        floors = {t: (t.number, t.floors["main"]) for t in self._chain(key) if t.floors.get("main")}
        with contextlib.suppress(TimeoutError, ResultUnavailable):
            value = await self._handle(key).get("main", tuple[int, int])
        if any(talk.is_deleted for talk in self._chain(key)):
            return  # A chain's values are found only while its last job has a status.
        for talk, floor in floors.items():
            if value < floor and not talk.may_go_back("main"):
                history.violate("older value", f"chain {key} shows {value} after {floor}")
        for talk in self._chain(key):
            talk.must_show({"main": value[1] * (talk.number == value[0])})

    async def _read(self, talk, name):
        floor, value = talk.floors.get(name, 0), 0
        with contextlib.suppress(TimeoutError, ResultUnavailable):
            number, value = await self._world.client.app.ref(talk.id).get(name, tuple[int, int])
            value *= number == talk.number  # Otherwise it is a successor's.
        if value != floor:
            self._history.note(f"client: get {name} of {talk} -> {value}")
        if value < floor and not talk.may_go_back(name):
            self._history.violate("older value", f"{talk} shows {name} = {value} after {floor}")
        talk.must_show({name: value})

    # -- events ---------------------------------------------------------------------------

    async def begin(self, event):
        key, ancestors = event["job"], event.get("ancestors")
        name, args = ("parent", (key, ancestors)) if ancestors else (TALK, (key,))
        text, options = f"enqueue {name} {key}", {"unique_key": key}

        def enqueue(client, tx=None):
            return client.tasks[name].using(tx=tx, **options).enqueue(*args)

        if event.get("keyed"):
            options["idempotency_key"] = key
            ref = await self.keyed_request(text, enqueue, event)
        else:
            ref = (await self.request(text, lambda: enqueue(self._world.client))).answer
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
        history, topic, times, is_chained = self._history, event["target"], [], "chain" in event

        async def work(tx):
            ref, began = self._world.client.app.ref(talk.id), history.now()
            ref = self._handle(talk.key) if is_chained else ref
            answers = [await ref.send(topic, value, tx=tx) for value in values]
            times.append(history.now() + min(event.get("hold", 0), 3) if tx else began)
            return answers

        text = f"send {values} on {topic} to {talk}{' or later' * is_chained} {event.get('tx', '')}"
        done = await self.request(text, lambda: self._write(event, work))
        is_gone = not all(done.answer) and not await self._records.locate_job(talk.id)
        if is_gone and is_chained:
            is_gone = not await self._live_since(talk.key, done.began)
        for value, answer in zip(values, done.answer, strict=True):
            if event.get("tx") != "rollback" and (answer or not is_gone):
                message = Message(talk, topic, value, answer, times[-1], done.ended, is_chained)
                self.sent.append(message)

    async def write_in_vain(self, client):
        for talk in list(self._history.jobs.values()):
            for topic in sorted({e.node["target"] for e in talk.receives.values() if not e.ended}):
                await client.app.ref(talk.id).send(topic, next(self._values))

    async def signal(self, event):
        if talk := self._job(event):
            await self.send_signal(talk, f"s{next(self._values)}", event)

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
        if is_failing := event.get("moment") == "failure" and run:
            run.worker.freeze(0.5)  # The job dies before its worker has seen the request.
        if how in {"bulk", "pending"}:
            filters = {"task": TALK} | ({"state": how} if how == "pending" else {})
            work = functools.partial(self._fleet.cancel_matching, **filters)
            self.cancels.append(await self.request(f"cancel {filters}", work))
        elif how == "parent" and event["job"] in self._parents:
            parent = self._world.client.app.ref(self._parents[event["job"]])
            done = await self.request(f"cancel the parent of {talk}", parent.cancel)
            # The cancel may reach the child at any later time.
            self.cancels.append(done._replace(name=event["job"], ended=math.inf))
            if talk:
                talk.cancels.append(done)
                if event.get("watches") and await self._records.get(CANCEL_PREFIX + talk.id):
                    await watch(self._world, talk)
        elif talk:
            await self._cancel_job(event)
        for _ in range(100 if is_failing else 0):
            await self.redrive({})
            await asyncio.sleep(0.01)
        await self.repeat_requests(event["job"])

    async def _cancel_job(self, event):
        history, key, how = self._history, event["job"], event["how"]
        rows, talk = await self._talks(), self._job(event)
        if how == "chain":
            done = await self.request(f"cancel chain {key}", self._handle(key).cancel)
            talk.cancels.append(done)
            if not done.answer and (live := await self._live_since(key, done.began)):
                history.violate("chain cancel", f"cancel returned false, but {live} is live")
            if event.get("watches") and done.answer:
                await watch(self._world, talk)
        elif how == "queue" and (row := rows.get(talk)):
            work = functools.partial(self._world.client.store.queue(TALK).cancel, row["id"])
            talk.is_deleted = True
            talk.cancels.append(await self.request(f"delete {talk}", work))
        else:
            await super().cancel(event)
        if (done := talk.cancels[-1]).answer:
            await self._talks()  # This adds a new successor to the history.
            self.cancels.append(done._replace(name=key, value=self._chain(key)[-1].number))

    async def redrive(self, _event):
        queue = self._world.client.store.queue(TALK)
        for talk, row in (await self._talks("dead_jobs")).items():
            if must_be_cancelled(self._history, talk, self._history.now()):
                if (await self._world.client.app.ref(talk.id).status()).state == "failed":
                    self._history.violate("cancel wins", f"{talk} is dead of {row['last_error']}")
                continue
            if not self._may_die(talk, row):
                self._history.violate("death", f"{talk} is dead of {row['last_error']}")
            await self.repeat_requests(talk.key)
            talk.redrives.append(math.inf)
            done = await self.request(
                f"redrive {talk}", functools.partial(queue.redrive, row["id"])
            )
            talk.redrives[-1] = done.ended
            talk.revivals += [done.began] * bool(done.answer)
            await self.repeat_requests(talk.key)

    def _may_die(self, talk, row):
        history, texts = self._history, ["scripted", "arrived in time"]
        if row["max_attempts"] == 1 and (history.troubles or "timeout" in history.options(talk)):
            texts += ["max attempts exceeded", "timed out", "has lost commits", ONE_START]
        return any(text in row["last_error"] for text in texts)

    async def discard(self, _event):
        for talk in await self._talks():
            is_held = any(claim.is_held for claim in self._history.claims[talk.id][-2:])
            if is_held and (job := await self._records.locate_job(talk.id)):
                work = functools.partial(discard_message, self._records, job)
                await self.request(f"discard a message of {talk}", work)

    async def shorten(self, event):
        """Help the jobs until one has a message that a shorter loop would skip. Then deploy."""
        for _ in range(30):
            talks = await self._talks()
            if any(at >= ROUND and e.message for t in talks for at, e in t.receives.items()):
                break
            await self._help(messages=1)
        await self.deploy(event)

    # -- the end --------------------------------------------------------------------------

    async def finish(self):
        """Roll back, redrive, discard and send until no job is left."""
        world, history = self._world, self._history
        await self.calm_down()
        if any(change_of(worker) in {"shorten", "remove"} for worker in world.workers):
            await self.apply({"do": "deploy", "version": 1, "after": 5})
            await self.calm_down()
        began = history.now()
        while not history.violations:
            await self._help(messages=2)
            if not (left := await world.stored_jobs() or await world.stored_jobs("dead_jobs")):
                break
            runs = (run.began for talk in history.jobs.values() for run in talk.runs)
            if history.now() > min(max([began, *runs]) + STALL_S, began + 20 * STALL_S):
                history.violate("stranded", ", ".join(str(history.jobs.get(r, r)) for r in left))
        for _ in range(STALL_S):  # Let the workers report the unread messages and signals.
            rows = await world.stored_rows("records")
            continued = {t.id for t in history.jobs.values() if t is not self._chain(t.key)[-1]}
            signals = {row["owner"] for row in rows if row["key"].endswith(".signal")}
            if not (any(map(is_in_inbox, rows)) or signals & continued):
                break
            await asyncio.sleep(1)

    async def _help(self, messages):
        await self.redrive({})
        await self.discard({})
        for talk in await self._talks():
            for topic in await self._starved_topics(talk):
                await self.send({"job": talk.key, "target": topic, "count": messages})
        await asyncio.sleep(1)

    async def _starved_topics(self, talk):
        """Return the topics that a job needs. A needless message would hide a missed wake-up."""
        chain = self._chain(talk.key)
        is_cancelled = any(each.answer for job in chain for each in job.cancels)
        if is_cancelled and not any(job.redrives for job in chain):
            return []
        seen = {each.message for job in chain for each in job.receives.values()}
        if any(job.is_shortened for job in chain):
            seen.update(dropped_messages(self._history, await self._world.stored_rows("records")))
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
