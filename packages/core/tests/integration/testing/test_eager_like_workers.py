"""The same small applications have the same effects and errors eagerly and in a worker."""

import asyncio
import contextlib
import contextvars
import threading

import pytest
from asgiref.local import Local

from alkstore_core import App, Fail, ManualClock, current_job, open_store
from alkstore_core.worker import DeadJob, TaskFailed
from alkstore_mem.testing import eager

VARIABLE = contextvars.ContextVar("variable", default=None)
PASSED = contextvars.ContextVar("passed", default=None)
POOL = contextvars.ContextVar("pool", default=None)
LOCAL, THREAD = Local(), threading.local()


def _set_state(value):
    VARIABLE.set(value)
    LOCAL.value = value


def _state():
    return [VARIABLE.get(), getattr(LOCAL, "value", None), PASSED.get(), POOL.get()]


@contextlib.contextmanager
def _receive(job):
    PASSED.set(job.headers["passed"])
    yield


@contextlib.asynccontextmanager
async def _lifespan(_):
    POOL.set("open")
    yield


class Shop:
    """An App whose methods are its tasks. `options` apply to the task that the others enqueue."""

    def __init__(self, store, options):
        self.effects, self.errors = [], []
        self.app = App(
            store,
            queues=["urgent"],
            lifespan=_lifespan,
            around=[_receive],
            middlewares=[self.record],
            on_enqueue=[lambda _, headers: headers.update(passed=str(VARIABLE.get()))],
        )
        declared, using = options
        self.leaf = self.declare("work", **declared).using(**using)
        self.app.on_dead = self.declare("alert")

    def declare(self, name, **options):
        task = self.app.task(name=name, keep_result=60, max_attempts=1, **options)
        return task(getattr(self, name))

    async def record(self, handle, call_next):
        try:
            self.effects.append(repr((handle.job.queue, result := await call_next())))
        except (KeyError, Fail, TaskFailed) as error:
            self.errors.append(error)
            raise
        return result

    def note(self, label):
        self.effects.append(repr((label, *_state())))
        _set_state(label)

    def alert(self, dead: DeadJob):
        self.effects.append(f"dead {dead.task} {dead.arguments}")

    def work(self, value: str):
        self.note(f"{value} {getattr(THREAD, 'value', None)}")
        if value == "bad":
            raise KeyError("missing")
        if value == "fail":
            raise Fail("rejected")
        return [value, current_job().job.attempts]

    def plain(self):
        self.note("plain")
        THREAD.value = "parent"
        try:
            return [self.leaf.enqueue_sync("a").result_sync(), _state()]
        finally:
            del THREAD.value

    async def nested(self):
        self.note("nested")
        await self.app.enqueue_many(map(self.leaf.bind, ["fail", "b"]))

    async def error_of_another_job(self):
        await self.leaf.using(unique_key="other").enqueue("bad")
        return await (await self.leaf.enqueue("a")).result()

    def caught(self):
        try:
            return self.uncaught()
        except TaskFailed:
            return "fallback"

    def uncaught(self):
        return self.leaf.enqueue_sync("bad").result_sync()

    async def workflow(self):
        job = current_job()
        _set_state("workflow")
        step = await job.step("step", self.work, "step")
        return [step, await job.call("child", self.leaf.bind("child")), _state()]


@contextlib.contextmanager
def _as_caller():
    _set_state("caller")
    THREAD.value = "caller"
    try:
        yield
    finally:
        assert (*_state(), vars(THREAD).pop("value")) == ("caller", "caller", None, None, "caller")


async def _awaiting(task):
    with _as_caller():
        await task.enqueue()


async def _blocking(task):
    await asyncio.to_thread(_as_caller()(task.enqueue_sync))


OPTIONS = {
    "none": ({}, {}),
    "lock": ({"queue": "urgent", "keep_finished": 60}, {"lock": "l", "priority": 5}),
    "group": ({"timeout": 60, "interrupt": True}, {"group": "g", "expires": 60}),
    "unique": ({"rate_limit": "100/s", "global_concurrency": 5}, {"unique_key": 1}),
}
PROGRAMS = {
    "plain": False,
    "nested": True,
    "error_of_another_job": True,
    "caught": False,
    "uncaught": True,
    "workflow": False,
}
"""Whether each program has an error that no job catches."""
# A workflow's child cannot have a unique key.
CASES = [(p, o) for p in PROGRAMS for o in OPTIONS if (p, o) != ("workflow", "unique")]


@pytest.mark.slow
@pytest.mark.parametrize(("program", "options"), CASES)
async def test_eager_mode_has_the_same_effects_as_a_worker(program, options):
    """Each of several small applications is run by a real worker, and then in eager mode, where
    `enqueue` runs a job at once. Both ways produce the same effects and errors. If a job leaves an
    error uncaught, the eager `enqueue` also raises that error.
    """
    async with open_store("mem:", clock=ManualClock()) as store:
        real = Shop(store, OPTIONS[options])
        await asyncio.create_task(_awaiting(real.declare(program)))
        await asyncio.create_task(real.app.run(store, signals=False, burst=True))
    assert real.effects
    for caller in _awaiting, _blocking:
        async with open_store("mem:", clock=ManualClock()) as store:
            shop = Shop(store, OPTIONS[options])
            with eager(shop.app):
                raised = await asyncio.gather(caller(shop.declare(program)), return_exceptions=True)
        assert sorted(shop.effects) == sorted(real.effects)
        assert list(map(type, shop.errors)) == list(map(type, real.errors))
        assert repr(raised) == repr(real.errors[:1] if PROGRAMS[program] else [None])
