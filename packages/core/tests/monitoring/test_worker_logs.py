"""What workers and consumers log: stable names and fields beside the text."""

import ast
import inspect
import logging
from pathlib import Path

import pytest
from dict_engine import until
from outcomes import Scenes

import alkstore_core
from alkstore_core import QueueOpts
from alkstore_core.worker import Consumer, Fail, OutboxWorker, Retry, Worker

PACKAGE = Path(inspect.getfile(alkstore_core)).parent
LAYERS = (
    *("_app", "_execution", "_workflows", "_consumers", "_worker", "_tasks"),
    *("_state", "_attempts", "_store/process", "support"),
)


def told(caplog, name):
    """Return the only log record with this event name."""
    (record,) = [r for r in caplog.records if r.event_name == f"alkstore.{name}"]
    return record


@pytest.fixture
def scenes(engine, store, runs, clock, caplog):
    """The scenarios in which a job can end, with the worker's logger at DEBUG level."""
    caplog.set_level(logging.DEBUG, "alkstore_core.worker")
    return Scenes(engine, store, runs, clock)


async def test_a_failed_job_is_logged_with_its_retry_delay(engine, scenes, caplog):
    """A handler raises, and its job will be retried. The worker logs `job.failed` with the
    traceback and the attempt number. The retry delay in that record equals the delay that was
    stored for the job.
    """
    await scenes.play("retried", [])
    record = told(caplog, "job.failed")
    pause = engine.data.jobs[1].run_at - engine.clock.now()

    assert pause in range(2, 6)
    assert (
        f"queue 'q': job 1 failed (attempt 1 of 3), retrying in {pause} s: ValueError: no route"
        == record.getMessage()
    )
    assert record.exc_info is not None
    assert ("q", 1, 1, 3) == (record.queue, record.job_id, record.attempt, record.max_attempts)
    assert ("retried", False, pause) == (record.outcome, record.timed_out, record.delay_s)
    assert record.duration_s == 0
    assert "ValueError: no route" == record.error
    assert engine.calls.count("requeue") == 1


async def test_raising_retry_is_logged_without_a_traceback(engine, scenes, caplog):
    """When a handler raises `Retry`, `job.failed` is logged with the requested delay and no
    traceback.
    """
    await scenes.play("retried_by_retry", [])
    record = told(caplog, "job.failed")

    assert "queue 'q': job 1 failed (attempt 1 of 3), retrying in 60 s: busy" == record.getMessage()
    assert record.exc_info is None
    assert 1_060 == engine.data.jobs[1].run_at


@pytest.mark.parametrize(
    ("scene", "attempts", "text"),
    [
        ("dead", "1 of 1", "ValueError: no route"),
        ("dead_by_fail", "1 of 3", "no such address"),
        ("dead_by_its_payload", "1 of 3", "the payload is no int"),
    ],
)
async def test_a_dead_job_is_logged_as_dead(scenes, caplog, scene, attempts, text):
    """A job fails and will not be retried. The worker's `job.failed` log line says "marked as
    dead", and includes the job's error.
    """
    await scenes.play(scene, [])
    record = told(caplog, "job.failed")

    assert (
        f"queue 'q': job 1 failed (attempt {attempts}), marked as dead: {text}"
        == record.getMessage()
    )
    assert ("dead", None) == (record.outcome, record.delay_s)


async def test_a_last_failure_is_logged_even_if_the_job_was_deleted(store, runs, caplog):
    """A job is deleted during its last attempt, and its handler then raises. The worker still logs
    the traceback, and logs `settling.late` because the failure can no longer be stored.
    """
    await store.queue("q", QueueOpts(max_attempts=1)).enqueue(1)

    async def handler(_):
        await store.queue("q").cancel(1)
        raise ValueError("no route")

    runs(Worker(store, "q", handler))
    await until(lambda: "came too late" in caplog.text)

    assert told(caplog, "job.raised_late").exc_info
    assert [1] == told(caplog, "settling.late").job_ids


async def test_a_timeout_is_logged_with_its_duration(scenes, caplog):
    """A job's handler times out after 5 seconds. The worker logs a `job.failed` record in which
    `timed_out` is true and `duration_s` is 5.
    """
    await scenes.play("timed_out", [])
    record = told(caplog, "job.failed")

    assert "timed out after 5 s" == record.error
    assert (True, 5) == (record.timed_out, record.duration_s)


async def test_a_successful_job_is_logged_at_debug_level(scenes, caplog):
    """A successful job logs `job.done` with its duration at DEBUG level, and nothing at a higher
    level.
    """
    await scenes.play("acked", [])
    record = told(caplog, "job.done")

    assert (logging.DEBUG, "acked", 0) == (record.levelno, record.outcome, record.duration_s)
    assert "queue 'q': job 1 done in 0.000 s" == record.getMessage()
    assert not [r for r in caplog.records if r.levelno > logging.DEBUG]


async def test_jobs_released_at_shutdown_are_logged(scenes, caplog):
    """A worker stops before a job has finished, and gives the job back to its queue. It logs one
    INFO record, `jobs.released`, with the number and ids of the jobs that it gave back.
    """
    await scenes.play("released", [])
    record = told(caplog, "jobs.released")

    assert "queue 'q': 1 jobs released" == record.getMessage()
    assert (logging.INFO, 1, [1]) == (record.levelno, record.count, record.job_ids)


async def test_a_lost_claim_is_logged_without_a_failure(scenes, caplog):
    """A job is deleted while its handler is running, so the worker's next heartbeat finds that its
    claim is gone. The worker logs `job.lost` with a reason, and does not log `job.failed`.
    """
    await scenes.play("lost", [])
    record = told(caplog, "job.lost")

    assert (1, "lost", "its claim expired or the job was deleted") == (
        record.job_id,
        record.outcome,
        record.reason,
    )
    assert not [r for r in caplog.records if r.event_name == "alkstore.job.failed"]


async def test_a_thread_still_running_at_shutdown_is_not_logged_as_a_failure(scenes, caplog):
    """A worker stops while a synchronous handler is still running in its thread. The worker logs
    `job.left_running` for that job, and counts it in `jobs.unsettled` as a job with no stored
    outcome. It does not log `job.failed`.
    """
    await scenes.play("released_to_its_lapse", [])

    assert 1 == told(caplog, "job.left_running").job_id
    assert 1 == told(caplog, "jobs.unsettled").count
    assert not [r for r in caplog.records if r.event_name == "alkstore.job.failed"]


async def test_outbox_records_have_an_outbox_field(engine, store, runs, caplog):
    """An `OutboxWorker`'s handler fails on a message. The `job.failed` log record gives the
    outbox's name in an `outbox` field, and has no `queue` field.
    """
    await store.outbox("mail").enqueue(1)

    async def handler(_):
        raise Fail("no such address")

    runs(OutboxWorker(store, "mail", handler))
    await until(lambda: engine.data.jobs[1].last_error)
    record = told(caplog, "job.failed")

    assert "mail" == record.outbox
    assert not hasattr(record, "queue")


async def test_a_failing_event_is_logged_as_failed_then_skipped(store, runs, caplog):
    """A stream consumer allows two attempts per event, and is set to skip an event that fails both.
    When its handler always raises, the consumer logs `event.failed` and then `event.skipped`, each
    with the stream, the consumer and the event's offset.
    """
    await store.stream("s").publish(1)
    tries = []

    async def handler(_):
        tries.append(1)
        raise Retry("busy", delay=0)

    runs(Consumer(store, "s", "c", handler, max_attempts=2, on_poison="skip"))
    await until(lambda: len(tries) == 2 and caplog.records[-1].levelno == logging.ERROR)
    failed, skipped = told(caplog, "event.failed"), told(caplog, "event.skipped")

    assert ("s", "c", 1, 1) == (failed.stream, failed.consumer, failed.offset, failed.attempt)
    assert ("retried", 0) == (failed.outcome, failed.delay_s)
    assert ("s", "c", 1, "dead") == (
        skipped.stream,
        skipped.consumer,
        skipped.offset,
        skipped.outcome,
    )


def test_every_log_call_passes_an_event_name():
    """Log records get their `event_name` field through the `extra` argument of a logging call. A
    scan of the source code for workers and tasks finds no logging call without `extra`.
    """
    calls = {
        f"{path.relative_to(PACKAGE)}:{node.lineno}": {keyword.arg for keyword in node.keywords}
        for layer in LAYERS
        for path in (PACKAGE / layer).rglob("*.py")
        if "supervisor" not in path.parts
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8")))
        if isinstance(node, ast.Call)
        and ast.unparse(node.func).startswith("_log.")
        and node.func.attr != "isEnabledFor"
    }
    assert calls
    assert [place for place, keywords in calls.items() if "extra" not in keywords] == []
