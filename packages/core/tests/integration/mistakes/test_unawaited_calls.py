"""A call that writes logs an error if it is never awaited."""

import asyncio
import contextlib
import copy
import functools
import gc
import inspect
from unittest import mock

import pytest
from asgiref.sync import async_to_sync
from flow_rig import OnMemory, start

import alkstore_core
from alkstore_core import App, CurrentJob, TaskRef, current_job
from alkstore_mem.testing import drain, eager

pytestmark = pytest.mark.filterwarnings("ignore:coroutine .* was never awaited")

NOT_WRITES = {"open", "close", "status", "result", "get", "find", "schedules"}


def writes_of(kind):
    """Return the names of a class's public methods that write and have a `_sync` form."""
    names = {name for name in dir(kind) if name[0] != "_" and hasattr(kind, f"{name}_sync")}
    return sorted(names - NOT_WRITES)


class TestUnawaited(OnMemory):
    """Forgotten awaits, and correct code that must not be taken for one."""

    async def test_every_write_with_a_sync_form_is_logged(self, app, caplog, logged):
        """Each public class is searched, so a new method must be watched or be listed above."""
        task, ref = app.task(name="t")(lambda: None), app.ref("x")
        instances = [app, task, task.bind(), ref, ref.chain, CurrentJob("x", None)]
        public = [getattr(alkstore_core, name) for name in alkstore_core.__all__]
        assert {*filter(writes_of, public)} == {*map(type, instances)}
        for method in (getattr(each, name) for each in instances for name in writes_of(type(each))):
            assert inspect.iscoroutinefunction(method)
            coroutine = method(*required_arguments(method))
            assert inspect.iscoroutine(coroutine)
            caplog.clear()
            del coroutine
            (record,) = logged("call.unawaited") + logged("enqueue.dropped")
            assert record.levelname == "ERROR"
            assert f"{method.__name__}_sync()" in record.message

    @pytest.mark.parametrize("kind", ["task", "workflow"])
    @pytest.mark.parametrize("mode", ["drain", "eager"])
    async def test_once_is_never_true(self, app, kind, mode):
        """The attempt fails before it makes its change."""
        changes = []

        @getattr(app, kind)(max_attempts=1)
        def credit():
            if current_job().once(None):
                changes.append(1)

        async def run():
            with eager(app) if mode == "eager" else contextlib.nullcontext():
                await credit.enqueue()
            await drain(app)

        with pytest.raises(TypeError, match=r"call once_sync\(\)"):
            await run()
        assert not changes

    async def test_a_call_is_logged_once_for_each_line(self, app, logged):
        """A loop does not flood the log."""
        for _ in range(2):
            app.unschedule("a")
            app.unschedule("b")
        places = [each.place.rpartition(":")[0] for each in logged("call.unawaited")]
        assert places == [__file__] * 2

    async def test_correct_uses_log_nothing(self, app, caplog, logged):
        """The call may start later, or in another thread."""
        gc.collect()  # The calls of earlier tests.
        caplog.clear()
        ref = app.ref("x")
        assert await asyncio.create_task(ref.cancel()) is False
        await asyncio.to_thread(async_to_sync(CurrentJob("x", None).once), None)
        gc.collect()
        assert not logged("call.unawaited")

    async def test_a_wait_may_skip_a_later_checkpoint(self, app, logged):
        """The replay awaits it. A watched method can also be the function of a step."""

        async def flow(job):
            first, second = job.sleep("nap", 60), job.step("cancel", app.ref("x").cancel)
            report = job.progress(1)
            await first
            await report
            third, _ = job.step("third", int), await job.sleep("another nap", 60)
            await third
            return await second

        assert await (await start(app, flow)).result() is False
        gc.collect()
        assert not logged("call.unawaited")

    async def test_a_checkpoint_that_is_cancelled_before_it_starts_is_logged(self, app, logged):
        """A task may do that on purpose, so it is not held for it."""

        async def flow(job):
            (task := asyncio.create_task(job.step("first", int))).cancel()
            await asyncio.wait([task])
            del task

        await (await start(app, flow)).result()
        assert [each.method for each in logged("call.unawaited")] == ["step"]

    async def test_mocks_see_a_plain_async_method(self, app):
        """With `autospec`, they expect the same arguments as without the check."""
        for spec in (TaskRef, app.ref("x")):
            ref = mock.create_autospec(spec, instance=True)
            await ref.signal("paid")
            ref.signal.assert_awaited_once_with(name="paid")
        with mock.patch.object(App, "unschedule", autospec=True) as inherited:
            await app.unschedule("a")
        inherited.assert_awaited_once_with(app, "a")
        with mock.patch.object(TaskRef, "cancel", autospec=True) as cancel:
            await app.ref("x").cancel()
        cancel.assert_awaited_once_with(app.ref("x"))
        assert inspect.iscoroutinefunction(functools.partial(app.send, "t"))
        assert copy.deepcopy(app.send.__func__) is App.send

    async def test_mock_of_enqueue_does_not_record_the_task(self, app):
        """Tests that were written for release 0.8 rely on that."""
        task = app.task(name="t")(lambda cents: cents)
        with mock.patch.object(type(task), "enqueue", autospec=True) as enqueue:
            await task.enqueue(5)
        assert enqueue.call_args.args == (5,)


def required_arguments(method):
    """Return a placeholder for each required parameter."""
    parameters = inspect.signature(method).parameters.values()
    return ["x" for p in parameters if p.default is p.empty and p.kind <= p.POSITIONAL_OR_KEYWORD]
