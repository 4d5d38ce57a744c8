"""Revokes, which are stored in the database so that later workers obey them."""

import time

import pytest
from celery import chord
from celery.exceptions import ChordError, TaskRevokedError
from celery_rig import PATIENCE, start, until
from kombu.serialization import registry

from alkstore_celery import _revokes
from alkstore_celery._database import values

slow = pytest.mark.slow


@slow
def test_a_revoke_needs_no_running_worker(postgres_url, rigs):
    """Two queued Celery tasks are revoked while no worker runs: a chord's header task by its id,
    and a separate task by a stamped header. A worker that starts later runs neither task, and fails
    the chord with `ChordError`.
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
    """Celery's JSON serializer is disabled, as it is after `setup_security`. `control.revoke` still
    records the revoked task id in the database, for workers that start later.
    """
    registry.disable("json")
    try:
        rig.app.control.revoke("x")
    finally:
        registry.enable("json")
    assert 1 == len(rig.store.call(values(rig.store.wrapped).scan, "revoked/"))


@slow
def test_a_discarded_task_does_not_revoke_its_id_again(postgres_url, rigs, monkeypatch):
    """A queued Celery task is revoked. A revoke also covers messages sent in the next three hours,
    but here that period is set to zero. A new task is then sent with the same id. A worker discards
    the revoked task, and still runs the new one.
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
    """With `task_serializer` set to pickle, Celery's `control.revoke` still records the revoked
    task id in the database, for workers that start later.
    """
    rig = rigs(url, settings={"task_serializer": "pickle"})
    rig.app.control.revoke("x")
    assert 1 == len(rig.store.call(values(rig.store.wrapped).scan, "revoked/"))


def test_a_revoke_stays_within_its_control_exchange(url, rigs):
    """A Celery application with its own `control_exchange` revokes a task. The stored revoke
    applies to workers that use this exchange, and not to workers that use the default one.
    Applications that share a database thus do not revoke each other's tasks.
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


@pytest.mark.slow
@pytest.mark.oldest
def test_a_revoke_lasts_as_long_as_its_message(rig, monkeypatch):
    """A Celery task with a countdown of months is revoked, and the revoke is stored in the
    database. A week later, the clean-up of old revokes keeps this one, because the task's message
    is still queued. After the queue is purged, the clean-up deletes it.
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
