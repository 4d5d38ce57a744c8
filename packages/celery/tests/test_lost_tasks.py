"""Tasks whose outcome is lost: finding those of dead workers, and redriving them."""

import contextlib
import uuid
from unittest.mock import Mock

import pytest
from attrs import evolve
from celery import chord
from celery_records import WORKER, acknowledged, as_worker, keep, plan, reporter

from alkstore_celery import _calls
from alkstore_celery._attempts import describe
from alkstore_core import DatabaseError
from alkstore_core._state import celery_messages, frameworks
from alkstore_core._state.started import started_record, take_lost
from alkstore_core._store.records import Records
from alkstore_core._worker.reporting import external
from alkstore_core.sync import SyncFleet


@pytest.mark.parametrize("fate", ["succeeded", "running", "retried"])
def test_a_lost_task_that_turns_up_is_not_redriven(shop, fate):
    """A Celery task is recorded as lost because its worker seems dead, and an operator prepares to
    redrive it. Before the operator confirms, the task turns out to have succeeded, to be still
    running or to have been retried. The redrive then skips the task.
    """
    job, ref = acknowledged(shop)
    keep(shop, job, ref, error=external.LOST)
    plans, store = [plan(shop, "redrive")], shop.store.wrapped
    listed = shop.store.call(celery_messages.dead_job, store, store.queue("celery"), job.id, ref)
    if fate == "succeeded":
        plans += plan(shop, "rerun"), plan(shop, "delete")
        keep(shop, job, ref, fate, None)
    elif fate == "running":
        as_worker(shop, "put_records", [started_record(job)._replace(ttl=3600)])
    else:
        shop.send("echo", 1, task_id=str(uuid.UUID(ref)), retries=1)
    assert {1} == {shop.store.call(each.apply).skipped for each in plans}
    assert shop.store.call(celery_messages.redrive_message, Records(store), listed) is None


def test_a_delayed_report_of_a_lost_task_keeps_its_real_outcome(rig, monkeypatch):
    """A Celery worker stalls while it runs a task, and a second worker concludes that the task is
    lost. Before the second worker saves that conclusion, the stalled worker resumes and records a
    success. The task stays recorded as succeeded.
    """
    monkeypatch.setattr(external, "RENEW_S", 0)
    as_worker(rig, "put_records", [])
    ref = _calls.ref_of_task(rig.sig("echo", 1).delay().id)
    (handle,) = rig.queue.claim_batch(WORKER, 1)
    handle.ack()

    async def run():
        frozen, live = reporter(rig), reporter(rig)
        frozen.started(handle.job, ref=ref)
        await frozen._write()
        for _ in range(6):
            await live._keep_lost()
        frozen.ended(handle.job, "succeeded", ref=ref)
        await frozen._write()
        await live._write()

    rig.store.call(run)
    assert ["succeeded"] == [job.state for job in SyncFleet(rig.store).search()]


def test_the_task_of_a_killed_worker_becomes_dead(rig, command, monkeypatch):
    """A Celery worker acknowledges and starts a task, and is then killed. Another worker notices,
    and records the task as dead, so that an operator can redrive it. A task that is running on the
    surviving worker is not affected.
    """
    monkeypatch.setattr(external, "RENEW_S", 0)
    as_worker(rig, "put_records", [])
    chord([rig.sig("echo", n) for n in range(4)], rig.sig("echo")).delay()
    lost, unacked, done, alive = handles = rig.queue.claim_batch(WORKER, 4)
    refs = {each: _calls.ref_of_task(frameworks.call_in(each.job.payload).id) for each in handles}
    rig.queue.ack_batch([lost, done, alive], WORKER)

    async def run():
        killed, live = reporter(rig), reporter(rig)
        for each in handles:
            (live if each is alive else killed).started(each.job, ref=refs[each])
        live.ended(done.job, "succeeded", ref=refs[done])
        await killed._write()
        for _ in range(6):
            await live._keep_lost()
            await live._write()

    rig.store.call(run)
    found = {job.id: (job.state, job.error) for job in SyncFleet(rig.store).search()}
    assert {
        lost.job.id: ("failed", external.LOST),
        unacked.job.id: ("pending", None),
        done.job.id: ("succeeded", None),
        alive.job.id: ("running", None),
    } == found
    command(rig, "search --task echo --redrive --yes")
    assert 1 == rig.queue.stats().ready


@pytest.mark.parametrize("is_lost", [False, True])
@pytest.mark.parametrize("tool", ["search --task echo --redrive --yes", "dead redrive celery 1"])
def test_a_redriven_task_stays_in_its_chord_only_if_it_was_lost(shop, command, tool, is_lost):
    """An operator redrives a header task of a Celery chord. If the task was lost with its worker,
    the chord is still waiting for it, so the new message stays part of the chord. If the task had
    failed, the chord has already counted it, so the new message is sent without the chord.
    """
    chord([shop.sig("echo", 1)], shop.sig("echo")).delay()
    job, _ = acknowledged(shop)
    ref = _calls.ref_of_task(frameworks.call_in(job.payload).id)
    keep(shop, job, ref, error=external.LOST if is_lost else "declined")
    assert is_lost != ("is unknown" in command(shop, tool))
    assert is_lost == bool(shop.queue.jobs()[-1].payload_as(dict)["headers"]["group"])


def test_a_task_is_reported_lost_on_the_fourth_check(shop, monkeypatch):
    """A Celery worker stops renewing the record which shows that it is running a task. Other
    workers call `take_lost` periodically to find such records. The first three calls that see the
    unrenewed record return nothing, and the fourth reports the task as lost. Calls that fail to
    write to the database, or come too soon, do not count.
    """
    job, records = acknowledged(shop)[0], Records(shop.store.wrapped)
    as_worker(shop, "put_records", [started_record(job)._replace(ttl=3600)])
    with monkeypatch.context() as patch:
        patch.setattr(records, "writer", Mock(side_effect=DatabaseError("read-only")))
        for _ in range(6):
            with contextlib.suppress(DatabaseError):
                shop.store.call(take_lost, records, 0)
    assert not any(shop.store.call(take_lost, records, 3600) for _ in range(6))
    assert [0, 0, 0, 1, 0] == [len(shop.store.call(take_lost, records, 0)) for _ in range(5)]


def test_unsaved_outcomes_are_bounded(shop, monkeypatch, caplog):
    """A worker keeps the outcomes of finished tasks in a buffer until it next saves them to the
    database. Once the buffer exceeds `MAX_UNSAVED_BYTES`, the worker drops further outcomes and
    logs how many. After the buffer is saved, new outcomes are kept again.
    """
    monkeypatch.setattr(external, "MAX_UNSAVED_BYTES", 0)
    shop.send("echo", 1)
    (handle := shop.queue.claim_one(WORKER)).ack()
    options = {"status": None, "describe": describe, "keep_finished": "1h"}
    worker = external.ExternalWorker(shop.store.wrapped, "w", **options)
    for ids in ((1, 2, 3), (4,)):
        for n in ids:
            worker.ended(evolve(handle.job, id=n), "succeeded", ref=f"{n:032}")
        shop.store.call(worker._write)
    assert [4, 1] == [job.id for job in SyncFleet(shop.store).search()]
    assert "2 finished jobs were not kept" in caplog.text
