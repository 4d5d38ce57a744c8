"""`Fail`, `Retry`, `Snooze` and `retry_on` look at the leaves of an `ExceptionGroup`."""

import asyncio

import pytest
from task_rig import reaches, running

from alkstore_core import App, Fail, Retry, Snooze, StopToken, current_job
from alkstore_core._attempts.decision import RetryPolicy, decide
from alkstore_core._attempts.outcomes import ending
from alkstore_core._execution.drain import error_of
from alkstore_core.worker import Consumer, PoisonedEvent
from alkstore_mem import MemStore
from alkstore_mem.testing import drain

ONLY_OS_ERRORS = RetryPolicy(lambda error: isinstance(error, OSError))


def group(first, *others):
    """Return a group whose leaves after the first are in a nested group."""
    return ExceptionGroup("outer", [first, *([ExceptionGroup("inner", others)] if others else [])])


async def in_task_group(error):
    """Raise an error inside a `TaskGroup`."""

    async def fail():
        raise error

    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(fail())


@pytest.fixture
async def store():
    """Open an empty store in memory."""
    async with MemStore() as opened:
        yield opened


@pytest.fixture
async def job(store):
    """A job on the first of its three attempts, with a backoff of 2 to 5 seconds."""
    await store.queue("q").enqueue(1)
    return (await store.queue("q").claim_one("w")).job


@pytest.mark.parametrize(
    ("leaves", "outcome", "delays"),
    [
        ([Fail("no")], "dead", [0]),
        ([Snooze(9), Retry(), OSError(), Fail("no")], "dead", [0]),
        ([OSError(), KeyError()], "dead", [0]),
        ([Retry(delay=9), KeyError()], "dead", [0]),
        ([Snooze(9), KeyError()], "dead", [0]),
        ([OSError(), OSError()], "retried", range(2, 6)),
        ([Snooze(60), OSError()], "retried", [60]),
        ([Retry(delay=1), OSError()], "retried", range(2, 6)),
        ([Retry(delay=1), Retry()], "retried", range(2, 6)),
        ([Retry(delay=1), Retry(delay=2)], "retried", [2]),
        ([Snooze(60), Retry(delay=1)], "retried", [60]),
        ([Snooze(9), Snooze(60), Snooze(1)], "released", [60]),
    ],
)
async def test_the_most_cautious_leaf_decides(job, leaves, outcome, delays):
    """The outcome does not depend on the leaves' order, and the longest delay applies."""
    for error in (group(*leaves), group(*reversed(leaves))):
        decision = decide(job, error, policy=ONLY_OS_ERRORS)
        assert (decision.outcome, decision.delay in delays) == (outcome, True)


async def test_the_traceback_has_every_leaf(job):
    """The last error is the reason of the `Fail`, and the traceback shows the whole group."""
    decision = decide(job, group(KeyError("sibling"), Fail("no such card")))
    assert decision.last_error == "no such card"
    assert "KeyError: 'sibling'" in decision.failure.traceback


def test_middlewares_and_tests_see_the_leaves():
    """`ending` follows the leaves, and `drain` raises only a group that has a real error."""
    assert [ending(group(each)).outcome for each in (Fail(), Snooze(1))] == ["dead", "released"]
    assert error_of(group(Fail(), Snooze(1))) is None
    assert error_of(mixed := group(Fail(), KeyError())) is mixed


async def test_a_step_fails_for_good(store):
    """A step whose `TaskGroup` raises `Fail` runs once, and reports that exception's type."""
    app, runs = App(store), []

    async def charge():
        runs.append(1)
        await in_task_group(Fail("declined"))

    @app.workflow
    async def order() -> None:
        try:
            await current_job().step("charge", charge)
        except Exception as error:  # noqa: BLE001
            runs.append(error.error_type)

    await order.enqueue()
    await drain(app)
    assert (runs[0], runs[1].rpartition(".")[2]) == (1, "Fail")


async def test_at_most_once_rejects_a_snooze_in_a_group(store):
    """Such a job must not start again, so it is dead."""
    app = App(store)

    @app.task(at_most_once=True)
    async def work() -> None:
        await in_task_group(Snooze(60))

    ref = await work.enqueue()
    async with running(app):
        assert "asked to wait" in (await reaches(ref, state="failed")).last_error


async def test_a_consumer_gives_up_at_once(store):
    """`Fail` in a `TaskGroup` makes an event poisonous at its first attempt."""
    await store.stream("s").publish(1)

    async def handler(_):
        await in_task_group(Fail("no"))

    with pytest.raises(PoisonedEvent):
        await asyncio.wait_for(Consumer(store, "s", "c", handler).run(StopToken()), 30)
