"""Unique keys and `once` while an application's Postgres transaction is open.

The tests take the worker's steps themselves, so that each race has one order.
"""

import asyncio
import contextlib
import threading

import psycopg
import pytest
from task_rig import running
from waiting import BLOCKED

from alkstore_core import DatabaseError
from alkstore_core._state import exclusion, unique
from alkstore_core._state.exclusion import parked, promote_waiters
from alkstore_core._state.keys import digest
from alkstore_core._state.unique import busy_keys, confirm_keys, free_keys
from alkstore_core._store.records import Records
from alkstore_core.worker import App, ClaimLost, current_job
from alkstore_postgres._adapters.for_psycopg import _AsyncPsycopg
from alkstore_postgres._session import JoinedSession

pytestmark = pytest.mark.slow

SNAPSHOT_LEVELS = ["REPEATABLE READ", "SERIALIZABLE"]
LEVELS = ["READ COMMITTED", *SNAPSHOT_LEVELS]
STATES = ["absent", "held", "stale", "dead"]
DAY = 86_400


@pytest.fixture(scope="module")
def url(databases):
    """One database for all tests. It is on Postgres, since only that has concurrent writers."""
    with databases.empty() as url:
        yield url


@pytest.fixture(autouse=True)
async def _empty_tables(store):
    async with store.transaction() as tx:
        for table in ("jobs", "dead_jobs", "records"):
            await tx.connection.exec_driver_sql(f"DELETE FROM alkstore.__alkstore_{table}")


@pytest.fixture
async def begin(url):
    """Begin a transaction on a new connection, and take its snapshot."""
    async with contextlib.AsyncExitStack() as stack:

        async def begin(level="READ COMMITTED"):
            tx = await psycopg.AsyncConnection.connect(url)
            stack.push_async_callback(tx.close)
            await tx.execute(f"SET TRANSACTION ISOLATION LEVEL {level}")
            await tx.execute("SELECT 1")
            return tx

        yield begin


class Steps:
    """A task, and the steps that a worker or an operator takes with its jobs."""

    def __init__(self, store):
        async def reindex(): ...

        self.task = App(store).task(name="reindex")(reindex)
        self.queue, self.records = store.queue("reindex"), Records(store)

    async def enqueue(self, key=7, **options):
        """Enqueue with a unique key."""
        return await self.task.using(unique_key=key, **options).enqueue()

    async def enqueue_many(self, keys, **options):
        """Enqueue a batch with unique keys."""
        calls = [self.task.using(unique_key=key, **options).bind() for key in keys]
        return await self.task._app.enqueue_many(calls)

    async def prepare(self, keys, state, **options):
        """Put unused keys into one of the `STATES`."""
        if state != "absent":
            await self.enqueue_many(keys, delay=DAY if state == "held" else None, **options)
        while handle := await self.claim():
            await (handle.fail("failed") if state == "dead" else handle.ack())

    async def claim(self):
        """Claim the next job."""
        return await self.queue.claim_one("worker")

    async def bury(self, key=7):
        """Enqueue a job, dead-letter it and return its ref."""
        ref = await self.enqueue(key)
        await (await self.claim()).fail("failed")
        return ref

    async def redrive(self):
        """Redrive the first dead job and claim it."""
        await self.queue.redrive((await self.queue.dead_jobs())[0].id)
        return await self.claim()

    async def confirm(self, *handles):
        """Call `confirm_keys`, which must not wait."""
        async with asyncio.timeout(20):
            return await confirm_keys(self.records, [("reindex", h.job) for h in handles])

    async def free(self, *handles):
        """Call `free_keys`, which must not wait."""
        async with asyncio.timeout(20):
            return await free_keys(self.records, [("reindex", h.job) for h in handles])

    async def busy(self, waiting):
        """Return whether the keys of waiting jobs are busy."""
        async with asyncio.timeout(20):
            return await busy_keys(self.records, waiting.values()) == set(waiting.values())


@pytest.fixture
def steps(store):
    """The steps on the test's store."""
    return Steps(store)


@pytest.fixture
def sent(monkeypatch):
    """The statements on the store's tables that joined transactions have sent."""
    execute, statements = _AsyncPsycopg.execute, []

    def counted(adapter, request):
        if "alkstore.__alkstore_" in request.sql and "pg_class" not in request.sql:
            statements.append(request.sql)
        return execute(adapter, request)

    monkeypatch.setattr(_AsyncPsycopg, "execute", counted)
    return statements


@contextlib.contextmanager
def serialization_failure():
    """Expect the error that applications retry above READ COMMITTED."""
    with pytest.raises(DatabaseError) as caught:
        yield
    assert isinstance(caught.value.__cause__, psycopg.errors.SerializationFailure)


@pytest.mark.parametrize("level", SNAPSHOT_LEVELS)
@pytest.mark.parametrize("until", ["finished", "started"])
@pytest.mark.parametrize("ending", ["success", "death", "cancellation"])
async def test_enqueue_fails_if_the_keys_job_ended_after_the_snapshot(
    steps, begin, level, until, ending
):
    """A Postgres transaction takes its snapshot, and then the job that holds a unique key ends.
    Enqueuing with that key in the transaction raises a serialization failure. In a new transaction
    it creates a job.
    """
    first = await steps.enqueue(unique_until=until)
    tx = await begin(level)
    if ending == "cancellation":
        await first.cancel()
    else:
        handle = await steps.claim()
        await (handle.ack() if ending == "success" else handle.fail("failed"))
    with serialization_failure():
        await steps.enqueue(tx=tx, unique_until=until)
    assert not (await steps.enqueue(tx=await begin(level), unique_until=until)).duplicate


@pytest.mark.parametrize("level", LEVELS)
async def test_transaction_takes_a_key_freed_after_its_snapshot(steps, begin, level):
    """A pending job has `unique_until="started"`, so it holds its unique key only until it starts.
    A transaction begins, and then a worker starts that job. Enqueuing with the same key in the
    transaction creates a new job, and doing so again returns the new job as a duplicate.
    """
    await steps.enqueue(unique_until="started")
    tx = await begin(level)
    await steps.free(await steps.claim())
    first, second = [await steps.enqueue(tx=tx, unique_until="started") for _ in range(2)]
    assert (first.duplicate, second.duplicate, second.id) == (False, True, first.id)


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("until", ["finished", "started"])
async def test_a_duplicate_leaves_the_job_unlocked(steps, begin, level, until):
    """A Postgres transaction enqueues with the unique key of a pending job, gets that job back as a
    duplicate, and stays open. A worker can still claim and acknowledge the job without blocking.
    """
    await steps.enqueue(unique_until=until)
    async with await begin() as other:
        await other.execute("SELECT FROM alkstore.__alkstore_jobs FOR UPDATE")
    tx = await begin(level)
    await tx.execute("SET LOCAL lock_timeout = '7s'")
    assert (await steps.enqueue(tx=tx, unique_until=until)).duplicate
    assert await (await tx.execute("SHOW lock_timeout")).fetchone() == ("7s",)
    async with asyncio.timeout(20):
        handle = await steps.claim()
        assert await steps.confirm(handle) == ({}, {}, {}, [])
        assert await handle.heartbeat(60)
        assert await handle.ack()


@pytest.mark.parametrize("level", LEVELS)
async def test_only_the_job_with_a_locked_key_waits(steps, begin, level):
    """Three jobs have `unique_until="started"`, so a worker must free each job's unique key before
    it starts the job. An open transaction has locked one key by enqueuing a duplicate. The worker
    frees the other two keys at once, and the locked key only after the transaction commits.
    """
    refs = [await steps.enqueue(key, unique_until="started") for key in range(3)]
    tx = await begin(level)
    assert (await steps.enqueue(1, tx=tx, unique_until="started")).duplicate
    handles = [await steps.claim() for _ in refs]
    waiting = await steps.free(*handles)
    assert list(waiting) == [refs[1].id]
    assert await steps.busy(waiting)
    assert not (await steps.enqueue(0, unique_until="started")).duplicate

    await tx.commit()
    assert not await steps.busy(waiting)
    assert await steps.free(*handles) == {}
    again = [(await steps.enqueue(key, unique_until="started")).duplicate for key in range(3)]
    assert again == [True, False, False]


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("commits", [True, False])
@pytest.mark.parametrize("record", ["its own", "another job's", "pruned"])
async def test_redriven_job_waits_for_the_transaction_that_took_its_key(
    steps, clock, begin, level, commits, record
):
    """An open transaction enqueues a new job with the unique key of a dead job. The dead job is
    then redriven, and cannot start until the transaction ends. If the transaction commits, the new
    job keeps the key. If it rolls back, the redriven job gets the key back.
    """
    dead = await steps.bury()
    if record != "its own":
        await steps.enqueue()
        await (await steps.claim()).ack()
    if record == "pruned":
        await clock.advance(120)
        await steps.records.prune()
    tx = await begin(level)
    new = await steps.enqueue(tx=tx)
    handle = await steps.redrive()
    waiting, duplicates, *_ = await steps.confirm(handle)
    assert (list(waiting), duplicates) == ([dead.id], {})
    assert await steps.busy(waiting)

    await (tx.commit() if commits else tx.rollback())
    assert not await steps.busy(waiting)
    assert await steps.confirm(handle) == ({}, {dead.id: new.id} if commits else {}, {}, [])
    assert (await steps.enqueue()).id == (new.id if commits else dead.id)


@pytest.mark.parametrize("pruned", [True, False])
async def test_worker_does_not_block_on_the_key_of_a_redriven_job(
    steps, clock, begin, monkeypatch, pruned
):
    """A dead job with a unique key is redriven, so a worker must reserve that key again before it
    runs the job. Just then, a transaction enqueues another job with the same key and stays open.
    The worker's attempt to reserve the key returns "busy" instead of blocking.
    """
    dead = await steps.bury()
    await steps.enqueue()
    await (await steps.claim()).ack()
    if pruned:
        await clock.advance(120)
        await steps.records.prune()
    handle, peek = await steps.redrive(), steps.records.reader().peek_records

    async def peek_and_lose(keys):
        found = await peek(keys)
        await steps.enqueue(tx=await begin())
        return found

    monkeypatch.setattr(steps.records.reader(), "peek_records", peek_and_lose)
    assert list((await steps.confirm(handle)).busy) == [dead.id]


@pytest.mark.parametrize("level", LEVELS)
async def test_enqueue_does_not_take_the_key_of_a_job_redriven_meanwhile(
    steps, begin, monkeypatch, level
):
    """A call begins to enqueue a job with the unique key of a dead job. In the middle of the call,
    the dead job is redriven and started. The call creates no second job, and returns the redriven
    one. At REPEATABLE READ and SERIALIZABLE, it raises a serialization failure instead.
    """
    dead, lock = await steps.bury(), JoinedSession.add_or_lock_records

    async def start_and_lock(*arguments):
        monkeypatch.undo()
        assert await steps.confirm(await steps.redrive()) == ({}, {}, {}, [])
        return await lock(*arguments)

    monkeypatch.setattr(JoinedSession, "add_or_lock_records", start_and_lock)
    tx = await begin(level)
    with serialization_failure() if level in SNAPSHOT_LEVELS else contextlib.nullcontext():
        assert (await steps.enqueue(tx=tx)).id == dead.id
    await tx.commit()
    assert (await steps.enqueue()).id == dead.id
    assert await steps.claim() is None


@pytest.mark.parametrize("level", SNAPSHOT_LEVELS)
async def test_enqueue_fails_if_a_seemingly_expired_job_has_started(steps, clock, begin, level):
    """A job with a unique key expires in five seconds. A Postgres transaction takes its snapshot,
    and then a worker starts the job. Six seconds later, the snapshot shows the job as expired,
    although it is running. Enqueuing with its key in that transaction raises a serialization
    failure.
    """
    await steps.enqueue(expires=5)
    tx = await begin(level)
    assert await steps.confirm(await steps.claim()) == ({}, {}, {}, [])
    await clock.advance(6)
    with serialization_failure():
        await steps.enqueue(tx=tx)


async def test_a_key_that_is_always_locked_does_not_starve_its_job(store, begin):
    """A job with `unique_until="started"` can start only after a worker frees its unique key. An
    application keeps that key locked by enqueuing duplicates in one transaction right after
    another. The job still starts.
    """
    app, started = App(store), asyncio.Event()

    @app.task
    async def reindex():
        started.set()

    unique = reindex.using(unique_key=7, unique_until="started")
    await unique.enqueue()
    tx, monitor = await begin(), await begin()
    await monitor.commit()
    await monitor.set_autocommit(True)
    assert (await unique.using(tx=tx).enqueue()).duplicate
    async with running(app):
        while not started.is_set():
            if (await (await monitor.execute(BLOCKED)).fetchone())[0]:
                await tx.commit()
            await unique.using(tx=tx).enqueue()
            await asyncio.sleep(0.01)
        await tx.rollback()


@pytest.mark.parametrize("until", ["finished", "started"])
@pytest.mark.parametrize("joined", [True, False])
async def test_batch_does_not_deadlock_with_a_transaction_on_the_same_keys(
    steps, begin, until, joined
):
    """An open transaction has enqueued a job with a unique key. An `enqueue_many` call with that
    key and several others blocks on the transaction. The transaction then enqueues with those other
    keys too, and commits. There is no deadlock, and both callers get the same jobs.
    """
    rival, monitor, tx = await begin(), await begin(), await begin()
    await monitor.commit()
    await monitor.set_autocommit(True)
    for state in STATES if until == "started" else ["absent", "stale", "dead"]:
        first, *later = sorted((f"{state}{n}" for n in range(5)), key=digest)
        for key, each in zip([first, *later], [state, *STATES], strict=True):
            await steps.prepare([key], each, unique_until=until)
        taken = await steps.enqueue(first, tx=rival, unique_until=until)
        batch = asyncio.create_task(
            steps.enqueue_many([*later, first], tx=tx if joined else None, unique_until=until)
        )
        while not (await (await monitor.execute(BLOCKED)).fetchone())[0]:
            assert not batch.done()
        others = await steps.enqueue_many(later, tx=rival, unique_until=until)
        await rival.commit()
        assert [ref.id for ref in await batch] == [ref.id for ref in (*others, taken)]
        await tx.commit()


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("until", ["finished", "started"])
async def test_a_batch_costs_the_same_at_any_size(steps, begin, sent, level, until):
    """`enqueue_many` sends no more SQL statements for 16 unique keys than for 4. The batches mix
    unused keys with keys of pending, finished and dead jobs.
    """
    costs = []
    for size in (1, 4):
        keys = {state: [f"{state}{size}{n}" for n in range(size)] for state in STATES}
        for state in STATES:
            await steps.prepare(keys[state], state, unique_until=until)
        async with await begin() as other:
            for table in ("jobs", "dead_jobs"):
                await other.execute(f"SELECT FROM alkstore.__alkstore_{table} FOR UPDATE")
        tx = await begin(level)
        sent.clear()
        wanted = [key for each in keys.values() for key in each]
        refs = await steps.enqueue_many(wanted, tx=tx, unique_until=until)
        assert [ref.duplicate for ref in refs] == [key in keys["held"] for key in wanted]
        await tx.rollback()
        costs.append(len(sent))
    assert 0 < costs[1] <= costs[0]


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("until", ["finished", "started"])
async def test_one_enqueue_is_one_statement(steps, begin, sent, level, until):
    """In an application's transaction, an enqueue sends exactly one SQL statement, whether it has a
    group, a new unique key, or the key of a pending or finished job.
    """
    for state in STATES[:3]:
        await steps.prepare([state], state, unique_until=until)
    await steps.task.using(tx=(tx := await begin(level))).enqueue()
    sent.clear()
    refs = [await steps.enqueue(state, tx=tx, unique_until=until) for state in STATES[:3]]
    await steps.task.using(tx=tx, group="g").enqueue()
    assert ([ref.duplicate for ref in refs], len(sent)) == ([False, True, False], 4)


async def test_jobs_that_hold_their_keys_are_confirmed_together(steps, monkeypatch):
    """A worker checks the keys of eight claimed jobs with two statements."""
    await steps.enqueue_many(range(8))
    handles = [await steps.claim() for _ in range(8)]
    driver, reads = type(steps.records.reader()._reads), []
    run = driver.run
    monkeypatch.setattr(driver, "run", lambda *a: reads.append(a[2]) or run(*a))
    monkeypatch.setattr(unique, "_take_back", lambda *_: pytest.fail("a key was taken again"))
    assert await steps.confirm(*handles) == ({}, {}, {}, [])
    assert [each.__name__ for each in reads] == ["peek_records", "get_records"]


async def test_a_job_waits_for_a_cancelled_one_whose_record_is_locked(steps, begin):
    """A lock on the record that names the cancelled job does not hide that job."""
    old = await steps.enqueue()
    await steps.claim()
    assert await old.cancel()
    new = await steps.enqueue()
    handle = await steps.claim()
    await (await begin()).execute(
        "SELECT FROM alkstore.__alkstore_records WHERE key ^@ 'displaced/' FOR UPDATE"
    )
    assert (await steps.confirm(handle)).cancelled == {new.id: [old.id]}


async def test_a_cancelled_job_does_not_wait_for_itself(steps):
    """It has lost its key, and gets it back because the new job was cancelled too."""
    old = await steps.enqueue()
    handle = await steps.claim()
    assert await old.cancel()
    assert await (await steps.enqueue()).cancel()
    assert await steps.confirm(handle) == ({}, {}, {}, [])


@pytest.mark.parametrize("level", LEVELS)
async def test_a_job_waits_for_one_that_started_before_its_cancel_committed(steps, begin, level):
    """The cancelling transaction has seen the second job waiting for the first."""
    first = await steps.enqueue()
    first_claim = await steps.claim()
    assert await first.cancel()
    second = await steps.enqueue()
    await steps.claim()
    tx = await begin(level)
    assert await second.cancel(tx=tx)
    third = await steps.enqueue(tx=tx)
    await first_claim.fail("failed")
    await tx.commit()
    third_claim = await steps.claim()
    assert (await steps.confirm(third_claim)).cancelled == {third.id: [first.id, second.id]}

    assert await third.cancel()
    fourth = await steps.enqueue()
    check = await steps.confirm(await steps.claim())
    assert check.cancelled == {fourth.id: [second.id, third.id]}


@pytest.mark.parametrize("then", ["ends", "dies", "is followed"])
async def test_a_redriven_job_is_no_duplicate_of_one_that_has_just_ended(steps, monkeypatch, then):
    """The holder is being cancelled, and ends during the check."""
    redriven = await steps.bury()
    old = await steps.enqueue()
    old_claim = await steps.claim()
    assert await old.cancel()
    handle, take_back = await steps.redrive(), unique._take_back
    assert (await steps.confirm(handle)).cancelled == {redriven.id: [old.id]}

    async def before_the_end(*arguments):
        holder = await take_back(*arguments)
        await (old_claim.fail("failed") if then == "dies" else old_claim.ack())
        if then == "is followed":
            await steps.enqueue()
        return holder

    monkeypatch.setattr(unique, "_take_back", before_the_end)
    check = await steps.confirm(handle)
    assert (list(check.busy), check.duplicates) == ([redriven.id], {})
    assert not await steps.busy(check.busy)


async def test_a_redriven_job_waits_for_one_that_is_cancelled_during_its_check(steps, monkeypatch):
    """The running job loses the key to a call that is cancelled too, so the key is free again."""
    redriven = await steps.bury()
    running_job = await steps.enqueue()
    await steps.claim()
    handle, take_back = await steps.redrive(), unique._take_back

    async def after_two_cancels(*arguments):
        assert await running_job.cancel()
        assert await (await steps.enqueue()).cancel()
        return await take_back(*arguments)

    monkeypatch.setattr(unique, "_take_back", after_two_cancels)
    assert (await steps.confirm(handle)).cancelled == {redriven.id: [running_job.id]}


@pytest.mark.parametrize("commits", [True, False])
@pytest.mark.parametrize("state", ["absent", "stale", "dead"])
async def test_enqueue_waits_for_the_transaction_that_took_its_key(steps, begin, state, commits):
    """An open transaction has enqueued a job with a unique key, so a second enqueue with that key
    blocks. If the transaction commits, the second enqueue returns the transaction's job. If it
    rolls back, the second enqueue creates the job.
    """
    await steps.prepare([7], state)
    rival, monitor = await begin(), await begin()
    first = await steps.enqueue(tx=rival)
    second = asyncio.create_task(steps.enqueue())
    while not (await (await monitor.execute(BLOCKED)).fetchone())[0]:
        assert not second.done()
        await monitor.commit()
    await (rival.commit() if commits else rival.rollback())
    assert ((await second).id == first.id, len(await steps.queue.jobs())) == (commits, 1)


@pytest.mark.parametrize("level", LEVELS)
async def test_duplicate_in_a_batch_does_not_lock_the_existing_job(steps, begin, level):
    """A pending job has a unique key. A transaction calls `enqueue_many` with that key, is told
    that it is a duplicate, and stays open. A worker can still claim and start the pending job.
    """
    await steps.enqueue()
    refs = await steps.enqueue_many([7, 8], tx=await begin(level))
    assert [ref.duplicate for ref in refs] == [True, False]
    assert await steps.confirm(await steps.claim()) == ({}, {}, {}, [])


async def test_new_keys_do_not_conflict(steps, begin):
    """Overlapping SERIALIZABLE transactions that enqueue with different unique keys all commit."""
    transactions = [await begin("SERIALIZABLE") for _ in range(3)]
    for key, tx in enumerate(transactions * 2):
        await steps.enqueue(key, tx=tx)
    for tx in transactions:
        await tx.commit()
    assert len(await steps.queue.jobs()) == 6


@pytest.mark.parametrize("plain", [True, False])
async def test_serializable_jobs_that_call_once_do_not_conflict(store, url, begin, plain):
    """Three jobs run at the same time, each in its own SERIALIZABLE transaction. Each calls `once`,
    which records that the job has done its writes, and enqueues another job. All three transactions
    commit without a serialization failure.
    """
    app, follow_up = App(store), Steps(store).task
    barrier = (threading if plain else asyncio).Barrier(3)

    def book_sync():
        with psycopg.connect(url) as tx:
            tx.isolation_level = psycopg.IsolationLevel.SERIALIZABLE
            first = current_job().once_sync(tx)
            barrier.wait(20)
            follow_up.using(tx=tx).enqueue_sync()
            barrier.wait(20)
        return first

    async def book():
        tx = await begin("SERIALIZABLE")
        first = await current_job().once(tx)
        await barrier.wait()
        await follow_up.using(tx=tx).enqueue()
        await barrier.wait()
        await tx.commit()
        return first

    task = app.task(name="book", keep_result=60, max_attempts=1)(book_sync if plain else book)
    refs = [await task.enqueue() for _ in range(3)]
    async with running(app):
        assert [await ref.result() for ref in refs] == [True] * 3


@pytest.mark.parametrize("level", LEVELS)
async def test_once_raises_after_its_record_was_pruned(store, clock, begin, level):
    """`job.once` stores a record, so that it returns true only the first time that a job calls it.
    A job calls it and finishes, and two days later the record is pruned. Calling `once` again for
    that job, as a long-frozen worker might, raises an error instead of returning true.
    """
    app, jobs = App(store), []

    @app.task(keep_result=60)
    async def credit():
        jobs.append(current_job())
        async with store.transaction() as tx:
            assert await current_job().once(tx)
        jobs.append(await begin(level))

    async with running(app):
        await (await credit.enqueue()).result()
    job, old = jobs
    await clock.advance(2 * DAY)
    await Records(store).prune()
    with serialization_failure() if level in SNAPSHOT_LEVELS else pytest.raises(ClaimLost):
        await job.once(old)
    await old.rollback()
    with pytest.raises(ClaimLost):
        await job.once(await begin(level))


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("lock", [None, "a"], ids=["at once", "in steps"])
@pytest.mark.parametrize("rival", ["replace", "claim", "start"])
async def test_replacement_that_races_with_a_replacement_or_claim_leaves_one_job(
    steps, begin, level, lock, rival
):
    """A transaction enqueues with a job's unique key, `replace=True` and priority 2, and retries
    after a serialization failure. At the same time, another transaction replaces that job, or a
    worker claims and finishes it. In the end the queue has exactly one job, with priority 2.
    """
    first = await steps.enqueue(replace=True)
    tx, other = await begin(level), await begin()
    if rival == "replace":
        await steps.enqueue(replace=True, priority=1, tx=other)
        assert await steps.claim() is None
    elif (handle := await steps.claim()) and rival == "start":
        await steps.free(handle)
    options = {"replace": True, "priority": 2, "lock": lock, "tx": tx}
    call = asyncio.create_task(steps.enqueue(**options))
    await asyncio.wait([call], timeout=0.05)
    await other.commit()
    if level in SNAPSHOT_LEVELS and rival != "start":
        with serialization_failure():
            await call
        await tx.rollback()
        call = steps.enqueue(**options)
    assert ((await call).id == first.id) == (rival == "replace")
    if rival != "replace":
        assert await asyncio.wait_for(handle.ack(), 20)
    await tx.commit()
    assert [job.priority for job in await steps.queue.jobs()] == [2]


async def test_ready_job_is_found_again_after_a_replacement_rolls_back(steps, begin, clock):
    """An open transaction has changed a ready job with `replace=True`, which locks the job so that
    workers cannot claim it. `next_due`, which tells a worker when to look for jobs again, answers
    two seconds. The transaction rolls back, and two seconds later the job can be claimed.
    """
    session, tx = steps.records.reader(), await begin()
    await steps.enqueue(replace=True)
    assert await session.next_due(["reindex"]) == {}
    await steps.enqueue(replace=True, tx=tx)
    assert await steps.claim() is None
    assert await session.next_due(["reindex"]) == {"reindex": 2}
    await tx.rollback()
    await clock.advance(2)
    assert await session.next_due(["reindex"]) == {"reindex": 0}
    await (await steps.claim()).ack()
    assert await session.next_due(["reindex"]) == {}


async def test_free_lock_skips_waiting_jobs_that_are_being_replaced(steps, begin):
    """Four jobs wait for the same lock, which has become free. An open transaction is changing the
    two oldest with `replace=True`, so they are skipped and the third job is made ready. After the
    transaction rolls back, the oldest job is the next to be made ready.
    """
    tx, gate, options = await begin(), digest("a"), {"replace": True, "lock": "a"}
    refs = await steps.enqueue_many(range(4), **options)
    order = sorted(range(4), key=lambda key: refs[key].id)
    while handle := await steps.claim():
        await (await steps.records.writer()).settle([parked(handle, gate)])
    await steps.enqueue_many(order[:2], tx=tx, **options)
    for key, blocked in ((order[2], {gate}), (order[0], set())):
        assert await promote_waiters(steps.records) == blocked
        assert (await steps.claim()).job.headers["alkstore-ref"] == refs[key].id
        assert await steps.claim() is None
        await tx.rollback()


async def test_free_lock_skips_a_job_whose_replacement_begins_late(steps, begin, monkeypatch):
    """The second waiter is chosen in place of the first, but is then replaced too."""
    tx, options = await begin(), {"replace": True, "lock": "a"}
    refs = await steps.enqueue_many(range(3), **options)
    first, second, third = sorted(range(3), key=lambda key: refs[key].id)
    while handle := await steps.claim():
        await (await steps.records.writer()).settle([parked(handle, digest("a"))])
    await steps.enqueue(first, tx=tx, **options)
    choose = exclusion._behind_replaced

    async def choose_and_replace(records, head):
        chosen = await choose(records, head)
        await steps.enqueue(second, tx=tx, **options)
        return chosen

    monkeypatch.setattr(exclusion, "_behind_replaced", choose_and_replace)
    await promote_waiters(steps.records)
    assert (await steps.claim()).job.headers["alkstore-ref"] == refs[third].id


async def test_replace_leaves_no_row_lock_on_a_job_claimed_meanwhile(steps, begin):
    """A call with `replace=True` has to wait for another transaction that uses the same unique key.
    Meanwhile, a worker claims the job that was to be replaced. The call then creates a new job
    instead. The caller's transaction, which is still open, holds no row lock on the claimed job.
    """
    await steps.enqueue(replace=True)
    tx, other = await begin(), await begin()
    await steps.enqueue(unique_until="started", tx=other)
    call = asyncio.create_task(steps.enqueue(replace=True, tx=tx))
    waits = f"SELECT FROM unnest(pg_blocking_pids({tx.info.backend_pid}))"
    while not (await other.execute(waits)).rowcount:
        assert not call.done()
    await steps.claim()
    await other.commit()
    assert not (await call).duplicate
    await other.execute("SELECT FROM alkstore.__alkstore_jobs FOR UPDATE NOWAIT")
