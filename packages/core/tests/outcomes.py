"""One scenario for each way in which a job can end, for tests of middlewares, logs and metrics."""

import asyncio
import threading

from dict_engine import until

from alkstore_core import CodecError, JobHandle, QueueOpts
from alkstore_core.worker import Fail, Retry, Worker


class Scenes:
    """Each method runs one job of queue `q` to its end, under a worker with these middlewares."""

    def __init__(self, engine, store, runs, clock):
        self._engine = engine
        self._clock = clock
        self._store = store
        self._runs = runs

    async def play(self, name, middlewares):
        """Enqueue the job, run the scene, and stop the worker."""
        self._over = False
        self._middlewares = [self._note, *middlewares]
        opts = QueueOpts(visibility_timeout_s=30, max_attempts=1 if name == "dead" else 3)
        await self._store.queue("q", opts).enqueue(1)
        running = await getattr(self, name)()
        await running.end()

    async def acked(self):
        """The handler returns."""

        async def handler(_):
            pass

        return await self._settled(handler)

    async def acked_in_a_thread(self):
        """The handler is synchronous and returns."""
        return await self._settled(lambda _: None)

    async def retried(self):
        """The handler raises `ValueError`."""
        return await self._settled(self._raising(ValueError("no route")))

    async def retried_by_retry(self):
        """The handler raises `Retry`."""
        return await self._settled(self._raising(Retry("busy", delay=60)))

    async def dead(self):
        """The handler raises in the last attempt."""
        return await self._settled(self._raising(ValueError("no route")))

    async def dead_by_fail(self):
        """The handler raises `Fail`."""
        return await self._settled(self._raising(Fail("no such address")))

    async def dead_by_its_payload(self):
        """The handler raises `CodecError`, as an undecodable payload does."""
        return await self._settled(self._raising(CodecError("the payload is no int")))

    async def settled(self):
        """The handler acks the job itself."""

        async def handler(handle: JobHandle):
            await handle.ack()

        return await self._settled(handler)

    async def timed_out(self):
        """The handler takes too long."""
        begun, handler = self._endless()
        running = self._work(handler, timeout=5)
        await until(lambda: begun)
        await self._asleep(1_005)
        await self._clock.advance(5)
        await until(lambda: not running.worker.running)
        return running

    async def timed_out_in_a_thread(self):
        """A synchronous handler exceeds its timeout and then raises."""
        begun, go = threading.Event(), threading.Event()

        def handler(_):
            begun.set()
            go.wait(60)
            raise ConnectionError

        running = self._work(handler, timeout=5)
        await asyncio.to_thread(begun.wait, 60)
        await self._asleep(1_005)
        await self._clock.advance(5)
        await until(lambda: all(run.cause for run in running.worker._heartbeat.runs))
        go.set()
        async with asyncio.timeout(30):
            while running.worker.running:  # noqa: ASYNC110 - waits for a thread.
                await asyncio.sleep(0.001)
        return running

    async def lost(self):
        """The job is cancelled while it runs, so its heartbeat is rejected."""
        begun, handler = self._endless()
        running = self._work(handler)
        await until(lambda: begun)
        await self._store.queue("q").cancel(1)
        await self._asleep(1_010)
        await self._clock.advance(10)
        await until(lambda: not running.worker.running)
        return running

    async def released(self):
        """The worker stops, and the handler outlasts the grace period."""
        begun, handler = self._endless()
        running = self._work(handler, grace=7)
        await until(lambda: begun)
        running.stop.stop()
        await self._asleep(1_007)
        await self._clock.advance(7)
        return running

    async def released_to_its_lapse(self):
        """The worker stops while a synchronous handler is still running in its thread."""
        begun, go = threading.Event(), threading.Event()

        def handler(_):
            begun.set()
            go.wait(60)

        running = self._work(handler, grace=0)
        await asyncio.to_thread(begun.wait, 60)
        await running.end()
        await until(lambda: not running.worker.running)
        go.set()
        return running

    async def _note(self, _, call_next):
        try:
            return await call_next()
        finally:
            self._over = True

    def _work(self, handler, **options):
        return self._runs(
            Worker(self._store, "q", handler, middlewares=self._middlewares, **options)
        )

    async def _settled(self, handler):
        running = self._work(handler)
        async with asyncio.timeout(30):
            while not self._over or running.worker._heartbeat.runs:  # noqa: ASYNC110 - threads too.
                await asyncio.sleep(0)
        return running

    async def _asleep(self, due):
        await until(lambda: due in {sleeper.due for sleeper in self._clock._sleepers})

    def _raising(self, error):
        async def handler(_):
            raise error

        return handler

    def _endless(self):
        begun = []

        async def handler(payload):
            begun.append(payload)
            await asyncio.Event().wait()

        return begun, handler


# For each scenario: the outcome, whether it timed out, and OpenTelemetry's `error.type`.
ENDINGS = {
    "acked": ("acked", False, None),
    "acked_in_a_thread": ("acked", False, None),
    "retried": ("retried", False, "ValueError"),
    "retried_by_retry": ("retried", False, "alkstore_core.worker._exceptions.Retry"),
    "dead": ("dead", False, "ValueError"),
    "dead_by_fail": ("dead", False, "alkstore_core.worker._exceptions.Fail"),
    "dead_by_its_payload": ("dead", False, "alkstore_core.errors.CodecError"),
    "settled": ("settled", False, None),
    "timed_out": ("retried", True, "timeout"),
    "timed_out_in_a_thread": ("retried", True, "timeout"),
    "lost": ("lost", False, "claim_lost"),
    "released": ("released", False, None),
    "released_to_its_lapse": ("released", False, None),
}
