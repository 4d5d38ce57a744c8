"""Consuming messages: requeues, dead messages, early acknowledgements and prefetching."""

import os
import signal
import time
from datetime import datetime
from types import SimpleNamespace

import pytest
from celery import chord
from celery.exceptions import ChordError, NotRegistered, TaskRevokedError
from celery_rig import PATIENCE, receive, until
from kombu import Queue
from kombu.exceptions import OperationalError
from kombu.serialization import registry

from alkstore_celery import DeadMessageError, _deaths, _revokes
from alkstore_celery._database import values
from alkstore_celery._leases import REQUEUED
from alkstore_core.extensions import Deaths

CELERY = Queue("celery", no_declare=True)
slow = pytest.mark.slow


def start(rig, pool, *arguments):
    """Start a worker that logs to `worker.log`."""
    quick = ["--without-gossip", "--without-heartbeat"]
    return rig.start(pool, "--include=celery_depot", "--logfile=worker.log", *quick, *arguments)


def use_deliveries(rig, *errors):
    """End deliveries of the next message. `None` leaves the error as an expired claim does."""
    for error in errors:
        rig.queue.claim_one("earlier").retry(error, delay=0)


def test_requeues_back_off(rig):
    """A message that is requeued on its eighth delivery waits 128 seconds, as the delay doubles."""
    rig.send("echo", 1)
    use_deliveries(rig, *[None] * 7)
    before = rig.store.now()
    with rig.app.connection() as connection:
        receive(connection, CELERY, 1)[0].requeue()
    assert before + 128 <= rig.queue.jobs()[0].run_at <= rig.store.now() + 128


@pytest.mark.parametrize("crashed", [False, True])
def test_a_last_delivery_is_alone_only_after_a_crash(url, rigs, monkeypatch, crashed):
    """If the previous delivery crashed, a consumer claims nothing else until the message's last
    delivery is acknowledged. After a requeue, it keeps claiming.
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
def test_dead_messages_fail_their_canvases(postgres_url, rigs):
    """A crashed, requeued, unknown or rejected task that ends up dead fails its chain or chord,
    logs one error, and calls its errback once.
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


def test_another_worker_finishes_an_interrupted_death_report(url, rigs, monkeypatch, caplog):
    """If a worker dies while reporting a dead message, another fails the chord once the lock is
    gone.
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
    """If calling a dead message's errbacks raises `OperationalError`, the death stays unreported
    for another try. After any other error, it counts as reported.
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
    """A task that requeues itself during shutdown uses no delivery, even if that was
    its last one.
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
    """Without `acks_late`, a message is already deleted when its task freezes the whole worker."""
    rig = rigs(postgres_url)
    rig.app.send_task("freeze")
    worker = start(rig, pool)
    assert os.WIFSTOPPED(os.waitpid(worker.pid, os.WUNTRACED)[1])
    assert rig.is_idle()


@slow
def test_a_prefetched_task_that_was_lost_does_not_run(postgres_url, rigs):
    """If another worker claims a prefetched message while the first worker is frozen, the first
    worker does not run it after resuming.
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
def test_a_revoke_needs_no_running_worker(postgres_url, rigs):
    """Tasks revoked by id or stamp while no worker runs are discarded by a later worker, which also
    fails their chord.
    """
    rig = rigs(postgres_url)
    header = rig.sig("note", "ran").set(countdown=1, task_id="header")
    whole = chord([header, rig.sig("echo", 1)], rig.sig("echo")).delay()
    stamped = rig.sig("note", "ran")
    stamped.stamp(order=7)
    result = stamped.delay()
    rig.app.control.revoke(["header"])
    rig.app.control.revoke_by_stamped_headers({"order": [6, 7]})
    start(rig, "threads")
    assert isinstance(result.get(PATIENCE, propagate=False), TaskRevokedError)
    assert isinstance(whole.get(PATIENCE, propagate=False), ChordError)
    assert [] == rig.runs("ran")


def test_a_revoke_is_stored_while_json_is_disabled(rig):
    """`control.revoke` stores its revoke even if JSON is disabled, as `setup_security` does."""
    registry.disable("json")
    try:
        rig.app.control.revoke("x")
    finally:
        registry.enable("json")
    assert 1 == len(rig.store.call(values(rig.store.wrapped).scan, "revoked/"))


@slow
def test_a_discarded_task_does_not_revoke_its_id_again(postgres_url, rigs, monkeypatch):
    """Discarding a revoked task does not renew the revoke, so a later message with the same id
    runs.
    """
    monkeypatch.setattr(_revokes, "LATER_MESSAGES_S", 0)
    rig = rigs(postgres_url)
    rig.send("note", "old", task_id="x")
    rig.app.control.revoke("x")
    revoked_at = time.time()
    until(lambda: rig.store.now() > revoked_at)
    rig.send("note", "new", task_id="x")
    start(rig, "threads")
    until(rig.is_idle)
    assert [0, 1] == [len(rig.runs(name)) for name in ("old", "new")]


def test_a_revoke_is_stored_with_the_pickle_serializer(url, rigs):
    """`control.revoke` stores its revoke when `task_serializer` is pickle."""
    rig = rigs(url, settings={"task_serializer": "pickle"})
    rig.app.control.revoke("x")
    assert 1 == len(rig.store.call(values(rig.store.wrapped).scan, "revoked/"))


def test_a_revoke_stays_within_its_control_exchange(url, rigs):
    """A revoke applies only to workers with the same `control_exchange`, so applications can share
    a database.
    """
    rig = rigs(url, settings={"control_exchange": "other"})
    rig.send("echo", 1, task_id="x")
    rig.app.control.revoke("x")
    claimed = [(job, job.payload_as(dict)) for job in rig.queue.jobs()]
    found = [
        len(rig.store.call(_revokes.find, rig.store.wrapped, f"{name}.pidbox", claimed))
        for name in ("celery", "other")
    ]
    assert [0, 1] == found


def test_a_revoke_lasts_as_long_as_its_message(rig, monkeypatch):
    """A stored revoke is kept while its message is queued and pruned afterwards. It does not cover
    a message that was sent much later.
    """
    store = rig.store.wrapped
    rig.send("echo", 1, task_id="x", countdown=10**7)
    (job,) = rig.queue.jobs()
    claimed = [(job, job.payload_as(dict))]

    def is_revoked():
        return bool(rig.store.call(_revokes.find, store, "celery.pidbox", claimed))

    with monkeypatch.context() as patch:
        patch.setattr(_revokes, "LATER_MESSAGES_S", -3600)
        rig.app.control.revoke("x")
    assert not is_revoked()
    rig.app.control.revoke("x")

    async def next_week(_):
        return int(time.time()) + 7 * 86_400

    monkeypatch.setattr(type(store), "now", next_week)
    (before,) = rig.store.call(values(store).scan, "revoked/")
    rig.store.call(_revokes.prune, store)
    assert [before] == rig.store.call(values(store).scan, "revoked/")
    assert is_revoked()
    rig.app.control.purge()
    rig.store.call(_revokes.prune, store)
    until(lambda: not is_revoked())


@slow
@pytest.mark.parametrize("pool", ["prefork", "gevent"])
def test_disable_prefetch(postgres_url, rigs, pool):
    """With `worker_disable_prefetch`, a worker claims a message only when it has a free slot."""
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
    """With prefetching disabled, tasks that wait in the worker for a naive ETA do not block other
    tasks.
    """
    rig = rigs(postgres_url, settings={"worker_disable_prefetch": True})
    for _ in range(3):
        rig.send("echo", 1, eta=datetime.fromisoformat("2999-01-01"))
    result = rig.send("echo", 2)
    start(rig, "threads")
    assert 2 == result.get(PATIENCE)
