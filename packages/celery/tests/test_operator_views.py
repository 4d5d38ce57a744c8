"""How `Fleet` and the `alkstore` command show Celery's tasks, retries and workers."""

import asyncio
import enum
import json
import re
import subprocess
import sys
import tracemalloc
import uuid
from datetime import date
from unittest.mock import AsyncMock

import pytest
from attrs import evolve
from celery_records import WORKER, acknowledged, as_worker, keep, reporter
from celery_rig import until
from kombu.utils import json as kombu_json

from alkstore_celery import _calls
from alkstore_core._state import celery_messages, frameworks
from alkstore_core._state.started import started_record
from alkstore_core._store.records import Records
from alkstore_core._worker.reporting import external
from alkstore_core.fleet import Fleet
from alkstore_core.overview import overview
from alkstore_core.spi import SearchSession
from alkstore_core.sync import SyncFleet

Size = enum.IntEnum("Size", ["SMALL"])
LONG = "x" * 2000 + "end"


class Card:
    """An argument that fails the test if it is unpickled."""

    def __reduce__(self):
        return pytest.fail, ("the message was unpickled",)

    def __repr__(self):
        return "<Card 1>"


def test_search_shows_decoded_arguments_unless_redacted_or_pickled(shop):
    """`Fleet.search` shows a Celery task's arguments as decoded from its message. If the sender hid
    them with `argsrepr` or `kwargsrepr`, it shows the sender's replacement text. For a pickled
    message, it shows the arguments' repr.
    """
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
    """A Celery task is sent with `argsrepr`, which hides a secret argument. `alkstore search` and
    `alkstore jobs` print neither the secret nor the encoded message body that contains it. A text
    search for either finds no job.
    """
    sent = shop.app.send_task("pay", ["secret"], {"order": 4711}, argsrepr="(***)")
    body = json.loads(shop.queue.jobs()[0].payload)["body"]
    for words in ("search --arg order=4711", "jobs celery", f"jobs celery --id {sent.id}"):
        said = command(shop, words) + command(shop, f"{words} --json")
        assert ("4711" in said, "secret" in said, body[:12] in said) == (True, False, False)
    fleet = SyncFleet(shop.store)
    assert [0, 0, 1] == [fleet.count_matching(text=t) for t in ("secret", body[:12], sent.id)]


def test_json_output_has_the_stored_message(shop, command):
    """A Celery task is queued. In the output of `alkstore jobs --json`, the job's `payload` is the
    Celery message as stored, and its `call` holds the task's name, arguments and id.
    """
    sent = shop.app.send_task("pay", [1], countdown=3600)
    (job,) = json.loads(command(shop, "jobs celery --json"))["jobs"]
    assert json.loads(shop.queue.jobs()[0].payload) == job["payload"]
    assert {"task": "pay", "arguments": {"args": [1]}, "id": sent.id} == job["call"]
    assert '"call"' in command(shop, f"jobs pay --id {sent.id} --json")
    assert "pass its queue 'celery'" in command(shop, f"cancel pay {sent.id}")
    assert sent.id in command(shop, f"run-now celery {job['id']}")


@pytest.mark.slow
@pytest.mark.oldest
def test_counting_claimed_messages_does_not_load_their_payloads(rig):
    """Celery workers have claimed 30 messages of 100 KB each, and have started only some of them.
    `Fleet.stats` counts the unstarted messages as ready, and the started ones as processing. It
    does so without loading all the payloads: its peak memory stays below half their total size.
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
        activity, session = await celery_messages.Activity.read(store), Records(store).reader()
        default = await SearchSession.list_claims(session, "celery")
        assert default == sorted(await session.list_claims("celery"))
        for state, first in (("pending", 0), ("processing", 14), (None, 0)):
            jobs = await activity.jobs(store.queue("celery"), state, 2, 0)
            assert [e.job.payload for e in held[first : first + 2]] == [j.payload for j in jobs]

    rig.store.call(check)


def test_workers_shows_the_running_task_and_warns_of_a_silent_worker(shop, command, monkeypatch):
    """`alkstore workers` shows the name of the task that a Celery worker is running. If the worker
    has not reported for 60 seconds, the output also says "may have died".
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


def test_retries_stay_redacted(shop):
    """A task whose arguments were hidden with `argsrepr` calls `retry`. The retry's arguments stay
    hidden, even if it passes new ones. If the retry sets its own `argsrepr`, that text is shown.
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
    """A Celery task fails for the second time and calls `retry` with the exception. `Fleet.search`
    shows the queued retry with two attempts and the text of that exception. It counts as retrying,
    unlike a message with a countdown.
    """
    task = shop.app.tasks["echo"]
    task.push_request(id="x", args=[1], kwargs={}, retries=1, called_directly=False)
    task.retry(exc=OSError("HTTP 503\0"), countdown=3600, throw=False)
    (job,) = SyncFleet(shop.store).search(text="HTTP 503")
    assert (2, "OSError: HTTP 503?", "retry") == (job.attempts, job.error, job.waiting_for.kind)
    assert "HTTP 503" in command(shop, f"jobs celery --id {job.id}")
    shop.app.send_task("echo", countdown=3600)
    (queue,) = shop.store.call(lambda: overview(shop.store.wrapped)).queues
    (summary,) = SyncFleet(shop.store).tasks()
    assert (2, 1, 1) == (queue.stats.delayed, queue.retrying, summary.retrying)


@pytest.mark.slow
@pytest.mark.oldest
def test_deliveries_and_retries_are_counted_apart(shop, command, monkeypatch):
    """Each retry of a Celery task is a new message. The message for a task's third retry has been
    delivered to a worker once. `Fleet.search` and `alkstore jobs` show two separate counts for that
    job: 3 retries and 1 delivery.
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
    """A Celery task calls `retry` twice, and finishes on its third attempt. `Fleet.timeline` shows
    the first two attempts as "failed", not as crashed.
    """
    task = shop.app.tasks["echo"]
    task.push_request(id="x", args=[1], kwargs={}, retries=1, called_directly=False)
    task.retry(exc=OSError("HTTP 503"), countdown=0, throw=False)
    keep(shop, shop.queue.claim_one(WORKER).job, ref := _calls.ref_of_task("x"), state)
    events = SyncFleet(shop.store).timeline(ref)
    assert ["failed", "failed", state] == [each.state for each in events]
    assert ["retried by Celery", "OSError: HTTP 503"] == [each.error for each in events[:2]]


def test_displaying_arguments_does_not_call_a_custom_json_decoder(shop, monkeypatch):
    """An application registers a JSON encoder and decoder for its own class with kombu, and passes
    an instance of that class to a Celery task. When alkstore reads the task's message to display
    its arguments, it does not call the application's decoder.
    """
    monkeypatch.setitem(kombu_json._encoders, Card, ("card", lambda _: 1))
    monkeypatch.setitem(kombu_json._decoders, "card", lambda _: pytest.fail("decoded"))
    shop.send("echo", Card())
    assert {"args": ["<Card 1>"]} == frameworks.call_in(shop.queue.jobs()[0].payload).arguments


@pytest.mark.slow
def test_a_search_without_celery_jobs_does_not_import_kombu(shop):
    """`alkstore search` runs on a database in which no job is a Celery message. It does not import
    kombu, Celery's messaging library.
    """
    shop.queue.enqueue({"delivery_info": 1})
    code = "import atexit, sys; from alkstore_core.cli import main; "
    code += "atexit.register(lambda: print('kombu' in sys.modules)); main()"
    words = [sys.executable, "-c", code, "search", "--text", "1", "--url", shop.url]
    assert subprocess.check_output(words, text=True).endswith("False\n")
