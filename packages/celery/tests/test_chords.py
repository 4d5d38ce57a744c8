"""Chords in the result backend, without workers."""

import sqlite3
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest
from celery import chord, signals
from celery.app.task import Context
from celery.exceptions import WorkerLostError
from kombu import serialization
from kombu.exceptions import EncodeError
from kombu.utils import json

from alkstore_celery import _chords


def finish(rig, index, value=None):
    """Report that a task of the chord `g` has succeeded."""
    body = rig.sig("echo").set(task_id="body")
    request = Context(id=f"t{index}", group="g", group_index=index, chord=body)
    rig.app.backend.on_chord_part_return(request, "SUCCESS", index if value is None else value)


def bodies(rig):
    """Return the arguments of the bodies that were sent."""
    return [job.payload_as(dict)["headers"]["argsrepr"] for job in rig.queue.jobs()]


@pytest.mark.slow
@pytest.mark.oldest
@pytest.mark.parametrize("killed_in", [None, "add_part", "close"])
def test_a_chords_last_success_and_its_body_are_stored_together(url, rigs, monkeypatch, killed_in):
    """The last header task of a Celery chord succeeds. The result backend stores that success and
    queues the chord's body in one transaction. If a simulated crash interrupts this, neither is
    stored, and a second try queues the body once.
    """
    rig = rigs(url)
    backend, body = rig.app.backend, rig.sig("echo")
    first, last = (Context(id=f"t{n}", group="g", group_index=n, chord=body) for n in range(2))
    backend.set_chord_size("g", 2)
    backend.mark_as_done("t0", 0, first)

    async def killed(*_):
        raise WorkerLostError

    if killed_in:
        with monkeypatch.context() as patch:
            patch.setattr(_chords.Chord, killed_in, killed)
            with pytest.raises(WorkerLostError):
                backend.mark_as_done("t1", 1, last)
        assert ("PENDING", []) == (backend.get_state("t1"), bodies(rig))
    backend.mark_as_done("t1", 1, last)
    assert [0, 1] == [rig.app.AsyncResult(name).get(1) for name in ("t0", "t1")]
    assert ["([0, 1],)"] == bodies(rig)


def test_a_chord_sends_its_body_once(rig):
    """The header tasks of a chord finish in several threads, out of order, and some of them more
    than once. The chord's body is sent once, with the results in header order.
    """
    rig.app.backend.set_chord_size("g", 7)
    rig.app.backend.add_to_chord("g", None)
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda index: finish(rig, index), [7, 7, 3, 1, 0, 2, 6, 3, 5, 4, 4, 4, 0]))
    assert ["([0, 1, 2, 3, 4, 5, 6, 7],)"] == bodies(rig)


def test_a_publish_signal_needs_no_second_connection(postgres_url, rigs):
    """Celery's result backend has a pool of only one database connection. While the backend sends a
    chord's body, a receiver of Celery's `after_task_publish` signal uses the same backend to store
    a task state. This does not deadlock: the state is stored, and the body is sent.
    """
    rig = rigs(f"{postgres_url}?pool_size=1", settings={"result_backend_max_retries": 0})
    backend = rig.app.backend

    def mark_as_sent(headers, **_):
        if backend.get_state(headers["id"]) == "PENDING":
            backend.store_result(headers["id"], None, "SENT")

    backend.set_chord_size("g", 1)
    signals.after_task_publish.connect(mark_as_sent)
    try:
        finish(rig, 0)
    finally:
        signals.after_task_publish.disconnect(mark_as_sent)
    assert ("SENT", ["([0],)"]) == (backend.get_state("body"), bodies(rig))


@pytest.mark.parametrize("broker", [{}, {"broker_url": "memory://"}])
@pytest.mark.parametrize("fails", [False, True])
def test_application_code_runs_without_the_write_lock(tmp_path, rigs, request, broker, fails):
    """When a Celery chord completes, the result backend calls application code such as serializers
    and error callbacks. The backend does not hold SQLite's write lock during those calls, so that
    code can write to the same database.
    """
    free, locked = set(), set()

    def probe(name, then=lambda *_, **__: None):
        def call(*args, **kwargs):
            with closing(sqlite3.connect(tmp_path / "app.db")) as own:
                try:
                    own.execute("BEGIN IMMEDIATE")
                    free.add(name)
                except sqlite3.OperationalError:
                    locked.add(name)
            return then(*args, **kwargs)

        return call

    serialization.register("own", probe("dumps", json.dumps), probe("loads", json.loads), "x/own")
    request.addfinalizer(lambda: serialization.unregister("own"))
    settings = {
        "task_serializer": "own",
        "result_serializer": "own",
        "result_accept_content": ["own"],
    }
    settings |= {"task_routes": [probe("router")], **broker}
    rig = rigs(f"sqlite:///{tmp_path}/app.db", settings=settings)
    for signal in (signals.before_task_publish, signals.after_task_publish):
        signal.connect(receiver := probe(signal.name))
        request.addfinalizer(lambda s=signal, r=receiver: s.disconnect(r))
    errback = rig.app.task(probe("errback"), name="errback", shared=False)
    backend, body = rig.app.backend, rig.sig("echo").set(task_id="body").on_error(errback.s())
    backend.set_chord_size("g", 2)
    for n in range(2):
        part = Context(id=f"t{n}", group="g", group_index=n, chord=body)
        backend.store_result(part.id, None, "STARTED")
        if fails and n:
            backend.mark_as_failure(part.id, KeyError(), request=part)
        else:
            backend.mark_as_done(part.id, n, part)
            backend.mark_as_done(part.id, "again", part)
            assert n == rig.app.AsyncResult(part.id).result
    last = {"errback"} if fails else {"router", "before_task_publish", "after_task_publish"}
    assert (set(), {"dumps", "loads", *last}) == (locked, free)


def test_only_one_of_two_racing_senders_commits_a_chord_body(rig):
    """The last header task of a Celery chord runs twice, and both runs try to send the chord's body
    at the same time. The body is itself a chord with two header tasks. Those two tasks are queued
    once each, not twice.
    """
    backend, overtaken = rig.app.backend, []

    def report(inner):
        body = chord([rig.sig("echo"), rig.sig("echo")], rig.sig("echo"), app=rig.app)
        backend.mark_as_done("t", inner, Context(id="t", group="g", group_index=0, chord=body))

    def overtake(**_):
        if not overtaken:
            overtaken.append(True)
            report(2)

    backend.set_chord_size("g", 1)
    signals.after_task_publish.connect(overtake)
    try:
        report(1)
    finally:
        signals.after_task_publish.disconnect(overtake)
    assert 2 == len(bodies(rig))
    assert 2 == len(rig.store.call(_chords.values(rig.store.wrapped).scan, "chord/"))


def test_another_broker_gets_the_body_once(url, rigs, monkeypatch):
    """Celery uses alkstore only as its result backend, and not as its broker. Two threads record a
    chord's last header task as finished at the same time. The chord's body is sent to the broker
    only once.
    """
    rig = rigs(url, settings={"broker_url": "memory://"})
    both, lease, sent = threading.Barrier(2), type(rig.app.backend)._leasing, []
    monkeypatch.setattr(type(rig.app.backend), "_leasing", lambda *a: (both.wait(90), lease(*a))[1])
    monkeypatch.setattr(rig.app, "send_task", lambda *_, **__: sent.append(len(rig.store.locks())))
    rig.app.backend.set_chord_size("g", 1)
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda index: finish(rig, index), [0, 0]))
    assert ([1], []) == (sent, rig.store.locks())


def test_a_nested_group_does_not_shrink_its_chord(rig):
    """With a nested group, Celery can report a chord's size to the result backend twice: here first
    as three header tasks, and then as two. The backend keeps the larger size, and sends the chord's
    body with all three results.
    """
    for size in (3, 2):
        rig.app.backend.set_chord_size("g", size)
    for index in range(3):
        finish(rig, index)
    assert ["([0, 1, 2],)"] == bodies(rig)


def test_a_crash_before_the_body_is_sent_loses_nothing(rig, monkeypatch):
    """The last header task of a Celery chord finishes, but its worker crashes while sending the
    chord's body, so nothing is queued. The header task is then run again, as after a redelivery,
    and the body is queued once.
    """
    rig.app.backend.set_chord_size("g", 1)
    with monkeypatch.context() as patch:
        patch.setattr("alkstore_celery._uncommitted.mark", lambda _: exit_now())
        with pytest.raises(SystemExit):
            finish(rig, 0)
    assert [] == bodies(rig)
    finish(rig, 0)
    assert ["([0],)"] == bodies(rig)


def exit_now():
    """Stop as a terminated worker does."""
    raise SystemExit


def test_a_body_that_cannot_be_sent_fails(url, rigs):
    """A chord's header task returns a set, which cannot be encoded as JSON in the message for the
    chord's body. The body's result then holds an `EncodeError`.
    """
    rig = rigs(url, settings={"result_serializer": "pickle"})
    rig.app.backend.set_chord_size("g", 1)
    finish(rig, 0, {1, 2})
    assert EncodeError.__name__ in str(rig.app.AsyncResult("body").result)


def test_a_slow_chord_renews_its_stored_results(rig, monkeypatch):
    """A Celery chord stores each header task's result until all of them have finished. When a
    header task finishes a day after the earlier ones, the result backend also rewrites the oldest
    stored result, so that it does not expire while the chord is still waiting.
    """

    def version():
        keys = _chords.values(rig.store.wrapped)
        return rig.store.call(keys.get, "chord/chord-unlock-g/t0").version

    rig.app.backend.set_chord_size("g", 4)
    finish(rig, 0)
    first = version()
    finish(rig, 1)
    assert first == version()
    monkeypatch.setattr(_chords, "time", type("Later", (), {"time": lambda: time.time() + 90_000}))
    finish(rig, 2)
    assert first != version()
