"""Options in combination, late cancellations and short outages, on every engine."""

import asyncio
import contextlib
import threading

import pytest
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import DatabaseError, EnqueueOpts, open_store
from alkstore_core._store.records import Records, record
from alkstore_core.sync import SyncStore
from alkstore_core.worker import App, Retry, Snooze, TaskFailed, current_job


@pytest.fixture
def probe(app):
    """A task without limits, whose result shows that the worker has claimed what it can."""
    return app.task(lambda: None, name="probe", keep_result=60)


@pytest.fixture
async def session(store):
    """The engine session through which the worker reads and writes."""
    return Records(store).reader()


def fail_once(monkeypatch, session, method, prefix):
    """Make the first call about records with a prefix fail. The returned list then has an item."""
    original, failed = getattr(session, method), []

    async def flaky(wanted, *args):
        if not failed and prefix in str(wanted):
            failed.append(wanted)
            raise DatabaseError("injected")
        return await original(wanted, *args)

    monkeypatch.setattr(session, method, flaky)
    return failed


class TestLimits(OnEveryEngine):
    """Limits and locks."""

    async def test_generous_rate_keeps_the_concurrency_limit(self, app, probe):
        """Starts that the rate limit allows still count against `global_concurrency`."""
        started = []

        @app.task(rate_limit="10000/h", global_concurrency=2)
        async def hold():
            started.append(1)
            await asyncio.Event().wait()

        async with running(app):
            for _ in range(4):
                await hold.enqueue()
                await (await probe.enqueue()).result()
            await until(lambda: len(started) >= 2)
            assert len(started) == 2

    async def test_share_passes_on_at_once(self, app, monkeypatch):
        """A worker need not poll for the share of a job that it has finished itself."""
        monkeypatch.setattr("alkstore_core._state.limits.RECHECK_S", 3600)

        @app.task(global_concurrency=1, keep_result=60)
        async def step(number: int) -> int:
            await asyncio.sleep(0.02)
            return number

        refs = [await step.enqueue(number) for number in range(3)]
        async with running(app):
            assert [await ref.result(20) for ref in refs] == [0, 1, 2]

    async def test_named_queue_with_one_slot(self, store):
        """Its last free slot is used too."""
        app = App(store, queues={"q": 1})
        task = app.task(lambda: 7, queue="q", keep_result=60)
        refs = [await task.enqueue() for _ in range(2)]
        async with running(app):
            assert [await ref.result(20) for ref in refs] == [7, 7]

    async def test_long_line_at_one_lock_hides_no_other_waiter(self, app, store):
        """Each lock passes on at once, although the first 40 waiters may be those of the other."""
        gates, done = {"a": asyncio.Event(), "b": asyncio.Event()}, []

        @app.task(name="t")
        async def step(lock: str):
            await gates[lock].wait()
            done.append(lock)

        await asyncio.gather(*(step.using(lock=name).enqueue(name) for name in "ab" * 41))
        async with running(app):
            await counts(store.queue("t"), delayed=80, processing=2)
            for name, gate in gates.items():
                gate.set()
                await until(lambda name=name: done.count(name) == 41)

    async def test_lock_stays_with_a_job_whose_claim_expired(self, app, clock):
        """That job may still be running somewhere, so not even an urgent one comes between."""
        order, gate = [], threading.Event()

        @app.task(keep_result=60)
        def step(label: str):
            order.append(label)
            if len(order) == 1:
                gate.wait(60)

        await step.using(lock="a").enqueue("holder")
        try:
            async with running(app):
                await until(lambda: order)
            await clock.advance(120)
            urgent = await step.using(lock="a", priority=9).enqueue("urgent")
            async with running(app):
                await urgent.result()
        finally:
            gate.set()
        assert order == ["holder", "holder", "urgent"]


class TestKeys(OnEveryEngine):
    """Unique keys."""

    def test_synchronous_enqueue(self, url):
        """`enqueue_sync` finds the duplicate too, although it has a shorter path to SQLite."""
        with SyncStore(open_store(url)) as store:
            task = App(store).task(lambda: None, name="t")
            task.enqueue_sync()
            first, second = (task.using(unique_key=1).enqueue_sync() for _ in range(2))
            assert (first.duplicate, second.duplicate, second.id) == (False, True, first.id)
            assert store.queue("t").stats().ready == 2

    async def test_key_is_freed_during_an_enqueue(self, app, monkeypatch):
        """The new job takes the key, even if its first try met the previous holder's record."""
        task = app.task(lambda: None, name="t").using(unique_key=1)
        transaction, answers = Records.transaction, [0]

        @contextlib.asynccontextmanager
        async def taken_once(records):
            async with transaction(records) as session:
                add = session.add_records

                async def add_records(writes):
                    return answers.pop() if answers else await add(writes)

                with monkeypatch.context() as patch:
                    patch.setattr(session, "add_records", add_records)
                    yield session

        monkeypatch.setattr(Records, "transaction", taken_once)
        (first,), second = await app.enqueue_many([task.bind()]), await task.enqueue()
        assert (answers, first.duplicate, second.id) == ([], False, first.id)


class TestCancellation(OnEveryEngine):
    """A job is cancelled while another worker holds it."""

    async def test_nothing_starts_before_cancellations_are_read(
        self, app, store, session, monkeypatch
    ):
        """A slow read does not let a new worker run a job that was cancelled and released."""
        ran, scan = [], session.scan_previews
        ref = await app.task(lambda: ran.append(1), name="t").enqueue()
        claimed = await store.queue("t").claim_one("other")
        assert await ref.cancel()
        await claimed.release()

        async def slow(prefix, *args):
            if prefix == "cancel/":
                await asyncio.sleep(0.1)
            return await scan(prefix, *args)

        monkeypatch.setattr(session, "scan_previews", slow)
        async with running(app):
            assert (await reaches(ref, finished=True)).state == "cancelled"
        assert not ran

    async def test_redrive_runs_a_job_that_died_before_its_cancellation(self, app, store):
        """The cancellation ends with the job that it was meant for."""
        ref = await app.task(lambda: 7, name="t", keep_result=60).enqueue()
        queue = store.queue("t")
        claimed = await queue.claim_one("other")
        assert await ref.cancel()
        await claimed.fail("broken")

        async def is_forgotten():
            return not [flag async for flag in Records(store).scan("cancel/")]

        async with running(app):
            await until(is_forgotten)
        await queue.redrive((await queue.dead_jobs())[0].id)
        async with running(app):
            assert await ref.result() == 7


class TestAttempts(OnEveryEngine):
    """What a handler's ending does."""

    @pytest.mark.parametrize(("error", "attempt"), [(Retry(delay=0), 2), (Snooze(0), 1)])
    async def test_no_delay_means_now(self, app, error, attempt):
        """The job runs again although the clock stands still."""
        errors = [error]

        @app.task(keep_result=60)
        async def again() -> int:
            if errors:
                raise errors.pop()
            return current_job().attempt

        async with running(app):
            assert await (await again.enqueue()).result() == attempt

    async def test_default_before_extra_arguments(self, app, store):
        """A stored job that lacks a newer parameter still passes its other arguments by place."""

        def old(*extra: int) -> list[int]: ...

        @app.task(name="t", keep_result=60)
        async def new(first: int = 1, /, *extra: int) -> list[int]:
            return [first, *extra]

        ref = await App(store).task(old, name="t").enqueue(2, 3)
        async with running(app):
            assert await new.ref(ref.id).result() == [1, 2, 3]

    async def test_result_of_the_wrong_type(self, app):
        """The job is dead after one attempt, and the error says that the function has run."""

        @app.task(keep_result=60)
        async def wrong() -> int:
            return "seven"

        ref = await wrong.enqueue()
        async with running(app):
            with pytest.raises(TaskFailed, match="ran, but its result is invalid"):
                await ref.result()
        assert (await ref.status()).attempts == 1

    async def test_engine_without_atomic_settling(self, probe, app, session, monkeypatch):
        """The worker opens a transaction, so that the result commits with the acknowledgement."""
        settle, outside = session.settle, []

        async def watched(settlements, **options):
            outside.extend(settlements)
            return await settle(settlements, **options)

        monkeypatch.setattr(session, "settles_atomically", False)
        monkeypatch.setattr(session, "settle", watched)
        async with running(app):
            await (await probe.enqueue()).result()
        assert outside == []

    async def test_result_that_release_0_2_stored_before_a_crash(
        self, app, store, session, monkeypatch, clock
    ):
        """The function does not run again, even if the first read of that result fails."""
        ref = await app.task(lambda: "again", name="t", keep_result=60).enqueue()
        key, queue = f"job/{ref.id}/outcome", store.queue("t")
        outcome = {"task": "t", "state": "succeeded", "attempts": 1, "result": "first"}
        await (await queue.claim_one("old")).retry("killed", 0)
        await session.put_records([record(key, outcome, 60)])
        fail_once(monkeypatch, session, "get_records", key)
        async with running(app):
            await counts(queue, delayed=1)
            await clock.advance(1)
            assert await ref.result() == "first"
        assert (await ref.status()).errors == ()

    async def test_long_name_hides_no_queue(self, store):
        """A queue whose name is too long for a task does not keep it from the later queues."""
        app = App(store, queues={"q" * 60: None, "short": None})
        task = app.task(lambda: 7, name="t" * 230, keep_result=60)
        async with running(app):
            await (await task.enqueue()).result()
            assert await (await task.using(queue="short").enqueue()).result(20) == 7


class TestBackground(OnEveryEngine):
    """Work in the background does no more than it must."""

    async def test_maintenance_waits_for_its_interval(self, app, probe, session, monkeypatch):
        """While the clock stands still, a worker checks its cleaning once."""
        get, asked = session.get_records, []

        async def counting(keys):
            asked.extend(key for key in keys if key.startswith("chore/clean/"))
            await asyncio.sleep(0)
            return await get(keys)

        monkeypatch.setattr(session, "get_records", counting)
        async with running(app):
            await until(lambda: asked)
            for _ in range(5):
                await (await probe.enqueue()).result()
        assert len(asked) == 1

    async def test_maintenance_leaves_other_queues_alone(self, app, store, clock):
        """A worker dead-letters the expired jobs of its tasks, and of no other queue."""
        await store.queue("other").enqueue(None, EnqueueOpts(expires=5))
        await app.task(lambda: None, name="t").using(expires=5).enqueue()
        await clock.advance(5)
        async with running(app):
            await counts(store.queue("t"), dead=1)
        assert (await store.queue("other").stats()).dead == 0

    async def test_abandoned_wait_leaves_no_task(self, probe):
        """After its timeout, `result` stops watching the job."""
        ref = await probe.enqueue()
        with pytest.raises(TimeoutError):
            await ref.result(0.05)
        await until(
            lambda: all("_Watcher" not in repr(task.get_coro()) for task in asyncio.all_tasks())
        )


class TestOutages(OnEveryEngine):
    """One failed call neither ends the worker nor costs an attempt."""

    @pytest.mark.parametrize(
        ("method", "prefix", "options", "using"),
        [
            ("scan_previews", "cancel/", {}, {}),
            ("get_previews", "periodic/", {}, {}),
            ("scan_records", "waiter/", {}, {"lock": "a"}),
            ("get_records", "limit/", {"global_concurrency": 1}, {}),
        ],
        ids=["cancellations", "schedules", "locks", "limits"],
    )
    async def test_failed_read(self, app, session, monkeypatch, method, prefix, options, using):
        """The worker tries again, and all jobs run."""
        gate = asyncio.Event()

        @app.task(keep_result=60, **options)
        async def attempt() -> int:
            await gate.wait()
            return current_job().attempt

        refs = [await attempt.using(**using).enqueue() for _ in range(2)]
        failed = fail_once(monkeypatch, session, method, prefix)
        async with running(app):
            await until(lambda: failed)
            gate.set()
            assert [await ref.result() for ref in refs] == [1, 1]

    async def test_failed_wait_for_a_limit(self, app, session, monkeypatch, caplog):
        """A worker that has reached a limit keeps looking for a free share after a failure."""
        gate, started = asyncio.Event(), []

        @app.task(keep_result=60, global_concurrency=1)
        async def hold():
            started.append(1)
            await gate.wait()

        refs = [await hold.enqueue() for _ in range(2)]
        monkeypatch.setattr("alkstore_core._state.limits.RECHECK_S", 0.01)
        async with running(app):
            await until(lambda: started)
            fail_once(monkeypatch, session, "get_records", "limit/")
            await until(lambda: "cannot update its limits" in caplog.text)
            gate.set()
            await refs[1].result()

    async def test_failed_claim_is_followed_by_a_pause(self, app, probe, monkeypatch):
        """An outage does not make the worker spin."""
        claims = []

        async def failing(*_):
            claims.append(1)
            await asyncio.sleep(0)
            raise DatabaseError("injected")

        monkeypatch.setattr("alkstore_core._process.timers.Backoff.FIRST", 3600)
        monkeypatch.setattr("alkstore_core.worker._loop.jobs.intake.claim_many", failing)
        await probe.enqueue()
        async with running(app):
            await until(lambda: claims)
            await asyncio.sleep(0.1)
        # Each wake ends the pause, and the start of a worker brings a few.
        assert len(claims) < 10
