"""Operator tools find, show and control Celery's tasks."""

import contextlib
import enum
import json
import subprocess
import sys
import uuid
from datetime import date

import pytest
from celery import chord
from celery.exceptions import ChordError
from celery_rig import PATIENCE, until

from alkstore_celery import _revokes
from alkstore_core import InvalidArgument, NotSupported
from alkstore_core._state import frameworks
from alkstore_core.cli._root import root
from alkstore_core.sync import SyncFleet

Size = enum.IntEnum("Size", ["SMALL"])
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
    """No view has the message's body, which also has the arguments of linked tasks."""
    sent = shop.app.send_task("pay", ["secret"], {"order": 4711}, argsrepr="(***)")
    body = json.loads(shop.queue.jobs()[0].payload)["body"]
    for words in ("search --arg order=4711", "jobs celery", f"jobs celery --id {sent.id}"):
        said = command(shop, words) + command(shop, f"{words} --json")
        assert ("4711" in said, "secret" in said, body[:12] in said) == (True, False, False)
    fleet = SyncFleet(shop.store)
    assert [0, 0, 1] == [fleet.count_matching(text=t) for t in ("secret", body[:12], sent.id)]


def test_actions_that_cannot_work_say_why(shop, command, monkeypatch):
    """A refusal changes nothing."""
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


def test_a_redrive_outlives_a_cancel_and_an_expiry(rig, command):
    """Otherwise a worker would discard the redriven task."""
    fleet, sent = SyncFleet(rig.store), rig.send("echo", 1, expires=60)
    handle = rig.queue.claim_one("w")
    assert "was revoked, but may still run" in command(rig, f"cancel celery {sent.id}")
    handle.fail("rejected")
    assert 1 == fleet.redrive_matching(ref=sent.id).done
    (job,) = rig.queue.jobs()
    message = json.loads(job.payload)
    assert (sent.id, None) == (message["headers"]["id"], message["headers"]["expires"])
    assert not rig.store.call(_revokes.find, rig.store.wrapped, "", [(job, message)])


@pytest.mark.slow
def test_other_jobs_do_not_import_celery(shop):
    """The entry point is loaded only for a Celery message."""
    shop.queue.enqueue({"delivery_info": 1})
    code = "import atexit, sys; from alkstore_core.cli import main; "
    code += "atexit.register(lambda: print('kombu' in sys.modules)); main()"
    words = [sys.executable, "-c", code, "search", "--text", "1", "--url", shop.url]
    assert subprocess.check_output(words, text=True).endswith("False\n")


@pytest.mark.slow
def test_an_operator_controls_the_tasks_of_a_real_worker(url, rigs, command):
    """States are true, a cancel is a revoke, and run now, redrive and rerun make a task run."""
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
    assert "Traceback" in command(rig, f"jobs celery --id {failed.id}")
    assert 1 == fleet.redrive_matching(task="note").done
    assert failed.id < found("dead", task="note").id
    (rig.home / "folder").mkdir()
    assert "→" in command(rig, f"dead redrive celery {failed.task_id}")
    assert "SUCCESS" == rig.app.AsyncResult(found("succeeded", ref=last.id).task_id).state
    assert not fleet.search(state="dead")
