"""`alkstore dead` and `alkstore sweep`."""

import contextlib
import json
import sqlite3

import pytest
from cli_rig import fill

from alkstore_core import App, EnqueueOpts

pytestmark = [pytest.mark.slow, pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


def test_dead_show_prints_the_error_and_time_of_death(do, alkstore):
    """A job has died with a multi-line error that contains a terminal control sequence. `dead show`
    prints the error's lines indented, with the sequence escaped. It also prints the time at which
    the job died.
    """
    do(fill)

    async def fail(store):
        (handle,) = await store.queue("mail").claim_batch("w", 1)
        await handle.fail("Traceback:\n  in \x1b[2J\nValueError: no")

    do(fail)
    told = alkstore("dead", "show", "mail", 4, columns=200).stdout
    lines = [line.rstrip() for line in told.splitlines()]

    place = lines.index("last error  Traceback:")
    assert ["in \\x1b[2J", "ValueError: no"] == [line.strip() for line in lines[place + 1 :][:2]]
    assert all(line.startswith(" " * 12) for line in lines[place + 1 :][:2])
    titles = [line.split("  ")[0] for line in lines]
    assert "died" in titles
    assert "claim expires" not in titles
    assert "visibility timeout 300 s" in lines[titles.index("options")]
    assert "claim expires" in alkstore("jobs", "mail", "--id", 5).stdout


def test_redrive_prints_the_new_ids(do, told, alkstore):
    """Redriving a dead job gives it a new id, and `dead redrive` prints both the old and the new
    id. If one of the requested ids is not a dead job, the command redrives the others and exits
    with 1.
    """
    do(fill)

    some = alkstore("dead", "redrive", "mail", 1, 99, "--json")
    rest = told("dead", "redrive", "mail", "--all")

    assert 1 == some.exit_code
    assert "no dead job 99" in some.stderr
    assert (1, 2) == (json.loads(some.stdout)["id"], rest["id"])
    for answer in (json.loads(some.stdout), rest):
        number = answer["new_id"]
        assert do(lambda store, n=number: store.queue("mail").get_job(n)).attempts == 0
    assert 1 == alkstore("dead", "show", "mail", 1).exit_code
    assert 2 == alkstore("dead", "redrive", "mail").exit_code
    assert 2 == alkstore("dead", "redrive", "mail", 1, "--all").exit_code


def test_purge_asks_for_confirmation(do, told, alkstore):
    """`dead purge` asks before it deletes a queue's dead jobs. It deletes them if the user answers
    yes, and exits with 1 after a no or an empty answer.
    """
    do(fill)

    for answer in ("n\n", "", "\n"):
        refused = alkstore("dead", "purge", "mail", stdin=answer)
        assert 1 == refused.exit_code
        assert "not confirmed" in refused.stderr
        assert "Permanently delete all 2 dead jobs of 'mail'? [y/N]:" in refused.stderr
    asked = alkstore("dead", "purge", "mail", "--before", "2020-01-01", stdin="n\n").stderr
    assert "those of the 2 dead jobs of 'mail' that died before 2020-01-01T00:00:00Z?" in asked
    assert {"purged": 0} == told("dead", "purge", "mail", "--yes", "--before", "1d")
    assert 2 == alkstore("dead", "purge", "mail", "--before", "2999-01-01").exit_code
    # Some releases of click echo the test's answer.
    agreed = alkstore("dead", "purge", "mail", stdin="y\n")
    assert agreed.stdout.endswith("2 dead jobs deleted\n")
    assert {"purged": 0} == told("dead", "purge", "mail")


def test_sweep_covers_one_outbox_or_everything(do, told):
    """A queue and an outbox each have an expired job. `sweep --outbox NAME` marks only the outbox's
    job as dead. `sweep` without a name covers every queue and outbox, and prints the number of
    expired jobs in each.
    """
    do(fill)
    do(lambda store: store.queue("mail").enqueue(1, EnqueueOpts(expires=0)))
    do(lambda store: store.outbox("hooks").enqueue(1, EnqueueOpts(expires=0)))

    (hooks,) = told("sweep", "--outbox", "hooks")["swept"]
    swept = told("sweep")["swept"]

    assert {"name": "hooks", "kind": "outbox", "expired": 1} == hooks
    assert {"later": 0, "mail": 1, "hooks": 0} == {row["name"]: row["expired"] for row in swept}


@pytest.mark.parametrize("names", [[], ["pay"]])
def test_sweep_lets_a_running_task_finish(do, told, path, names):
    """Two jobs of a task are past their expiry time. One is running and the other is pending.
    `sweep` marks the pending job as dead, and leaves the running job alone.
    """

    async def start_one(store):
        for _ in range(2):
            await App(store).send("pay", {})
        await store.queue("pay").claim_one("w")

    do(start_one)
    with contextlib.closing(sqlite3.connect(path)) as db, db:
        db.execute("UPDATE __alkstore_jobs SET expires_at = 1")
    assert [1] == [row["expired"] for row in told("sweep", *names)["swept"]]
    assert 1 == do(lambda store: store.queue("pay").stats()).processing
