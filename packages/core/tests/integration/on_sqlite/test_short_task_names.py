"""Commands accept the last part of a task's name."""

import pytest
from click.testing import CliRunner

from alkstore_core import open_store
from alkstore_core._records import Records
from alkstore_core._state.task_names import declare_tasks
from alkstore_core.cli._root import root
from alkstore_core.extensions import Deaths
from alkstore_core.sync import SyncFleet, SyncStore


@pytest.fixture
def store(tmp_path, monkeypatch):
    """A store whose workers have declared a few tasks."""
    monkeypatch.setenv("ALKSTORE_URL", url := f"sqlite:///{tmp_path}/app.db")
    tasks = dict.fromkeys(["shop.invoice", "shop.send", "blog.send", "shop.emails"])
    with SyncStore(open_store(url)) as store:
        store.call(declare_tasks, Records(store._store), tasks, ["urgent"])
        yield store


def cli(line, status=0):
    """Run a command, check its exit status and return its output."""
    result = CliRunner().invoke(root, line, catch_exceptions=False)
    assert result.exit_code == status, result.output
    return result.output


def test_pause(store):
    """A unique name is resolved, an ambiguous one fails, and an unknown one is pointed out."""
    assert "queue 'shop.invoice' paused" in cli("pause invoice")
    assert "'blog.send', 'shop.send'" in cli("pause send", 1)
    assert "stops nothing now" in cli("pause voice")
    assert list(SyncFleet(store).paused()) == ["shop.invoice", "voice"]


def test_pause_stored_under_the_short_name(store):
    """It is resumed first."""
    for name in ("invoice", "shop.invoice"):
        SyncFleet(store).pause(name)
    assert "'shop.invoice' is still paused" in cli("resume invoice")
    cli("resume invoice")
    assert SyncFleet(store).paused() == {}


def test_other_commands(store):
    """Each says which task it used."""
    for line in ("enqueue invoice@urgent {} --delay 99", "jobs invoice", "run-now invoice 1"):
        assert "using task 'shop.invoice'" in cli(line)
    assert store.queues() == ["shop.invoice@urgent"]
    for line in ("cancel invoice 1", "dead list invoice", "dead purge invoice", "sweep invoice"):
        assert "using task 'shop.invoice'" in cli(line)


def test_queue_with_the_exact_name(store):
    """It takes precedence, also while it is empty and its workers are down."""
    store.call(Deaths(store._store, "emails").unreported)
    cli("enqueue emails 1")
    assert store.queues() == ["emails"]
