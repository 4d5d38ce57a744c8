"""The events that happen to workers, the database and the clock."""

import asyncio
import contextlib

from alkstore_core import CopyRefused, copy_store

from .engine import database_error
from .failovers import fail_over
from .loop import outside


class Faults:
    """Has a method for each kind of such an event."""

    def __init__(self, world):
        self._world = world
        self._history = world.history

    def _workers(self, event):
        workers = self._world.workers
        return [workers[event.get("worker", 0) % len(workers)]] if workers else []

    async def start(self, _event):
        self._world.start_worker({})

    async def stop(self, event):
        for worker in self._workers(event):
            self._world.in_background(worker.stop(lingers=event.get("lingers", False)))
            await asyncio.sleep(0)
            self._world.start_worker(worker.options)

    async def deploy(self, event):
        """Replace the workers one by one, while the later events happen."""
        world = self._world
        world.version = event.get("version", 2)
        world.in_background(self._replace(world.workers, event))
        await asyncio.sleep(0)

    async def _replace(self, old, event):
        world = self._world
        for worker in old[::-1]:
            world.start_worker(worker.options)
            await asyncio.sleep(event.get("overlap", 0))
            if worker.is_serving and event.get("ending") == "kill":
                worker.kill()
            elif worker.is_serving:
                world.in_background(worker.stop())
            await asyncio.sleep(0)

    async def copy(self, _event):
        world = self._world
        await self.calm_down()
        workers = world.workers
        await asyncio.gather(*(worker.stop() for worker in workers))
        target = await world.new_client()
        for _ in range(100):
            with contextlib.suppress(CopyRefused):
                await copy_store(world.client.store, target.store)
                break
            world.jump(1000 if self._history.went_back else 10)
        else:
            self._history.violate("copy", "it is still refused after all claims have expired")
        self._history.note("the store is copied")
        world.client = target
        for worker in workers:
            world.start_worker(worker.options)

    async def calm_down(self):
        """Disarm the traps, and wait until all faults and background events have ended."""
        world, history = self._world, self._history
        for process in world.processes:
            process.engine.traps.clear()
        while world.background:
            await world.background.pop()
        await asyncio.sleep(max((t.ended for t in history.troubles), default=0) - history.now())

    async def kill(self, event):
        for worker in self._workers(event):
            self._crash(worker)

    async def crash(self, event):
        """Kill the worker of the oldest running job, again and again."""
        for _ in range(event.get("times", 1)):
            for _ in range(40):
                await asyncio.sleep(0.21)
                runs = (run for job in self._history.jobs.values() for run in job.runs)
                if run := next((run for run in runs if run.ended > self._history.now()), None):
                    self._crash(run.worker)
                    break
            else:
                return

    def _crash(self, worker):
        is_replaced = worker.is_serving
        worker.kill()
        if is_replaced:
            outside().run(self._world.start_worker, worker.options)

    async def freeze(self, event):
        for worker in self._workers(event):
            worker.freeze(event.get("seconds", 2))

    async def block(self, event):
        for worker in self._workers(event):
            worker.block(event.get("seconds", 2))

    async def outage(self, event):
        for worker in self._workers(event) if "worker" in event else self._world.workers:
            worker.cut_off(event.get("seconds", 1), event.get("kind", "refused"))

    async def trap(self, event):
        """Make a fault happen just before or after one of a worker's next commits."""
        when, effect = event.get("when", "before"), event.get("effect", "error")
        kind, tag = event.get("kind", "lost"), event.get("tag", "write")

        def spring(worker):
            self._history.note(f"{worker}: {effect} {when} a commit")
            if effect == "kill":
                self._crash(worker)
            elif effect == "freeze":
                worker.freeze(event.get("seconds", 2))
            else:
                worker.cut_off(event.get("seconds", 2) if effect == "outage" else 0, kind)
                is_certain = when == "before" and kind != "lost"
                raise database_error("the commit failed", not_written=is_certain)

        for worker in self._world.workers if event.get("everywhere") else self._workers(event):
            trap = [event.get("writes", 0), tag, when, lambda w=worker: spring(w)]
            worker.engine.traps.append(trap)

    async def failover(self, event):
        self._world.in_background(fail_over(self._world, event, self.write_in_vain))

    async def write_in_vain(self, client):
        """Make requests that a failover is about to lose. The history does not list them."""

    async def jump(self, event):
        self._world.jump(event.get("seconds", 5))

    async def jump_back(self, event):
        """Let the clock run ahead for a while, and then correct it."""
        self._world.jump(seconds := event.get("seconds", 7))
        await asyncio.sleep(event.get("lasts", 4))
        self._world.jump(-seconds)

    async def idle(self, _event):
        """Check that the records of waiting and dead jobs are not rewritten hour after hour."""
        world, history = self._world, self._history
        await self.calm_down()
        await asyncio.sleep(3)
        began, snapshots = history.now(), []
        for _ in range(2):
            world.jump(4000)
            # A new worker cleans up at once.
            for worker in world.workers:
                await worker.stop()
                world.start_worker(worker.options)
            await asyncio.sleep(2)
            snapshots.append({row["key"]: row for row in await world.stored_rows("records")})
        live = await world.stored_jobs()
        due = {ref for ref, row in live.items() if row["run_at"] < world.loop.now() + 4000}
        for key, row in snapshots[0].items():
            job = None if row["owner"] in due else history.jobs.get(row["owner"])
            if job and snapshots[1].get(key, row) != row and "expires" not in job.options:
                # A parent owns its children's results, and a new record is rewritten once.
                child = history.jobs.get(key.removeprefix("child/"), job)
                times = [began - 3, *(run.busy_until for run in (*job.runs, *child.runs))]
                # A job waits anew if its lock changes hands.
                lock = job.options.get("lock")
                rivals = (
                    j for j in history.jobs.values() if lock and j.options.get("lock") == lock
                )
                times += (run.busy_until for rival in rivals for run in rival.runs)
                if max(times) < began - 2 and not history.was_touched(job):
                    history.violate("idle writes", f"{key} of the idle {job} was rewritten")
