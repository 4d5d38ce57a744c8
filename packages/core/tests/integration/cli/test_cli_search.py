"""The `search` and `rerun` commands."""

import json
import os

import pytest
from click.testing import CliRunner

from alkstore_core import open_store
from alkstore_core.cli._commands import search
from alkstore_core.cli._root import root
from alkstore_core.sync import SyncFleet, SyncStore
from alkstore_core.worker import App

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


@pytest.fixture
def refs(tmp_path, monkeypatch):
    """Three cancelled jobs of a task that no worker has declared, oldest first."""
    monkeypatch.setenv("ALKSTORE_URL", url := f"sqlite:///{tmp_path}/app.db")
    with SyncStore(open_store(url)) as store:

        @App(store, keep_finished=3600).task(name="shop.invoice")
        def invoice(order: int | str) -> None: ...

        refs = [invoice.enqueue_sync(order).id for order in (4711, "4711", "\x1b[2J")]
        assert SyncFleet(store).cancel_matching(task=invoice).done == 3
        assert [job.ref for job in SyncFleet(store).search(timeout=None)] == refs[::-1]
    return refs


def cli(line, status=0, answer=None):
    """Run a command, check its exit status and return its output."""
    result = CliRunner().invoke(root, line, input=answer, catch_exceptions=False)
    assert result.exit_code == status, result.output
    return result.output


def printed(line):
    """Return the objects that a command prints with `--json`."""
    return [json.loads(text) for text in cli(f"{line} --json").splitlines() if text[0] == "{"]


def test_search_lists_matching_jobs_page_by_page(refs):
    """`alkstore search` lists the jobs that match filters such as `--task` and `--arg`. With
    `--limit 1` it prints the newest match, and `--after` then fetches the next one.
    """
    line = "search --task invoice --arg order=4711 --state cancelled --since 1d --limit 1"
    (first,) = printed(line)
    (second,) = printed(f"{line} --after {first['cursor']}")
    assert [first["ref"], second["ref"]] == [refs[1], refs[0]]
    assert second["arguments"] == {"order": 4711}
    assert refs[2] in (table := cli("search"))
    assert "\x1b" not in table
    assert "no task 'invoce' is known; did you mean 'shop.invoice'?" in cli("search --task invoce")


@pytest.mark.slow
def test_a_rerun_from_a_search_needs_confirmation(refs):
    """`alkstore search --rerun` matches two finished jobs, and asks "Run 2 jobs again?". If the
    user answers no, nothing is enqueued. If the user answers yes, both jobs are enqueued again.
    """
    assert "Run 2 jobs again?" in cli("search --arg order=4711 --rerun", 1, "n\n")
    assert cli("search --count") == "3\n"
    assert "applies only to dead jobs" in cli("search --all --redrive")
    assert "2 jobs enqueued again" in cli("search --arg order=4711 --rerun", 0, "y\n")
    new = printed(f"rerun {refs[2]}")[0]["new_ref"]
    assert "has not finished" in cli(f"rerun {new}", 1)
    assert printed(f"search --ref {new}")[0]["waiting_for"]["kind"] == "no_worker"
    assert printed("search --delete --all --yes") == [
        {"action": "delete", "done": 3, "skipped": 0, "running": 0}
    ]


@pytest.mark.usefixtures("refs")
def test_rerun_enqueues_nothing_while_the_unique_key_is_held():
    """`alkstore rerun` is called twice for a cancelled job that had a unique key. The first call
    enqueues a copy, which takes the key. The second call enqueues nothing, says so, and names the
    existing copy.
    """
    with SyncStore(open_store(os.environ["ALKSTORE_URL"])) as store:
        task = App(store, keep_finished=60).task(name="once")(lambda: None)
        ref = task.using(unique_key="k").enqueue_sync().id
        SyncFleet(store).cancel_matching(task=task)
    (first,) = printed(f"rerun {ref}")
    assert first["enqueued"]
    assert printed(f"rerun {ref}") == [first | {"enqueued": False}]


def test_only_the_confirmed_jobs_are_changed(refs, monkeypatch):
    """`search --rerun` has matched three finished jobs, and asks the user to confirm. A fourth job
    is cancelled while the prompt is open, so it would now match too. Only three jobs are rerun.
    """
    cli(f"rerun {refs[0]}")

    def ask(*_, **__):
        with SyncStore(open_store(os.environ["ALKSTORE_URL"])) as store:
            SyncFleet(store).cancel_matching(all=True)

    monkeypatch.setattr(search, "ask", ask)
    assert "3 jobs enqueued again" in cli("search --all --rerun")


def test_search_delete_with_a_bad_filter_deletes_nothing(refs):
    """`alkstore search --delete` deletes the finished jobs that match its filters. Given no filter,
    or an invalid one such as an empty task name, it exits with status 2 and deletes nothing.
    """
    for options in ("", "--task '' --state cancelled", "--since 5", "--arg x", "--all --limit 1"):
        cli(f"search --delete --yes {options}", 2)
    assert cli("search --count") == f"{len(refs)}\n"
