"""Workflows, groups, named queues, schedules and deaths, through the 0.3 public API."""

import asyncio
import contextlib
from datetime import UTC, datetime
from typing import Any

from sample_data import DECADES, HEADERS
from sample_tasks import INVOICE, KEY, Invoice

from alkstore_core import StopToken
from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, DeadJob, Fail, Retry, TaskFailed, current_job, run

MIDNIGHT = 1_700_006_400
"""When the recorded worker was killed."""
WAIT = 7200
"""The seconds until the recorded claims, sleeps, timeouts, retry delays and rate limits end."""
DEADLINE_S = 60


class Flows:
    """An App whose steps can fail or never return if `recording`, and otherwise succeed.

    A step returns `NAME:old` if `recording` and `NAME:new` otherwise, so a workflow's result shows
    which of its values were saved. `effects` lists the label and name of each step that ran.
    """

    def __init__(self, store, *, recording=False, **options):
        self.store, self.recording = store, recording
        queues = {"mail": 1, "urgent": None, "bulk": None}
        self.app = App(store, concurrency=50, queues=queues, **options)
        self.effects, self.alerts, self.ticks, self.tasks = [], [], [], {}
        self.gate = asyncio.Event()
        self._declare("flow", self._flow)
        self._declare("blocking flow", self._blocking_flow)
        self._declare("plain", self._act)
        self._declare("letter", self._act, queue="mail")
        self._declare("parcel", self._act, queue="mail")
        self._declare("tick", self._tick)
        self._declare("alert", self._alert)
        self._declare("fragile", self._act, max_attempts=1, on_dead="alert")

    def _declare(self, name, function, **options):
        options |= {"keep_result": DECADES, "keep_dead": None, "visibility_timeout": WAIT}
        self.tasks[name] = self.app.task(function, name=name, **options)

    @contextlib.asynccontextmanager
    async def working(self):
        """Run a worker."""
        stop = StopToken()
        worker = asyncio.create_task(run(*self.app.runners(self.store), stop=stop, signals=False))
        try:
            yield
        finally:
            stop.stop()
            await worker

    def _note(self, label: str, name: str) -> str:
        self.effects.append((label, name))
        return f"{name}:{'old' if self.recording else 'new'}"

    async def _act(self, label: str, plan: str) -> str:
        value = self._note(label, plan)
        if plan == "exhaust":
            raise Retry("trÿ later", delay=WAIT if self.recording else 0)
        if self.recording:
            match plan:
                case "retry":
                    raise Retry("trÿ later", delay=WAIT)
                case "fail" | "catch":
                    raise Fail("déclined")
                case "hang":
                    await asyncio.Event().wait()
                case "gate":
                    await self.gate.wait()
        return value

    async def _invoice(self, label: str) -> Invoice:
        self._note(label, "typed")
        return INVOICE

    async def _book(self, tx: Any, label: str) -> str:
        await tx.enqueue_tx("ledger", label)
        return self._note(label, "transaction")

    async def _flow(self, label: str, plan: str, children: tuple[str, ...] = ("sleep",)) -> str:
        """Pass one checkpoint for each word of `plan`. `children` are the plans of child jobs."""
        values = []
        for word in plan.split():
            if word in {"call", "gather", "collect"}:
                values.append(await self._fan_out(label, word, children))
            elif word in {"sleep", "until", "signal", "timeout", "brief", "branches"}:
                values.append(await self._wait(label, word))
            else:
                values.append(await self._step(label, word))
        return " ".join(values)

    async def _step(self, label, word):
        job = current_job()
        if word == "typed":
            return f"typed:{INVOICE == await job.step('typed', self._invoice, label)}"
        if word == "transaction":
            return await job.transaction("transaction", job.store.transaction, self._book, label)
        try:
            return await job.step(word, self._act, label, word)
        except TaskFailed:
            if word in {"catch", "exhaust"}:
                return f"{word}:failed"
            raise

    async def _wait(self, label, word):
        job = current_job()
        match word:
            case "sleep":
                await job.sleep("sleep", WAIT)
            case "until":
                await job.sleep("until", datetime.fromtimestamp(MIDNIGHT + WAIT, UTC))
            case "branches":
                branches = (self._wait(label, "sleep"), self._wait(label, "signal"))
                return "+".join(await asyncio.gather(*branches, self._step(label, "retry")))
            case _:
                timeout = {"signal": None, "timeout": WAIT, "brief": 5}[word]
                try:
                    return f"{word}:{await job.wait_for(word, str, timeout=timeout)}"
                except TimeoutError:
                    return f"{word}:late"
        return word

    async def _fan_out(self, label, word, children):
        job, flow = current_job(), self.tasks["flow"]
        calls = [flow.bind(f"{label}/{n}", plan) for n, plan in enumerate(children)]
        if word == "call":
            return f"({await job.call('call', calls[0])})"
        values = await job.gather(word, calls, return_exceptions=word == "collect")
        return f"[{', '.join(v if isinstance(v, str) else type(v).__name__ for v in values)}]"

    def _blocking_flow(self, label: str, plan: str) -> str:
        job, child = current_job(), self.tasks["plain"].bind(f"{label}/0", "step")
        values = [job.step_sync("step", self._note, label, "step"), job.call_sync("call", child)]
        job.sleep_sync("sleep", WAIT)
        values += [job.wait_for_sync("signal", str), job.step_sync(plan, self._note, label, plan)]
        return " ".join(values)

    async def _tick(self, label: str) -> None:
        job = current_job()
        seconds = int(job.scheduled_at.timestamp()) - MIDNIGHT
        self.ticks.append((label, seconds, job.job.queue, job.headers.get("trace")))

    async def _alert(self, dead: DeadJob) -> None:
        self.alerts.append(dead)


async def eventually(clock, read, expected):
    """Wait until `await read()` returns `expected`, and fail with the difference if it does not.

    Workers do their periodic checks by the store's clock, so advance it meanwhile: by at most
    3,000 s, which ends nothing that lasts for `WAIT`.
    """
    for _ in range(DEADLINE_S * 5):
        if expected == (found := await read()):
            break
        await asyncio.sleep(0.2)
        await clock.advance(10)
    assert expected == found


async def outcomes(flows, clock, refs, *, may_be_held=False):
    """Wait until jobs have finished or may be held, and return each result or error by label."""
    found = {}

    async def unfinished():
        for label in refs.keys() - found.keys():
            ref = flows.app.ref(refs[label])
            status = await ref.status()
            if status.finished or (may_be_held and is_hold(status.last_error)):
                succeeded = status.state == "succeeded"
                found[label] = await ref.result(30) if succeeded else status.last_error
        return refs.keys() - found.keys()

    await eventually(clock, unfinished, set())
    return found


def is_hold(error):
    """Return whether a job's last error is the reason of a hold."""
    return (error or "").startswith("held: ")


async def end_holds(flows, clock, refs):
    """Press Run now for held jobs under a correction, and return their outcomes by label."""
    fleet = Fleet(flows.store)
    for ref in refs.values():
        job = (await fleet.task_job(ref)).job
        assert await fleet.run_now(job.queue, job.id)
    async with flows.working():
        return await outcomes(flows, clock, refs)


ORDERED, PAIRS = {"group": KEY}, {"group": "pairs", "group_concurrency": 2}
METERED = {"group": "metered", "group_concurrency": 5, "group_rate_limit": "2/2h"}

# Each job's task, plan and `using` options by label. `children` is passed to the workflow.
EARLY = {"timed out": ("flow", "brief signal", {})}
"""Enqueued ten seconds before `MIDNIGHT`."""
RUNNING = {
    "at a signal": ("flow", "step signal after", {}),
    "at a gather": ("flow", "collect", {"children": ("step", "fail", "sleep", "hang", "call")}),
    "in a step": ("flow", "step typed hang after", {}),
    "at a step's retry": ("flow", "step retry after", {}),
    "at a step's last retries": ("flow", "exhaust after", {}),
    "after a caught failure": ("flow", "catch step sleep", {}),
    "dead at a step": ("flow", "step fail signal", {}),
    "after a transaction": ("flow", "transaction sleep", {}),
    "before a transaction": ("flow", "until transaction", {"queue": "urgent"}),
    "at a timeout": ("flow", "timeout after", {}),
    "signalled in time": ("flow", "timeout after", {}),
    "after a signal": ("flow", "signal sleep", {}),
    "signalled early": ("flow", "sleep signal", {}),
    "signalled unnoticed": ("flow", "step signal after", {}),
    "at branches": ("flow", "branches", {}),
    "blocking": ("blocking flow", "after", {}),
    "at a call": ("flow", "step call after", {"children": ("step hang",)}),
    "after children": ("flow", "gather call sleep", {"children": ("step", "after")}),
    "child ended unnoticed": ("flow", "gather after", {"children": ("step", "gate")}),
    "dead with a child": ("flow", "gather after", {"children": ("step", "fail")}),
    "cancelled unnoticed": ("flow", "gather", {"children": ("sleep after", "call after")}),
    "to cancel": ("flow", "gather", {"children": ("sleep after", "call after")}),
    "unique": ("flow", "sleep", {"unique_key": KEY}),
    # Later jobs have higher priorities, which would reverse the order without the group.
    "ordered 0": ("plain", "hang", ORDERED),
    "ordered 1": ("flow", "step after", ORDERED | {"priority": 1}),
    "ordered 2": ("plain", "step", ORDERED | {"priority": 2, "queue": "urgent"}),
    "behind a workflow 0": ("flow", "step sleep after", {"group": "workflow"}),
    "behind a workflow 1": ("plain", "step", {"group": "workflow", "priority": 1}),
    "behind a retry 0": ("plain", "retry", {"group": "retry"}),
    "behind a retry 1": ("plain", "step", {"group": "retry", "priority": 1}),
    "turn unnoticed 0": ("plain", "gate", {"group": "unnoticed"}),
    "turn unnoticed 1": ("plain", "step", {"group": "unnoticed"}),
    "turn unnoticed 2": ("plain", "step", {"group": "unnoticed", "priority": 1}),
    "pair 0": ("plain", "hang", PAIRS),
    "pair 1": ("plain", "hang", PAIRS),
    "pair 2": ("plain", "step", PAIRS),
    "metered 0": ("plain", "step", METERED),
    "metered 1": ("plain", "step", METERED),
    "metered 2": ("plain", "step", METERED),
    "lock holder": ("plain", "hang", {"lock": KEY}),
    "lock waiter": ("plain", "step", {"lock": KEY, "queue": "urgent"}),
    "lock waiter workflow": ("flow", "step after", {"lock": KEY}),
    "paused queue": ("plain", "step", {"queue": "bulk"}),
    "claimed in a named queue": ("plain", "hang", {"queue": "urgent"}),
    "reported": ("fragile", "fail", {}),
    "crashed": ("fragile", "hang", {}),
}
"""Enqueued at `MIDNIGHT`, and run as far as they can go."""
UNSEEN = {
    "signalled before its start": ("flow", "signal after", {}),
    "ordered 3": ("plain", "step", ORDERED | {"priority": 3}),
    "new group 0": ("flow", "step after", {"group": "new"}),
    "new group 1": ("plain", "step", {"group": "new", "priority": 1}),
    "mail 2": ("letter", "step", {}),
    "mail 3": ("parcel", "step", {}),
    "mail 1": ("letter", "step", {"priority": 1}),
    "mail 0": ("plain", "step", {"priority": 2, "queue": "mail"}),
    "expires": ("fragile", "step", {"delay": WAIT - 9, "expires": WAIT, "headers": HEADERS}),
}
"""Enqueued after the worker was killed."""
