"""Commands accept the last part of a task's name."""

import pytest
from click.testing import CliRunner

from alkstore_core import App, open_store
from alkstore_core._state.task_names import declare_tasks
from alkstore_core._store.records import Records, record
from alkstore_core._tasks.enqueuing.sending import _options_of
from alkstore_core.cli._root import root
from alkstore_core.extensions import Deaths
from alkstore_core.sync import SyncFleet, SyncStore

pytestmark = [pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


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


def test_pause_resolves_a_short_task_name(store):
    """`pause invoice` pauses the task "shop.invoice", because no other task has the short name
    "invoice". The command fails if two tasks share the short name. It warns if the name matches no
    task.
    """
    assert "task 'shop.invoice' paused" in cli("pause invoice")
    assert "'blog.send', 'shop.send'" in cli("pause send", 1)
    assert "stops nothing now" in cli("pause voice")
    assert list(SyncFleet(store).paused()) == ["shop.invoice", "voice"]


def test_resume_prefers_a_pause_stored_under_the_short_name(store):
    """Two pauses are stored: one for a queue called "invoice", and one for the task "shop.invoice",
    which commands also accept as "invoice". `alkstore resume invoice` ends only the queue's pause,
    and says that "shop.invoice" is still paused. Running the command again resumes the task.
    """
    for name in ("invoice", "shop.invoice"):
        SyncFleet(store).pause(name)
    assert "'shop.invoice' is still paused" in cli("resume invoice")
    cli("resume invoice")
    assert SyncFleet(store).paused() == {}


def test_job_commands_resolve_a_short_task_name(store):
    """`jobs`, `run-now`, `cancel` and `dead list` accept the short name "invoice" for the task
    "shop.invoice". Each command prints the full name that it used.
    """
    cli("enqueue shop.invoice@urgent {} --delay 99")
    for line in ("jobs invoice", "run-now invoice 1", "cancel invoice 1", "dead list invoice"):
        assert "using task 'shop.invoice'" in cli(line)


def test_writing_commands_do_not_resolve_a_short_name(store):
    """A task is called "shop.invoice", and some commands accept "invoice" as its short name. `dead
    purge invoice` and `dead redrive invoice` do not: they change nothing, and ask for the full
    name. `enqueue` and `schedules add` also refuse to guess the task from a short name.
    """
    task = store.queue("shop.invoice")
    task.enqueue({})
    task.claim_one("worker").fail()
    for line in ("dead purge invoice --yes", "dead redrive invoice --all"):
        assert "full name, such as 'shop.invoice'" in cli(line)
    for line in ("enqueue invoice {}", "schedules add nightly '@every 1h' send {}"):
        assert "add --exact" in cli(line, 2)
        cli(f"{line} --exact")
    assert "using queue 'invoice'" in cli("pause invoice")
    assert (task.stats().dead, task.stats().ready, store.schedules()[0].queue) == (1, 0, "send")


@pytest.mark.parametrize("payload", ["1", '{"order": 1, "pdf": true}'])
def test_a_payload_that_fits_no_task_goes_to_the_plain_queue(store, payload):
    """A task is called "shop.invoice", and a user runs `alkstore enqueue invoice PAYLOAD`. If the
    payload fits the task's parameters, the user probably meant the task but left out part of its
    name, so the command refuses. Any other payload is enqueued in a plain queue called "invoice".
    """
    options = _options_of(App(store).task(name="shop.invoice")(lambda order: order)._task)
    writes = [record("options/shop.invoice", options)]
    store.call(lambda: Records(store._store).reader().put_records(writes))
    cli("""enqueue invoice '{"order": 1}'""", 2)
    assert "using queue 'invoice'" in cli(f"enqueue invoice '{payload}'")
    assert store.queue("invoice").stats().ready == 1


def test_a_queue_with_the_exact_name_wins_over_a_short_name(store):
    """The name "emails" belongs to a plain queue, and is also the last part of a task's dotted
    name. `alkstore pause`, `enqueue` and `sweep` take "emails" to mean the queue and not the task,
    even though the queue is empty and has no worker.
    """
    store.call(Deaths(store._store, "emails").unreported)
    assert "queue 'emails' paused" in cli("pause emails")
    assert "full name" not in cli("enqueue emails {}") + cli("sweep emails")


def test_commands_name_the_queue_that_a_task_shares(store):
    """Tasks of `django.tasks` have no queue of their own, and a job of one waits in the shared
    queue "default". `alkstore jobs TASK` says that the task shares that queue. `alkstore pause
    TASK` fails, and advises pausing the queue instead.
    """
    call = {"task": "shop.receipt", "backend": "default", "args": [], "kwargs": {}}
    store.queue("default").enqueue({"call": call})
    assert "shares the queue 'default'" in cli("jobs shop.receipt")
    assert "pause its queue 'default'" in cli("pause shop.receipt", 1)
