"""One workflow job whose code a test can replace, as a deploy does."""

import asyncio
import inspect
import itertools

from flow_rig import stored_job

from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, DeadJob, TaskFailed, current_job
from alkstore_mem.testing import drain

_versions = itertools.count()


class Deployment:
    """The workflow `flow`, with a child, a parent and an `on_dead` task that note their effects."""

    def __init__(self, store):
        self.store, self.effects, self.handled = store, [], []
        self.app_options = {}

    def do(self, effect):
        """Have an effect, as a blocking client does."""
        self.effects.append(effect)
        return effect

    async def do_async(self, effect):
        """Have an effect after an `await`."""
        await asyncio.sleep(0)
        return self.do(effect)

    def deploy(self, body, decorator="workflow", **options):
        """Replace the App with one whose workflow calls `body(job)`, under a new version."""

        async def flow():
            return await body(current_job())

        def plain_flow():
            return body(current_job())

        function = flow if inspect.iscoroutinefunction(body) else plain_flow
        function.__qualname__ += str(next(_versions))
        self.app = app = App(self.store, **self.app_options)

        @app.task(name="alert")
        def alert(dead: DeadJob) -> None:
            self.do("on_dead")

        @app.task(name="child")
        def child(effect: str) -> str:
            return self.do(effect)

        @app.workflow(name="parent", keep_result="999d")
        async def parent():
            try:
                return await current_job().call("flow", self.flow.bind())
            except TaskFailed:
                return await current_job().step("refund", self.do, "refund")

        self.child, self.parent = child, parent
        options |= {"name": "flow", "keep_result": "999d", "on_dead": alert}
        self.flow = getattr(app, decorator)(function, **options)

    async def start(self, body, decorator="workflow", *, replay=False, **options):
        """Deploy `body`, enqueue a job, run it until it waits or ends, and return its status."""
        self.deploy(body, decorator, **options)
        self.ref = await self.flow.enqueue()
        return await self.run(replay=replay)

    async def redeploy(self, body, decorator="workflow", **options):
        """Deploy `body`, run what can run, and return the job's status."""
        self.deploy(body, decorator, **options)
        return await self.run()

    async def run(self, *, replay=False):
        """Run what can run, by default as a worker would, and return the job's status."""
        self.handled = await drain(self.app, advance=True, collect_errors=True, replay=replay)
        return await self.ref.status()

    async def run_now(self):
        """Run the job as an operator does, and return its status."""
        assert await Fleet(self.store).run_now("flow", (await stored_job(self.store, self.ref)).id)
        return await self.run()

    async def go(self):
        """Send the signal `go`, run the job, and return its status."""
        assert await self.ref.signal("go", value=True)
        return await self.run()

    async def result(self):
        """Return the result of the job, which must have succeeded."""
        assert (status := await self.ref.status()).state == "succeeded", status
        return await self.ref.result(timeout=0)


def assert_held(status, *words):
    """Check that a job is held without having used an attempt, and that its reason has `words`."""
    assert (status.state, status.attempts) == ("pending", 0), status
    assert (status.last_error or "").startswith("held: "), status
    for word in words:
        assert word in status.last_error
