"""A job that may not start costs no slot, attempt or rate, delays no other and keeps its place."""

import asyncio
import contextlib
import json
import sqlite3

import psycopg
import pytest
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import App, DatabaseError, Snooze, StopToken, current_job, open_store
from alkstore_core._app.activity import Activity
from alkstore_core._state import keys
from alkstore_core._state.exclusion import (
    WAITERS_PER_READ,
    acquire,
    lock_of,
    parked,
    promote_waiters,
)
from alkstore_core._store.records import Records, record
from alkstore_core.fleet import Fleet
from alkstore_core.worker import run
from alkstore_core.worker._loop.jobs.completer import commit
from alkstore_core.worker._loop.state import Run
from alkstore_core.worker._tasks.drain import handler_route


async def counted_starts(store, task):
    """Return the starts that the stored rate limit counts."""
    stored = await Records(store).get(f"limit/{task.name}")
    return sum(jobs for _, jobs, _ in json.loads(stored.value)["starts"])


class TestWaiting(OnEveryEngine):
    """One process, unless a test starts two workers."""

    async def test_lock_waiters_keep_their_place(self, app, store, clock, caplog):
        """When the lock is free, its waiters come before younger jobs."""
        order, gate = [], asyncio.Event()
        caplog.set_level("INFO", "alkstore_core")

        @app.task(name="t")
        async def step(label: str):
            order.append(label)
            if label == "holder":
                await gate.wait()

        probe = app.task(lambda: None, name="probe")
        for label in ("holder", "waiter"):
            await step.using(lock="a").enqueue(label)
        async with running(app):
            await counts(store.queue("t"), delayed=1, processing=1)
            await Fleet(store).pause("t")
            await until(lambda: "paused" in caplog.text)
            # A claim from before the pause may still be under way, and take the next job.
            await probe.enqueue()
            await counts(store.queue("probe"), ready=0, processing=0)
            await clock.advance(2)
            await step.enqueue("younger")
            await clock.advance(2)
            gate.set()
            await counts(store.queue("t"), ready=2, processing=0)
        await Fleet(store).resume("t")
        async with running(app, concurrency=1):
            await until(lambda: len(order) == 3)
        assert order == ["holder", "waiter", "younger"]
        assert [each async for each in Records(store).scan("waiter/")] == []
        assert [each async for each in Records(store).scan("lock/")] == []

    async def test_many_locks_with_many_waiters(self, app):
        """Every lock passes on at once, however many others have waiters, in any two workers."""
        inside, attempts = set(), []

        @app.task
        async def step(lock: int):
            assert lock not in inside
            inside.add(lock)
            await asyncio.sleep(0.001)
            inside.remove(lock)
            attempts.append(current_job().attempt)

        await asyncio.gather(*(step.using(lock=n % 40).enqueue(n % 40) for n in range(120)))
        async with running(app, concurrency=120), running(app, concurrency=5):
            await until(lambda: len(attempts) == 120)
        assert set(attempts) == {1}

    @pytest.mark.parametrize("named", [False, True])
    async def test_every_gate_is_found_behind_a_long_line(self, app, store, named):
        """A check passes over the waiters of a held lock, however many they are."""
        task, queue, records = app.task(lambda: None, name="t"), store.queue("t"), Records(store)
        first, second = sorted("ab", key=keys.digest)
        for lock in [first] * (WAITERS_PER_READ + 2) + [second] * 2:
            await task.using(lock=lock).enqueue()
        route = handler_route(queue, "", None)
        runs = [Run(handle, route, 0) for handle in await queue.claim_batch("killed", 100)]
        await acquire(records, {keys.digest(first): runs[:1]})
        await commit(records, {run: parked(run.handle, lock_of(run.job)) for run in runs[1:]})
        await promote_waiters(records, [keys.digest(second)] if named else None)
        promoted = await queue.claim_batch("w", 100)
        assert [lock_of(each.job) for each in promoted] == [keys.digest(second)]

    async def test_waiter_that_is_gone_is_skipped(self, app, store):
        """A cancelled waiter does not keep the lock from the next one."""
        gate = asyncio.Event()

        @app.task(name="t", keep_result=60)
        async def step():
            await gate.wait()

        refs = [await step.using(lock="a").enqueue() for _ in range(4)]
        async with running(app):
            await counts(store.queue("t"), delayed=3)
            assert await refs[1].cancel()
            assert await refs[2].cancel()
            gate.set()
            await refs[3].result()

    async def test_job_limit_uses_no_rate(self, app, store):
        """A process that may start one more job counts one start."""
        task = app.task(lambda: None, name="t", rate_limit="3/h", keep_result=60)
        for ref in [await task.enqueue() for _ in range(3)]:
            runners, stop = app.runners(store), StopToken()
            Activity(runners, 1)
            worker = asyncio.create_task(run(*runners, stop=stop, signals=False))
            await reaches(ref, state="succeeded", attempts=1)
            stop.stop()
            await worker
        assert await counted_starts(store, task) == 3

    async def test_reserved_starts_are_returned(self, app, store):
        """Far below its limit a task reserves starts in advance, but only real ones count."""
        task = app.task(lambda: None, name="t", rate_limit="10000/h", keep_result=60)
        async with running(app):
            for _ in range(5):
                await (await task.enqueue()).result()

            async def is_exact():
                return await counted_starts(store, task) == 5

            await until(is_exact)
            await (await task.enqueue()).result()
        assert await counted_starts(store, task) == 6

    async def test_rate_is_exact_with_reservations(self, app, store, clock):
        """Two workers together start exactly the limit, and the rest in the next period."""
        starts = []

        @app.task(name="t", rate_limit="300/m")
        async def limited():
            starts.append(clock.now())

        await asyncio.gather(*(limited.enqueue() for _ in range(320)))
        async with running(app), running(app):
            await counts(store.queue("t"), ready=20, processing=0)
            await asyncio.sleep(0.3)
            assert len(starts) == 300
            await clock.advance(66)

            async def has_started_all():
                # Starts that were confirmed after the jump count for another period.
                await clock.advance(1)
                return len(starts) == 320

            await until(has_started_all)

    async def test_global_concurrency_in_two_workers(self, app):
        """The limit is reached and never exceeded, and waiting uses no attempt."""
        inside, seen = [], []

        @app.task(global_concurrency=3)
        async def limited():
            inside.append(1)
            seen.append((len(inside), current_job().attempt))
            await asyncio.sleep(0.005)
            inside.pop()

        await asyncio.gather(*(limited.enqueue() for _ in range(40)))
        async with running(app), running(app):
            await until(lambda: len(seen) == 40)
        assert (max(seen), {attempt for _, attempt in seen}) == ((3, 1), {1})

    async def test_failed_check_delays_no_other_task(self, app, store, monkeypatch, caplog):
        """A job whose lock cannot be checked keeps its attempt, and runs once that works."""
        session = Records(store).reader()
        add = session.add_records

        async def failing(writes):
            if writes[0].key.startswith("lock/"):
                raise DatabaseError("no")
            return await add(writes)

        attempt = app.task(lambda: current_job().attempt, name="a", keep_result=60)
        other = app.task(lambda: 1, name="b", keep_result=60)
        ref = await attempt.using(lock="a").enqueue()
        monkeypatch.setattr(session, "add_records", failing)
        async with running(app, concurrency=1):
            await until(lambda: "cannot check limits" in caplog.text)
            await (await other.enqueue()).result()
            monkeypatch.undo()
            assert await ref.result() == 1

    @pytest.mark.parametrize("options", [{}, {"queue": "q"}])
    @pytest.mark.parametrize("style", ["async", "plain"])
    async def test_jobs_that_wait_for_results(self, store, style, options):
        """Parents lend their slots to their children, and no more of them start than before."""
        app, parents = App(store, concurrency=2, queues={"q": 2}), []
        double = app.task(lambda n: 2 * n, name="double", keep_result=60, **options)

        async def awaits(n: int) -> int:
            parents.append(n)
            value = await (await double.enqueue(n)).result()
            assert len(parents) <= 2
            parents.remove(n)
            return value

        def blocks(n: int) -> int:
            return double.enqueue_sync(n).result_sync()

        parent = app.task(awaits if style == "async" else blocks, keep_result=60, **options)
        refs = [await parent.enqueue(n) for n in range(6)]
        async with running(app):
            assert [await ref.result() for ref in refs] == [0, 2, 4, 6, 8, 10]

    async def test_nested_waits_keep_the_limit(self, app):
        """A task that is awaited and waits for a third one stays within its concurrency."""
        inside, most = [], []
        leaf = app.task(lambda: 1, name="leaf", keep_result=60)

        @app.task(keep_result=60, concurrency=2)
        async def middle() -> int:
            inside.append(1)
            most.append(len(inside))
            await (await leaf.enqueue()).result()
            return inside.pop()

        @app.task(keep_result=60)
        async def top() -> int:
            return await (await middle.enqueue()).result()

        refs = [await top.enqueue() for _ in range(8)]
        async with running(app):
            assert [await ref.result() for ref in refs] == [1] * 8
        assert max(most) <= 2

    @pytest.mark.parametrize("obstacle", ["job limit", "isolation"])
    async def test_awaited_job_is_not_delayed(self, app, store, obstacle):
        """It starts in a process that has reached --max-jobs, and beside an isolated parent."""
        child = app.task(lambda: 1, name="child", keep_result=60)

        @app.task(name="parent", keep_result=60, max_attempts=2)
        async def parent() -> int:
            return await (await child.enqueue()).result()

        ref, runners, stop = await parent.enqueue(), app.runners(store), StopToken()
        if obstacle == "isolation":
            await (await store.queue("parent").claim_one("w")).retry("worker process died: ", 0)
        else:
            Activity(runners, 1)
        worker = asyncio.create_task(run(*runners, stop=stop, signals=False))
        try:
            assert await ref.result(20) == 1
        finally:
            stop.stop()
            await worker

    async def test_waiter_that_release_0_2_is_parking_stays(self, store):
        """That release lists a waiter before it delays the job."""
        await App(store).task(lambda: None, name="t").using(lock="a").enqueue()
        ref = (await store.queue("t").claim_one("0.2")).job.headers["alkstore-ref"]
        records, key = Records(store), f"waiter/gate/queue/{ref}"
        await (await records.writer()).put_records([record(key, None, 60, ref)])
        await promote_waiters(records)
        assert await records.get(key)

    async def test_job_that_waits_for_its_own_task(self, app):
        """Recursion finishes on one slot, and the slot counts again afterwards."""
        gate, held = asyncio.Event(), []

        @app.task(keep_result=60, concurrency=1)
        async def factorial(n: int) -> int:
            return n * await (await factorial.enqueue(n - 1)).result() if n else 1

        @app.task
        async def hold():
            held.append(1)
            await gate.wait()

        async with running(app, concurrency=1):
            assert await (await factorial.enqueue(4)).result() == 24
            await asyncio.gather(hold.enqueue(), hold.enqueue())
            await until(lambda: held)
            await asyncio.sleep(0.05)
            assert held == [1]


@pytest.mark.parametrize("options", [{}, {"rate_limit": "3/h"}])
async def test_open_transaction_delays_only_its_jobs(postgres_url, options):
    """Jobs whose keys a transaction has repeated wait for its end, without a slot or any rate."""
    app, starts = App(postgres_url, concurrency=1), []

    @app.task(name="t", keep_result=60, **options)
    async def reindex(label: str) -> int:
        starts.append(label)
        return current_job().attempt

    debounced = [reindex.using(unique_key=key, unique_until="started") for key in range(2)]
    refs = [await task.enqueue("held") for task in debounced]
    async with await psycopg.AsyncConnection.connect(postgres_url) as tx:
        for task in debounced:
            assert (await task.using(tx=tx).enqueue("held")).duplicate
        async with running(app):
            await (await reindex.enqueue("free")).result()
            assert starts == ["free"]
            await tx.commit()
            assert [await ref.result() for ref in refs] == [1, 1]
    await app.close()


async def test_snooze_outlasts_a_busy_write_lock(tmp_path, caplog):
    """A release that never got SQLite's write lock is sent again, so it costs no attempt."""
    # Another loop may be the first to fail, and then gives the only warning.
    caplog.set_level("DEBUG", "alkstore_core.worker._jobs.completer")
    path = tmp_path / "a.db"
    async with open_store(f"sqlite:///{path}?timeout=0.1") as store:
        app = App(store)
        with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as other:

            @app.task(name="t", max_attempts=1)
            async def poll():
                other.execute("BEGIN IMMEDIATE")
                raise Snooze(600)

            ref = await poll.enqueue()
            async with running(app):
                await until(lambda: "cannot save 1 job outcomes" in caplog.text)
                other.execute("COMMIT")
                await reaches(ref, state="pending", attempts=0)


async def test_wakes_do_not_multiply_failed_claims(monkeypatch):
    """While claims fail, new jobs do not shorten the pause between them."""
    async with open_store("mem:") as store:
        app, failures = App(store), []
        task = app.task(lambda: None)

        async def fail(*_, **__):
            failures.append(1)
            raise DatabaseError("the disk is full")

        monkeypatch.setattr("alkstore_core._process.timers.Backoff.FIRST", 60)
        monkeypatch.setattr(Records(store).reader(), "claim_many", fail)
        async with running(app):
            await until(lambda: failures)
            for _ in range(5):
                await task.enqueue()
        assert failures == [1]
