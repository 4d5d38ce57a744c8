"""Run an `App` on the engine, to test that its methods work together."""

from __future__ import annotations

import asyncio
import functools
from dataclasses import dataclass
from datetime import date
from typing import TYPE_CHECKING, Any

from alkstore_contract.expect import expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._application import work
from alkstore_core import App, Retry, StopToken, current_job

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_core import Task

_prop = functools.partial(prop, decided="Tasks", needs="tasks")


@dataclass
class _Order:
    item: str
    due: date


async def _noting(case: Case) -> tuple[App, Task[[int], int, Any], list[int]]:
    """Return an App on a new store, a task that doubles a number, and the numbers it has got."""
    app, ran = App(await case.store()), []

    @app.task(name="double", keep_result="1h")
    async def double(number: int) -> int:
        ran.append(number)
        return 2 * number

    return app, double, ran


@_prop("tasks.worker")
async def worker(case: Case) -> None:
    """A running worker takes another client's jobs, delivers their results and stops on request."""
    (app, _, ran), (_, double, _) = await _noting(case), await _noting(case)
    stop = StopToken()
    async with asyncio.TaskGroup() as group:
        group.create_task(work(case, app, stop))
        results = [await (await double.enqueue(number)).result() for number in (1, 2)]
        stop.stop()
    expect_equal((ran, results), ([1, 2], [2, 4]), "arguments and results")


@_prop("tasks.typed")
async def typed(case: Case) -> None:
    """A task's argument and result keep their types and values, also after a retry."""
    app, order, seen = App(await case.store()), _Order("é😀", date(2030, 1, 2)), []

    @app.task(name="echo", keep_result="1h")
    async def echo(given: _Order) -> _Order:
        seen.append(given)
        if len(seen) == 1:
            raise Retry(delay=0)
        return given

    ref = await echo.enqueue(order)
    await work(case, app)
    expect_equal(seen, [order, order], "the argument of each attempt")
    expect_equal(await ref.result(), order, "the result")


@_prop("tasks.unique")
async def unique(case: Case) -> None:
    """Concurrent enqueues with one unique key make one job, whose end frees the key."""
    (app, double, ran), (_, rival, _) = await _noting(case), await _noting(case)
    for number in (1, 2):
        calls = (task.using(unique_key="key").enqueue(number) for task in (double, rival) * 2)
        expect_equal(len({ref.id for ref in await asyncio.gather(*calls)}), 1, "distinct jobs")
        await work(case, app)
    expect_equal(ran, [1, 2], "jobs that ran")


@_prop("tasks.schedule")
async def schedule(case: Case) -> None:
    """A task's schedule runs one job in each interval, until it is deleted."""
    app, double, ran = await _noting(case)
    await double.bind(1).schedule("minutely", every=60)
    for seconds, runs in ((0, 0), (60, 1), (0, 1), (60, 2)):
        await case.advance(seconds)
        await work(case, app)
        expect_equal(len(ran), runs, "runs so far")
    await app.unschedule("minutely")
    await case.advance(60)
    await work(case, app)
    expect_equal(len(ran), 2, "runs after `unschedule`")


@_prop("tasks.workflow")
async def workflow(case: Case) -> None:
    """A workflow resumes after a sleep, a child job and a signal, and repeats no step."""
    app, double, ran = await _noting(case)

    async def first() -> int:
        ran.append(0)
        return 1

    @app.workflow(name="flow", keep_result="1h")
    async def flow() -> int:
        job = current_job()
        number = await job.step("first", first)
        await job.sleep("pause", 60)
        return await job.call("child", double.bind(number)) + await job.wait_for("more", int)

    ref = await flow.enqueue()
    await work(case, app)
    expect_equal(ran, [0], "steps before the sleep has ended")
    await case.advance(62)
    await work(case, app)
    await ref.signal("more", 5)
    await work(case, app)
    expect_equal(ran, [0, 1], "steps and child jobs")
    expect_equal((await ref.status()).state, "succeeded", "the state after the signal")
    expect_equal(await ref.result(), 7, "the result")
