"""Bursts of `replace=True` calls during faults. Each job must run its last committed call.

The other checks assume that a job's arguments and options never change, so these scenarios have
their own task and checks. The calls are made one at a time, which fixes the order of their commits.
"""

import asyncio
import random
from typing import NamedTuple

from alkstore_core import Fail, Snooze, current_job

from .ending import PATIENCE_S
from .events import Events
from .failovers import if_lost

TASK = "debounced"


def generate_replacing(seed, *_features):
    """Return the scenario of a seed."""
    rng = random.Random(seed)

    def some(**choices):
        return {name: rng.choice(each) for name, each in choices.items() if rng.random() < 0.35}

    def call():
        options = some(delay=[1, 3], priority=[-1, 2], lock=["a", "b"], queue=["bulk"])
        way = some(first=["error", "snooze", "sleep", "fail", "slow"], via=["many", "send"])
        tx = some(tx=["commit", "rollback"], hold=[0.05, 1.5])
        return {"do": "replace", "job": rng.choice("xxy"), "options": options, **way, **tx}

    def fault():
        kind = rng.choice(["kill", "stop", "freeze", "outage", "trap", "cancel", "redrive"])
        details = some(seconds=[8], worker=[1], when=["after"], effect=["kill", "freeze"])
        return {"do": kind, "job": "x", **details}

    events = [call() if rng.random() < 0.8 else fault() for _ in range(40)]
    limits = some(global_concurrency=[1], rate_limit=["2/3s"])
    return {
        "seed": seed,
        "tasks": {TASK: {"options": {"visibility_timeout": 6, "backoff": 1, **limits}}},
        "workers": [{}] * rng.randint(1, 2),
        "concurrency": rng.choice([1, 4]),
        "latency": rng.choice([0.002, 0.02]),
        "events": [each | {"after": rng.choice([0, 0.004, 0.03, 0.3, 1])} for each in events],
    }


class _Call(NamedTuple):
    version: int
    due: float


class _Replacing(Events):
    def __init__(self, world):
        super().__init__(world)
        self.calls = {}
        """The last committed call that returned each ref."""
        self.holders = {}
        self.runs = []
        self.ended = []
        """The versions that have finished or were cancelled."""

    async def function(self, version: int, first: str | None) -> None:
        job = current_job()
        is_first = all(ref != job.id for ref, _, _ in self.runs)
        self.runs.append(run := (job.id, version, self._world.loop.wall()))
        if_lost(lambda: self.runs.remove(run))
        self._history.note(f"{job.id} runs version {version}")
        if first == "sleep":
            await job.sleep("nap", 2)
        await asyncio.sleep(2 if first == "slow" else 0.002)
        errors = {"error": OSError(), "snooze": Snooze(2), "fail": Fail("broken")}
        if is_first and first in errors:
            raise errors[first]
        self.ended.append(version)
        if_lost(lambda: self.ended.remove(version))

    async def replace(self, event):
        client, history, key = self._world.client, self._history, event["job"]
        options = event.get("options", {}) | {"unique_key": key, "replace": True}
        call = _Call(len(history.log), self._world.loop.now() + options.get("delay", 0))
        arguments = {"version": call.version, "first": event.get("first")}

        async def work(tx):
            task = client.tasks[TASK].using(tx=tx, **options)
            if event.get("via") == "send":
                return await self._world.another_app().send(TASK, arguments, tx=tx, **options)
            if event.get("via") == "many":
                calls = [task.bind(-1, None), task.bind(**arguments)]
                return (await client.app.enqueue_many(calls))[1]
            return await task.enqueue(**arguments)

        text = f"replace {key} with version {call.version} {event.get('tx', '')}"
        ref = (await self.request(text, lambda: self._write(event, work))).answer.id
        if (holder := self.holders.get(key, ref)) != ref and not history.claims[holder]:
            history.violate("replaces", f"{holder} was never claimed, but was not replaced")
        if event.get("tx") != "rollback":
            self.holders[key], self.calls[ref] = ref, call

    async def cancel(self, event):
        if ref := self.holders.pop(event["job"], None):
            self.ended.append(self.calls[ref].version)
            await self.request(f"cancel {ref}", self._world.client.app.ref(ref).cancel)

    async def redrive(self, _event):
        for ref, row in (await self._world.stored_jobs("dead_jobs")).items():
            queue = self._world.client.store.queue(row["queue"])
            await self.request(f"redrive {ref}", lambda q=queue, r=row: q.redrive(r["id"]))

    def missing(self):
        return {call.version for call in self.calls.values()} - set(self.ended)


async def run_replacing(world, _cleans_up):
    """Apply the events, let the jobs finish, and check what they ran."""
    history, events = world.history, _Replacing(world)
    world.function = lambda _name: events.function
    world.client = await world.new_client()
    for options in world.scenario.get("workers") or [{}]:
        world.start_worker(options)
    for event in world.scenario.get("events", []):
        await asyncio.sleep(event.get("after", 0))
        await getattr(events, event["do"])(event)
    await events.calm_down()
    deadline = history.now() + PATIENCE_S
    while (events.missing() or await world.stored_jobs()) and history.now() < deadline:
        await events.redrive({})
        await asyncio.sleep(1)
    await asyncio.gather(*(worker.stop() for worker in world.workers))
    for version in sorted(events.missing()):
        history.violate("last call runs", f"version {version} has not finished")
    for ref, version, began in events.runs:
        if (call := events.calls.get(ref)) is None or call.version != version:
            history.violate("arguments stay", f"{ref} ran version {version} instead of {call}")
        elif began < call.due:
            history.violate("due time", f"{ref} ran {call.due - began:.1f} s early")
