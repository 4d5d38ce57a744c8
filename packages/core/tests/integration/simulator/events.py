"""Apply a scenario's events: what the application and the operator do."""

import asyncio
import bisect
import contextlib
import math
from types import SimpleNamespace

from alkstore_core import DatabaseError
from alkstore_core._store.tx_methods import TxOps
from alkstore_core.fleet import Fleet
from alkstore_core.worker import ResultUnavailable, TaskCancelled, TaskFailed

from . import sql_view
from .check_last_cancels import watch
from .facts import Job, Request
from .faults import Faults
from .searches import Searches
from .serverless import Serverless


class _RollbackError(Exception):
    pass


class _Joined(TxOps):
    """Presents a store's own transaction as an application's, as Django's integration joins it."""

    in_transaction = True
    _store = None
    _owner = SimpleNamespace(is_per_thread=False, is_bound_to_loop=False)

    def __init__(self, handle):
        self._handle = handle

    def _use_session(self, **_hints):
        return self._handle._use_session()

    @property
    def _runtime(self):
        return self._handle._runtime


class Events(Faults, Searches, Serverless):
    """Has a method for each kind of event."""

    async def apply(self, event):
        """Wait until the event is due, and make it happen."""
        await asyncio.sleep(event.get("after", 0))
        await self._world.client.engine.database.admit()
        if event.get("prefetched"):
            event = await self._aim_at_prefetched(event)
        if event.get("aims"):
            event = await self._aim_at_running(event)
            await self._world.client.engine.database.admit()  # A loss may take that run back.
        work = getattr(self, event["do"])(event)
        if event.get("hold") and event.get("tx"):
            self._world.in_background(work)
        else:
            await work

    async def _aim_at_prefetched(self, event):
        """Wait until a worker has a prefetched job, and direct the event at both.

        If `prefetched` names an option, the job must have it.
        """
        for _ in range(700):
            for number, worker in enumerate(self._world.workers):
                for ref, claim in reversed(worker.claims.items()):
                    job = self._history.jobs.get(ref)
                    is_prefetched = job and claim.is_ahead and claim.unstarted_until == math.inf
                    if is_prefetched and event["prefetched"] in {True, *self._history.options(job)}:
                        aims = {"pause": {"target": job.task}}
                        return event | aims.get(event["do"], {"worker": number, "job": job.key})
            await asyncio.sleep(0.007)
        return event

    async def _aim_at_running(self, event):
        """Wait until the event's job is running, and direct the event at its worker."""
        for _ in range(40):
            job = self._job(event)
            run = job and job.runs and job.runs[-1]
            if run and run.ended == math.inf and run.worker.is_serving:
                return event | {"worker": self._world.workers.index(run.worker)}
            await asyncio.sleep(0.13)
        return event

    async def request(self, text, work, **fields):
        """Call the store until it is not locked, and return the `Request`."""
        began = self._history.now()
        while True:
            with contextlib.suppress(DatabaseError):
                answer = await work()
                break
            await asyncio.sleep(0.1)
            if self._history.now() > began + 120:
                answer = await work()
                break
        # A long request gives the workers something to do when it commits.
        bisect.insort(self._history.activity, began)
        if (ended := self._world.loop.elapsed) > began + 0.5:
            self._history.activity.append(ended)
        self._history.note(f"client: {text} -> {getattr(answer, 'id', answer)}")
        return Request(began, self._history.now(), answer, **fields)

    async def _write(self, event, work):
        """Return `work(tx)`, in the event's transaction if it has one."""
        if "tx" not in event:
            return await work(None)
        store, hold = self._world.client.store, event.get("hold", 0)
        with contextlib.suppress(_RollbackError):
            async with store.transaction() as tx:
                answer, now = await work(tx), self._history.now()
                if not self._world.client.engine.single_writer:
                    self._history.transactions.append(Request(now, now + hold, value=event))
                await asyncio.sleep(
                    min(hold, 3) if self._world.client.engine.single_writer else hold
                )
                if event["tx"] == "rollback":
                    raise _RollbackError
        return answer

    def _job(self, event):
        key, jobs = event.get("job"), self._history.jobs.values()
        children = [job for job in jobs if job.key.startswith(f"{key}/")]
        if isinstance(event.get("child"), str):
            return next((job for job in children if job.task == event["child"]), None)
        if "child" in event and children:
            return children[event["child"] % len(children)]
        return next((job for job in jobs if job.key == key and job.enqueue), None)

    @property
    def _fleet(self):
        return Fleet(self._world.client.store)

    # -- the application ------------------------------------------------------------------

    async def enqueue(self, event):
        client, history = self._world.client, self._history
        key, name, options = event["job"], event["task"], event.get("options", {})
        if name not in client.tasks:
            return

        options = options | {"headers": {"from": "app"}}

        async def work(tx):
            if event.get("via") == "sql":
                ref = await sql_view.insert(client.store, name, {"key": key}, tx, **options)
                return client.app.ref(ref)
            if event.get("via") == "send":
                return await client.app.send(name, {"key": key}, tx=tx, **options)
            if event.get("via") == "many":
                call = client.tasks[name].using(**options).bind(key)
                return (await client.app.enqueue_many([call], tx=tx))[0]
            return await client.tasks[name].using(tx=tx, **options).enqueue(key)

        text, wall = f"enqueue {key} {event.get('tx', '')}", self._world.loop.wall()
        done = await self.request(text, lambda: self._write(event, work), value=wall)
        if (ref := done.answer).duplicate:
            history.duplicates.append((done._replace(answer=name, value=event), ref.id))
        else:
            job = history.jobs.setdefault(ref.id, Job(ref.id, key, name))
            job.options, job.enqueue = options, done._replace(answer=event.get("tx") != "rollback")
            if event.get("awaits") and job.enqueue.answer:
                self._world.waiters.append(asyncio.create_task(self._await_result(job, ref)))

    async def repeat(self, event):
        """Enqueue a unique job again and again, until its key is free."""
        job, jobs = self._job(event), self._history.jobs
        for _ in range(25 if job else 0):
            again = {"job": (key := f"r{len(jobs)}"), "task": job.task, "options": job.options}
            await self.enqueue(event | again)
            if self._job({"job": key}):
                return
            await asyncio.sleep(0.004)

    async def wait(self, _event):
        """Do nothing. As the last event, this keeps the traps armed for longer."""

    async def _await_result(self, job, ref):
        with contextlib.suppress(TimeoutError):
            try:
                await ref.result(10)
                ending = "ack"
            except (TaskCancelled, ResultUnavailable):
                return
            except TaskFailed:
                ending = "dead"
            job.awaited = Request(job.enqueue.ended, self._history.now(), ending)

    async def burst(self, event):
        """Enqueue several series of jobs in one commit."""
        world, jobs = self._world, []
        client, wall = world.client, world.loop.wall()
        for part in event.get("parts", []):
            for _ in range(part.get("count", 1) if part["task"] in client.tasks else 0):
                world.durations[key := f"b{len(world.durations)}"] = part.get("takes")
                jobs.append((key, part["task"], part.get("options", {})))
        calls = [client.tasks[name].using(**options).bind(key) for key, name, options in jobs]
        refs = []

        async def work():
            refs.extend(await client.app.enqueue_many(calls))
            return True

        done = await self.request(f"enqueue {len(jobs)} jobs", work, value=wall)
        for ref, (key, name, options) in zip(refs, jobs, strict=True):
            if not ref.duplicate:
                job = self._history.jobs.setdefault(ref.id, Job(ref.id, key, name))
                job.options, job.enqueue = options, done

    async def signal(self, event):
        if job := self._job(event):
            await self.send_signal(job, event.get("signal", "unknown"), event)

    async def send_signal(self, job, name, event):
        """Send a value that no other signal has."""
        ref, value = self._world.client.app.ref(job.id), len(self._history.log)
        value = f"text {value}" if event.get("mistyped") else value
        done = await self.request(
            f"signal {name} = {value!r} to {job} {event.get('tx', '')}",
            lambda: self._write(event, lambda tx: ref.signal(name, value, tx=tx)),
            name=name,
            value=value,
        )
        job.signals.append(done._replace(answer=None) if event.get("tx") == "rollback" else done)

    async def write_in_vain(self, client):
        for job in list(self._history.jobs.values()):
            for name in (name for run in job.runs[-1:] for name in run.waits if "wait" in name):
                await client.app.ref(job.id).signal(name, -1)

    async def schedule(self, event):
        if (task := self._world.client.tasks.get("report")) is None:
            return
        name = event.get("target", "report0")
        call = task.using(**event.get("options", {})).bind(name)
        timetable = timetable_of(event.get("timetable", {}))

        def work():
            return self._write(event, lambda tx: call.schedule(name, tx=tx, **timetable))

        done = await self.request(f"schedule {name} {timetable} {event.get('tx', '')}", work)
        if event.get("tx") != "rollback":
            self._history.schedules.append(done._replace(name=name, value=timetable))

    async def unschedule(self, event):
        app, name = self._world.client.app, event.get("target", "report0")
        self._history.schedules.append(
            await self.request(f"unschedule {name}", lambda: app.unschedule(name), name=name)
        )

    # -- the operator ---------------------------------------------------------------------

    async def cancel(self, event):
        for _ in range(20 if event.get("running") else 0):
            if (job := self._job(event)) and job.runs and job.runs[-1].ended == math.inf:
                break
            await asyncio.sleep(0.2)
        if (job := self._job(event)) is None:
            return
        app = self._world.another_app() if "tx" in event else self._world.client.app

        async def work(tx):
            if event.get("passes_tx"):
                return await app.ref(job.id).cancel(tx=tx)
            with app.use_store(_Joined(tx)) if tx else contextlib.nullcontext():
                return await app.ref(job.id).cancel()

        text = f"cancel {job} {event.get('tx', '')}"
        done = await self.request(text, lambda: self._write(event, work))
        job.cancels.append(done._replace(answer=None) if event.get("tx") == "rollback" else done)
        if event.get("watches") and done.answer:
            await watch(self._world, job)

    async def redrive(self, event):
        for ref, row in (await self._world.stored_jobs("dead_jobs")).items():
            if (job := self._history.jobs.get(ref)) and job.enqueue:
                await self.redrive_job(job, row, repairs=not event.get("in_vain"))

    async def redrive_job(self, job, row, *, repairs=True):
        """Repair the services that a dead job needs, and redrive it."""
        if repairs:
            self._world.repaired.add(job.key)
        queue = self._world.client.store.queue(row["queue"])
        text = f"redrive {job}, dead of {row['last_error']!r}"
        done = await self.request(text, lambda: queue.redrive(row["id"]))
        if done.answer is not None:
            job.redrives.append(done._replace(answer=row["last_error"]))

    async def run_now(self, event):
        job = self._job(event)
        if job and (row := (await self._world.stored_jobs()).get(job.id)):
            job.hurried.append(self._history.now())
            await self.request(
                f"run {job} now", lambda: self._fleet.run_now(row["queue"], row["id"])
            )

    async def run_schedule(self, event):
        fleet, name = self._fleet, event.get("target", "tick")
        run = fleet.run_periodic if name == "tick" else fleet.run_task_schedule
        self._history.extra_runs.append(
            await self.request(f"run {name}", lambda: run(name), name=name)
        )

    async def pause(self, event):
        await self._pause(event, "pause", "resume")

    async def pause_schedule(self, event):
        await self._pause(event, "pause_schedule", "resume_schedule")

    async def _pause(self, event, pause, resume):
        name = event.get("target", "t0")
        done = await self.request(f"{pause} {name}", lambda: getattr(self._fleet, pause)(name))

        async def later():
            await asyncio.sleep(event.get("seconds", 2))
            end = await self.request(f"{resume} {name}", lambda: getattr(self._fleet, resume)(name))
            self._history.pauses.append((pause, name, done, end))

        if done.answer:
            self._world.in_background(later())


def timetable_of(options):
    """Return the options that say when a schedule runs."""
    timetable = {
        key: options[key] for key in ("every", "cron", "catch_up", "overlap") if key in options
    }
    return timetable if "cron" in timetable else {"every": 3} | timetable
