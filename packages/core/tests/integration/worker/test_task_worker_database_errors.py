"""A task worker starts, runs and stops while database calls fail or hang."""

import asyncio
import contextlib
import functools
import sqlite3

import pytest
from task_probes import WithProbes, fail_once
from task_rig import reaches, running
from waiting import until

from alkstore_core import DatabaseError, NotSupported, open_store
from alkstore_core._store.records import Records
from alkstore_core.spi import Session
from alkstore_core.worker import App, Snooze, current_job


class TestDatabaseErrors(WithProbes):
    """Errors that are injected into the engine session."""

    @pytest.mark.pooler
    @pytest.mark.interpreter
    async def test_worker_refuses_an_engine_without_records(self, app, store, monkeypatch):
        """A database engine lacks the methods for key-value records, such as `get_records`, which
        tasks need. `App.run` raises `NotSupported` with the name of a missing method, and claims no
        job.
        """
        ref = await app.task(lambda: None, name="a").enqueue()
        app.task(lambda: None, name="b")
        session = Records(store).reader()
        with monkeypatch.context() as patch:
            names = ("get_records", "scan_records", "put_records", "add_records")
            for name in (*names, "get_previews", "scan_previews"):
                patch.setattr(session, name, functools.partial(getattr(Session, name), session))
            with pytest.raises(NotSupported, match="_records"):
                await app.run(signals=False)
        status = await ref.status()
        assert (status.state, status.attempts) == ("pending", 0)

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
    async def test_failed_record_read_costs_no_attempt(
        self, app, session, monkeypatch, method, prefix, options, using
    ):
        """A worker reads its own bookkeeping from the database, such as cancellations or rate
        limits, and one such read fails. The jobs are not affected: each succeeds in its first
        attempt.
        """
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

    async def test_failed_claim_is_followed_by_a_pause(self, app, probe, monkeypatch):
        """Every query that a worker makes to claim jobs raises `DatabaseError`. The worker pauses
        after the failure, instead of repeating the query in a tight loop.
        """
        claims = []

        async def failing(*_):
            claims.append(1)
            await asyncio.sleep(0)
            raise DatabaseError("injected")

        monkeypatch.setattr("alkstore_core._store.process.timers.Backoff.FIRST", 3600)
        monkeypatch.setattr("alkstore_core._worker.jobs.intake.claim_many", failing)
        await probe.enqueue()
        async with running(app):
            await until(lambda: claims)
            await asyncio.sleep(0.1)
        # Each wake ends the pause, and the start of a worker brings a few.
        assert len(claims) < 10

    @pytest.mark.pooler
    @pytest.mark.interpreter
    async def test_shutdown_does_not_wait_for_a_hung_lock_handover(self, app, monkeypatch):
        """After a job with a lock has finished, its worker asks the database whether other jobs
        wait for that lock. This query never returns. The worker can still shut down, and the
        finished job's result is saved.
        """
        stuck = asyncio.Event()

        async def promote(*_):
            stuck.set()
            await asyncio.Event().wait()

        monkeypatch.setattr("alkstore_core._execution.worker.LAST_WAKES_S", 0.01)
        monkeypatch.setattr("alkstore_core._execution.admission.checks.has_waiters", promote)
        ref = await app.task(lambda: 1, keep_result=60).using(lock="a").enqueue()
        async with running(app):
            await stuck.wait()
        assert await ref.result() == 1


async def test_new_jobs_do_not_shorten_the_pause_after_a_failed_claim(monkeypatch):
    """A worker's attempt to claim jobs fails with a database error, so it pauses before trying
    again. Jobs that are enqueued during the pause do not make it try any sooner.
    """
    async with open_store("mem:") as store:
        app, failures = App(store), []
        task = app.task(lambda: None)

        async def fail(*_, **__):
            failures.append(1)
            raise DatabaseError("the disk is full")

        monkeypatch.setattr("alkstore_core._store.process.timers.Backoff.FIRST", 60)
        monkeypatch.setattr(Records(store).reader(), "claim_many", fail)
        async with running(app):
            await until(lambda: failures)
            for _ in range(5):
                await task.enqueue()
        assert failures == [1]


async def test_snooze_is_saved_after_a_busy_write_lock_is_released(tmp_path, caplog):
    """A task raises `Snooze` to postpone its job. The worker cannot save this outcome, because
    another connection holds SQLite's write lock. Once that lock is released, the job becomes
    pending and has used no attempt.
    """
    # Another loop may be the first to fail, and then gives the only warning.
    caplog.set_level("DEBUG", "alkstore_core.worker.jobs")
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
