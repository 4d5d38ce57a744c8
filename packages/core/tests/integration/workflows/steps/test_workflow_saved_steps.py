"""The shortcut for saved steps leaves a run in the same state as the full path."""

import contextlib
import gc
from dataclasses import dataclass
from decimal import Decimal

import pytest
from flow_rig import on_memory
from task_rig import running

from alkstore_core._store.records import PAGE, PREVIEW_LENGTH, Records, record
from alkstore_core._workflows.strict.saved_steps import SavedSteps
from alkstore_core.worker import App, Snooze, TaskFailed, current_job


@dataclass
class Price:
    """A value that needs its annotation."""

    amount: Decimal


def _price(amount: str) -> Price:
    return Price(Decimal(amount))


@on_memory
@pytest.mark.parametrize("has_shortcut", [True, False])
async def test_replay_repeats_the_first_run(store, monkeypatch, has_shortcut):
    """Values and counts are equal. A failed step and a changed call take the full path."""
    app, runs, passed, replay = App(store), [], [], SavedSteps.replay

    def spy(self, workflow, name, call):
        saved = replay(self, workflow, name, call) if has_shortcut else None
        passed.extend([name] if saved else [])
        return saved

    monkeypatch.setattr(SavedSteps, "replay", spy)

    @app.workflow(name="order", max_attempts=1, keep_result=60, check_arguments=False)
    async def order() -> None:
        job = current_job()
        values = [await job.step("price", _price, amount="1.10")]
        with contextlib.suppress(TaskFailed):
            await job.step("failed", int, "x")
        values.append(await job.step("changed", str, len(runs)))
        values.append(await job.step("none", lambda: None))
        values.append(await job.step("untyped", lambda: {Decimal(2)}))
        state = job._context.workflow
        runs.append((values, dict(state.entered), dict(state.counts), state.passed_size))
        if len(runs) == 1:
            raise Snooze(0)

    ref = await order.enqueue()
    async with running(app):
        await ref.result()
    assert runs[0][0] == [Price(Decimal("1.10")), "0", None, {Decimal(2)}]
    assert runs[1:] == runs[:1]
    assert passed == (["price", "none", "untyped"] if has_shortcut else [])


async def test_history_is_read_in_full(store):
    """It has several pages, and a value that is longer than a preview."""
    records = Records(store)
    writes = [record(f"a/{n:04d}", "x" * PREVIEW_LENGTH if n == 7 else n) for n in range(PAGE + 1)]
    await records.reader().put_records(writes)
    assert [each[:2] for each in await records.read_all("a/")] == [each[:2] for each in writes]


@pytest.mark.slow
@on_memory
async def test_replay_keeps_no_value_that_it_has_returned(store):
    """Parsed values take ten times the memory of their text, so no record may still hold one."""
    app, holders = App(store), []

    @app.workflow(name="read", keep_result=60)
    async def read() -> None:
        rows = await current_job().step("rows", lambda: [1, 2])
        holders.append([each for each in gc.get_referrers(rows) if type(each) is dict])
        if len(holders) == 1:
            raise Snooze(0)

    ref = await read.enqueue()
    async with running(app):
        await ref.result()
    assert holders == [[], []]
