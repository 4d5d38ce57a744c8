"""A workflow's log has each line once, and never lacks a new one."""

import pytest
from flow_rig import on_memory, redrive, settle
from log_rig import WithLogs, log, messages

from alkstore_core import App, current_job
from alkstore_mem.testing import drain

both = pytest.mark.parametrize("kind", ["workflow", "task"])


async def flat(store, ref):
    """Return the stored messages of all runs of a job."""
    return [text for run in await messages(store, ref) for text in run]


@on_memory
class TestReplays(WithLogs):
    """`drain` adds replays of its own."""

    @both
    async def test_lines_are_stored_once(self, app, store, kind):
        """A plain function logs around a step and two waits. Each line is stored once."""

        @getattr(app, kind)
        def flow():
            job = current_job()
            log.info("a")
            job.step_sync("pay", lambda: log.info("b"))
            log.info("c")
            job.sleep_sync("first", 1)
            log.info("d")
            job.sleep_sync("second", 1)
            log.info("e %s", job.is_replaying)

        ref = await flow.enqueue()
        await settle(app)
        assert await flat(store, ref) == ["a", "b", "c", "d", "e False"]

    async def test_task_keeps_what_may_be_new(self, app, store):
        """An `@app.task` waits and is retried. Its warnings and its middlewares' lines stay."""

        async def middleware(_, call_next):
            log.info("enter")
            await call_next()

        @app.task(middlewares=[middleware], max_attempts=2)
        async def flow(warns: bool):
            (log.warning if warns else log.info)("start")
            await current_job().step("pay", int)
            (log.warning if warns else log.info)("paid")
            await current_job().sleep("rest", 1)
            raise OSError

        quiet, loud = await flow.enqueue(warns=False), await flow.enqueue(warns=True)
        await settle(app)
        lines = ["enter", "start", "paid"]
        assert await messages(store, quiet) == [lines, lines[:1], lines[:1]]
        assert await messages(store, loud) == [lines] * 3

    async def test_branches_log_once(self, app, store):
        """Branches of two forks skip, end and start between waits. Each line is stored once."""

        async def branch(item):
            log.info("open %d", item)
            if item % 4:
                await current_job().sleep("rest", item)
            else:
                current_job().skip()
            log.info("close %d", item)

        @app.workflow
        async def flow():
            await current_job().map("first", branch, [0, 1, 2, 3], concurrency=2)
            await current_job().map("second", branch, [4, 5, 6])

        ref = await flow.enqueue()
        assert await settle(app) == []
        expected = [f"{word} {item}" for word in ("close", "open") for item in range(7)]
        assert sorted(await flat(store, ref)) == expected

    @both
    async def test_failed_replay_keeps_its_last_lines(self, app, store, clock, kind):
        """A replay raises before it has caught up. Its last ten lines are stored."""
        errors = []

        @getattr(app, kind)(backoff=100)
        async def flow():
            await current_job().step("pay", int)
            for number in range(12):
                log.info("%d", number)
            if errors:
                raise errors[0]
            await current_job().sleep("rest", 1)

        ref = await flow.enqueue()
        await drain(app)
        errors.append(OSError())
        await clock.advance(1)
        await drain(app, collect_errors=True)
        assert await flat(store, ref) == [*map(str, range(12)), *map(str, range(2, 12))]

    @both
    async def test_deploy_removes_the_last_checkpoint(self, app, store, kind):
        """A deploy removes the wait of a job. The lines after that place are stored in order."""

        @getattr(app, kind)(name="flow")
        async def old():
            await current_job().step("pay", int)
            await current_job().sleep("rest", 1)

        deployed = App(store, keep_logs=True)

        @getattr(deployed, kind)(name="flow")
        async def new():
            current_job().changed("rest")
            await current_job().step("pay", int)
            log.info("a")
            await current_job().step("ship", lambda: log.info("b"))
            log.info("c %s", current_job().is_replaying)

        ref = await old.enqueue()
        await drain(app)
        await settle(deployed)
        assert await flat(store, ref) == ["a", "b", "c False"]

    @both
    async def test_redriven_branch_is_new(self, app, store, kind):
        """A branch's step fails and succeeds after a redrive. What follows it is stored."""
        errors = [OSError()]

        def pay():
            if errors:
                raise errors.pop()

        async def branch(_):
            await current_job().step("pay", pay)
            log.info("paid")

        @getattr(app, kind)(max_attempts=1)
        async def flow():
            await current_job().map("items", branch, [0])

        ref = await flow.enqueue()
        await settle(app)
        await redrive(store, ref)
        await settle(app)
        assert await flat(store, ref) == ["paid"]
