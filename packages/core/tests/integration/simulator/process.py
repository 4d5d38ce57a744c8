"""One simulated process, which can be stopped, killed, frozen, blocked or cut off."""

import asyncio
import contextlib
import math

from alkstore_core import StopToken, Store
from alkstore_core._store.runtime.stand_in import _StandIn
from alkstore_core.support.native_threads import SPAWN
from alkstore_core.worker import App, DeadJob, current_job

from . import probe
from .engine import FaultyEngine
from .failovers import if_lost
from .history import VISIBILITY_S
from .loop import PROCESS, outside

KEEP_S = 28 * 86_400

_AROUND = {"sync": probe.as_tenant, "async": probe.as_tenant_async}


class Process:
    """One process, with its own store and App."""

    def __init__(self, world, database, latency):
        self.world = world
        self.version = world.version
        self.engine = FaultyEngine(database, lambda: world.latency(latency))
        self.store = Store(self.engine)
        self.stand_in = _StandIn()
        self.is_halted = self.is_blocked = self.is_serving = self.is_killed = False
        self.backlog = []
        """The callbacks that the loop has held back while the process was halted or blocked."""
        self.claims = {}
        """Its latest claim of each job, both by ref and by row id and attempt."""
        self.records = []
        """The warnings and errors that it has logged."""
        self.left_tasks = []
        self.thawed = 0
        self.options, self.task = {}, None
        self.began = self.ended = self.grace_ends = self.exited = self.halted = math.inf
        self._stop = StopToken()
        self._exit = contextlib.ExitStack()
        self.number = len(world.processes)
        world.processes.append(self)
        self._define(world.scenario)

    def __str__(self):
        return f"worker {self.number}"

    @property
    def has_left(self):
        """Whether it has exited, and no fault kept it from writing its last report."""
        return self.is_killed and self.world.history.is_calm(self.ended, self.exited + 0.001, self)

    def _define(self, scenario):
        around, jobs = scenario.get("around"), self.world.history.jobs
        self.app = app = App(
            self.store,
            concurrency=scenario.get("concurrency", 10),
            grace=scenario.get("grace", 10),
            prefetch=scenario.get("prefetch", True),
            queues={"mail": scenario.get("mail_limit"), "bulk": None}
            if _names_queue(scenario)
            else (),
            around=[_AROUND[around]] if around else [],
            on_enqueue=[probe.add_tenant] if around else [],
            **({"keep_finished": KEEP_S} if scenario.get("keeps") else {}),
        )

        async def alert(dead: DeadJob) -> None:
            if dead.id in jobs:
                if dead.task != jobs[dead.id].task or not dead.error:
                    self.world.history.violate("on_dead", f"{jobs[dead.id]} is reported as {dead}")
                (alerts := jobs[dead.id].alerts).add(ref := current_job().id)
                if_lost(lambda: alerts.discard(ref))
                self.world.history.note(f"{self}: on_dead for {jobs[dead.id]}")

        async def follow_up() -> None:
            pass

        self.tasks = {}
        sturdy = {"max_attempts": 50, "visibility_timeout": 6, "keep_dead": "30d"}
        if scenario.get("on_dead"):
            app.on_dead = app.task(name="alert", **sturdy)(alert)
        if "'ref'" in repr(scenario["tasks"]):
            self.tasks["follow_up"] = app.task(name="follow_up", **sturdy)(follow_up)
        for name, task in scenario["tasks"].items():
            options = {"keep_result": KEEP_S, "visibility_timeout": VISIBILITY_S}
            options |= {"keep_dead": "30d", **task.get("options", {})}
            if options.pop("retry_on", False):
                options["retry_on"] = (probe.ServiceError,)
            function = self.world.function(name)
            options |= getattr(function, "options", {})
            define = app.workflow if hasattr(function, "is_strict") else app.task
            self.tasks[name] = define(name=name, **options)(function)

    def start(self, options):
        """Run the worker."""
        world = self.world
        self.options, self.is_serving, self.began = options, True, world.history.now()
        world.history.workers.append(self)
        world.history.note(f"{self} starts with version {self.version} {options or ''}")

        async def run():
            SPAWN.set(world.loop.spawn)
            try:
                async with self.store:
                    try:
                        await self.app.run(stop=self._stop, signals=False, **options)
                    finally:
                        # A thread that outlives the worker must not reopen the store, which
                        # would start an event loop outside the simulation.
                        self._exit.enter_context(self.app.use_store(self.store))
            except Exception as error:  # noqa: BLE001 - reported as a violation.
                world.history.violate("worker survives", f"{self} ended with {error!r}")

        context = outside()
        context.run(PROCESS.set, self)
        self.task = world.loop.create_task(run(), context=context)

    def serves(self, queue):
        """Return whether the worker takes jobs from a named queue, or from a task's own."""
        return queue in self.options.get("queues", [queue]) and queue not in self.options.get(
            "exclude_queues", []
        )

    async def stop(self, *, lingers=False):
        """Ask the worker to stop, and wait until its process has exited.

        A process that `lingers` has embedded the worker, and lives until its threads have ended.
        """
        world = self.world
        world.history.note(f"{self} is told to stop")
        self.is_serving, self.ended = False, world.history.now()
        world.history.stops.append(self.ended)
        self.grace_ends = self.ended + world.scenario.get("grace", 10) - 0.01
        self._stop.stop()
        await asyncio.wait([self.task], timeout=self.grace_ends - self.ended)
        if not self.task.done():
            now = world.history.now()
            world.history.add_trouble(self, now, now, is_fatal=True, keeps_claims=True)
            await asyncio.wait([self.task], timeout=30)
        while not (self.task.done() or self.is_killed) and self.thawed + 30 > world.history.now():
            await asyncio.wait([self.task], timeout=1)  # A long freeze delays the stop.
        if not (self.task.done() or self.is_killed):
            world.history.violate("worker stops", f"{self} did not stop")
        await asyncio.sleep(0.001)
        tasks = (each for each in asyncio.all_tasks() if each.process is self)
        tasks = (each for each in tasks if not (each.is_stand_in or _naps(each)))
        self.left_tasks = [each.get_coro().__qualname__ for each in tasks]
        self.exited = min(self.exited, world.history.now())
        while lingers and any(each.ended == math.inf for each in self._code()):  # noqa: ASYNC110
            await asyncio.sleep(0.1)
        self._halt()

    def _code(self):
        """Yield the runs and calls that this process has begun."""
        for job in self.world.history.jobs.values():
            for run in job.runs:
                yield from (run, *run.calls) if run.worker is self else ()

    def kill(self):
        """End the process at once."""
        self.world.history.note(f"{self} is killed")
        self.world.trouble(self, is_fatal=True)
        self.is_serving, self.ended = False, min(self.ended, self.world.history.now())
        self._halt()

    def _halt(self):
        self.is_halted = self.is_killed = True
        self.engine.disconnect()
        now = self.world.history.now()
        self.exited, self.halted = min(self.exited, now), min(self.halted, now)
        for each in self._code():
            each.ended = min(each.ended, now)

    def freeze(self, seconds):
        """Stop running the process for a while. Its transactions stay open."""

        def thaw():
            if not self.is_killed:
                self.is_halted = False
                self.world.loop.release(self)

        if not self.is_halted:
            self.world.history.note(f"{self} freezes for {seconds} s")
            self.world.trouble(self, seconds)
            self.is_halted, self.thawed = True, max(self.thawed, self.world.history.now() + seconds)
            self.world.loop.call_later(seconds, thaw, context=outside())

    def block(self, seconds):
        """Block the event loop for a while, as a job can. The threads and the stand-in go on."""

        def unblock():
            self.is_blocked = False
            self.world.loop.release(self)

        if not self.is_blocked:
            history, now = self.world.history, self.world.history.now()
            history.note(f"the loop of {self} is blocked for {seconds} s")
            history.add_trouble(self, now, now + seconds, keeps_claims=True)
            self.is_blocked, self.thawed = True, max(self.thawed, now + seconds)
            self.world.loop.call_later(seconds, unblock, context=outside())

    def cut_off(self, seconds, kind):
        """Begin one of the `OUTAGES` for this process."""
        self.world.history.note(f"{self} loses the database for {seconds} s ({kind})")
        self.world.trouble(self, seconds)
        until = self.engine.down_until
        until[kind] = max(until[kind], self.world.history.now() + seconds)


def _names_queue(scenario):
    return any(name in repr(scenario) for name in ("'mail'", "'bulk'"))


def _naps(task):
    """Return whether a task awaits only a program's `asyncio.sleep`, which ends by itself."""
    gathered = getattr(task._fut_waiter, "_children", ())
    if unfinished := [each for each in gathered if not each.done()]:
        return all(map(_naps, unfinished))
    names, call = ["", ""], task.get_coro()
    while hasattr(call, "cr_await"):
        names.append(call.__name__)
        call = call.cr_await
    return names[-1] == "sleep" and names[-2].startswith("part")
