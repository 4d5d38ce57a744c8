"""When the logs of `keep_logs` are written, trimmed, renewed and deleted."""

import asyncio

import pytest
from flow_rig import on_memory, redrive, settle
from log_rig import WithLogs, log, messages
from task_rig import counts, running
from waiting import until

from alkstore_core import DatabaseError, Fail, Snooze, current_job
from alkstore_core._store.job_records import logs
from alkstore_core._store.records import Records
from alkstore_core._worker.jobs import log_writer
from alkstore_core.fleet import Fleet
from alkstore_mem.testing import drain

DAY = 86_400


def dies():
    """Log a line, and fail for good."""
    log.info("last words")
    raise Fail("no")


async def pass_time(store, clock, seconds):
    """Advance the clock, and delete the records that have expired."""
    await clock.advance(seconds)
    for _ in range(2):  # The first pruning may only unpin records.
        await Records(store).prune()


async def has_logged(store, ref, expected):
    """Wait until a job's runs have these stored messages."""

    async def check():
        return await messages(store, ref) == expected

    await until(check)


class TestRetention(WithLogs):
    """How long logs last."""

    @pytest.mark.parametrize("ending", ["success", "cancel"])
    async def test_retention_counts_from_the_end(self, app, store, clock, ending):
        """A job is dead for a week, and then ends without a line. Its log lasts another day."""
        calls = [dies]
        ref = await app.task(lambda: calls and calls.pop()(), name="t", keep_finished=DAY).enqueue()
        await drain(app)
        await pass_time(store, clock, 7 * DAY)
        await redrive(store, ref)
        await (drain(app) if ending == "success" else ref.cancel())
        await pass_time(store, clock, DAY - 1)
        assert await messages(store, ref) == [["last words"]]
        await pass_time(store, clock, 2)
        assert await messages(store, ref) == []

    async def test_deleting_a_job_deletes_its_log(self, app, store, clock, monkeypatch):
        """A purge by age, and each deletion of `Fleet`, delete the logs of just their jobs."""
        monkeypatch.setattr(logs, "_JOBS_PER_READ", 1)
        task, fleet = app.task(dies), Fleet(store)
        refs = [await task.enqueue(), await task.enqueue()]
        await drain(app)
        await clock.advance(1)
        kept = app.task(lambda: log.info("done"), name="kept", keep_finished=DAY)
        refs += [await task.enqueue(), await kept.enqueue()]
        await drain(app)

        async def left():
            return [len(await fleet.logs(ref.id)) for ref in refs]

        await store.queue(task.name).purge_dead(clock.now())
        assert await left() == [0, 0, 1, 1]
        await fleet.delete_dead_matching(all=True)
        assert await left() == [0, 0, 0, 1]
        await fleet.delete_finished(all=True)
        assert await left() == [0, 0, 0, 0]

    @on_memory
    async def test_log_follows_a_retired_job(self, app, store, clock):
        """A job outlives `keep_dead`. Its log goes after an hour, unlike that of a kept job."""
        dead = await app.task(dies, name="t", keep_dead=10, keep_finished=DAY).enqueue()
        kept = await app.task(lambda: log.info("done"), name="kept", keep_finished=DAY).enqueue()
        await drain(app)
        await clock.advance(11)
        await store.queue("t").sweep_expired()
        await pass_time(store, clock, 3600)
        assert [await messages(store, ref) for ref in (dead, kept)] == [[], [["done"]]]

    @pytest.mark.parametrize(
        ("url", "total", "lines", "latest"),
        [("mem", 53, 1, 49), ("postgres", 7, 15, 3)],
        indirect=["url"],
    )
    async def test_first_and_latest_runs_are_kept(self, app, store, total, lines, latest):
        """A job snoozes until its runs are too many or too large. Those in the middle go."""
        numbers = iter(range(1, total + 1))

        @app.task
        async def poll():
            number = next(numbers)
            for _ in range(lines):
                log.info("%01990d", number)
            if number < total:
                raise Snooze(1)

        ref = await poll.enqueue()
        await settle(app)
        runs = await Fleet(store).logs(ref.id)
        first, *rest = [int(run.lines[0].message) for run in runs]
        assert (first, rest) == (1, [*range(total - latest + 1, total + 1)])
        assert [run.omitted_before for run in runs[:3]] == [0, total - latest - 1, 0]


class TestWrites(WithLogs):
    """How a worker writes logs beside outcomes."""

    @pytest.mark.usefixtures("quick_writes")
    async def test_running_job_updates_and_trims(self, app, store, monkeypatch):
        """A long run's log is updated, and trims the others even if the run should never end."""
        monkeypatch.setattr(logs, "JOB_RUNS", 2)
        texts = asyncio.Queue()

        @app.task(backoff=0)
        async def work():
            log.info("try %d", current_job().attempt)
            if current_job().attempt < 3:
                raise OSError
            while text := await texts.get():
                log.info(text)

        ref = await work.enqueue()
        async with running(app):
            await has_logged(store, ref, [["try 1"], ["try 3"]])
            texts.put_nowait("more")
            await has_logged(store, ref, [["try 1"], ["try 3", "more"]])
            _, run = await Fleet(store).logs(ref.id)
            assert (run.attempt, run.complete, run.stacks[0][0].function) == (3, False, "work")
            texts.put_nowait("")
            await counts(store.queue(work.name), processing=0)
            _, run = await Fleet(store).logs(ref.id)
            assert (run.complete, run.stacks, len(run.lines)) == (True, (), 2)

    @pytest.mark.parametrize("failures", [1, 2])
    @pytest.mark.parametrize("part", ["read", "write"])
    async def test_failed_log_keeps_the_outcome(
        self, app, store, monkeypatch, caplog, part, failures
    ):
        """A log's statement fails. The job succeeds once, and a second failure is reported."""
        left, calls = [None] * failures, []
        scan, build = log_writer.scan_logs, log_writer.RecordWrite

        def read(*args):
            if left and not left.pop():
                raise DatabaseError("unavailable")
            return scan(*args)

        def write(*args):
            return build(*args)._replace(**{"version": left.pop()} if left else {})

        patch = ("scan_logs", read) if part == "read" else ("RecordWrite", write)
        monkeypatch.setattr(log_writer, *patch)
        task = app.task(lambda: calls.append(log.info("paid")), name="t", keep_result=60)
        ref = await task.enqueue()
        async with running(app):
            await ref.result()
        events = [getattr(record, "event_name", "") for record in caplog.records]
        assert (len(calls), events.count("alkstore.logs.unsaved")) == (1, failures - 1)
        assert await messages(store, ref) == ([["paid"]] if failures == 1 else [])

    @pytest.mark.parametrize("can_read_ahead", [True, False])
    async def test_worker_finds_earlier_logs(self, app, store, clock, monkeypatch, can_read_ahead):
        """A worker finishes a new job and a redriven, silent one. Both are kept with their logs."""
        calls = [dies]

        @app.task(name="t", keep_finished=DAY)
        async def work(text: str):
            if calls:
                calls.pop()()
            await until(lambda: current_job()._context.run.has_logs is not None)
            if text:
                log.info(text)

        old = await work.enqueue("")
        await drain(app)
        await redrive(store, old)
        new = await work.enqueue("new")
        with monkeypatch.context() as patch:
            if not can_read_ahead:
                patch.setattr(Records, "filled_prefixes", None)
            async with running(app):
                await counts(store.queue("t"), ready=0, processing=0)
        await pass_time(store, clock, DAY - 1)
        assert [await messages(store, ref) for ref in (old, new)] == [[["last words"]], [["new"]]]
        assert await Fleet(store).delete_finished(all=True)
        assert await messages(store, new) == []

    @on_memory
    async def test_middleware_saves_the_outcome(self, app, store, clock):
        """A middleware acknowledges the job itself. The log is stored for the whole retention."""

        async def acknowledge(job, call_next):
            await call_next()
            await job.ack()

        options = {"name": "t", "middlewares": [acknowledge], "keep_finished": DAY}
        ref = await app.task(lambda: log.info("paid"), **options).enqueue()
        async with running(app):
            await has_logged(store, ref, [["paid"]])
        await pass_time(store, clock, DAY - 1)
        assert await messages(store, ref) == [["paid"]]

    async def test_order_of_jobs_is_unchanged(self, app, store):
        """A job snoozes for no time. It runs again before the next job, as without a log."""
        order = []

        @app.task
        async def work(name: str):
            order.append(name)
            log.info(name)
            if len(order) == 1:
                raise Snooze(0)

        for name in "ab":
            await work.enqueue(name)
        async with running(app, concurrency=1):
            await counts(store.queue(work.name), ready=0, processing=0)
        assert order == ["a", "a", "b"]
