"""Operator actions on Celery's tasks: cancel, run now, redrive and rerun."""

import asyncio
import contextlib
import enum
import json
import re
import subprocess
import sys
import tracemalloc
import uuid
from datetime import date
from unittest.mock import AsyncMock, Mock

import pytest
from attrs import evolve
from celery import chord
from celery.exceptions import ChordError
from celery_rig import PATIENCE, until
from kombu.asynchronous.semaphore import LaxBoundedSemaphore
from kombu.utils import json as kombu_json

from alkstore_celery import _calls, _operator, _revokes, _worker
from alkstore_celery._attempts import describe
from alkstore_core import DatabaseError, InvalidArgument, NotSupported
from alkstore_core._job_records.finished import finished_job
from alkstore_core._state import frameworks, messages
from alkstore_core._state.raised import index_records
from alkstore_core._state.started import started_record, take_lost
from alkstore_core._store.records import Records
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._bulk import Plan
from alkstore_core.fleet._filter import JobFilter
from alkstore_core.spi import SearchSession
from alkstore_core.sync import SyncFleet
from alkstore_core.worker._loop.reporting import external

Size = enum.IntEnum("Size", ["SMALL"])
WORKER = "celery@host:1:12345678"
LONG = "x" * 2000 + "end"


class Card:
    """An argument that fails the test if it is unpickled."""

    def __reduce__(self):
        return pytest.fail, ("the message was unpickled",)

    def __repr__(self):
        return "<Card 1>"


@pytest.fixture
def shop(rigs, tmp_path):
    """An application on SQLite, without workers."""
    return rigs(f"sqlite:///{tmp_path}/app.db")


@pytest.fixture
def command(capsys):
    """A function that runs an `alkstore` command and returns all its output."""

    def run(rig, words):
        with contextlib.suppress(SystemExit):
            root([*words.split(), "--url", rig.url])
        return "".join(capsys.readouterr())

    return run


def is_revoked(rig, job):
    """Return whether a worker would discard a job."""
    claimed = [(job, json.loads(job.payload))]
    return bool(rig.store.call(_revokes.find, rig.store.wrapped, "celery.pidbox", claimed))


def as_worker(rig, method, rows):
    """Declare the tasks, and write rows as a worker does."""
    rig.store.call(_operator.declare_parameters, rig.store.wrapped, rig.app.tasks)
    rig.store.call(lambda: getattr(Records(rig.store.wrapped).reader(), method)(rows))


def reporter(rig):
    """Return the part of a worker that reports its tasks."""
    options = {"status": lambda: ((), 1, False), "describe": describe, "keep_finished": "1h"}
    return external.ExternalWorker(rig.store.wrapped, "w", **options)


def acknowledged(rig):
    """Send and take a task. Return its job and ref."""
    as_worker(rig, "put_records", [])
    sent = rig.send("echo", 1)
    (handle := rig.queue.claim_one(WORKER)).ack()
    return handle.job, _calls.ref_of_task(sent.id)


def keep(rig, job, ref, state="failed", error="declined"):
    """Store a task's outcome as a finished job."""
    (worker := reporter(rig)).ended(job, state, ref=ref, error=error)
    rig.store.call(worker._write)


def plan(rig, action):
    """Prepare an action on the dead jobs, as a tool does before it asks for confirmation."""
    return rig.store.call(Plan.read, Fleet(rig.store.wrapped), action, JobFilter(state="dead"))


def test_arguments_are_real_unless_redacted_or_pickled(shop):
    """Decoded arguments are shown only if Celery's own text for them has not been replaced."""
    cases = [
        ({"args": (1,), "kwargs": {"to": {1: ("é",)}}}, {"args": [1], "to": {"1": ["é"]}}),
        ({"args": (LONG, 2), "compression": "zlib"}, {"args": [LONG, 2]}),
        ({"kwargs": {"on": date.min, "s": "a'b\n"}}, {"on": "0001-01-01", "s": "a'b\n"}),
        ({"args": (uuid.UUID(int=1),)}, {"args": [str(uuid.UUID(int=1))]}),
        ({"args": ("secret",), "argsrepr": "hidden"}, {"args": "hidden"}),
        ({"args": ("secret",), "argsrepr": ""}, {}),
        (
            {"kwargs": {"n": 1, "pin": 2}, "kwargsrepr": "{'n': 1, 'pin': '*'}"},
            {"n": 1, "pin": "*"},
        ),
        ({"args": (Card(), -1.5), "serializer": "pickle"}, {"args": ["<Card 1>", -1.5]}),
        ({"args": (1,), "kwargs": {"args": 2}}, {"args": [1], "kwargs": {"args": 2}}),
        ({"args": (Size.SMALL,), "headers": {"n": float("nan")}}, {"args": [1]}),
    ]
    for options, expected in cases:
        sent = shop.app.send_task("shop.pay", **options)
        (found,) = SyncFleet(shop.store).search(ref=sent.id)
        assert ("shop.pay", sent.id, expected) == (found.task, found.task_id, found.arguments)


def test_a_redacted_argument_is_neither_printed_nor_matched(shop, command):
    """`alkstore search` and `alkstore jobs` neither print nor match a redacted argument or the
    encoded message body.
    """
    sent = shop.app.send_task("pay", ["secret"], {"order": 4711}, argsrepr="(***)")
    body = json.loads(shop.queue.jobs()[0].payload)["body"]
    for words in ("search --arg order=4711", "jobs celery", f"jobs celery --id {sent.id}"):
        said = command(shop, words) + command(shop, f"{words} --json")
        assert ("4711" in said, "secret" in said, body[:12] in said) == (True, False, False)
    fleet = SyncFleet(shop.store)
    assert [0, 0, 1] == [fleet.count_matching(text=t) for t in ("secret", body[:12], sent.id)]


def test_json_output_has_the_stored_message(shop, command):
    """`alkstore jobs --json` has the stored Celery message in `payload`, and the decoded call in
    `call`.
    """
    sent = shop.app.send_task("pay", [1], countdown=3600)
    (job,) = json.loads(command(shop, "jobs celery --json"))["jobs"]
    assert json.loads(shop.queue.jobs()[0].payload) == job["payload"]
    assert {"task": "pay", "arguments": {"args": [1]}, "id": sent.id} == job["call"]
    assert '"call"' in command(shop, f"jobs pay --id {sent.id} --json")
    assert "pass its queue 'celery'" in command(shop, f"cancel pay {sent.id}")
    assert sent.id in command(shop, f"run-now celery {job['id']}")


def test_actions_that_cannot_work_say_why(shop, command, monkeypatch):
    """Rerunning a pickled task with links, pausing a single task, and acting without
    alkstore-celery installed each fail with an explanation.
    """
    fleet = SyncFleet(shop.store)
    alone = shop.send("echo", 1, serializer="pickle")
    shop.send("echo", 2, serializer="pickle", link=shop.sig("echo"))
    for handle in shop.queue.claim_batch("w", 2):
        handle.fail("rejected")
    with pytest.raises(InvalidArgument, match="may start other tasks"):
        fleet.rerun_matching(task="echo")
    job = fleet.task_job(fleet.rerun(alone.id)).job
    assert "pause its queue 'celery'" in command(shop, "pause echo")
    monkeypatch.setattr(frameworks, "_load", lambda _: None)
    for words in (f"cancel celery {job.id}", "search --arg a=1", "jobs celery --json"):
        assert "install alkstore-celery" in command(shop, words)
    with pytest.raises(NotSupported):
        fleet.cancel_matching(task="echo")
    assert ([job], {}) == (shop.queue.jobs(), fleet.paused())


def test_a_redrive_clears_an_earlier_revoke_and_expiry(rig, command):
    """A redriven task keeps its id, but is no longer revoked or expiring. A new revoke applies to
    it.
    """
    fleet, sent = SyncFleet(rig.store), rig.send("echo", 1, expires=60)
    handle = rig.queue.claim_one("w")
    assert "was revoked, but may still run" in command(rig, f"cancel celery {sent.id}")
    rig.app.control.revoke(sent.id)
    handle.fail("rejected")
    assert 1 == fleet.redrive_matching(ref=sent.id).done
    (job,) = rig.queue.jobs()
    message = json.loads(job.payload)
    assert (sent.id, None) == (message["headers"]["id"], message["headers"]["expires"])
    assert not is_revoked(rig, job)
    rig.app.control.revoke(sent.id)
    assert is_revoked(rig, job)


@pytest.mark.parametrize("clock", ["fast redrive", "slow cancel"])
def test_a_revoke_after_a_redrive_allows_for_an_operators_clock(shop, monkeypatch, clock):
    """A revoke that follows a redrive applies even if the operator's clock is ten minutes off."""
    keep(shop, *acknowledged(shop))
    fleet, now = SyncFleet(shop.store), shop.store.now()
    monkeypatch.setattr(_operator, "time", Mock(time=lambda: now + 600.0 * ("fast" in clock)))
    fleet.redrive_matching(task="echo")
    job = shop.queue.claim_one(WORKER).job
    at = job.created_at + (2 if "fast" in clock else -600)
    monkeypatch.setattr(_revokes, "time", Mock(time=lambda: at))
    if "fast" in clock:
        shop.app.control.revoke(frameworks.call_in(job.payload).id)
    else:
        fleet.cancel("celery", job.id)
    assert is_revoked(shop, job)


@pytest.mark.parametrize("state", ["pending", None])
def test_a_cancel_of_pending_tasks_spares_retries(rig, state):
    """`cancel_matching(state="pending")` revokes a prefetched message but not its later retry.
    Without `state`, it revokes both.
    """
    as_worker(rig, "put_records", [])
    sent, held = rig.send("echo", 1), rig.queue.claim_one(WORKER).job
    assert 1 == SyncFleet(rig.store).cancel_matching(task="echo", state=state).running
    assert "control terminate" in SyncFleet(rig.store).search(task="echo")[0].waiting_for.text
    rig.send("echo", 1, task_id=sent.id, retries=1)
    rig.store.call(_revokes.prune, rig.store.wrapped)
    assert (True, not state) == (is_revoked(rig, held), is_revoked(rig, rig.queue.jobs()[-1]))


def test_a_worker_skips_any_number_of_revoked_tasks():
    """Skipping more revoked tasks than the recursion limit in a row does not overflow the stack."""
    slots, started = LaxBoundedSemaphore(1), []
    release = _worker._without_recursion(slots.release)
    slots.acquire(started.append, "first")
    for _ in range(sys.getrecursionlimit()):
        slots.acquire(release)
    for name in ("second", "third"):
        slots.acquire(started.append, name)
    release()
    assert ["first", "second"] == started


def test_actions_allow_for_older_workers(rig):
    """For workers of an older release, run-now removes the ETA from the message itself, and
    cancelling a claimed message raises with advice.
    """
    fleet, records = SyncFleet(rig.store), Records(rig.store.wrapped)
    rig.send("echo", 1, countdown=3600)
    assert 1 == fleet.run_now_matching(task="echo").done
    (listed,) = rig.queue.jobs()
    assert json.loads(rig.queue.claim_one("celery@host:1").job.payload)["headers"]["eta"] is None
    assert rig.store.call(lambda: messages.cancel_message(records, listed, stop=False)) is None
    with pytest.raises(InvalidArgument, match="celery control revoke"):
        rig.store.call(lambda: messages.cancel_message(records, listed, stop=True))
    with pytest.raises(InvalidArgument, match="celery control revoke"):
        fleet.cancel_matching(task="echo")
    assert not is_revoked(rig, listed)


def test_dead_commands_cover_kept_failures(shop, command):
    """`alkstore dead list`, `show` and `redrive` work on failed Celery tasks kept by
    `keep_finished`.
    """
    shop.send("echo", 1)
    (handle := shop.queue.claim_one(WORKER)).ack()
    jobs = [evolve(handle.job, id=n, headers={"alkstore-ref": f"{n:032}"}) for n in range(5, 10)]
    call, now = ("echo", {"n": float("inf")}), shop.store.now()
    rows = [finished_job(job, "failed", "", None, 3600, now, now, call) for job in jobs]
    assert "body" not in rows[0].arguments
    as_worker(shop, "keep_finished", rows)
    as_worker(shop, "put_records", index_records(rows, 3600))
    listed = json.loads(command(shop, "dead list celery --after 5 --limit 2 --json").split("\n")[0])
    assert ([6, 7], 7) == ([job["id"] for job in listed["jobs"]], listed["next_after"])
    assert "echo" in command(shop, "dead show celery 6")
    assert '"dead":5' in command(shop, "status --json").replace(" ", "")
    assert "→" in command(shop, "dead redrive celery 5")
    assert 4 == command(shop, "dead redrive celery --all").count("→")
    for words in ("dead list celery", "status", "doctor"):
        assert "keep_finished" in command(shop, words)


def test_actions_distinguish_jobs_with_the_same_id(shop, command):
    """If kept failures and a new job share a job id, as after a copy, actions by ref affect only
    that job, and an ambiguous id is rejected.
    """
    old = [acknowledged(shop) for _ in range(2)]
    sent = shop.send("echo", 2)
    (new,) = shop.queue.jobs()
    for job, ref in old:
        keep(shop, evolve(job, id=new.id), ref)
    rerun = plan(shop, "rerun")
    for action in ("cancel", "run-now"):
        assert "has ended: dead" in command(shop, f"{action} celery {ref}")
    shop.queue.claim_one(WORKER).fail("rejected")
    assert "3 dead jobs have the number" in command(shop, f"dead redrive celery {new.id}")
    for job, ref in old:
        command(shop, f"dead redrive celery {ref}")
        assert frameworks.call_in(job.payload) == frameworks.call_in(shop.queue.jobs()[-1].payload)
    assert 0 == shop.store.call(rerun.apply).done
    assert [sent.id] == [each.task_id for each in SyncFleet(shop.store).search(state="dead")]
    for job, ref in old:
        keep(shop, evolve(job, id=new.id), ref)
    assert 3 == command(shop, "dead redrive celery --all").count("→")


@pytest.mark.parametrize("fate", ["succeeded", "running", "retried"])
def test_a_lost_task_that_turns_up_is_not_redriven(shop, fate):
    """If a task that was reported lost succeeds, runs or retries before an action is confirmed, the
    action skips it.
    """
    job, ref = acknowledged(shop)
    keep(shop, job, ref, error=external.LOST)
    plans, store = [plan(shop, "redrive")], shop.store.wrapped
    listed = shop.store.call(messages.dead_job, store, store.queue("celery"), job.id, ref)
    if fate == "succeeded":
        plans += plan(shop, "rerun"), plan(shop, "delete")
        keep(shop, job, ref, fate, None)
    elif fate == "running":
        as_worker(shop, "put_records", [started_record(job)._replace(ttl=3600)])
    else:
        shop.send("echo", 1, task_id=str(uuid.UUID(ref)), retries=1)
    assert {1} == {shop.store.call(each.apply).skipped for each in plans}
    assert shop.store.call(messages.redrive_message, Records(store), listed) is None


def test_concurrent_actions_leave_one_message(rig):
    """Of several concurrent redrives or run-nows of one task, only one takes effect."""
    keep(rig, *acknowledged(rig))
    rig.send("echo", 2, countdown=3600)
    redrive, (delayed,) = plan(rig, "redrive"), rig.queue.jobs()

    async def run():
        records = Records(rig.store.wrapped)
        await asyncio.gather(*(redrive.apply() for _ in range(3)))
        await asyncio.gather(*(messages.promote_message(records, delayed) for _ in range(3)))
        await messages.cancel_message(records, delayed, stop=True)  # It has the old number.

    rig.store.call(run)
    assert [False, True] == [is_revoked(rig, job) for job in rig.queue.jobs()]


def test_counts_do_not_load_held_messages(rig):
    """`Fleet.stats` counts prefetched messages as ready and started ones as processing, without
    loading all their payloads.
    """
    for _ in range(30):
        rig.send("echo", "x" * 100_000)
    fleet, held = SyncFleet(rig.store), [rig.queue.claim_one(WORKER) for _ in range(29)]
    rig.queue.claim_one("celery@host:1")
    as_worker(rig, "put_records", [started_record(e.job)._replace(ttl=3600) for e in held[14:]])
    held[-1].ack()
    fleet.stats("celery")
    tracemalloc.start()
    stats, peak = fleet.stats("celery"), tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert (14, 16, True) == (stats.ready, stats.processing, peak < 1_500_000)

    async def check():
        store = rig.store.wrapped
        activity, session = await messages.Activity.read(store), Records(store).reader()
        default = await SearchSession.list_claims(session, "celery")
        assert default == sorted(await session.list_claims("celery"))
        for state, first in (("pending", 0), ("processing", 14), (None, 0)):
            jobs = await activity.jobs(store.queue("celery"), state, 2, 0)
            assert [e.job.payload for e in held[first : first + 2]] == [j.payload for j in jobs]

    rig.store.call(check)


def test_a_delayed_report_of_a_lost_task_keeps_its_real_outcome(rig, monkeypatch):
    """If a task succeeds after another worker has found it lost, but before that is saved, the
    stored outcome is the success.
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
    """A killed worker's acknowledged task without an outcome is kept as failed, and can be
    redriven. Unacknowledged, finished and live tasks are not.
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
def test_a_redriven_task_counts_once_for_its_chord(shop, command, tool, is_lost):
    """A redriven lost task stays in its chord. A redriven failed task leaves the chord, with a
    note.
    """
    chord([shop.sig("echo", 1)], shop.sig("echo")).delay()
    job, _ = acknowledged(shop)
    ref = _calls.ref_of_task(frameworks.call_in(job.payload).id)
    keep(shop, job, ref, error=external.LOST if is_lost else "declined")
    assert is_lost != ("is unknown" in command(shop, tool))
    assert is_lost == bool(shop.queue.jobs()[-1].payload_as(dict)["headers"]["group"])


def test_a_task_is_lost_after_four_spaced_writable_checks(shop, monkeypatch):
    """A task is declared lost on the fourth check. Checks that cannot write, or that come too soon
    after another, do not count.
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


def test_workers_shows_task_names_and_silence(shop, command, monkeypatch):
    """`alkstore workers` shows a Celery worker's task names, and "may have died" once
    it is silent.
    """
    (worker := reporter(shop)).started(acknowledged(shop)[0])
    monkeypatch.setenv("COLUMNS", "200")

    async def listed():
        await worker._write()
        async with external.reporting(shop.store.wrapped, worker._activity, lambda _: None):
            return await asyncio.to_thread(until, SyncFleet(shop.store).workers)

    (info,) = shop.store.call(listed)
    for silence in (0, 60):
        found = [evolve(info, seen_at=shop.store.now() - silence)]
        monkeypatch.setattr(Fleet, "workers", AsyncMock(return_value=found))
        said = command(shop, "workers")
        assert (True, bool(silence)) == ("celery (echo)" in said, "may have died" in said)


def test_unsaved_outcomes_are_bounded(shop, monkeypatch, caplog):
    """A worker drops and logs outcomes beyond `MAX_UNSAVED_BYTES`, and keeps new ones after a
    write.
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


def test_retries_stay_redacted(shop):
    """The retry of a redacted task hides its arguments, even new ones. The retry's own `argsrepr`
    wins.
    """
    task, hidden = shop.app.tasks["echo"], "(changed by a retry)"
    for text, options, expected in (
        ("(***)", {}, "(***)"),
        ("(***)", {"args": ["pin2"]}, hidden),
        ("(***)", {"argsrepr": "other"}, "other"),
        ("('pin',)", {"args": ["pin2"]}, ["pin2"]),
    ):
        task.push_request(id="x", args=["pin"], kwargs={}, argsrepr=text, called_directly=False)
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr("alkstore_celery._redaction.current_task", task)
            task.retry(throw=False, **options)
        call = frameworks.call_in(shop.queue.jobs()[-1].payload)
        assert (expected, text == "(***)") == (call.arguments["args"], call.may_hide)


def test_a_retry_shows_its_attempts_and_error(shop, command):
    """The job that `task.retry` sends shows the earlier attempts and the error that caused the
    retry.
    """
    task = shop.app.tasks["echo"]
    task.push_request(id="x", args=[1], kwargs={}, retries=1, called_directly=False)
    task.retry(exc=OSError("HTTP 503\0"), countdown=3600, throw=False)
    (job,) = SyncFleet(shop.store).search(text="HTTP 503")
    assert (2, "OSError: HTTP 503?", "retry") == (job.attempts, job.error, job.waiting_for.kind)
    assert "HTTP 503" in command(shop, f"jobs celery --id {job.id}")


def test_deliveries_and_retries_are_counted_apart(shop, command, monkeypatch):
    """A third retry that was delivered once shows 3 retries and 1 delivery, while queued and once
    kept.
    """
    monkeypatch.setenv("COLUMNS", "250")
    fleet, sent = SyncFleet(shop.store), shop.send("echo", 1, retries=3)
    (handle := shop.queue.claim_one(WORKER)).retry("requeued", 3600)
    assert "next delivery, after delivery 1 of 10" in fleet.search()[0].waiting_for.text
    assert "retry 3, 1/10 deliveries" in command(shop, "jobs celery")
    for is_kept in (False, True):
        if is_kept:
            shop.queue.cancel(handle.job.id)
            keep(shop, handle.job, _calls.ref_of_task(sent.id))
        for each in (*fleet.search(), fleet.task_job(sent.id)):
            assert (3, 1) == (each.retries, each.deliveries)
        shown = json.loads(command(shop, words := f"jobs celery --id {sent.id} --json"))
        assert (3, 1) == (shown["retries"], shown["deliveries"])
        assert re.search(r"deliveries +1\b.*\nretries +3", command(shop, words[:-7]))
    as_worker(shop, "put_records", [])
    assert "retry 3, 1/10 deliveries" in command(shop, "dead list celery")
    assert (
        1
        == json.loads(command(shop, "dead list celery --json").split("\n")[0])["jobs"][0][
            "deliveries"
        ]
    )


@pytest.mark.parametrize("state", ["succeeded", "failed"])
def test_retries_are_not_shown_as_crashes(shop, state):
    """`Fleet.timeline` shows the attempts that Celery retried as failed, and not as crashed."""
    task = shop.app.tasks["echo"]
    task.push_request(id="x", args=[1], kwargs={}, retries=1, called_directly=False)
    task.retry(exc=OSError("HTTP 503"), countdown=0, throw=False)
    keep(shop, shop.queue.claim_one(WORKER).job, ref := _calls.ref_of_task("x"), state)
    events = SyncFleet(shop.store).timeline(ref)
    assert ["failed", "failed", state] == [each.state for each in events]
    assert ["retried by Celery", "OSError: HTTP 503"] == [each.error for each in events[:2]]


def test_reading_a_call_runs_no_decoder_of_the_application(shop, monkeypatch):
    """Reading a message's arguments for display does not call the application's custom JSON
    decoders.
    """
    monkeypatch.setitem(kombu_json._encoders, Card, ("card", lambda _: 1))
    monkeypatch.setitem(kombu_json._decoders, "card", lambda _: pytest.fail("decoded"))
    shop.send("echo", Card())
    assert {"args": ["<Card 1>"]} == frameworks.call_in(shop.queue.jobs()[0].payload).arguments


@pytest.mark.slow
def test_other_jobs_do_not_import_celery(shop):
    """`alkstore search` does not import kombu if no job is a Celery message."""
    shop.queue.enqueue({"delivery_info": 1})
    code = "import atexit, sys; from alkstore_core.cli import main; "
    code += "atexit.register(lambda: print('kombu' in sys.modules)); main()"
    words = [sys.executable, "-c", code, "search", "--text", "1", "--url", shop.url]
    assert subprocess.check_output(words, text=True).endswith("False\n")


@pytest.mark.slow
def test_an_operator_controls_the_tasks_of_a_real_worker(url, rigs, command):
    """With a real worker, `Fleet.search` shows each task's state, a cancel revokes the task, and
    run-now, redrive and rerun make it run.
    """
    rig = rigs(url, keep_finished="1h")
    fleet, sig = SyncFleet(rig.store), rig.sig

    def found(state, **filters):
        return until(lambda: fleet.search(state=state, **filters))[0]

    def doomed(name, **options):
        body = sig("echo").on_error(sig("note", f"undo-{name}").set(immutable=True))
        return chord([sig("note", name).set(**options), sig("note", "other")], body).delay()

    far, hurried = doomed("far", countdown=86_400), rig.send("add", 4711, 1, countdown=86_400)
    assert 1 == fleet.cancel_matching(text="far").done
    assert "cancelling" == found("pending", text="far").waiting_for.kind
    rig.start("threads" if "sqlite" in url else "prefork", "--without-mingle")
    until(lambda: rig.runs("undo-far"))
    assert 1 == fleet.run_now_matching(arguments={"a": 4711}).done
    assert 4712 == hurried.get(PATIENCE)
    with pytest.raises(InvalidArgument, match="pause its queue"):
        fleet.pause("add")

    retried = rig.send("flaky", argsrepr="hidden")
    assert {"args": "hidden"} == found("succeeded", ref=retried.id).arguments
    found("succeeded", arguments={"a": 4711})
    for name in ("one", "two"):
        found("running", ref=rig.send("hold", name).id)
    held = doomed("held")
    until(lambda: found("pending", text="held").waiting_for.kind == "prefetched")
    until(lambda: ((stats := fleet.stats("celery")).ready, stats.processing) == (2, 2))
    assert 1 == fleet.cancel_matching(text="held", state="pending").done
    until(lambda: held.parent.results[0].state == "REVOKED")
    rig.let_finish("one")
    for name, result in (("far", far), ("held", held)):
        assert isinstance(result.get(PATIENCE, propagate=False), ChordError)
        assert ("revoked", []) == (found("cancelled", text=name).error, rig.runs(name))
    found("succeeded", ref=fleet.rerun(far.parent.results[0].id))
    assert ("REVOKED", 1) == (far.parent.results[0].state, len(rig.runs("far")))

    last = (sig("note", "folder/first") | sig("echo")).delay()
    failed = found("dead", task="note")
    until(lambda: not rig.queue.get_job(failed.id))  # The acknowledgement is a separate write.
    assert "Traceback" in command(rig, f"jobs celery --id {failed.id}")
    assert 1 == fleet.redrive_matching(task="note").done
    assert failed.id < found("dead", task="note").id
    (rig.home / "folder").mkdir()
    rig.app.control.revoke(failed.task_id, reply=True, limit=1, timeout=PATIENCE)
    assert "→" in command(rig, f"dead redrive celery {failed.task_id}")
    assert "SUCCESS" == rig.app.AsyncResult(found("succeeded", ref=last.id).task_id).state
    assert not fleet.search(state="dead")
