"""What the background loops of a store log about a lasting failure."""

import asyncio
import logging
import sqlite3
from types import SimpleNamespace

import pytest

from alkstore_core import DatabaseError
from alkstore_core._store.process.timers import Retrier
from alkstore_core._store.runtime.lifecycle import Runtime
from alkstore_core.extensions import outage_log
from alkstore_core.support import outages
from alkstore_core.support.logs import event

LOG = logging.getLogger("outage")


def failure(cause):
    """Return the error that an engine raises for a driver's error."""
    error = DatabaseError(str(cause))
    error.__cause__ = cause
    return error


DOWN = failure(ConnectionRefusedError("refused"))
DENIED = failure(sqlite3.OperationalError("not authorized"))


class Rig:
    """Drives one store's outage log on a clock that the test advances."""

    def __init__(self, caplog):
        self.now, self.timers, self.caplog = 0, [], caplog
        self.outages = outages.Outages()

    def loop(self, name, store=None, **options):
        """Return the log of a new background loop."""
        extra, text = event(f"{name}.refused"), "cannot %s: %s"
        return outages.OutageLog(store or self.outages, LOG, extra, text, name, **options)

    def call_later(self, seconds, *call):
        """Stand in for the event loop's timers."""
        self.timers.append((self.now + seconds, call))

    def run(self, seconds, *, failing=(), working=()):
        """Let each loop try once a second. `failing` has pairs of a loop and its error."""
        for _ in range(seconds):
            for function, *args in [call for at, call in self.timers if at == self.now]:
                function(*args)
            for loop in working:
                loop.recovered()
            for loop, error in failing:
                loop(error)
            self.now += 1

    @property
    def lines(self):
        """The messages above DEBUG."""
        return [each.getMessage() for each in self.caplog.records if each.levelno > logging.DEBUG]


@pytest.fixture
def rig(caplog, monkeypatch):
    """Put the outage logs on the rig's clock."""
    caplog.set_level(logging.DEBUG, LOG.name)
    rig = Rig(caplog)
    monkeypatch.setattr(outages, "time", SimpleNamespace(monotonic=lambda: rig.now))
    monkeypatch.setattr(outages, "asyncio", SimpleNamespace(get_running_loop=lambda: rig))
    return rig


def test_an_outage_logs_one_start_one_reminder_and_one_end(rig):
    """Two of a worker's background loops, which claim jobs and send heartbeats, cannot reach the
    database for 70 s. Only three lines are logged above DEBUG: the start of the outage, a reminder
    after 60 s, and the recovery.
    """
    claim, beat = rig.loop("claim"), rig.loop("heartbeat")
    rig.run(1, failing=[(claim, DOWN)])
    rig.run(69, failing=[(beat, failure(TimeoutError("timed out"))), (claim, DOWN)])
    rig.run(11, working=[claim, beat])
    assert rig.lines == [
        "the database is unavailable: cannot claim: refused",
        "for 60 s now, the database is unavailable: cannot heartbeat: timed out",
        "the database is available again after 70 s and 139 failures",
    ]
    marked = [each for each in rig.caplog.records if hasattr(each, "outage")]
    assert [(r.levelname, r.event_name, r.outage, r.duration_s) for r in marked] == [
        ("WARNING", "alkstore.claim.refused", "started", 0),
        ("WARNING", "alkstore.heartbeat.refused", "continues", 60),
        ("INFO", "alkstore.retry.succeeded", "ended", 70),
    ]
    assert len(rig.caplog.records) == 140


def test_an_outage_is_not_logged_as_over_while_writes_still_fail(rig):
    """A worker retries a database write that keeps failing with a connection error. Its reads
    succeed in between. The log reports the start of an outage once. It reports no recovery, because
    the failing write has never succeeded.
    """
    read, chore, save = rig.loop("read"), rig.loop("chore"), rig.loop("save")
    for _ in range(5):
        rig.run(1, failing=[(chore, DOWN), (save, DOWN)])
        rig.run(7, working=[read, chore])
    rig.run(1, failing=[(save, DOWN)])
    rig.run(30, working=[read])
    assert rig.lines == ["the database is unavailable: cannot chore: refused"]


def test_a_pause_between_slow_failures_does_not_end_an_outage(rig):
    """A store has a `busy_timeout` of 20 s, so a database write can wait that long before it fails.
    A worker's write fails twice, 25 s apart, and later succeeds. The two failures are logged as one
    outage, and no recovery is logged between them.
    """
    store = Runtime(SimpleNamespace(busy_timeout=20)).outages
    chore, save = rig.loop("chore", store), rig.loop("save", store)
    for _ in range(2):
        rig.run(1, failing=[(chore, DOWN), (save, DOWN)])
        rig.run(24, working=[chore])
    assert rig.lines == ["the database is unavailable: cannot chore: refused"]
    rig.run(7, working=[chore, save])
    assert rig.lines[1:] == ["the database is available again after 26 s and 4 failures"]


def test_another_error_and_an_outage_do_not_hide_each_other(rig):
    """A worker's background loops meet three overlapping problems: a database permission error, an
    unreachable database, and a `KeyError`. Each problem gets its own log line, instead of being
    treated as a repeat of another.
    """
    prune, claim, report = rig.loop("prune"), rig.loop("claim"), rig.loop("report")
    rig.run(5, failing=[(prune, DENIED)], working=[claim])
    rig.run(5, failing=[(claim, DOWN), (prune, DOWN), (report, KeyError("bug"))])
    rig.run(51, failing=[(prune, DENIED), (report, KeyError("bug"))], working=[claim])
    assert rig.lines == [
        "cannot prune: not authorized",
        "the database is unavailable: cannot claim: refused",
        "cannot report: 'bug'",
        "the database is available again after 5 s and 10 failures",
        "for 60 s now, cannot prune: not authorized",
    ]
    assert "KeyError: 'bug'" in rig.caplog.text


def test_failures_a_minute_apart_are_logged_as_one_incident(rig):
    """A worker's periodic cleanup fails twice with the same error, a minute apart, and succeeds in
    between. The log treats this as one continuing problem. It reports the first failure, reports
    the second as a reminder, and reports a recovery only once, after the failures have stopped.
    """
    prune = rig.loop("prune")
    for _ in range(2):
        rig.run(1, failing=[(prune, DENIED)])
        rig.run(59, working=[prune])
    rig.run(60, working=[prune])
    assert rig.lines == [
        "cannot prune: not authorized",
        "for 60 s now, cannot prune: not authorized",
        'recovered from "not authorized" after 61 s and 2 failures',
    ]


def test_a_listener_that_cannot_connect_is_not_an_outage(rig):
    """A worker cannot open its connection for notifications, but can still claim jobs. That error
    is logged, but not as a database outage. An outage is logged when claiming fails too, and is
    logged as over when claiming works again.
    """
    listen, claim = rig.loop("listen", optional=True), rig.loop("claim")
    rig.run(5, failing=[(listen, DOWN)], working=[claim])
    rig.run(5, failing=[(listen, DOWN), (claim, DOWN)])
    rig.run(20, failing=[(listen, DOWN)], working=[claim])
    assert rig.lines == [
        "cannot listen: refused",
        "the database is unavailable: cannot claim: refused",
        "the database is available again after 5 s and 5 failures",
    ]


async def test_a_failure_after_a_cancelled_retry_is_logged_as_a_new_outage(rig):
    """A worker's background loop cannot reach the database, logs an outage, and is cancelled while
    it waits to retry. Twenty seconds later, another loop cannot reach the database either. That is
    logged as the start of a new outage, and no recovery is logged for the first outage.
    """

    async def work():
        raise DOWN

    task = asyncio.create_task(Retrier(rig.loop("claim")).call(work))
    await asyncio.sleep(0)
    task.cancel()
    await asyncio.wait([task])
    rig.run(20)
    rig.run(1, failing=[(rig.loop("claim"), DOWN)])
    assert rig.lines == ["the database is unavailable: cannot claim: refused"] * 2


def test_each_shard_has_its_own_outage(rig):
    """The databases of two shards become unreachable, and then one of them recovers. The log
    reports an outage for each shard by name, and a recovery only for the shard that recovered.
    """
    other = outages.Outages()
    rig.outages.shard, other.shard = "main", "eu"
    main, eu = rig.loop("claim"), rig.loop("claim", other)
    rig.run(2, failing=[(main, DOWN), (eu, DOWN)])
    rig.run(11, failing=[(main, DOWN)], working=[eu])
    assert rig.lines == [
        "shard 'main': the database is unavailable: cannot claim: refused",
        "shard 'eu': the database is unavailable: cannot claim: refused",
        "shard 'eu': the database is available again after 2 s and 2 failures",
    ]


def test_overlapping_synchronous_calls_log_one_outage(caplog):
    """Two synchronous callers report connection errors for the same database through `outage_log`,
    at overlapping times. Only one outage is logged, and its end is logged only after both callers
    have succeeded. The password in the database's URL is not logged.
    """
    caplog.set_level(logging.INFO, LOG.name)
    url = "postgresql://shop:secret@db/shop"
    with outage_log(url, LOG, "waiting") as first:
        first(DOWN)
        with outage_log(url, LOG, "waiting") as second:
            second(DOWN)
        assert [each.outage for each in caplog.records] == ["started"]
    assert [each.outage for each in caplog.records] == ["started", "ended"]
    assert "secret" not in caplog.text
