"""A worker and producer process that runs on the latest release or on the current code.

    python peer.py URL DIRECTORY

Each line of standard input is a JSON list of a `Peer` method's name and arguments, and is answered
with one line. Each call of a task appends a line to DIRECTORY/calls.
"""

import asyncio
import json
import os
import sys
import time
from pathlib import Path

import attrs

import alkstore_core
from alkstore_core import AlkstoreError, ManualClock, StopToken, open_store
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, Fail, Retry, current_job

# The current code has the version number of the latest release until that is raised.
IS_ARCHIVED = str(Path(alkstore_core.__file__).parents[1]) == os.environ.get("COMPAT_RELEASE")
VERSION = alkstore_core.__version__ if IS_ARCHIVED else "current"
OPTIONS = {
    "mail": {"queue": "mail"},
    "capped": {"global_concurrency": 1},
    "metered": {"rate_limit": "2/h"},
    "payment": {"at_most_once": True},
    "periodic": {"every": 1, "catch_up": 100},
}


class Peer:
    """The commands. A task has the `OPTIONS` of the first word of its name."""

    def __init__(self, store, directory):
        self._store, self._directory = store, directory
        self._stop, self._worker = StopToken(), None
        self._changing = self._good

    def _task(self, name, app=None):
        kind = name.split(maxsplit=1)[0]
        app = app or App(self._store)
        workflows = {"strict": self._workflow, "changing": self._changing, "talk": self._talk}
        if workflow := (workflows | {"counter": self._counter}).get(kind):
            return app.workflow(workflow, name=name, keep_result=600)
        function = {"workflow": self._workflow, "forks": self._forks}.get(kind, self._call)
        return app.task(function, name=name, keep_result=600, **OPTIONS.get(kind, {}))

    async def _workflow(self, label: str, then: str) -> str:
        job = current_job()
        values = [await job.step("before", self._call, "before")]
        values += [await job.wait_for("approval", str)]
        values += [await job.step("approved", self._call, "approved")]
        values += await job.gather("children", [self._task(label).bind("child", then)] * 2)
        return " ".join([*values, await job.step("after", self._call, "after")])

    async def _forks(self, label: str, then: str) -> str:
        job, values = current_job(), []

        async def item(name):
            await job.wait_for(name, str)
            values.append(f"{name}:{await job.step('step', self._call, name)}")

        async def work():
            before, _ = await job.parallel(
                "both",
                lambda: job.step("before", self._call, label, then),
                lambda: job.map("each", item, "ab"),
            )
            return before

        won = await job.race("race", late=lambda: job.sleep("sleep", 600), done=work)
        await job.wait_for("end", str)
        return " ".join([*won, *values])

    async def _talk(self, label: str, then: str) -> None:
        """Add two messages to `then`, and continue. `label` is the name of this task."""
        job = current_job()
        for _ in range(2):
            job.on_cancel(self._task(f"undo {label}").bind(then))
            then += f" {await job.receive('words', str)}"
            job.publish(then, VERSION)
        job.on_cancel(None)
        job.continue_with(self._task(label).bind(label, then))

    async def _counter(self, name: str, total: int) -> None:
        job = current_job()
        request_id, amount = await job.receive("add", tuple[str, int])
        job.publish(request_id, total + amount)
        job.continue_with(self._task(name).bind(name, total + amount))

    async def _good(self, label: str, then: str) -> str:
        job = current_job()
        before = await job.step("before", self._call, f"{label} before", then)
        await job.wait_for("approval", str)
        return f"{before} {await job.step('after', self._call, f'{label} after')}"

    async def _bad(self, label: str, then: str) -> str:
        if label == "awaits":
            await asyncio.to_thread(time.time)
        await current_job().step("inserted", self._call, "inserted")
        return await self._good(label, then)

    async def _call(self, label: str = "", then: str = "return") -> str:
        job = current_job()
        async with self._store.transaction() as tx:
            first = await job.once(tx, "effect")
        label = label or str(int(job.scheduled_at.timestamp()))
        call = {"label": label, "version": VERSION, "once": first, "at": time.time()}
        with (self._directory / "calls").open("a") as calls:
            calls.write(json.dumps(call) + "\n")
        if then == "fail":
            raise Fail("déclined")
        if then == "retry" and first:
            raise Retry("later", delay=600)
        if then == "hold":
            await job.progress(0.5, "holding")
            while not (self._directory / label).exists():  # noqa: ASYNC110 - set by the test.
                await asyncio.sleep(0.01)
        return VERSION

    async def version(self):
        """Return the release that this process runs."""
        return VERSION

    async def deploy(self, code, name):
        """Serve the `good` or the `bad` code of a workflow."""
        self._changing = getattr(self, f"_{code}")
        await self.serve(name)

    async def held(self, name):
        """Return the last errors of a workflow's held jobs by ref."""
        jobs = await Fleet(self._store).search(task=name, state="held")
        return {job.ref: job.error for job in jobs}

    async def serve(self, *names):
        """Stop the worker, and start one for these tasks, if any."""
        if self._worker is not None:
            self._stop.stop()
            await self._worker
        # One job at a time shows the order of a named queue.
        queues = {"queues": {"mail": 1}} if any(n.startswith("mail ") for n in names) else {}
        app, self._stop, self._worker = App(self._store, grace=0, **queues), StopToken(), None
        for name in names:
            self._task(name, app)
        if names:
            self._worker = asyncio.create_task(app.run(stop=self._stop, signals=False))

    async def enqueue(self, name, label, then="return", options=None):
        """Enqueue a job, and return its ref and whether it is a duplicate."""
        ref = await self._task(name).using(**options or {}).enqueue(label, then)
        return ref.id, ref.duplicate

    async def send(self, name, label):
        """Enqueue a job by name, and return its ref."""
        return (await App(self._store).send(name, {"label": label})).id

    async def find(self, name, key):
        """Return the ref of the job with a unique key."""
        return (await self._task(name).find(key)).id

    async def message(self, name, ref, word):
        """Send a workflow a message."""
        return await self._task(name).ref(ref).send("words", word)

    async def ask(self, name, amount, key):
        """Add to a counter, and return its total."""
        call = self._task(name).using(unique_key="k", idempotency_key=key).bind(name, 0)
        return await call.ask("add", amount, int, timeout=30)

    async def use_expired_key(self, name):
        """Use an idempotency key in 2001, and return if it was free."""
        async with open_store(sys.argv[1], clock=ManualClock(10**9)) as store:
            return not (await App(store).send(name, idempotency_key="k")).duplicate

    async def published(self, name, ref, value_name):
        """Wait for a published value."""
        return await self._task(name).ref(ref).get(value_name, str, timeout=30)

    async def schedule(self, name, label):
        """Save a schedule for every second, or delete it without a label."""
        if label is None:
            return await App(self._store).unschedule(name)
        return bool(await self._task(name).bind(label).schedule(name, every=1))

    async def result(self, name, ref):
        """Return a job's result, or the name of the error that waiting for it raises."""
        try:
            return await self._task(name).ref(ref).result(30)
        except AlkstoreError as error:
            return type(error).__name__

    async def status(self, name, ref):
        """Return a job's state, attempts, progress message and errors."""
        status = await self._task(name).ref(ref).status()
        return status.state, status.attempts, status.message, [e.error for e in status.errors]

    async def waiting_for(self, ref):
        """Return the checkpoints at which a workflow waits."""
        details = await Fleet(self._store).workflow(ref)
        return details and [step.name for step in details.waiting_for]

    async def cancel(self, name, ref):
        """Cancel a job."""
        return await self._task(name).ref(ref).cancel()

    async def run_now(self, name, ref):
        """Make a delayed job ready."""
        fleet = Fleet(self._store)
        return await fleet.run_now(name, (await fleet.task_job(ref)).job.id)

    async def redrive(self, name, ref):
        """Return a dead job to its queue."""
        await self._store.queue(name).redrive((await Fleet(self._store).task_job(ref)).job.id)

    async def fleet(self, method, *arguments):
        """Call a method of `Fleet`."""
        return await getattr(Fleet(self._store), method)(*arguments)


async def main(url, directory):
    """Answer commands until standard input ends."""
    async with open_store(url) as store:
        peer = Peer(store, Path(directory))
        while line := await asyncio.to_thread(sys.stdin.readline):
            method, *arguments = json.loads(line)
            answer = await getattr(peer, method)(*arguments)
            sys.stdout.write(json.dumps(answer, default=attrs.asdict) + "\n")
            sys.stdout.flush()
        await peer.serve()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
