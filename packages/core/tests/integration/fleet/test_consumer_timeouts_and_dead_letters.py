"""A consumer's `timeout` and `dead_letter`."""

import asyncio
import threading

import pytest
from consumer_desk import sleeps_until, wait_out
from waiting import until

from alkstore_core import DatabaseError, InvalidArgument, InvalidName, TxHandle
from alkstore_core.sql.session import SqlSession
from alkstore_core.worker import App, Fail, Outcome, ending

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)
both_kinds = pytest.mark.parametrize("kind", ["handle", "handle_in_tx"])


@pytest.mark.pooler
@both_kinds
async def test_a_poisoned_event_is_enqueued_with_its_origin(desk, clock, kind):
    """The job has the event and its error, the function's writes are undone, and the rest go on."""
    await desk.publish(1)
    bad = await desk.stream.publish_with_key("k", 2, {"trace": "t"})
    odd = await desk.stream.publish({"big": 10**40, "text": "\N{SNOWMAN}"})
    await desk.publish(3)
    desk.errors[2], published = KeyError("total"), clock.now()
    async with desk.running(getattr(desk, kind), max_attempts=2, dead_letter="failed"):
        await desk.reaches(state="failing", attempts=1)
        await wait_out(clock, 1)
        await desk.has_handled(1, 3)
        await desk.reaches(state="running", failure=None)

    first, second = await desk.jobs("failed")
    assert "raise self.errors[number]" in first.pop("traceback")
    assert {
        "stream": "orders",
        "consumer": "ledger",
        "offset": bad,
        "key": "k",
        "payload": 2,
        "headers": {"trace": "t"},
        "created_at": published,
        "attempts": 2,
        "error": "KeyError: 'total'",
    } == first
    assert (odd, {"big": 10**40, "text": "\N{SNOWMAN}"}) == (second["offset"], second["payload"])
    assert ([1, 3] if kind == "handle_in_tx" else []) == await desk.jobs("effects")


@in_memory
async def test_the_offset_stays_until_the_dead_letter_is_stored(desk, monkeypatch):
    """If the enqueue fails, it is retried without the function, and the offset has not moved."""
    failures, insert = [], SqlSession.insert_jobs

    async def failing_once(*args, **options):
        if not failures:
            failures.append(None)
            raise DatabaseError("disk full")
        return await insert(*args, **options)

    monkeypatch.setattr(SqlSession, "insert_jobs", failing_once)
    await desk.publish(1, 2)
    desk.errors[1] = Fail("no")
    async with desk.running(dead_letter="failed"):
        await desk.has_handled(2)
    assert ([1, 2], [1]) == (desk.tried, [job["payload"] for job in await desk.jobs("failed")])


@in_memory
async def test_a_committed_event_is_no_dead_letter(desk):
    """An event whose function has committed before it fails is not set aside as well."""

    async def handler(number: int, tx: TxHandle):
        await tx.commit()
        await desk.handle(number)

    await desk.publish(1, 2)
    desk.errors[1] = Fail("no")
    async with desk.running(handler, dead_letter="failed"):
        await desk.has_handled(2)
    assert [] == await desk.jobs("failed")


@both_kinds
async def test_a_call_that_exceeds_the_timeout_is_a_failed_attempt(desk, clock, kind):
    """The function is cancelled and rolled back, and the stored traceback shows where it waited."""
    endings = []

    async def middleware(_, call):
        try:
            return await call()
        except BaseException as error:
            endings.append(ending(error))
            raise

    await desk.publish(1)
    desk.gates[1] = asyncio.Event()
    async with desk.running(getattr(desk, kind), timeout="7s", middlewares=[middleware]):
        await until(lambda: desk.tried)
        await wait_out(clock, 7)
        failure = (await desk.reaches(state="failing", attempts=1)).failure
        assert "TimeoutError: the handler timed out after 7 s" == failure.error
        assert "await self.gates[number].wait()" in failure.traceback
        desk.gates[1].set()
        await wait_out(clock, 1)
        await desk.has_handled(1)
        await desk.reaches(failure=None)
    assert [(Outcome.RETRIED, True)] == [(each.outcome, each.timed_out) for each in endings]
    assert ([1] if kind == "handle_in_tx" else []) == await desk.jobs("effects")


@in_memory
async def test_a_function_that_swallows_its_timeout_still_fails(desk, clock):
    """Work that was cut short is not committed, even if the function then returns."""

    async def handler(number: int, tx: TxHandle):
        try:
            await desk.handle_in_tx(number, tx)
        except asyncio.CancelledError:
            return

    await desk.publish(1, 2)
    desk.gates[1] = asyncio.Event()
    async with desk.running(handler, timeout=7, max_attempts=1, dead_letter="failed"):
        await until(lambda: desk.tried)
        await wait_out(clock, 7)
        await desk.has_handled(2)
        await desk.reaches(lag=0)
    assert [2] == await desk.jobs("effects")
    assert [1] == [job["payload"] for job in await desk.jobs("failed")]


@in_memory
async def test_the_lease_outlasts_a_transactions_timeout(desk, clock):
    """With one writer, a transaction that blocks renewals times out instead of losing the lock."""
    desk.gates[1] = asyncio.Event()
    options = {"timeout": 30, "lease": 30, "max_attempts": 1, "dead_letter": "failed"}
    async with desk.running(desk.handle_in_tx, **options):
        await desk.reaches(state="running")
        await clock.advance(16)  # Just before a renewal.
        await desk.stream.publish_many([1, 2])
        await until(lambda: desk.tried)
        await wait_out(clock, 30)
        await desk.has_handled(2)
    assert [1, 2] == desk.tried


@in_memory
async def test_a_functions_own_error_is_kept_under_a_timeout(desk):
    """An error within the time limit is reported as it is."""
    await desk.publish(1)
    desk.errors[1] = TimeoutError("the bank is slow")
    async with desk.running(timeout=7):
        assert "the bank is slow" in (await desk.reaches(state="failing")).failure.error


@in_memory
async def test_a_plain_function_is_awaited_until_it_returns(desk, store, clock, caplog):
    """Later events and a pause wait for a thread that has timed out, even for several leases."""
    release, calls = threading.Event(), []

    def handler(number: int):
        calls.append(number)
        if number == 1:
            release.wait(60)
            calls.append("returned")

    await desk.publish(1, 2)
    try:
        async with desk.running(handler, timeout=7, lease=300, max_attempts=1, on_poison="skip"):
            await until(lambda: calls)
            await wait_out(clock, 7)
            await desk.reaches(state="failing")
            for due in (93, *[100] * 6):
                await wait_out(clock, due)
            await desk.fleet.pause_consumer("orders", "ledger")
            with pytest.raises(InvalidArgument, match="has not paused"):
                await desk.fleet.move_consumer("orders", "ledger", "start", timeout=0.3)
            assert [1] == calls
            release.set()
            await desk.reaches(state="paused")
            await desk.fleet.resume_consumer("orders", "ledger")
            await until(lambda: 2 in calls)
        assert [1, "returned", 2] == calls
        assert [] == await store.locks()
        assert "waiting for its thread" in caplog.text
    finally:
        release.set()


@in_memory
async def test_a_consumer_that_lost_its_lock_waits_for_its_thread(desk, store, clock, caplog):
    """It does not take the lock again while the function runs, however long that is."""
    release, calls = threading.Event(), []

    def handler(number: int):
        calls.append(number)
        if len(calls) == 1:
            release.wait(60)

    await desk.publish(1, 2)
    try:
        async with desk.running(handler, timeout=15, lease=30):
            await until(lambda: calls)
            (lock,) = await store.locks()
            await desk.fleet.release_lock(lock.name, lock.token)
            await wait_out(clock, 10)
            await until(lambda: "lost its lock" in caplog.text)
            await until(lambda: "report state" not in {t.get_name() for t in asyncio.all_tasks()})
            await until(lambda: len(clock._sleepers) == 1)  # Only the standby's poll is left.
            for _ in range(6):
                await wait_out(clock, 10)
            await sleeps_until(clock, clock.now() + 10)
            assert ([1], []) == (calls, await store.locks())
            release.set()

            async def has_caught_up():
                await clock.advance(1)
                return 2 in calls

            await until(has_caught_up)
        assert [1, 1, 2] == calls
    finally:
        release.set()


@in_memory
@pytest.mark.parametrize(
    ("options", "error"),
    [
        ({"timeout": 0}, ValueError),
        ({"timeout": "soon"}, TypeError),
        ({"dead_letter": ""}, InvalidName),
        ({"dead_letter": "failed", "on_poison": "skip"}, ValueError),
    ],
)
async def test_invalid_options_are_rejected(desk, store, options, error):
    """An App passes both options to its consumer, which checks them."""
    app = App(store)
    app.consumer("orders", "ledger", **options)(desk.handle)
    with pytest.raises(error):
        app.runners(store)
