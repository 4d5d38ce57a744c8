"""The probes that are tasks or workflows. Each takes its own name as its argument."""

# ruff: noqa: D103 - a probe's name and its row on the page describe it.

import asyncio
import time

from asgiref.sync import sync_to_async
from django.db import connection
from django.db.transaction import atomic

from alkstore_core import DeadJob, Fail, current_job
from alkstore_core.django import app
from guarantees.mechanisms import LIMITS
from guarantees.project.ledger import book, book_async
from guarantees.project.runs import effect, effect_async, journal, running
from guarantees.project.settings import TASK_OPTIONS

TASKS = {}


def declare(mechanism, functions, decorator=app.task, **options):
    """Declare a task for each style in `functions`."""
    for style, function in functions.items():
        name = f"{mechanism}.{style}"
        TASKS[name] = decorator(name=name, **TASK_OPTIONS | options)(function)


def plain(name: str):
    effect(name, current_job().id)


async def coroutine(name: str):
    await effect_async(name, current_job().id)


async def in_to_thread(name: str):
    await asyncio.to_thread(effect, name, current_job().id)


async def in_sync_to_async(name: str):
    await sync_to_async(effect, thread_sensitive=False)(name, current_job().id)


EFFECTS = {"async": coroutine, "def": plain}
IN_THREADS = {"to_thread": in_to_thread, "sync_to_async": in_sync_to_async}
declare("task", EFFECTS | IN_THREADS)
for mechanism in ("unique_key", "idempotency_key"):
    declare(mechanism, EFFECTS)
declare("one_attempt", EFFECTS, max_attempts=1)
declare("at_most_once", EFFECTS, at_most_once=True)


def with_step(function, **step_options):
    """Return an async workflow whose only step is `function`."""

    async def workflow(name: str):
        await current_job().using(**step_options).step("effect", function, name)

    return workflow


def plain_workflow(name: str):
    current_job().step_sync("effect", plain, name)


WORKFLOWS = {"async": with_step(coroutine), "def": plain_workflow}
STEPS = {style: with_step(function) for style, function in EFFECTS.items()}
ONE_ATTEMPT_STEPS = {style: with_step(each, max_attempts=1) for style, each in EFFECTS.items()}
declare("step", STEPS, app.workflow)
declare("one_attempt_workflow", WORKFLOWS, app.workflow, max_attempts=1)
declare("one_attempt_step", ONE_ATTEMPT_STEPS, app.workflow)


# These write both before and after the event, so a worker that wakes up late tries a write too.
def write_with_once(name: str):
    def write(entry):
        with atomic():
            if current_job().once_sync(connection, entry):
                book(connection, name, entry)

    with running(name, current_job().id) as run:
        write("before")
        run.hold()
        write("after")


async def write_with_once_async(name: str):
    async def write(entry):
        async with current_job().store.transaction() as tx:
            if await current_job().once(tx, entry):
                await book_async(tx, name, entry)

    with running(name, current_job().id) as run:
        await write("before")
        await run.hold_async()
        await write("after")


def write_in_transactions(name: str):
    job = current_job()
    with running(name, job.id) as run:
        job.transaction_sync("before", atomic, book, name, "before")
        run.hold()
        job.transaction_sync("after", atomic, book, name, "after")


async def write_in_transactions_async(name: str):
    job = current_job()
    await job.transaction("before", job.store.transaction, book_async, name, "before")
    await job.step("hold", coroutine, name)
    await job.transaction("after", job.store.transaction, book_async, name, "after")


declare("once", {"async": write_with_once_async, "def": write_with_once})
declare(
    "transaction",
    {"async": write_in_transactions_async, "def": write_in_transactions},
    app.workflow,
)


for mechanism in LIMITS:
    options = {mechanism: 1} if mechanism == "global_concurrency" else {}
    declare(mechanism, EFFECTS | IN_THREADS, **options)
    declare(mechanism, {"step": with_step(plain)}, app.workflow, **options)


@app.task(name="schedule.def", every=1, **TASK_OPTIONS)
def periodic():
    plain("schedule.def")


@app.task(name="schedule.async", every=1, **TASK_OPTIONS)
async def periodic_async():
    await coroutine("schedule.async")


@app.task(name="alert")
def alert(dead: DeadJob):
    journal.write("follow-up", dead.task)


def die(name: str):
    plain(name)
    raise Fail("no event has made this job dead")


async def die_async(name: str):
    await coroutine(name)
    raise Fail("no event has made this job dead")


DYING = {"async": die_async, "def": die}
declare("on_dead", DYING, on_dead=alert, at_most_once=True)
declare("one_attempt_on_dead", DYING, on_dead=alert, max_attempts=1)


@app.task(name="clean_up")
def clean_up(name: str):
    journal.write("follow-up", name)


# These cancel their own job, so that the cancel always comes before the event, and stop slowly.
def cancel(name: str):
    job = current_job()
    with running(name, job.id) as run:
        app.ref(job.id).cancel_sync()
        while not job.cancelled:
            time.sleep(0.05)
        run.hold()


async def cancel_async(name: str):
    job = current_job()
    with running(name, job.id) as run:
        try:
            await app.ref(job.id).cancel()
            await asyncio.Event().wait()
        except asyncio.CancelledError:
            await run.hold_despite_cancellation()
            raise


def with_clean_up(function):
    """Return a workflow that sets a clean-up, and then runs `function` as a step."""

    async def workflow(name: str):
        current_job().on_cancel(clean_up.bind(name))
        await current_job().step("effect", function, name)

    return workflow


CANCELLED = {"async": with_clean_up(cancel_async), "def": with_clean_up(cancel)}
declare("on_cancel", CANCELLED, app.workflow)
declare("one_attempt_on_cancel", CANCELLED, app.workflow, max_attempts=1)
