"""What the tools say about the chain or chord of a task that they cancel or redrive."""

import contextlib
import re

import pytest
from celery import chain, chord, group
from celery.exceptions import ChordError
from celery_rig import until

from alkstore_core._state.celery_messages import needs_canvas_note
from alkstore_core._state.frameworks import CANVAS_NOTES
from alkstore_core.cli._root import root
from alkstore_core.sync import SyncFleet


def test_cancel_and_redrive_warn_about_chains_and_chords(rigs, tmp_path, capsys):
    """An operator cancels a Celery task that is the first step of a chain, and gets a warning that
    the later steps will not run. Redriving a task calls for a warning only if the task is in a
    chord's header. A task in a plain group needs neither warning.
    """
    shop = rigs(f"sqlite:///{tmp_path}/app.db")

    def task(name="add"):
        return shop.app.tasks[name].si(*(1, 2)[: 1 + (name == "add")])

    none, cancel, both = set(), {"cancel"}, {"cancel", "redrive"}
    cases = [
        (lambda first: group(first, task()), none),
        (lambda first: chain(first, chord([task(), task()], task())), cancel),
        (lambda first: group(first, task()) | task(), both),
        (lambda first: chord([first | task(), task()], task()), both),
        (lambda first: chord([first | group(task(), task()), task()], task()), both),
        (lambda first: chord([first | chord([task(), task()], task()), task()], task()), both),
        (lambda first: first.set(serializer="pickle") | task(), cancel),
        (lambda first: first | task(), cancel),
    ]
    for canvas, expected in cases:
        result = canvas(task("echo")).delay()
        (found,) = SyncFleet(shop.store).search(task="echo", limit=1)
        job = shop.queue.get_job(found.id)
        assert expected == {action for action in CANVAS_NOTES if needs_canvas_note(action, job)}
        body = SyncFleet(shop.store).job("celery", job.id).chord_body
        assert body == (result.id if expected == both else None)
    for words in (f"cancel celery {job.id}", "search --task echo --cancel --yes"):
        with contextlib.suppress(SystemExit):
            root([*words.split(), "--url", shop.url])
        assert CANVAS_NOTES["cancel"] in (said := capsys.readouterr().err)
    assert "listed as pending until a worker" in said


@pytest.mark.slow
def test_a_redrive_completes_a_chord_only_if_it_has_not_failed(rigs, tmp_path, capsys):
    """A header task of a Celery chord fails, and an operator redrives it, after which it succeeds.
    If the chord was still waiting for another header task, the chord's body runs in the end. If the
    chord had already failed with `ChordError`, the body never runs.
    """
    settings = {"result_backend": f"db+sqlite:///{tmp_path}/results.db"}
    settings["result_chord_retry_interval"] = 0.1
    shop = rigs(f"sqlite:///{tmp_path}/app.db", settings=settings, keep_finished="1h")
    fleet, results = SyncFleet(shop.store), {}

    def task(name, value):
        return shop.app.tasks[name].si(value)

    for name, other in (("failed", "echo"), ("saved", "hold")):
        header = [
            task("note", f"folder/{name}") | task("note", f"{name}-next"),
            task(other, "slow"),
        ]
        results[name] = chord(header, task("note", f"{name}-body")).delay()
    shop.start("threads", "--without-mingle", "--without-gossip")
    until(lambda: fleet.count_matching(state="dead") == 2 and results["failed"].ready())
    (dead,) = fleet.search(state="dead", text="folder/failed")
    with contextlib.suppress(SystemExit):
        root(["jobs", "celery", "--id", str(dead.id), "--url", shop.url])
    assert re.search(f"chord body +{results['failed'].id}", capsys.readouterr().out)
    (tmp_path / "folder").mkdir()
    assert 2 == fleet.redrive_matching(task="note").done
    until(lambda: fleet.count_matching(text="-next", state="succeeded") == 2)
    shop.let_finish("slow")
    until(results["saved"].ready)
    assert isinstance(results["failed"].result, ChordError)
    assert [0, 1] == [len(shop.runs(f"{name}-body")) for name in results]
