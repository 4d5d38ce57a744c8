"""What becomes of a job that relies on lost commits, and what its worker reports."""

import asyncio
import contextlib

import pytest
from task_rig import counts, running
from waiting import until

from alkstore_core import current_job
from alkstore_core._state import keys
from alkstore_core._state.flows import releasing
from alkstore_core.worker import Fail

pytestmark = pytest.mark.slow


async def debit_and_fail_over(bank):
    """Book a debit that the failover may lose."""
    bank.runs += 1
    bank.lag()
    await bank.book("debit")
    await bank.fail_over_async()


@pytest.mark.parametrize("options", [{}, {"keep_finished": 60}, {"keep_logs": True}])
async def test_success_needs_its_once(bank, loses, options):
    """A plain acknowledgement is checked like any other outcome."""

    @bank.app.task(name="debit", **options)
    async def debit():
        await debit_and_fail_over(bank)

    await debit.enqueue()
    async with running(bank.app):
        await counts(bank.store.queue("debit"), ready=0, processing=0, dead=0)
    assert (bank.runs, bank.ledger()) == (1 + loses, ["debit"])
    assert not bank.logged("settling.late")


async def test_no_late_success_in_a_new_epoch(bank):
    """A job whose claim ends in a failover runs again, because its earlier commits may be lost."""

    @bank.task()
    async def debit():
        bank.runs += 1
        await bank.fail_over_async("UPDATE alkstore.__alkstore_jobs SET claim_expires_at = 0")

    assert (await bank.finish(await debit.enqueue())).state == "succeeded"
    assert (bank.runs, bank.logged("job.saved_late")) == (2, [])


async def test_other_outcomes_of_the_batch_are_saved(bank):
    """Of the jobs that end together, only the one with a lost commit runs again."""
    barrier, ran = asyncio.Barrier(3), []

    @bank.app.task(name="work")
    async def work(n: int):
        ran.append(n)
        if is_first := not bank.has_failed_over:
            await barrier.wait()
        if n == 0:
            await debit_and_fail_over(bank)
        if is_first:
            await barrier.wait()

    await bank.app.enqueue_many([work.bind(n) for n in range(3)])
    async with running(bank.app):
        await counts(bank.store.queue("work"), ready=0, processing=0, dead=0)
    assert sorted(ran) == [0, 0, 1, 2]


async def test_death_needs_its_once(bank, loses):
    """An `on_dead` task could otherwise refund a debit that does not exist."""

    @bank.task()
    async def debit():
        await debit_and_fail_over(bank)
        raise Fail("rejected")

    status = await bank.finish(await debit.enqueue())
    assert (status.last_error, bank.runs, bank.ledger()) == ("rejected", 1 + loses, ["debit"])


@pytest.mark.parametrize("then", ["return", "once", "step"])
async def test_single_attempt_is_dead_and_frees_its_lock_and_group(bank, then):
    """Wherever the loss is found, the job is not replayed, and its death is reported once."""

    @bank.task(max_attempts=1)
    async def debit():
        await debit_and_fail_over(bank)
        if then != "return":
            await (bank.book("credit") if then == "once" else current_job().step("next", int))

    @bank.task()
    async def later():
        pass

    ref = await debit.using(lock="a", group="g").enqueue()
    await bank.finish(await later.using(lock="a", group="g").enqueue())
    status = await ref.status()
    assert (status.state, bank.runs, bank.ledger()) == ("failed", 1, [])
    assert "has lost commits" in status.last_error
    assert "a redrive runs it from the start" in status.last_error
    assert len(bank.logged("job.dead")) == 1


async def test_catching_the_stop_commits_nothing(bank):
    """A function that swallows every exception can neither write nor succeed after a loss."""

    @bank.task()
    async def stubborn():
        await debit_and_fail_over(bank)
        for entry in ("credit", "fee"):
            with contextlib.suppress(BaseException):
                await bank.book(entry)

    await bank.finish(await stubborn.enqueue())
    assert bank.ledger() == ["debit", "credit", "fee"]


@pytest.mark.parametrize("method", ["ack", "fail"])
async def test_outcome_that_a_middleware_saves_is_checked(bank, loses, method):
    """The method of `JobHandle` returns false after a loss, and the job starts over."""
    answers = []

    async def settle(handle, call_next):
        await call_next()
        answers.append(await getattr(handle, method)())

    @bank.app.task(middlewares=[settle])
    async def debit():
        await debit_and_fail_over(bank)

    await bank.finish(await debit.enqueue())
    assert (answers, bank.ledger()) == ([False] * loses + [True], ["debit"])


@pytest.mark.parametrize("change", ["worker_id = 'other'", "claimed_at = claimed_at - 1"])
async def test_attempt_without_its_claim_writes_nothing(bank, change):
    """If the new primary has another claim of the job, `once` raises and no outcome is saved."""

    @bank.task()
    async def credit():
        await bank.fail_over_async(f"UPDATE alkstore.__alkstore_jobs SET {change}")
        await bank.book("credit")

    await credit.enqueue()
    async with running(bank.app):
        await until(lambda: bank.logged("settling.late"))
    assert "ClaimLost: after a restart or failover" in bank.logged("job.failed")[0]
    assert "a failover has lost the claims" in bank.logged("settling.late")[0]
    assert not bank.ledger()


@pytest.mark.parametrize("options", [{"lock": "a"}, {"unique_key": "a", "unique_until": "started"}])
async def test_job_relies_on_the_commits_that_let_it_start(bank, loses, options):
    """A job starts over if it has lost its lock, or has got back the key that it had freed."""

    @bank.task(name="credit")
    async def credit():
        bank.runs += 1
        job, damage = current_job(), "DELETE FROM alkstore.__alkstore_records WHERE key ~ '^lock/'"
        if digest := job.job.headers.get("alkstore-unique"):
            row = keys.unique("credit", digest), "null", job.id
            damage = f"INSERT INTO alkstore.__alkstore_records VALUES {row}"
        await bank.fail_over_async(damage)
        await bank.book("credit")

    await bank.finish(await credit.using(**options).enqueue())
    assert (bank.runs, bank.ledger()) == (1 + loses, ["credit"])


async def test_warning_names_only_the_job_that_ran_across_the_change(bank):
    """A plain job succeeds, and is named although its outcome is the first call in the epoch."""

    @bank.app.task(name="mail")
    async def mail(fails_over: bool):
        bank.runs += 1
        if fails_over:
            await bank.fail_over_async()

    refs = []
    async with running(bank.app):
        for fails_over in (False, True, False):
            refs.append(await mail.enqueue(fails_over))
            await counts(bank.store.queue("mail"), ready=0, processing=0)
    (warning,) = bank.logged("epoch.changed")
    assert warning.endswith(f": job 2 ({refs[1].id}) of task 'mail'")
    assert bank.runs == 3


async def test_worker_with_only_a_consumer_warns(bank):
    """It makes no claims, so the consumer reads the epoch itself."""

    @bank.app.consumer("orders", "mailer")
    async def mail(_: int):
        await bank.fail_over_async()

    await bank.store.stream("orders").publish(1)
    async with running(bank.app):
        await until(lambda: bank.logged("epoch.changed"))
    (warning,) = bank.logged("epoch.changed")
    assert warning.endswith(": consumer 'mailer' of stream 'orders'")


async def test_group_does_not_move_on_from_a_lost_success(bank, monkeypatch):
    """The worker reads that a job has ended, and that end is lost before it releases the next."""
    save, ran = releasing._save, []

    async def save_after_failover(records, groups):
        if ran and groups[0].after != groups[0].before and not bank.has_failed_over:
            await bank.fail_over_async()
            bank.sql("UPDATE alkstore.__alkstore_jobs SET claim_expires_at = 0 WHERE id = 1")
        return await save(records, groups)

    @bank.task()
    async def book(entry: str):
        ran.append(entry)
        bank.lag()
        await bank.book(entry)

    monkeypatch.setattr(releasing, "_save", save_after_failover)
    # With an expiry, an acknowledgement does not release the next job itself.
    in_group = book.using(group="g", expires=3600)
    await in_group.enqueue("debit")
    await bank.finish(await in_group.enqueue("credit"))
    assert (ran, bank.ledger()) == (["debit", "debit", "credit"], ["debit", "credit"])


async def test_outcome_is_checked_after_the_worker_has_seen_the_new_epoch(bank):
    """The epoch of another job's claim says nothing about this job's commits."""

    @bank.task()
    async def other():
        pass

    @bank.task()
    async def debit():
        await debit_and_fail_over(bank)
        await other.enqueue()
        await until(lambda: bank.logged("epoch.changed"))

    await bank.finish(await debit.enqueue())
    assert bank.ledger() == ["debit"]


async def test_blocked_consumer_notices_that_its_offset_is_lost(bank):
    """It handles the earlier event again. Until then, the blocking one could not be skipped."""
    seen, stream = [], bank.store.stream("orders")

    @bank.app.consumer("orders", "mailer")
    async def mail(n: int):
        seen.append(n)
        if n == 2:
            raise ValueError(n)

    await stream.publish_many([1, 2])
    async with running(bank.app):
        await until(lambda: stream.get_offset("mailer"))
        await bank.fail_over_async('UPDATE alkstore.__alkstore_consumers SET "offset" = 0')
        await until(lambda: stream.get_offset("mailer"))
    assert seen.count(1) == 2
