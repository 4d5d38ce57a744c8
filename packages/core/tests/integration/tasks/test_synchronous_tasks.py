"""A synchronous task runs in a thread, where it can start an event loop of its own."""

import asyncio
import threading

from flow_rig import engine_independent
from task_rig import OnEveryEngine, running
from waiting import until

from alkstore_core import App, current_job
from alkstore_core._worker.threads import Threads


@engine_independent
async def test_sync_task_runs_steps_in_its_own_event_loop(store):
    """A `def` task starts an event loop of its own with `asyncio.run`, and awaits
    `current_job().step` in that loop. Four such jobs run one after another, and each returns its
    step's value.
    """
    app = App(store)

    @app.task(name="outer", keep_result=60)
    def outer(number: int) -> int:
        async def inner() -> int:
            return await current_job().step("abs", abs, -number)

        return asyncio.run(inner())

    async with running(app):
        assert [await (await outer.enqueue(n)).result() for n in range(4)] == [0, 1, 2, 3]


async def test_pool_thread_is_reusable_after_its_callers_loop_closed():
    """An event loop starts a blocking call in alkstore's thread pool, and is closed before the call
    returns. When the call does return, the pool counts its thread as free again. A second event
    loop can then run a call in the pool.
    """
    threads, ended = Threads("test"), threading.Event()

    async def abandon():
        await asyncio.wait([asyncio.create_task(threads.run(ended.wait, 60))], timeout=0)

    await asyncio.to_thread(asyncio.run, abandon())
    assert len(threads.holders) == 1
    ended.set()
    await until(lambda: not threads.holders)
    assert await threads.run(abs, -1) == 1
    threads.close()


class TestThreads(OnEveryEngine):
    """Where a synchronous task runs."""

    async def test_sync_task_runs_in_a_thread(self, app):
        """A synchronous task runs in another thread than the worker's event loop."""
        task = app.task(lambda: threading.get_ident(), keep_result=60)  # noqa: PLW0108
        async with running(app):
            assert await (await task.enqueue()).result() != threading.get_ident()
