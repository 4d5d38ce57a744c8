"""Consuming messages: requeues, dead messages, early acknowledgements and prefetching."""

import os
import signal
from datetime import datetime
from types import SimpleNamespace

import pytest
from celery import chord
from celery.exceptions import ChordError, NotRegistered
from celery_rig import PATIENCE, receive, start, until
from kombu import Queue
from kombu.exceptions import OperationalError

from alkstore_celery import DeadMessageError, _deaths
from alkstore_celery._database import values
from alkstore_celery._leases import REQUEUED
from alkstore_core.extensions import Deaths

pytestmark = pytest.mark.preloaded("celery")

CELERY = Queue("celery", no_declare=True)
slow = pytest.mark.slow


def use_deliveries(rig, *errors):
    """End deliveries of the next message. `None` leaves the error as an expired claim does."""
    for error in errors:
        rig.queue.claim_one("earlier").retry(error, delay=0)


def test_requeues_back_off(rig):
    """The delay before a requeued Celery message is delivered again doubles with each delivery. A
    message that is requeued on its eighth delivery waits 128 seconds.
    """
    rig.send("echo", 1)
    use_deliveries(rig, *[None] * 7)
    before = rig.store.now()
    with rig.app.connection() as connection:
        receive(connection, CELERY, 1)[0].requeue()
    assert before + 128 <= rig.queue.jobs()[0].run_at <= rig.store.now() + 128


@pytest.mark.parametrize("crashed", [False, True])
def test_a_last_delivery_after_a_crash_is_processed_alone(url, rigs, monkeypatch, crashed):
    """A Celery message has one delivery left under `max_deliveries`, and its previous delivery
    ended in a crash. The consumer that receives it claims nothing else until it is acknowledged, so
    that no other task can crash this last try. After a requeue instead of a crash, the consumer
    claims other messages as usual.
    """
    monkeypatch.setattr("alkstore_celery._feeder.ISOLATION_S", 10 * PATIENCE)
    rig, messages = rigs(url, max_deliveries=3), []
    rig.send("echo", "last")
    use_deliveries(rig, REQUEUED.format(1), None if crashed else REQUEUED.format(2))
    rig.send("echo", "other")
    with (
        rig.app.connection() as connection,
        connection.Consumer([CELERY], on_message=messages.append),
    ):
        connection.drain_events(timeout=PATIENCE)
        assert crashed == rig.queue.stats().ready
        if crashed:
            messages[0].ack()
        connection.drain_events(timeout=PATIENCE)
    assert [["last"], ["other"]] == [message.decode()[0] for message in messages]


@slow
def test_dead_messages_fail_their_chains_and_chords(postgres_url, rigs):
    """Several Celery messages become dead for different reasons, such as repeated crashes or an
    unknown task name. A worker calls each task's errback once, and fails any chain or chord that
    the task belongs to.
    """
    rig = rigs(postgres_url, max_deliveries=2)

    def doomed(name, task, **kwargs):
        return rig.app.signature(task, (), kwargs, task_id=name).on_error(
            rig.app.signature("errback")
        )

    crashed = (doomed("crashed", "echo", value=1) | rig.sig("echo")).delay()
    use_deliveries(rig, None, None)
    requeued = chord([doomed("requeued", "refuse"), rig.sig("echo", 1)], rig.sig("echo")).delay()
    unknown = chord([doomed("unknown", "missing"), rig.sig("echo", 1)], rig.sig("echo")).delay()
    rejected = doomed("rejected", "refuse", requeue=False).delay()
    rig.queue.enqueue("foreign")
    start(rig, "threads")
    assert isinstance(crashed.parent.get(PATIENCE, propagate=False), DeadMessageError)
    for result in (requeued, unknown):
        assert isinstance(result.get(PATIENCE, propagate=False), ChordError)
    until(lambda: len(rig.queue.dead_jobs()) == 5)
    until(lambda: not rig.store.call(Deaths(rig.store.wrapped, "celery").unreported))
    assert ["FAILURE", "FAILURE"] == [crashed.state, rejected.state]
    assert isinstance(rig.app.AsyncResult("unknown").result, NotRegistered)
    lines = [line for line in (rig.home / "worker.log").read_text().split("\n") if "ERROR" in line]
    assert 5 == sum("is dead after" in line and "Chord" not in line for line in lines)
    for name in ("crashed", "requeued", "unknown", "rejected"):
        assert 1 == len(rig.runs(f"errback-{name}")), name


def test_another_worker_fails_a_chord_after_the_first_exits(url, rigs, monkeypatch, caplog):
    """The message of a Celery chord's header task is dead, so a worker must mark the chord as
    failed. One worker takes a lock for this work, but exits before it is done. Another worker does
    nothing while the lock exists, and fails the chord with `ChordError` once the lock is gone.
    """
    rig = rigs(url, max_deliveries=1)
    result = chord([rig.sig("echo", 1)], rig.sig("echo")).delay()
    use_deliveries(rig, None)
    consumer = SimpleNamespace(app=rig.app, event_dispatcher=None)
    deaths = Deaths(rig.store.wrapped, "celery")
    (job,) = rig.store.call(deaths.unreported)

    def kill(*_):
        raise SystemExit

    with rig.app.connection() as connection:
        channel = connection.default_channel
        with monkeypatch.context() as patch:
            patch.setattr(type(rig.app.backend), "on_chord_part_return", kill)
            with pytest.raises(SystemExit):
                _deaths.report(consumer, channel, deaths, job)
        _deaths.report(consumer, channel, deaths, job)
        assert not result.ready(), "the first worker's lock has not expired"
        rig.store.call(values(rig.store.wrapped).delete, f"death/{job.created_at}/{job.id}")
        _deaths.report(consumer, channel, deaths, job)
    assert isinstance(result.result, ChordError)
    assert [] == rig.store.call(deaths.unreported)
    assert 1 == caplog.text.count("]: job")


@pytest.mark.parametrize(("error", "unreported"), [(KeyError, 0), (OperationalError, 1)])
def test_errbacks_are_repeated_only_after_an_outage(rigs, tmp_path, monkeypatch, error, unreported):
    """A Celery message is dead, and a worker tries to call its task's error callbacks (errbacks).
    If that raises `OperationalError`, as in a database outage, the worker leaves the errbacks to be
    tried again later. If it raises `KeyError`, they are not tried again.
    """
    rig = rigs(f"sqlite:///{tmp_path}/app.db", max_deliveries=1)
    result = rig.send("echo", 1, link_error=rig.sig("echo"))
    use_deliveries(rig, None)
    consumer = SimpleNamespace(app=rig.app, event_dispatcher=None)
    deaths = Deaths(rig.store.wrapped, "celery")
    (job,) = rig.store.call(deaths.unreported)

    def fail(*_):
        raise error

    monkeypatch.setattr(type(rig.app.backend), "_call_task_errbacks", fail)
    with rig.app.connection() as connection:
        _deaths.report(consumer, connection.default_channel, deaths, job)
    assert isinstance(result.result, DeadMessageError)
    assert unreported == len(rig.store.call(deaths.unreported))


@slow
def test_a_requeue_at_shutdown_is_not_counted(postgres_url, rigs):
    """While its Celery worker is shutting down, a task raises `Reject(requeue=True)` to put its
    message back. That delivery does not count towards `max_deliveries=1`, so the message becomes
    pending with 0 attempts instead of dead.
    """
    rig = rigs(postgres_url, max_deliveries=1)
    rig.app.send_task("refuse_later")
    worker = start(rig, "threads", "--loglevel=debug")
    until(lambda: rig.runs("refuse_later"))
    worker.terminate()
    until(lambda: "Canceling task consumer" in (rig.home / "worker.log").read_text())
    rig.let_finish("refuse_later")
    assert 0 == worker.wait(PATIENCE)
    assert [(0, "pending")] == [(job.attempts, job.state.value) for job in rig.queue.jobs()]


@slow
@pytest.mark.parametrize("pool", ["threads", "solo", "gevent"])
def test_a_task_is_acknowledged_before_it_starts(postgres_url, rigs, pool):
    """Without `acks_late`, a Celery worker must acknowledge a message before it starts the task. To
    check the order, the task suspends the whole worker process as soon as it starts, so that no
    later acknowledgement is possible. The message is already gone from the queue.
    """
    rig = rigs(postgres_url)
    rig.app.send_task("freeze")
    worker = start(rig, pool)
    assert os.WIFSTOPPED(os.waitpid(worker.pid, os.WUNTRACED)[1])
    assert rig.is_idle()


@slow
def test_a_prefetched_task_that_another_worker_took_does_not_run(postgres_url, rigs):
    """A Celery worker prefetches a message, and is then suspended until its claim expires. A second
    worker claims and acknowledges the message. When the first worker resumes, it does not run that
    task.
    """
    rig = rigs(postgres_url, visibility_timeout=2)
    first = rig.app.send_task("freeze")
    for name in ("lost", "expired"):
        rig.let_finish(name)
        last = rig.app.send_task("occupy", (name,))
    worker = start(rig, "solo")
    os.waitpid(worker.pid, os.WUNTRACED)
    assert until(lambda: rig.queue.claim_one("other")).ack()
    worker.send_signal(signal.SIGCONT)
    for result in (first, last):
        result.get(PATIENCE)
    until(rig.is_idle)
    assert [1, 0, 1] == [len(rig.runs(name)) for name in ("freeze", "lost", "expired")]


@slow
@pytest.mark.parametrize("pool", ["prefork", "gevent"])
def test_disable_prefetch_claims_only_for_a_free_slot(postgres_url, rigs, pool):
    """With `worker_disable_prefetch`, a Celery worker claims a message only when it has a free slot
    to run the task.
    """
    rig = rigs(postgres_url, settings={"worker_disable_prefetch": True})
    for name in "abcd":
        rig.app.send_task("occupy", (name,))
    start(rig, pool)
    until(lambda: rig.runs("a") and rig.runs("b") and len(rig.queue.jobs()) == 2)
    rig.let_finish("a")
    until(lambda: rig.runs("c") and len(rig.queue.jobs()) == 1)
    assert until(lambda: rig.app.control.ping(limit=1))
    assert 1 == rig.queue.stats().ready
    assert "Ignoring" not in (rig.home / "worker.log").read_text()


@slow
def test_an_eta_in_the_worker_occupies_no_slot(postgres_url, rigs):
    """With `worker_disable_prefetch`, a Celery worker takes a task only when it has a free slot. It
    takes three tasks with a distant ETA, and keeps them in memory until they are due. They occupy
    no slots, so a fourth task without an ETA still runs.
    """
    rig = rigs(postgres_url, settings={"worker_disable_prefetch": True})
    for _ in range(3):
        rig.send("echo", 1, eta=datetime.fromisoformat("2999-01-01"))
    result = rig.send("echo", 2)
    start(rig, "threads")
    assert 2 == result.get(PATIENCE)
