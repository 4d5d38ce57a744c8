"""A handler that saves its own offset and then fails.

After `save_offset` it is retried, until other code frees it. A committed `save_offset_tx` is final,
unless the handler has read or saved its offset before.
"""

import asyncio

import asyncpg
import pytest
from consumer_desk import wait_out
from waiting import until

from alkstore_core import DatabaseError, StreamEvent
from alkstore_core._consumers.controls import Controls
from alkstore_core._consumers.dispatch import EventCalls
from alkstore_core._consumers.offsets import Offsets
from alkstore_core.fleet._actions.stream_plans import skip_question
from alkstore_core.worker import Fail, Retry

NAMES = ("orders", "ledger")
LONG_S = 777
BLOCKED = (
    "SELECT count(*) FROM pg_locks WHERE NOT granted AND pid IN "
    "(SELECT pid FROM pg_stat_activity WHERE datname = current_database())"
)

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)


def saving(desk, how="stream"):
    """Return a handler that saves its offset first."""

    async def handle(number: int, event: StreamEvent):
        if how == "stream":
            await desk.stream.save_offset("ledger", event.offset)
        elif how == "receiver" and number not in desk.tried:
            async with desk.stream.subscribe("ledger") as events:
                await events.recv()
                await events.save_offset()
        elif how == "other name":
            await desk.stream.save_offset("audit", event.offset)
        elif how in {"commit", "rollback"}:
            async with desk.store.transaction() as tx:
                await tx.save_offset_tx(*NAMES, event.offset)
                if how == "rollback":
                    await tx.rollback()
        await desk.handle(number)

    return handle


@pytest.fixture
async def first(desk):
    """Publish two events, and return the offset of the first, which fails."""
    desk.errors[1] = Retry(delay=LONG_S)
    return (await desk.publish(1, 2))[0]


@pytest.mark.parametrize("how", ["stream", "receiver"])
async def test_it_is_retried(desk, first, clock, how):
    """The consumer is shown as failing meanwhile."""
    async with desk.running(saving(desk, how)):
        await desk.reaches(state="failing", offset=first)
        desk.errors.clear()
        await wait_out(clock, LONG_S)
        await desk.has_handled(1, 2)


async def test_it_is_retried_after_a_rollback(desk, first, clock):
    """`save_offset_tx` is final only if it commits."""
    async with desk.running(saving(desk, "rollback")):
        assert (await desk.reaches(state="failing")).failure.offset == first
        desk.errors.clear()
        await wait_out(clock, LONG_S)
        await desk.has_handled(1, 2)


async def test_a_skip_frees_it_once(desk, first):
    """The skip has no offset left to save."""
    async with desk.running(saving(desk)):
        await desk.reaches(state="failing")
        assert await skip_question(desk.store, *NAMES, first)
        assert await desk.fleet.skip_event(*NAMES, first)
        assert not await desk.fleet.skip_event(*NAMES, first)
        await desk.has_handled(2)


@in_memory
@pytest.mark.parametrize(("how", "ahead"), [("stream", 1), ("rollback", 0), ("other name", 0)])
async def test_a_save_by_other_code_during_the_attempt_frees_it(desk, first, how, ahead):
    """A save that the handler has rolled back, or made for another consumer, is not its own."""
    gate = desk.gates[1] = asyncio.Event()
    async with desk.running(saving(desk, how)):
        await until(lambda: desk.tried)
        await desk.stream.save_offset("ledger", first + ahead)
        gate.set()
        await desk.has_handled(2)


@in_memory
async def test_a_save_after_its_rollback_frees_it(desk, first, clock):
    """Other code saves the same offset while the consumer waits for the retry."""
    async with desk.running(saving(desk, "rollback")):
        await desk.reaches(state="failing")
        await desk.stream.save_offset("ledger", first)
        await clock.advance(LONG_S)
        await desk.has_handled(2)


@in_memory
@pytest.mark.parametrize("move", [None, "start", "past"])
async def test_it_outlasts_a_pause_but_not_a_move(desk, first, move):
    """After a move back, the event is handled only once."""
    async with desk.running(saving(desk)):
        await desk.reaches(state="failing")
        await desk.fleet.pause_consumer(*NAMES)
        await desk.reaches(state="paused")
        if move:
            await desk.fleet.move_consumer(*NAMES, first if move == "past" else move)
        desk.errors.clear()
        await desk.fleet.resume_consumer(*NAMES)
        await desk.has_handled(*([2] if move == "past" else [1, 2]))
        await desk.fleet.pause_consumer(*NAMES)
        await desk.reaches(state="paused")
        desk.handled.clear()
        await desk.publish(3)
        await desk.fleet.resume_consumer(*NAMES)
        await desk.has_handled(3)


async def test_it_becomes_one_dead_letter(desk, first, monkeypatch):
    """The answer to the first commit is lost."""
    dead_letter, desk.errors[1] = EventCalls.dead_letter, Fail("no")

    async def unanswered(*args):
        monkeypatch.setattr(EventCalls, "dead_letter", dead_letter)
        await dead_letter(*args)
        raise DatabaseError("away")

    monkeypatch.setattr(EventCalls, "dead_letter", unanswered)
    async with desk.running(saving(desk), dead_letter="dead"):
        await desk.has_handled(2)
    assert [each["offset"] for each in await desk.jobs("dead")] == [first]


@in_memory
@pytest.mark.usefixtures("first")
async def test_a_stop_or_restart_continues_after_the_saved_offset(desk):
    """Every release does that, so a handler can save first to run at most once."""
    desk.errors[2] = Fail("no")
    await desk.publish(3)
    async with desk.running(saving(desk)):
        await desk.reaches(state="failing")
    assert (await desk.details()).failure is None
    async with desk.running(saving(desk), resident=True):
        await desk.has_handled(3)
    assert desk.tried == [1, 2, 3]


@in_memory
async def test_a_skip_just_before_its_own_save_frees_it(desk, first, clock, monkeypatch):
    """Only the second attempt saves the offset, and the skip's notification is late."""
    is_retried, is_skipped = asyncio.Event(), asyncio.Event()
    monkeypatch.setattr(Controls, "until_changed", lambda _: asyncio.Event().wait())

    async def handle(number: int, event: StreamEvent):
        if desk.tried:
            is_retried.set()
            await is_skipped.wait()
            await desk.stream.save_offset("ledger", event.offset)
        await desk.handle(number)

    async with desk.running(handle):
        await desk.reaches(state="failing")
        await wait_out(clock, LONG_S)
        await is_retried.wait()
        assert await desk.fleet.skip_event(*NAMES, first)
        is_skipped.set()
        await wait_out(clock, LONG_S)
        await desk.has_handled(2)


@in_memory
async def test_it_becomes_a_dead_letter_without_rights_to_records(desk, first, monkeypatch):
    """The consumer goes on, instead of repeating the event without a pause."""

    async def denied(*_):
        return False

    monkeypatch.setattr(type(desk.store._runtime), "role_may", denied)
    monkeypatch.delattr(f"{Controls.__module__}.was_passed")
    desk.errors[1] = Fail("no")
    async with desk.running(saving(desk), dead_letter="dead"):
        await desk.has_handled(2)
    assert desk.tried == [1, 2]
    assert [each["offset"] for each in await desk.jobs("dead")] == [first]


def errors_after_commit(caplog):
    """Return the errors that were logged instead of being retried."""
    name = "alkstore.event.failed_after_commit"
    return [r.exc_info[1] for r in caplog.records if getattr(r, "event_name", "") == name]


@pytest.mark.parametrize(
    ("error", "options"),
    [
        (OSError("no mail"), {}),
        (DatabaseError("away"), {}),
        (OSError("no mail"), {"max_attempts": 1}),
        (Fail("no"), {"dead_letter": "dead"}),
    ],
)
async def test_a_committed_save_is_final(desk, caplog, error, options):
    """The error is logged. The event is neither retried nor treated as poisoned."""
    desk.errors[1] = error
    await desk.publish(1, 2)
    async with desk.running(saving(desk, "commit"), **options):
        await desk.has_handled(2)
    assert (desk.tried, await desk.jobs("dead")) == ([1, 2], [])
    assert errors_after_commit(caplog) == [error]


def checking(desk, how="offset"):
    """Return a handler that writes only if the saved offset is before its event."""

    async def handle(number: int, event: StreamEvent):
        if how == "plain":
            is_new = await desk.stream.get_offset("ledger") < event.offset
        elif how == "plain events":
            is_new = event in await desk.stream.read_from_consumer("ledger", 1)
        async with desk.store.transaction() as tx:
            if how == "offset":
                is_new = await tx.get_offset_tx(*NAMES) < event.offset
            elif how == "events":
                is_new = event in await tx.read_from_consumer_tx(*NAMES, 1)
            if is_new:
                await tx.enqueue_tx("ledger", number)
                await tx.save_offset_tx(*NAMES, event.offset)
        await desk.handle(number)

    return handle


@pytest.mark.parametrize("how", ["offset", "events", "plain", "plain events"])
async def test_a_handler_that_checks_its_offset_is_retried(desk, first, clock, how):
    """As in 0.9, the work after the commit is repeated, and the write is not."""
    async with desk.running(checking(desk, how)):
        await desk.reaches(state="failing", offset=first)
        desk.errors.clear()
        await wait_out(clock, LONG_S)
        await desk.has_handled(1, 2)
    assert (desk.tried, len(await desk.jobs("ledger"))) == ([1, 1, 2], 2)


async def test_a_handler_that_checks_its_offset_gets_its_dead_letter(desk):
    """As in 0.9, a failure after the commit poisons the event."""
    desk.errors[1] = Fail("no")
    await desk.publish(1, 2)
    async with desk.running(checking(desk), dead_letter="dead"):
        await desk.has_handled(2)
    assert (len(await desk.jobs("dead")), len(await desk.jobs("ledger"))) == (1, 2)


@in_memory
@pytest.mark.parametrize("read", ["after the save", "another consumer"])
async def test_other_reads_are_no_check(desk, read):
    """Neither can keep a retry from repeating the write, also at the next event."""

    async def handle(number: int, event: StreamEvent):
        async with desk.store.transaction() as tx:
            if read == "another consumer":
                await tx.get_offset_tx("orders", "audit")
            await tx.save_offset_tx(*NAMES, event.offset)
            await tx.get_offset_tx(*NAMES)
        await desk.handle(number)

    desk.errors[1] = desk.errors[2] = Retry(delay=LONG_S)
    await desk.publish(1, 2, 3)
    async with desk.running(handle):
        await desk.has_handled(3)
    assert desk.tried == [1, 2, 3]


@in_memory
async def test_a_plain_save_does_not_make_a_rollback_final(desk, first, clock):
    """The stored offset is that of the plain save, so it does not show a commit."""

    async def handle(number: int, event: StreamEvent):
        await desk.stream.save_offset("ledger", event.offset)
        await saving(desk, "rollback")(number, event)

    async with desk.running(handle):
        await desk.reaches(state="failing", offset=first)
        desk.errors.clear()
        await wait_out(clock, LONG_S)
        await desk.has_handled(1, 2)


@pytest.mark.parametrize("second", [saving, checking])
async def test_an_earlier_rollback_does_not_make_a_save_final(desk, first, clock, caplog, second):
    """The first attempt rolls back a final save. The second commits one that is not final."""

    async def handle(number: int, event: StreamEvent):
        await (second(desk) if desk.tried else saving(desk, "rollback"))(number, event)

    async with desk.running(handle):
        await desk.reaches(state="failing")
        await wait_out(clock, LONG_S)
        await until(lambda: len(desk.tried) >= 2)
        await desk.reaches(state="failing", offset=first)
        desk.errors.clear()
        await wait_out(clock, LONG_S)
        await desk.has_handled(1, 2)
    assert (desk.tried, errors_after_commit(caplog)) == ([1, 1, 1, 2], [])


@pytest.fixture
def refusals(desk, monkeypatch):
    """The errors that the next reads of the offset raise, once the handler has been called."""
    errors, read = [], type(desk.stream).get_offset

    async def refusing(*arguments):
        if errors and desk.tried:
            raise errors.pop()
        return await read(*arguments)

    monkeypatch.setattr(type(desk.stream), "get_offset", refusing)
    return errors


@in_memory
@pytest.mark.usefixtures("first")
async def test_an_outage_after_the_commit_does_not_lead_to_a_retry(desk, caplog, refusals):
    """The consumer cannot read its offset at first."""
    refusals.append(DatabaseError("away"))
    async with desk.running(saving(desk, "commit")):
        await desk.has_handled(2)
    assert (desk.tried, len(errors_after_commit(caplog)), refusals) == ([1, 2], 1, [])


@in_memory
@pytest.mark.usefixtures("first")
async def test_the_end_of_the_grace_period_ends_the_wait_for_an_answer(desk, refusals):
    """The next worker starts from whichever offset is saved."""
    refusals += [DatabaseError("away")] * 1000
    async with desk.running(saving(desk, "commit")):
        await until(lambda: desk.tried)
    assert desk.tried == [1]


@pytest.mark.parametrize("kind", ["async", "plain"])
async def test_a_timeout_after_the_commit_is_final(desk, clock, caplog, kind):
    """The next event waits for a plain function, which has succeeded when it returns."""
    loop = asyncio.get_running_loop()
    gate = desk.gates[1] = asyncio.Event()
    handle = saving(desk, "commit")

    def plain(number: int, event: StreamEvent):
        asyncio.run_coroutine_threadsafe(handle(number, event), loop).result()

    await desk.publish(1, 2)
    async with desk.running(handle if kind == "async" else plain, timeout=5, max_attempts=1):
        await until(lambda: desk.tried)
        await wait_out(clock, 5)
        if kind == "plain":
            await until(lambda: "waiting for its thread" in caplog.text)
            assert desk.tried == [1]
            gate.set()
        await until(lambda: 2 in desk.handled)
    assert desk.tried == [1, 2]
    errors = [type(error) for error in errors_after_commit(caplog)]
    assert errors == ([TimeoutError] if kind == "async" else [])


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
@pytest.mark.parametrize("ending", ["commits late", "stays open"])
@pytest.mark.usefixtures("first")
async def test_a_transaction_that_outlasts_its_handler(
    desk, url, clock, caplog, monkeypatch, ending
):
    """The consumer waits with one connection, for at most one lease, even through a pause.

    Only the retry can end a transaction that the handler has left open on its connection.
    """
    monkeypatch.setattr(f"{Offsets.__module__}.LOCK_WAIT_S", 0.05)
    waits, wait = [], Offsets.wait_until_unlocked

    async def counting(offsets):
        waits.append(is_unlocked := await wait(offsets))
        return is_unlocked

    async def handle(number: int, event: StreamEvent):
        await connection.execute("ROLLBACK; BEGIN")
        await desk.store.join(connection).save_offset_tx(*NAMES, event.offset)
        await desk.handle(number)
        await connection.execute("COMMIT")

    async def has_retried():
        await clock.advance(1)
        return len(desk.tried) > 1

    monkeypatch.setattr(Offsets, "wait_until_unlocked", counting)
    connection = await asyncpg.connect(url)
    try:
        desk.errors[1] = OSError("no answer")
        async with desk.running(handle, lease=30):
            await until(lambda: len(waits) >= 3)
            assert (desk.tried, caplog.text.count("may not have ended")) == ([1], 1)
            assert await connection.fetchval(BLOCKED) <= 1
            desk.errors.clear()
            if ending == "commits late":
                await desk.fleet.pause_consumer(*NAMES)
                await desk.fleet.resume_consumer(*NAMES)
                await until(lambda: len(waits) >= 5)
                await connection.execute("COMMIT")
                await desk.has_handled(2)
            else:
                await until(has_retried)
                await desk.has_handled(1, 2)
    finally:
        await connection.close()
    assert len(errors_after_commit(caplog)) == (ending == "commits late")


@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
async def test_sqlite_does_not_wait_a_lease_for_the_lock(desk, first, caplog, monkeypatch):
    """An open transaction would make the lease expire before the retry that could end it."""
    monkeypatch.setattr(Offsets, "wait_until_unlocked", lambda _: asyncio.sleep(0, result=False))
    async with desk.running(saving(desk, "rollback")):
        assert (await desk.reaches(state="failing")).failure.offset == first
    assert "may not have ended" not in caplog.text
