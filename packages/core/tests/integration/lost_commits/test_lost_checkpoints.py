"""Checkpoints across a new epoch."""

import asyncio
import contextlib
import uuid
from dataclasses import dataclass, field

import pytest
from task_rig import counts
from waiting import until

from alkstore_core import current_job
from alkstore_core._workflows.engine import children
from alkstore_core._workflows.engine.checkpoint import Checkpoint
from alkstore_core.support.stored_names import ON_CANCEL_PART, PUBLISHED_PART
from alkstore_core.worker import Fail, TaskFailed

pytestmark = pytest.mark.slow


@dataclass
class Approval:
    """A signal whose default differs each time."""

    number: uuid.UUID = field(default_factory=uuid.uuid4)


async def assert_starts_over(bank, ref, times):
    """Run a job to its success, which must use one attempt."""
    status = await bank.finish(ref)
    assert (status.state, status.attempts) == ("succeeded", 1)
    assert bank.has_failed_over
    assert len(bank.logged("job.commits_lost")) == times


async def test_overwritten_value_that_goes_back_is_a_loss(bank, loses):
    """An older version of a published value is a loss, but the job's own newer one is not."""

    @bank.app.workflow(keep_result=60)
    def order():
        job = current_job()
        job.publish("state", "open")
        job.step_sync("first", int)
        bank.lag()
        job.publish("state", "paid")
        job.step_sync("second", bank.fail_over)
        job.publish("state", "sent")
        job.step_sync("third", int)

    await assert_starts_over(bank, await order.enqueue(), loses)


async def test_second_failover_is_checked_again(bank, loses):
    """A job that has survived a restart still notices a later loss."""

    @bank.task()
    def order():
        job = current_job()
        job.step_sync("restart", lambda: bool(bank.sql("SELECT pg_stat_reset_shared('bgwriter')")))
        bank.lag()
        job.step_sync("draw", int)
        job.step_sync("fail over", bank.fail_over)

    await assert_starts_over(bank, await order.enqueue(), loses)


async def test_signal_that_is_lost_and_sent_again_is_a_loss(bank, loses):
    """The key exists on the new primary, but with a value that the job has not seen."""

    @bank.task()
    def order():
        if is_first := not bank.has_failed_over:
            bank.lag()
            ref.signal_sync("go", "first")
        answer = current_job().wait_for_sync("go", str)
        bank.fail_over()
        if is_first and loses:
            ref.signal_sync("go", "second")
        return answer

    await assert_starts_over(bank, ref := await order.enqueue(), loses)
    assert await ref.result() == ("second" if loses else "first")


@pytest.mark.parametrize("is_stored", [True, False])
async def test_defaults_of_a_signal_count_once_they_are_stored(bank, is_stored):
    """They are stored when the next step begins, and cannot be lost before that."""

    @bank.task()
    def order():
        bank.lag()
        current_job().wait_for_sync("go", Approval)
        if not is_stored:
            bank.fail_over()
        current_job().step_sync("use", bank.fail_over)

    await (ref := await order.enqueue()).signal("go", {})
    await assert_starts_over(bank, ref, is_stored)


async def test_transaction_that_is_lost_before_it_is_read_back(bank, loses):
    """That is not the mistake of a factory that does not commit."""

    @contextlib.asynccontextmanager
    async def factory():
        bank.lag()
        async with bank.store.transaction() as tx:
            yield tx
        await bank.fail_over_async()

    @bank.task()
    async def order():
        await current_job().transaction("debit", factory, lambda _: None)

    await assert_starts_over(bank, await order.enqueue(), loses)


@pytest.mark.parametrize("ending", ["result", "death"])
async def test_child_that_a_running_parent_has_seen_end(bank, loses, ending, monkeypatch):
    """The parent does not save a child's outcome that is lost right after it was read."""
    add, has_ended = Checkpoint.add, asyncio.Event()

    async def add_after_failover(point, write):
        if point.kind == "call" and write.key.endswith(".value") and not bank.has_failed_over:
            await bank.fail_over_async()
            bank.sql("UPDATE alkstore.__alkstore_jobs SET claim_expires_at = 0 WHERE id = 2")
            try:
                return await add(point, write)
            finally:
                has_ended.set()
        return await add(point, write)

    @bank.task()
    async def child():
        await until(lambda: bank.runs)
        bank.lag()
        await bank.book("debit")
        if ending == "death":
            raise Fail("rejected")

    async def stay():
        bank.runs += 1
        await has_ended.wait()

    @bank.app.workflow(keep_result=60)
    async def parent():
        job = current_job()
        with contextlib.suppress(TaskFailed):
            await job.parallel(
                "both", lambda: job.call("child", child.bind()), lambda: job.step("stay", stay)
            )
        await job.step("credit", bank.book, "credit")

    monkeypatch.setattr(Checkpoint, "add", add_after_failover)
    await assert_starts_over(bank, await parent.enqueue(), loses)
    assert bank.ledger() == ["debit", "credit"]


async def test_redriven_parent_relies_on_the_restart_of_its_child(bank, loses, monkeypatch):
    """It must not wait for a child whose redrive has been lost."""
    note_start = children.note_start

    def note_after_failover(point, started):
        if bank.runs:
            bank.fail_over()
        note_start(point, started)

    @bank.task()
    def child():
        if not bank.runs:
            raise Fail("rejected")

    @bank.task(name="parent", max_attempts=2)
    def parent():
        if bank.runs:
            bank.lag()
        current_job().call_sync("child", child.bind())

    monkeypatch.setattr(children, "note_start", note_after_failover)
    ref = await parent.enqueue()
    assert (await bank.finish(ref)).state == "failed"
    bank.runs = 1
    await bank.store.queue("parent").redrive(1)
    await assert_starts_over(bank, ref, loses)


@pytest.mark.parametrize("lost", [ON_CANCEL_PART, PUBLISHED_PART, ".tries"])
async def test_run_relies_on_what_an_earlier_run_has_saved(bank, loses, lost):
    """The claim that the database has may be that run's, if both are of the same second."""

    @bank.task()
    def refund():
        pass

    def debit() -> None:
        bank.runs += 1
        if bank.runs == 1:
            raise ConnectionError
        bank.fail_over(f"DELETE FROM alkstore.__alkstore_records WHERE key ~ '^step/.*{lost}'")

    @bank.app.workflow(keep_result=60, backoff=0)
    def order():
        job = current_job()
        job.on_cancel(refund.bind())
        job.publish("state", "open")
        job.step_sync("debit", debit)

    await assert_starts_over(bank, await order.enqueue(), loses)


async def test_lost_suspension_ends_with_the_claim(bank):
    """The parent is claimed again in the database, so it goes on when that claim expires."""
    lags = asyncio.Event()

    @bank.task()
    async def child():
        bank.lag()
        lags.set()
        await counts(bank.store.queue(parent.name), processing=0)
        await bank.fail_over_async()

    @bank.task(visibility_timeout=3)
    async def parent():
        try:
            await current_job().call("child", child.bind())
        finally:
            await lags.wait()
        await bank.book("credit")

    await bank.finish(await parent.enqueue())
    assert bank.ledger() == ["credit"]
