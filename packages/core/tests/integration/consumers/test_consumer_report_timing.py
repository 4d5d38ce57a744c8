"""On SQLite, a consumer's report does not commit just as its handler starts."""

import asyncio
import contextlib
import sqlite3

import pytest
from waiting import until

from alkstore_core import DatabaseError, Retry, StopToken, StreamEvent
from alkstore_core._consumers import reporter
from alkstore_core._store.records import OptionalRecords
from alkstore_core.fleet import Fleet
from alkstore_core.worker import Consumer


def before_reports(monkeypatch, work):
    """Await `work()` before each write of a report."""

    class Delayed(OptionalRecords):
        async def writer(self):
            await work()
            return await super().writer()

    monkeypatch.setattr(reporter, "OptionalRecords", Delayed)


async def test_a_handler_can_read_and_then_write(sqlite_store, path, monkeypatch):
    """Its deferred transaction commits at the start, in a retry and after a recovery."""
    before_reports(monkeypatch, lambda: asyncio.sleep(0.02))
    stop, calls = StopToken(), []

    async def handle(event: StreamEvent):
        own.execute("BEGIN")
        with own:
            own.execute("SELECT * FROM seen").fetchall()
            await asyncio.sleep(0.05)
            with contextlib.suppress(sqlite3.OperationalError):
                own.execute("INSERT INTO seen VALUES (?)", (event.offset,))
        calls.append(event.offset)
        if len(calls) == 1:
            raise Retry(delay=0)
        if len(calls) == 3:
            stop.stop()

    with contextlib.closing(sqlite3.connect(path)) as own:
        own.execute("CREATE TABLE seen (n)")
        for number in range(2):
            await sqlite_store.stream("s").publish(number)
        await Consumer(sqlite_store, "s", "c", handle).run(stop)
        assert [n for (n,) in own.execute("SELECT n FROM seen")] == calls


@pytest.mark.parametrize("hangs", [False, True])
async def test_a_failing_report_does_not_hold_up_events(sqlite_store, monkeypatch, hangs):
    """The write fails at once, or only after the event has been handled."""
    stop = StopToken()

    async def fail():
        if hangs:
            await stop.wait()
        raise DatabaseError("refused")

    async def handle(_: StreamEvent):
        stop.stop()

    before_reports(monkeypatch, fail)
    monkeypatch.setattr(reporter, "WAIT_S", 0.01 if hangs else 60)
    await sqlite_store.stream("s").publish(1)
    async with asyncio.timeout(10):
        await Consumer(sqlite_store, "s", "c", handle).run(stop)


async def test_an_event_that_is_skipped_during_the_wait_is_not_handled(sqlite_store, monkeypatch):
    """A consumer restarts at a failing event, and an operator skips it before the first report."""
    stop, waiting, calls = StopToken(), asyncio.Event(), []
    wait_for_write = reporter.Reporter.wait_for_write

    async def handle(event: StreamEvent):
        calls.append(event.offset)
        if len(calls) == 1:
            raise Retry(delay=60)
        stop.stop()

    async def skip_and_wait(self):
        if not waiting.is_set():
            assert await fleet.skip_event("s", "c", 1)
            waiting.set()
        await wait_for_write(self)

    async def has_failed():
        return any(each.failure for each in await fleet.consumers())

    fleet = Fleet(sqlite_store)
    for number in range(2):
        await sqlite_store.stream("s").publish(number)
    first = asyncio.create_task(Consumer(sqlite_store, "s", "c", handle).run(end := StopToken()))
    await until(has_failed)
    end.stop()
    await first
    before_reports(monkeypatch, waiting.wait)
    monkeypatch.setattr(reporter.Reporter, "wait_for_write", skip_and_wait)
    await Consumer(sqlite_store, "s", "c", handle).run(stop)
    assert calls == [1, 2]
