"""What a task reports about common mistakes, and what it leaves out of the log."""

import asyncio
import functools
import inspect
import logging
from decimal import Decimal

import pytest

from alkstore_core import StopToken
from alkstore_core.worker import App
from alkstore_mem.testing import assert_enqueued


@pytest.fixture
def pay(alk_store):
    """A task without annotations."""
    return App(alk_store).task(lambda amount: amount, name="pay")


async def test_an_enqueue_that_is_never_awaited_is_logged(pay, caplog):
    """A task's `enqueue` is called without `await`, so no job is stored. A log message says that
    the task was not enqueued, and suggests `enqueue_sync`. An awaited call logs no such message.
    """
    assert inspect.iscoroutinefunction(pay.enqueue)
    assert inspect.iscoroutinefunction(functools.partial(pay.enqueue, 1))
    await asyncio.create_task(pay.enqueue(1))
    assert "not enqueued" not in caplog.text
    with pytest.warns(RuntimeWarning, match="Task.enqueue"):
        pay.enqueue(2)
    assert "task 'pay' was not enqueued" in caplog.text
    assert "enqueue_sync" in caplog.text
    await assert_enqueued(pay, count=1)


async def test_common_mistakes_get_hints(pay):
    """Using Celery's `delay` or `apply_async` on a task raises an error that suggests
    `enqueue_sync`. Enqueuing a `Decimal` for a parameter without a type annotation raises an error
    that says to annotate the parameter.
    """
    for name in ("delay", "apply_async"):
        with pytest.raises(AttributeError, match="enqueue_sync"):
            getattr(pay, name)
    assert not hasattr(pay, "other")
    with pytest.raises(TypeError, match="annotate 'amount'"):
        await pay.enqueue(Decimal(1))


async def test_releasing_an_unstarted_job_is_logged_at_debug(alk_store, caplog):
    """A worker claims a job, but its task's rate limit is used up, so the worker returns the job to
    the queue without running it. This is logged at DEBUG level only.
    """
    caplog.set_level(logging.DEBUG, "alkstore_core")
    app, stop = App(alk_store), StopToken()
    task = app.task(stop.stop, name="t", rate_limit="1/h")
    for _ in range(2):
        await task.enqueue()
    await app.run(stop=stop, signals=False)
    worker = asyncio.create_task(app.run(stop=(again := StopToken()), signals=False))
    while "released" not in caplog.text:  # noqa: ASYNC110 - only the log shows it.
        await asyncio.sleep(0.01)
    again.stop()
    await worker
    assert [r.levelname for r in caplog.records if "released" in r.message] == ["DEBUG"]
