"""Every way in which an attempt can end, and the job's expected state afterwards.

The jobs have two attempts, a timeout of 10 s and a claim of 60 s, on a manual clock.
"""

import asyncio
import threading
from typing import NamedTuple

from waiting import until

from alkstore_core import Fail, Retry, Snooze, StopToken
from alkstore_core._store.records import Records
from alkstore_core.fleet import Fleet
from alkstore_core.spi import Claim


class ApiError(Exception):
    """Python cannot format the traceback of this error."""

    def __getattr__(self, name):
        return self.args[0][name]


class Expected(NamedTuple):
    """The stored job after the attempt. In `ENDINGS`, `None` means that the job is deleted."""

    standing: str
    attempts: int
    last_error: str | None


RAISED = {
    "exception": lambda: ValueError("bad"),
    "unformattable": lambda: ApiError({}),
    "unformattable source": lambda: SyntaxError("bad", ("f", 1, 1, b"x")),
    "Retry": lambda: Retry("busy", 30),
    "Snooze": lambda: Snooze(30),
    "Fail": lambda: Fail("no"),
}
INTERRUPTED = ("timeout", "cancellation", "shutdown", "lost claim")
ENDINGS = {
    "return": None,
    "exception": Expected("delayed", 1, "ValueError: bad"),
    "unformattable": Expected("delayed", 1, "ApiError: {}"),
    "unformattable source": Expected("delayed", 1, "SyntaxError: bad (f, line 1)"),
    "Retry": Expected("delayed", 1, "busy"),
    "Snooze": Expected("delayed", 0, None),
    "Fail": Expected("dead", 1, "no"),
    "timeout": Expected("delayed", 1, "timed out after 10 s"),
    "cancellation": None,
    "shutdown": Expected("ready", 0, None),
    "lost claim": Expected("processing", 2, None),
}


class Script:
    """The function of the job under test, in a `def` and an async version that
    record their calls.
    """

    def __init__(self):
        self.calls, self.gate = [], threading.Event()

    def plain(self, ending: str) -> None:
        """Return or raise as `ending` says, or block until `gate` is set."""
        self.calls.append(ending)
        if ending in RAISED:
            error = RAISED[ending]()
            raise error
        if ending in INTERRUPTED:
            self.gate.wait(30)
        if ending == "timeout":  # If it returned, it would have succeeded.
            raise ConnectionError

    async def coroutine(self, ending: str) -> None:
        """Return or raise as `ending` says, or wait to be cancelled."""
        if ending not in INTERRUPTED:
            return self.plain(ending)
        self.calls.append(ending)
        return await asyncio.Event().wait()


async def stored(store, queue, job_id):
    """Return a job's stored state as an `Expected`, or `None` if the job is deleted."""
    job = await store.queue(queue).get_job(job_id)
    return job and Expected(job.standing(await store.now()), job.attempts, job.last_error)


async def play(ending, script, app, store, clock, queue, enqueue):
    """Run a job to the given ending, check its state, and check that the worker
    takes the next job.
    """
    stop, fleet, jobs = StopToken(), Fleet(store), store.queue(queue)
    await enqueue(ending)
    job_id = (await jobs.jobs())[-1].id
    worker = asyncio.create_task(
        app.run(store, stop=stop, signals=False, schedules=False, queues=[queue], concurrency=1)
    )

    async def has_ended():
        return await stored(store, queue, job_id) == ENDINGS[ending]

    try:
        await until(lambda: script.calls)
        if ending == "shutdown":
            stop.stop()
            await worker
            # A thread's job stays claimed. It returns with its attempt when the claim expires.
            await clock.advance(62)
            handle = await jobs.claim_one("next")
            assert handle.job.attempts == 1
            await handle.release()
            assert await has_ended()
            return
        if ending == "timeout":
            await clock.advance(11)
        elif ending == "cancellation":
            assert await fleet.cancel(queue, job_id)
        elif ending == "lost claim":
            await Records(store).reader().requeue(queue, Claim(job_id, 1), 0, None)
            await jobs.claim_one("other")
        if ending == "lost claim" or (ending == "cancellation" and not await jobs.get_job(job_id)):
            await clock.advance(25)  # The next heartbeat finds that the claim is gone.
        for _ in range(20 if ending in INTERRUPTED else 0):
            await asyncio.sleep(0.001)  # The worker must notice before the thread returns.
        script.gate.set()
        await until(has_ended)
        await enqueue("return")
        await until(lambda: len(script.calls) == 2)
    finally:
        script.gate.set()
        stop.stop()
        await worker
    assert (script.calls, await has_ended()) == ([ending, "return"], True)
