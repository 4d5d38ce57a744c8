"""`alkstore status` and `alkstore top`."""

import os
import pty
import select
import termios

import pytest
from cli_rig import fill, rest_of

pytestmark = [pytest.mark.slow, pytest.mark.oldest, pytest.mark.usefixtures("blocking_calls")]


def test_status_lists_queues_streams_locks_and_schedules(do, told):
    """A store has queues, an outbox, a stream with a consumer, a lock and a schedule. `alkstore
    status --json` lists all of them, with the job counts of the queues and the outbox.
    """
    do(fill)

    status = told("status")

    (later, mail, hooks) = status["queues"]
    assert ("mail", "queue", 3, 1, 2) == tuple(
        mail[name] for name in ("name", "kind", "ready", "processing", "dead")
    )
    assert (1, 1) == (later["delayed"], hooks["ready"])
    assert "outbox" == hooks["kind"]
    (orders,) = status["streams"]
    assert (1, 5, 5) == (orders["first"], orders["last"], orders["count"])
    assert [{"name": "billing", "offset": 3, "lag": 2}] == orders["consumers"]
    assert ["reindex"] == [lock["name"] for lock in status["locks"]]
    assert ["tidy"] == [schedule["name"] for schedule in status["schedules"]]
    assert status["seconds"] is None


@pytest.mark.parametrize("columns", [40, 80, 200])
def test_status_fits_the_terminal(do, alkstore, columns):
    """`alkstore status` runs on terminals that are 40, 80 and 200 columns wide. Each time, it shows
    the names of the store's queues, streams, locks and schedules, and no line is wider than the
    terminal.
    """
    do(fill)

    done = alkstore("status", columns=columns)

    assert 0 == done.exit_code, done.output
    for name in ("Queues", "mail", "Outboxes", "hooks", "orders", "billing", "reindex", "tidy"):
        assert name in done.stdout
    assert columns >= max(map(len, done.stdout.splitlines()))


def test_status_reports_rates_with_watch_for(do, told):
    """`status --watch-for` observes the store for the given time. It reports how fast each queue's
    backlog, each stream's length and each consumer's lag changed. On an idle store, these rates are
    zero.
    """
    do(fill)

    status = told("status", "--watch-for", "0.1")

    assert 0.1 <= status["seconds"]
    assert 0 == status["queues"][0]["backlog_per_s"]
    assert 0 == status["streams"][0]["events_per_s"]
    assert 0 == status["streams"][0]["consumers"][0]["lag_per_s"]


def test_an_empty_store_says_so(do, alkstore):
    """On an empty store, `status` succeeds and prints only a note on stderr that there is nothing
    to show. `jobs q` says that the queue "q" is empty or unknown.
    """
    do(lambda store: store.queues())

    done = alkstore("status")

    assert (0, "") == (done.exit_code, done.stdout)
    assert "app.db has no jobs, events, consumers, locks or schedules" in done.stderr
    assert "queue 'q' is empty or unknown\n" == alkstore("jobs", "q").stderr


def test_top_refreshes_and_quits_on_q(do, start, terminal):
    """`alkstore top` shows a store's status on a terminal, and refreshes it. When the user presses
    `q`, the command exits with status 0 and restores the terminal's settings.
    """
    do(fill)
    ours, theirs = terminal
    before = termios.tcgetattr(theirs)
    process = start("top", "--interval", "0.2", stdin=theirs, stdout=theirs, stderr=theirs)
    seen = b""
    while b"backlog/s" not in seen:  # Rates appear with the second snapshot.
        assert select.select([ours], [], [], 30)[0]
        seen += os.read(ours, 65_536)
    os.write(ours, b"q")
    seen += rest_of(process, ours)

    assert 0 == process.returncode
    for name in (b"Queues", b"mail", b"more lines"):
        assert name in seen
    assert before == termios.tcgetattr(theirs)


def test_top_exits_when_its_terminal_closes(do, start):
    """If its terminal is closed, `top` quits. If it was writing, it prints one line of error."""
    do(fill)
    ours, theirs = pty.openpty()
    process = start("top", "--interval", "600", stdin=theirs, stdout=theirs)
    os.close(theirs)
    assert select.select([ours], [], [], 30)[0]
    os.read(ours, 65_536)
    os.close(ours)
    _, err = process.communicate(timeout=30)

    assert (process.returncode, err.count("\n")) in {(0, 0), (74, 1)}
    assert not err or "the output cannot be written" in err


def test_top_requires_a_terminal(do, alkstore):
    """Without a terminal, `top` exits with 2 and suggests `status`."""
    do(fill)

    done = alkstore("top")

    assert 2 == done.exit_code
    assert "status" in done.stderr
