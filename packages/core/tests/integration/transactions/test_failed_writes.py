"""`DatabaseError.not_written`, and how a worker saves job outcomes after a failed write."""

import asyncio
import contextlib
import pickle
import sqlite3
from collections import Counter

import pytest
from proxy import Proxy
from sqlalchemy import text
from task_rig import counts, reaches, running
from waiting import until

from alkstore_core import App, DatabaseError, Fail, QueueOpts, Snooze, current_job, open_store
from alkstore_core._execution.drain import handler_route
from alkstore_core._store import queues
from alkstore_core._store.process.timers import Backoff
from alkstore_core._store.records import Records
from alkstore_core._worker.jobs.completer import Completer
from alkstore_core._worker.jobs.unsaved import RENEW_S
from alkstore_core._worker.state import Run
from alkstore_core.sql.op import Mode, stepwise
from alkstore_core.support.failed_writes import not_written
from alkstore_core.support.logs import Events

# What the server does in the commit of a faulty client.
FAULTS = {
    "refused": "NULL",
    "read-only": "SET LOCAL transaction_read_only = on; DELETE FROM alkstore.__alkstore_jobs",
    "full": "RAISE disk_full",
    "lost-before": "PERFORM pg_terminate_backend(pg_backend_pid()), pg_sleep(30)",
    "lost-after": "RAISE WARNING 'lose the answer'",
}
TRIGGER = """
CREATE FUNCTION fault() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {}; RETURN NULL; END $$;
CREATE CONSTRAINT TRIGGER fault AFTER INSERT OR UPDATE OR DELETE ON alkstore.__alkstore_jobs
INITIALLY DEFERRED FOR EACH ROW WHEN (current_setting('application_name') = 'faulty')
EXECUTE FUNCTION fault()
"""


class LosesAnswers(Proxy):
    """Closes the connection instead of passing on the reply to a commit that the trigger marked."""

    async def _pump(self, reader, writer):
        while data := await reader.read(65536):
            if b"lose the answer" in data:
                if b"Z\0\0\0\5I" not in data:
                    await reader.readuntil(b"Z\0\0\0\5I")
                break
            writer.write(data)
        raise ConnectionResetError


async def failure(call):
    """Return the error of a call, as another process would receive it."""
    with pytest.raises(DatabaseError) as caught:
        await call
    error = pickle.loads(pickle.dumps(caught.value))
    assert error.not_written == str(error).endswith("Nothing was written")
    return error


async def check_every_outcome(store, clock, faulty, monkeypatch):
    """Send the first try at each outcome through `faulty`, and check that none is lost."""
    app, calls, tried, gate = App(store, grace=0), Counter(), set(), asyncio.Event()
    session, once = Records(store).reader(), {"max_attempts": 1, "keep_result": "1h"}
    settle, saving = session.settle, {"visibility_timeout": 100_000}

    async def fail_first(settlements, **options):
        if new := {(each.claim.id, each.queue, each.action) for each in settlements} - tried:
            tried.update(new)
            try:
                await Records(faulty).reader().settle(settlements, **options)
            finally:
                await clock.advance(1)
        return await settle(settlements, **options)

    async def work(kind: str) -> None:
        calls[kind] += 1
        errors = {"retry": ValueError(), "dead": Fail("no"), "snooze": Snooze(5000)}
        if kind == "lock":
            await gate.wait()
        if kind in errors:
            raise errors[kind]

    @app.task(name="flow", **once, **saving)
    async def flow() -> None:
        await current_job().sleep("pause", 5000)

    monkeypatch.setattr(session, "settle", fail_first)
    monkeypatch.setattr(Backoff, "take", lambda _: 0.01)
    task = app.task(name="t", **once, **saving)(work)
    plain = app.task(name="plain", backoff=3000, **saving)(work)
    await plain.enqueue("ack")
    holder, waiter = [await task.using(lock="k").enqueue("lock") for _ in range(2)]
    expected = [
        (await task.enqueue("result"), {"state": "succeeded"}),
        (await task.enqueue("dead"), {"state": "failed"}),
        (await plain.enqueue("retry"), {"state": "pending", "attempts": 1}),
        *[
            (ref, {"state": "pending", "attempts": 0})
            for ref in (await task.enqueue("snooze"), await flow.enqueue(), waiter)
        ],
    ]
    async with running(app):
        await until(lambda: len(tried) == 7)
        for ref, status in expected:
            await reaches(ref, **status)
        await counts(store.queue("plain"), processing=0)
        gate.set()
        for ref in (holder, waiter):
            await reaches(ref, state="succeeded")
    assert calls == Counter(["ack", "result", "dead", "retry", "snooze", "lock", "lock"])


@pytest.mark.slow
@pytest.mark.parametrize("url", ["postgres", "pgbouncer"], indirect=True)
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.pooler
async def test_failed_postgres_write_sets_not_written_and_loses_no_outcome(
    store, url, clock, sql, fault, monkeypatch
):
    """A write to Postgres fails. The error's `not_written` flag is true if nothing can have been
    written, and false if the connection was lost and the commit may have happened. A worker that
    hits the same fault while saving its jobs' outcomes tries again, and loses none.
    """
    await sql.execute(TRIGGER.format(FAULTS[fault]))
    named = f"{url}{'&' if '?' in url else '?'}application_name=faulty"
    async with LosesAnswers(named) as proxy, open_store(proxy.url, clock=clock) as faulty:
        queue = faulty.queue("q")
        if fault == "refused":
            proxy.refuse()
            proxy.cut()
            assert not (await failure(queue.stats())).not_written
        errors = await asyncio.gather(*(failure(queue.enqueue(n)) for n in range(2)))
        errors.append(await failure(faulty.with_tx(lambda tx: tx.enqueue_tx("q", 2))))
        assert {error.not_written for error in errors} == {"lost" not in fault}
        assert len(await store.queue("q").jobs()) == (3 if fault == "lost-after" else 0)
        await check_every_outcome(store, clock, faulty, monkeypatch)


@pytest.mark.slow
@pytest.mark.parametrize("url", ["postgres"], indirect=True)
async def test_not_written_is_false_after_a_partial_commit(store):
    """A database error's `not_written` flag promises that nothing was stored. An operation has two
    SQL statements, and the second fails. The flag is true if both ran in one transaction, and false
    if the first had already committed.
    """

    def two_steps():
        yield text("CREATE TABLE t ()"), {}
        yield text("CREATE TABLE t ()"), {}

    driver = store._runtime.engine.auto._driver
    assert (await failure(driver.run(Mode.WRITE, two_steps))).not_written
    stepwise(two_steps)
    assert not (await failure(driver.run(Mode.WRITE, two_steps))).not_written


@pytest.mark.slow
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
@pytest.mark.parametrize("pragma", ["query_only = 1", "max_page_count = 1"])
async def test_failed_sqlite_write_sets_not_written_and_loses_no_outcome(
    store, url, clock, pragma, monkeypatch
):
    """A write to SQLite fails because the database is read-only or full. The error's `not_written`
    flag is true, meaning that nothing was stored. A worker that hits the same fault while saving
    its jobs' outcomes tries again, and loses none.
    """
    with contextlib.closing(sqlite3.connect(store._runtime.engine.path)) as plain:
        plain.execute("CREATE TABLE ballast (x)")
    async with open_store(url, clock=clock) as faulty:
        runner = faulty._runtime.engine._writer
        connect = runner._connect

        def connect_faulty():
            connection = connect()
            for event in ("INSERT", "UPDATE", "DELETE"):
                connection.execute(
                    f"CREATE TEMP TRIGGER on_{event} AFTER {event} ON __alkstore_jobs "
                    "BEGIN INSERT INTO ballast VALUES (zeroblob(1000000)); END"
                )
            connection.execute(f"PRAGMA {pragma}")
            return connection

        await runner.close()
        runner._connect = connect_faulty
        await runner.start()
        assert (await failure(faulty.queue("q").enqueue(1))).not_written
        await check_every_outcome(store, clock, faulty, monkeypatch)


class Rig:
    """A completer whose commits go through `fault`."""

    def __init__(self, store, monkeypatch):
        self.store, self.done, self.fault = store, [], None
        self.queue = store.queue("q", QueueOpts(visibility_timeout_s=2 * RENEW_S))
        records = Records(store)
        self.completer = Completer(records, "w", Events(), lambda b: self.done.extend(b.runs), int)
        self.settle = records.reader().settle
        monkeypatch.setattr(
            records.reader(), "settle", lambda batch, **_: (self.fault or self.settle)(batch)
        )

    async def start(self, count=1):
        await self.queue.enqueue_many(range(count))
        route, now = handler_route(self.queue, "q", None), self.store.mark()
        return [Run(handle, route, now) for handle in await self.queue.claim_batch("w", count)]

    async def flush(self):
        self.completer._try_again()
        await self.completer.flush()


@pytest.fixture
async def rig(store, monkeypatch):
    """A `Rig` on the store."""
    return Rig(store, monkeypatch)


@pytest.mark.parametrize("url", ["mem", "postgres"], indirect=True)
@pytest.mark.parametrize("worker", ["w", "other"])
async def test_a_repeated_release_spares_the_next_claim(rig, clock, worker):
    """A worker releases a job back to its queue, but the database's reply is lost. The job is
    claimed again, and only then does the worker repeat its release. The new claim stays valid, even
    if the same worker made it.
    """

    async def unanswered(batch):
        rig.fault = None
        await rig.settle(batch)
        raise DatabaseError("lost")

    rig.fault = unanswered
    await rig.completer.release_now(runs := await rig.start())
    handle = await rig.queue.claim_one(worker)
    await clock.advance(1)
    await rig.flush()
    assert (rig.done, rig.completer.refused, rig.store._runtime.releasing) == (runs, 0, {})
    assert await handle.ack()


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
async def test_late_commit_of_a_timed_out_release_spares_the_next_claim(rig, clock):
    """A worker releases a job back to its queue. The write appears to time out, but in fact commits
    later, and a second worker claims the job. The first worker then retries its release, and the
    second worker's claim stays valid.
    """
    handles = []

    async def delayed(_):
        rig.fault = overtaken
        raise DatabaseError("timed out")

    async def overtaken(batch):
        await rig.settle(batch)
        handles.append(await rig.queue.claim_one("other"))
        return await rig.settle(batch)

    rig.fault = delayed
    await rig.completer.release_now(await rig.start())
    await rig.flush()
    await clock.advance(1)
    await rig.flush()
    assert [await handle.ack() for handle in handles] == [True]


@pytest.mark.parametrize("url", ["mem"], indirect=True)
class TestRetries:
    """How a worker repeats a write after an error with `not_written`."""

    async def test_one_unsavable_outcome_does_not_block_the_others(self, rig, clock):
        """A worker tries to save five jobs as succeeded, but the database rejects every write that
        includes the first job. The other four jobs are still saved as succeeded.
        """
        bad, *others = await rig.start(5)
        seen = []

        async def reject(batch):
            seen.append(rig.completer.refused)
            if any(each.claim.id == bad.job.id for each in batch):
                raise not_written(DatabaseError("no"))
            return await rig.settle(batch)

        rig.fault = reject
        for run in (bad, *others):
            rig.completer.ack(run)
        for _ in range(4):
            await rig.flush()
        assert (set(rig.done), seen[:2], seen[-1]) == (set(others), [0, 5], 1)
        for refused in (1, 0):
            await clock.advance(RENEW_S + 1)
            await rig.flush()
            assert (rig.completer.refused, bad.beat_at) == (refused, float("inf"))

    @pytest.mark.parametrize("kind", ["refund", "release_now"])
    async def test_failed_release_is_repeated_and_refunds_the_attempt(self, rig, kind):
        """A worker gives a claimed job back to its queue, and the database rejects that write once.
        The worker repeats the write, so the claim does not count as an attempt: the job's attempt
        count returns to 0.
        """

        async def reject(_):
            rig.fault = None
            raise not_written(DatabaseError("no"))

        rig.fault = reject
        await getattr(rig.completer, kind)(runs := await rig.start())
        await rig.flush()
        assert (await rig.queue.get_job(runs[0].job.id)).attempts == 0

    async def test_not_written_is_false_if_release_batch_fails_midway(self, rig, monkeypatch):
        """A database error's `not_written` flag promises that nothing was stored. `release_batch`
        returns one claimed job to its queue, and then fails on a second job. The error has
        `not_written` false, because the first release was stored.
        """
        handles = [run.handle for run in await rig.start(2)]
        session = Records(rig.store).reader()
        release, fails = session.release, iter([False, True, True, False])

        async def flaky(*args, **options):
            if next(fails):
                raise not_written(DatabaseError("no"))
            return await release(*args, **options)

        monkeypatch.setattr(queues, "CHUNK", 1)
        monkeypatch.setattr(session, "release", flaky)
        assert not (await failure(rig.queue.release_batch(handles))).not_written
        assert (await failure(handles[1].release())).not_written
        assert await handles[1].release()
