"""Workers show where their jobs stand."""

import asyncio
import copy
import gc
import os
import sys
import threading
from types import SimpleNamespace

import pytest
from flow_rig import on_memory
from log_rig import WithLogs, log, messages
from task_rig import counts, running
from waiting import until

from alkstore_core import App, current_job
from alkstore_core._worker.reporting import reporter, watchdog
from alkstore_core.fleet import Fleet, Frame
from alkstore_core.fleet._logs import current_line
from alkstore_core.support.frames import running_frames, waiting_frames

pytestmark = pytest.mark.interpreter


class Hang:
    """Functions that wait until the test ends."""

    def __init__(self):
        self.entered, self.released = threading.Event(), threading.Event()

    def plain(self, *_):
        self.entered.set() or self.released.wait(60)

    async def coroutine(self, *_):
        self.entered.set() or await asyncio.Event().wait()

    def line(self, name):
        return Frame(__file__, getattr(self, name).__code__.co_firstlineno + 1, name)


@pytest.fixture
def hang(monkeypatch):
    """A `Hang`, with workers that report often."""
    monkeypatch.setattr(reporter, "REPORT_S", 0.01)
    yield (hang := Hang())
    hang.released.set()


async def reported(app, store, clock, hang):
    """Run a worker until it reports the stacks of a job that hangs, and return them."""

    async def jobs():
        return [job for worker in await Fleet(store).workers() for job in worker.jobs]

    async def stacks():
        return (await jobs())[0].stacks

    async with running(app):
        await until(hang.entered.is_set)
        assert (await until(jobs))[0].stacks == ()
        await clock.advance(2)
        found = await until(stacks)
        hang.released.set()
        return found


def test_no_collection_while_frames_are_listed(monkeypatch):
    """Python 3.11 can deadlock in a garbage collection there, so it is paused and then restored."""
    before, during = gc.isenabled(), []
    monkeypatch.setattr(sys, "_current_frames", lambda: during.append(gc.isenabled()) or {})
    assert running_frames(1) == []
    assert (during, gc.isenabled()) == ([before and sys.version_info >= (3, 12)], before)


def test_running_coroutine_is_not_followed(monkeypatch):
    """A coroutine is running. Its `cr_await`, on which Python 3.11 can crash, is not read."""
    monkeypatch.setattr("alkstore_core.support.frames.CoroutineType", SimpleNamespace)
    assert waiting_frames(SimpleNamespace(cr_frame="frame", cr_running=True)) == ["frame"]


async def test_stacks_add_no_commit_on_sqlite(sqlite_store, clock, hang):
    """A job without a log becomes long. Its stack waits for a report that is due anyway."""
    app, fleet = App(sqlite_store, grace=0), Fleet(sqlite_store)

    async def busy():
        return [worker for worker in await fleet.workers() if worker.jobs]

    async def report_after(seconds):
        await clock.advance(seconds)
        await reporter._reporters[sqlite_store, os.getpid()]._tick()
        return (await busy())[0]

    await app.task(lambda: hang.plain(0), name="t").enqueue()
    async with running(app):
        await until(hang.entered.is_set)
        await until(busy)
        assert (await report_after(0)).seen_at == (await report_after(3)).seen_at
        assert current_line((await report_after(12)).jobs[0].stacks) == hang.line("plain")


@on_memory
class TestStacks(WithLogs):
    """Stacks in the worker's report, in logs and in warnings."""

    @pytest.mark.parametrize("name", ["plain", "coroutine"])
    @pytest.mark.parametrize("place", ["handler", "step", "branch"])
    async def test_report_has_the_line(self, app, store, clock, hang, place, name):
        """A job without `keep_logs` hangs. After two seconds, its worker reports the line."""

        async def step(_):
            await current_job().step("call", getattr(hang, name))

        async def middleware(job, call_next):
            return await call_next()

        @app.workflow(keep_logs=False, middlewares=[middleware])
        async def flow():
            await (step(0) if place == "step" else current_job().map("items", step, [0]))

        app.handler("plain")(getattr(hang, name))
        await (store.queue("plain").enqueue(None) if place == "handler" else flow.enqueue())
        stacks = await reported(app, store, clock, hang)
        assert current_line(stacks) == hang.line(name)
        assert not any("alkstore_core" in frame.file for stack in stacks for frame in stack)

    async def test_deep_stack_keeps_the_applications_line(self, app, store, clock, hang):
        """A job hangs deep inside a library. Its 30 frames include the call into that library."""

        class Leaf:
            def __reduce__(self):
                hang.entered.set()
                return hang.released.wait, (60,)

        def enter(value):
            copy.deepcopy(value)

        def descend(depth, value):
            return descend(depth - 1, [value]) if depth else enter(value)

        await app.task(lambda: descend(40, Leaf()), name="t").enqueue()
        stacks = await reported(app, store, clock, hang)
        assert (len(stacks[0]), current_line(stacks).function) == (30, "enter")

    @pytest.mark.parametrize("ending", ["timeout", "cancel"])
    async def test_interrupted_run_keeps_its_stack(self, app, store, clock, hang, ending):
        """A job is interrupted before its log's first write. The log shows where it was."""

        @app.task(name="t", timeout=1, max_attempts=1)
        async def work():
            await hang.coroutine()

        ref = await work.enqueue()
        async with running(app):
            await until(hang.entered.is_set)
            await (clock.advance(1) if ending == "timeout" else ref.cancel())
            await counts(store.queue("t"), processing=0)
        (run,) = await Fleet(store).logs(ref.id)
        assert (run.complete, current_line(run.stacks)) == (True, hang.line("coroutine"))

    async def test_shutdown_stores_the_log_of_a_thread(self, app, store, hang):
        """A plain function outlasts its worker's grace period. Its line and stack are stored."""
        ref = await app.task(lambda: hang.plain(log.info("calling")), name="t").enqueue()
        async with running(app):
            await until(hang.entered.is_set)
        (run,) = await Fleet(store).logs(ref.id)
        assert (len(run.lines), current_line(run.stacks)) == (1, hang.line("plain"))

    @pytest.mark.parametrize("is_forbidden", [False, True])
    async def test_sampling_does_no_harm(self, app, store, hang, monkeypatch, is_forbidden):
        """A job awaits a proxy, or frames cannot be read. It can be cancelled all the same."""
        read = []

        class Proxy:
            def __await__(self):
                return self

            def __next__(self):
                hang.entered.set()

            def __getattr__(self, name):
                read.append(name)
                raise AttributeError(name)

        @app.task(name="t")
        async def work():
            await Proxy()

        if is_forbidden:
            monkeypatch.setattr("alkstore_core._attempts.stacks.waiting_frames", None)
        ref = await work.enqueue()
        async with running(app):
            await until(hang.entered.is_set)
            await ref.cancel()
            await counts(store.queue("t"), processing=0)
        assert "cr_frame" not in read
        assert len(await Fleet(store).logs(ref.id)) == (not is_forbidden)

    @pytest.mark.usefixtures("quick_writes")
    async def test_hung_thread_does_not_restore_its_log(self, app, store, clock, hang):
        """A thread outlives its claim, and logs after its job is purged. Nothing is stored."""
        purged, queue = threading.Event(), store.queue("t")

        @app.task(name="t", timeout=1, max_attempts=1, visibility_timeout=5)
        def work():
            purged.wait(60)
            log.info("late")
            hang.plain()

        @app.task
        async def chatty():
            while True:
                log.info("tick")
                await asyncio.sleep(0.01)

        async def has_died():
            await clock.advance(5)
            return (await queue.stats()).dead

        async def was_rewritten():
            return await messages(store, other) != first

        ref = await work.enqueue()
        async with running(app):
            await until(lambda: messages(store, ref))
            await until(has_died)
            await queue.purge_dead()
            purged.set()
            await until(hang.entered.is_set)
            other = await chatty.enqueue()
            first = await until(lambda: messages(store, other))
            await until(was_rewritten)
        assert await messages(store, ref) == []

    async def test_blocking_job_is_named(self, app, hang, monkeypatch, caplog):
        """One of two async jobs blocks the event loop. A warning names it and its line."""
        monkeypatch.setattr(watchdog, "CHECK_S", 0.01)
        warnings = []

        def note(record):
            if any(line.endswith(" in plain") for line in getattr(record, "stack", ())):
                warnings.append((record.event_name, record.queue))
                hang.released.set()

        @app.task(keep_logs=False)
        async def waits():
            await hang.coroutine()

        @app.task(keep_logs=False, keep_result=60)
        async def blocks():
            hang.plain()

        monkeypatch.setattr(caplog.handler, "filters", [note])
        await waits.enqueue()
        async with running(app):
            await until(hang.entered.is_set)
            await (await blocks.enqueue()).result()
        assert warnings == [("alkstore.job.blocking", blocks.name)]
        assert "alkstore-watchdog" not in {thread.name for thread in threading.enumerate()}
