"""A dead job is logged once, enqueues its `on_dead` task once, and is kept for `keep_dead`."""

import asyncio
import contextlib
import logging
import sqlite3

import pytest
import sentry_sdk
from sentry_sdk.integrations.logging import LoggingIntegration
from sentry_sdk.transport import Transport
from task_probes import echo
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import App, EnqueueOpts, Fail, Retry, current_job
from alkstore_core._app.supervisor.process import Report
from alkstore_core._app.supervisor.recovery import recover
from alkstore_core._store.job_records.history import CRASHED
from alkstore_core._store.records import Records
from alkstore_core._worker.jobs import completer
from alkstore_core._worker.jobs.deaths import report_deaths
from alkstore_core._worker.jobs.loop import Loop
from alkstore_core.errors import DatabaseError
from alkstore_core.sync import SyncStore
from alkstore_core.worker import DeadJob
from alkstore_mem.testing import drain
from alkstore_sqlite import SqliteStore

HOUR, DAY = 3600, 86_400


def logged(caplog):
    """Return the records of level ERROR."""
    return [record for record in caplog.records if record.levelno >= logging.ERROR]


async def check(app, store):
    """Report unreported dead jobs as a new worker of the App would, and return their number."""
    loops = [runner for runner in app.runners(store) if isinstance(runner, Loop)]
    return sum([await loop.report_deaths() for loop in loops])


@pytest.fixture
def alerts(app):
    """The deaths that the App's `on_dead` task, which is in a named queue, has received."""
    received = []

    @app.task(name="alert", queue="ops")
    async def alert(dead: DeadJob) -> None:
        received.append(dead)

    app.on_dead = "alert"
    return received


class TestLog(OnEveryEngine):
    """The ERROR that is logged when a job is dead-lettered."""

    async def test_failing_log_handler_is_not_taken_for_a_failed_commit(
        self, app, store, caplog, monkeypatch
    ):
        """A worker has saved a job as dead, and a broken logging handler raises while the worker
        logs that death. The worker reports the handler's failure with one
        `alkstore.job.dead_unreported` log event. It does not wrongly log that the job could not be
        saved.
        """
        handler = logging.Handler(logging.ERROR)  # Its `emit` is not implemented.
        monkeypatch.setattr(logging.getLogger("alkstore_core"), "handlers", [handler])

        @app.task(name="charge")
        async def charge() -> None:
            raise Fail("card")

        await charge.enqueue()
        async with running(app):
            await counts(store.queue("charge"), dead=1)
        events = [getattr(record, "event_name", "") for record in caplog.records]
        assert events.count("alkstore.job.dead_unreported") == 1
        assert "cannot save" not in caplog.text

    async def test_sentry_gets_one_event_for_a_dead_job(self, app, store):
        """Sentry's logging integration is on, and a job fails both of its two attempts. Sentry
        receives one event in total, which holds the job's exception, its task's name and its id.
        """
        events = []

        class Collect(Transport):
            def capture_envelope(self, envelope):
                events.extend(filter(None, [envelope.get_event()]))

        @app.task(name="charge", max_attempts=2, backoff=0)
        def charge() -> None:
            raise KeyError("card")

        integrations = [LoggingIntegration(event_level=logging.ERROR)]
        client = sentry_sdk.Client(
            transport=Collect(), default_integrations=False, integrations=integrations
        )
        ref = await charge.enqueue()
        with sentry_sdk.new_scope() as scope:
            scope.set_client(client)
            async with running(app):
                await counts(store.queue("charge"), dead=1)
            assert await check(app, store) == 0
        client.close()
        (event,) = events
        assert event["exception"]["values"][-1]["type"] == "KeyError"
        assert (event["extra"]["task"], event["extra"]["task_id"]) == ("charge", ref.id)

    @pytest.mark.parametrize("kind", ["queue", "outbox"])
    async def test_dead_handler_jobs_are_logged_once(self, app, store, clock, caplog, kind):
        """Two jobs of a plain queue become dead: one because its handler raised, and the other
        because its claim expired on its last attempt. Each death is logged exactly once, although
        alkstore looks for dead jobs several times. The same holds for an outbox.
        """

        def handler(_):
            raise Retry

        if kind == "queue":
            source = store.queue("q")
            app.handler("q")(handler)
        else:
            source = store.outbox("q").backing
            app.outbox("q")(handler)
        jobs = store.queue("q") if kind == "queue" else store.outbox("q")
        crashed = await jobs.enqueue(1, EnqueueOpts(max_attempts=1))
        await source.claim_one("killed")
        await clock.advance(301)
        failed = await jobs.enqueue(2, EnqueueOpts(max_attempts=1))
        async with running(app):
            await counts(source, dead=2)
        await check(app, store)
        assert await check(app, store) == 0
        found = sorted((r.job_id, getattr(r, kind), bool(r.exc_info)) for r in logged(caplog))
        assert found == [(crashed, "q", False), (failed, "q", True)]

    async def test_job_deleted_during_its_last_attempt_is_not_reported(
        self, app, store, alerts, caplog
    ):
        """A job is deleted from its queue during its last attempt, and that attempt then raises an
        error. The job is not treated as dead: no death is logged, and the App's `on_dead` task does
        not run.
        """

        @app.task(name="t")
        async def fails() -> None:
            await store.queue("t").cancel(current_job().job.id)
            raise Fail

        await fails.enqueue()
        async with running(app):
            await until(lambda: "came too late" in caplog.text)
        await drain(app)
        assert (logged(caplog), alerts) == ([], [])

    async def test_dead_job_is_reported_once_after_a_lost_commit_reply(
        self, app, alerts, caplog, monkeypatch
    ):
        """A worker commits a job as dead, but loses its connection before the database replies, and
        so tries the commit again. The death is logged only once, and the `on_dead` task runs only
        once.
        """
        commit = completer.commit

        async def unanswered(*args):
            monkeypatch.setattr(completer, "commit", commit)
            await commit(*args)
            raise DatabaseError("connection lost")

        @app.task
        async def fails() -> None:
            raise Fail("no")

        monkeypatch.setattr(completer, "commit", unanswered)
        await fails.enqueue()
        async with running(app):
            await until(lambda: alerts and logged(caplog))
        await drain(app)
        assert (len(logged(caplog)), len(alerts)) == (1, 1)


class TestOnDead(OnEveryEngine):
    """The `on_dead` task."""

    async def test_on_dead_runs_again_when_a_redriven_job_dies(self, app, store, alerts):
        """A job dies, is redriven, and dies again. The App's `on_dead` task runs after each of the
        two deaths, and receives the dead job's task name, id, arguments and error.
        """

        @app.task(name="t", max_attempts=2, backoff=0)
        async def charge(order: int) -> None:
            raise KeyError("card")

        ref = await charge.enqueue(17)
        async with running(app):
            await until(lambda: alerts)
            (job,) = await store.queue("t").dead_jobs()
            await store.queue("t").redrive(job.id)
            await until(lambda: alerts[1:])
        await drain(app)
        dead = DeadJob(task="t", id=ref.id, arguments={"order": 17}, error="KeyError: 'card'")
        assert alerts == [dead, dead]

    async def test_jobs_that_die_outside_a_worker_are_reported_once(
        self, app, store, clock, alerts, caplog
    ):
        """Four jobs become dead where no worker can log it, for example because their process
        crashed or they expired before starting. The check for newly dead jobs, which workers run
        periodically, then runs three times concurrently. Each death is still logged only once, and
        triggers the App's `on_dead` task only once.
        """

        @app.task(name="t", max_attempts=1)
        async def task(cause: str) -> None: ...

        queue = store.queue("t")
        await task.enqueue("older worker")
        await (await queue.claim_one("0.2")).fail("ValueError")
        await task.enqueue("crash")
        await queue.claim_one("child")
        await recover(store, Report(pid=0, worker_ids=["child"]), f"{CRASHED}exit status 1")
        await task.enqueue("lost host")
        await queue.claim_one("killed")
        await clock.advance(61)
        assert await queue.claim_one("next") is None
        await task.using(expires=1).enqueue("expiry")
        await clock.advance(2)
        assert sum(await asyncio.gather(*(check(app, store) for _ in range(3)))) == 4
        await clock.advance(2 * 3600)
        await Records(store).prune()
        await drain(app)
        assert sorted((dead.arguments["cause"], dead.error) for dead in alerts) == [
            ("crash", "worker process died: exit status 1"),
            ("expiry", "expired"),
            ("lost host", "max attempts exceeded"),
            ("older worker", "ValueError"),
        ]
        assert [record.task for record in logged(caplog)] == ["t"] * 4

    async def test_on_dead_runs_each_time_a_job_dies_of_an_expired_claim(
        self, app, store, clock, alerts
    ):
        """A job with `max_attempts=1` dies because its worker's claim expires. The job is redriven,
        and dies in the same way again. The App's `on_dead` task runs once after each death.
        """
        ref = await app.task(lambda: None, name="t", max_attempts=1).enqueue()
        queue = store.queue("t")
        for deaths in (1, 2):
            claimed = await queue.claim_one("killed")
            await clock.advance(61)
            assert await queue.claim_one("next") is None
            await drain(app)
            assert [dead.id for dead in alerts] == [ref.id] * deaths
            await queue.redrive(claimed.job.id)

    @pytest.mark.parametrize("in_worker", [True, False])
    async def test_expired_job_triggers_on_dead(self, app, store, clock, alerts, in_worker):
        """A job is enqueued with `expires=1`, and two seconds pass before it can start. The App's
        `on_dead` task then runs with the error "expired". This holds both with a worker and with
        the test helper `drain`.
        """

        @app.task
        async def task() -> None: ...

        async def has_alerted():
            # On Postgres, the first sweep skips the job if the first claim is setting it aside.
            if not (await store.queue(task.name).stats()).dead:
                await clock.advance(1)
            return alerts

        await task.using(expires=1).enqueue()
        await clock.advance(2)
        if in_worker:
            async with running(app):
                await until(has_alerted)
        else:
            await drain(app)
        assert [dead.error for dead in alerts] == ["expired"]

    async def test_failed_report_is_repeated_by_the_next_check(
        self, app, store, alerts, monkeypatch
    ):
        """Workers regularly check for dead jobs, and enqueue the `on_dead` task for each. One such
        check fails while it enqueues that task. The next check finds the same dead job again, and
        `on_dead` runs exactly once.
        """

        @app.task(name="t", keep_result=60)
        async def task() -> None: ...

        await task.enqueue()
        await (await store.queue("t").claim_one("0.2")).fail()
        routes = app.runners(store)[0]._intake.routes
        monkeypatch.setattr(routes["t"].executor, "alerts", lambda *_: [None])
        with pytest.raises(TypeError):
            await report_deaths(Records(store), routes)
        await drain(app)
        assert len(alerts) == 1

    async def test_on_dead_tasks_do_not_trigger_each_other_forever(self, app, alerts):
        """Two tasks always fail, and each names the other as its `on_dead`. A job of one task dies,
        so the other task runs as its `on_dead` job and dies too. That second death enqueues nothing
        more, not even the App's own `on_dead` task.
        """
        headers = []

        @app.task(name="own", on_dead="t2")
        def own(dead: DeadJob) -> None:
            headers.append(current_job().headers)
            raise Fail

        @app.task(name="t2", on_dead=own.using(queue="ops"))
        def other(dead: DeadJob) -> None:
            raise Fail

        dead = DeadJob(task="", id="", arguments={}, error="")
        await other.using(headers={"tenant": "7"}, lock="l").enqueue(dead)
        assert [each.job.queue for each in await drain(app)] == ["t2", "own@ops"]
        assert (alerts, headers) == ([], [{"tenant": "7"}])

    async def test_on_dead_receives_large_or_malformed_arguments(self, app, store, alerts):
        """Two jobs die: one has a 1 MiB argument, and the other has a malformed payload that is a
        JSON list. The `on_dead` task receives the first job's argument in full, and an empty
        `DeadJob.arguments` for the second job.
        """

        @app.task(name="t")
        async def task(text: str) -> None:
            raise Fail

        await task.enqueue("x" * 2**20)
        await store.queue("t").enqueue([1])
        await (await store.queue("t").claim_one("0.2")).fail()
        await (await store.queue("t").claim_one("0.2")).fail()
        await drain(app)
        assert [dead.arguments for dead in alerts] == [{"text": "x" * 2**20}, {}]


def test_drain_runs_on_dead_inside_a_joined_transaction(tmp_path):
    """The test helper `drain` runs inside an open application transaction. It calls the `on_dead`
    task both for a job that dies during the drain and for a job that was dead before.
    """
    received, path = [], tmp_path / "a.db"
    app = App(f"sqlite:///{path}", on_dead="alert")

    @app.task(name="alert")
    def alert(dead: DeadJob) -> None:
        received.append(dead.error)

    @app.task(name="t")
    def task() -> None:
        raise Fail("caused")

    with (
        SyncStore(SqliteStore(path)) as store,
        contextlib.closing(sqlite3.connect(path, isolation_level=None)) as connection,
    ):
        task_queue = store.queue("t")
        with app.use_store(store):
            task.enqueue_sync()
        task_queue.claim_one("0.2").fail("found")
        connection.execute("BEGIN IMMEDIATE")
        with app.use_store(store.join(connection)):
            task.enqueue_sync()
            drain(app)
        connection.execute("ROLLBACK")
    assert received == ["caused", "found"]


@pytest.mark.parametrize("url", ["mem"], indirect=True)
async def test_a_bad_on_dead_is_rejected(store):
    """The value of `on_dead` must be a task that takes one `DeadJob` argument. Invalid values, such
    as an ordinary function or a task with two parameters, raise an error that describes the
    mistake.
    """
    app = App(store, on_dead="missing")

    @app.task(name="two")
    def two(a: int, b: int) -> None: ...

    @app.task(name="one")
    def one(a: int) -> None: ...

    for value, text in ((print, "print"), (two, "one positional"), (one.using(lock=1), "lock")):
        with pytest.raises(TypeError, match=text):
            App(store, on_dead=value)
        with pytest.raises(TypeError, match=text):
            app.task(lambda: None, name="t", on_dead=value)
    with pytest.raises(ValueError, match="'missing'"):
        app.runners(store)
    app.on_dead = one
    with pytest.raises(TypeError, match="annotated as DeadJob"):
        app.runners(store)


class TestKeepDead(OnEveryEngine):
    """How long dead jobs are kept."""

    async def test_dead_jobs_are_deleted_after_keep_dead(self, app, store, clock):
        """Three jobs die, and their tasks set `keep_dead` differently. A worker deletes the job
        with `keep_dead` of one day first, and the job with 30 days later. It leaves the job with
        the default setting in place.
        """
        usual = await app.task(echo, name="usual", keep_dead=30 * DAY).enqueue(-1)
        forever = await app.task(echo, name="forever").enqueue(-1)
        short = await app.task(echo, name="short", keep_dead=DAY).enqueue(-1)

        async def is_deleted(name):
            await clock.advance(60)
            return not await store.queue(name).dead_jobs()

        async with running(app):
            for ref in (usual, forever, short):
                await reaches(ref, state="failed")
            await clock.advance(29 * DAY)
            await until(lambda: is_deleted("short"))
            assert (await usual.status()).state == "failed"
            await clock.advance(DAY)
            await until(lambda: is_deleted("usual"))
        assert (await forever.status()).state == "failed"


class TestHandlers(OnEveryEngine):
    """The App's `on_dead` also hears of the jobs of its queue and outbox handlers."""

    @pytest.mark.parametrize("run", [drain, lambda app: app.run(burst=True, signals=False)])
    async def test_dead_jobs_of_handlers_reach_on_dead(self, app, store, clock, alerts, run):
        """A message and a queue's job fail, and another job expires. Each is reported once."""

        async def fail(_payload) -> None:
            raise Fail("rejected")

        app.outbox("alert")(fail)
        app.handler("mail")(fail)
        message = await store.outbox("alert").enqueue({"order": 17})
        job = await store.queue("mail").enqueue("text")
        expired = await store.queue("mail").enqueue({"to": "ada"}, EnqueueOpts(expires=1))
        await clock.advance(2)
        for _ in range(2):
            await run(app)
        assert sorted(alerts, key=lambda dead: int(dead.id)) == [
            DeadJob(
                task="outbox:alert", id=str(message), arguments={"order": 17}, error="rejected"
            ),
            DeadJob(task="mail", id=str(job), arguments={}, error="rejected"),
            DeadJob(task="mail", id=str(expired), arguments={"to": "ada"}, error="expired"),
        ]
