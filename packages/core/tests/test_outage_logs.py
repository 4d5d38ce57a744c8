"""What a retried call logs during an outage."""

import asyncio
import logging

from alkstore_core import DatabaseError
from alkstore_core._process.timers import Retrier
from alkstore_core.support import logs


async def test_an_outage_is_logged_at_its_start_and_end(caplog, monkeypatch):
    """Repeats are DEBUG until a reminder is due, and the next outage is a warning again."""
    caplog.set_level(logging.DEBUG, "outage")
    report = logs.OutageLog(logging.getLogger("outage"), {}, "cannot %s: %s", "poll")
    retrier = Retrier(report, sleep=lambda _: asyncio.sleep(0))
    for step in ("fail", "fail", "pass", "pass", "fail", "wait", "fail"):
        if step == "wait":
            monkeypatch.setattr(logs, "REMINDER_S", 0)
            continue
        async with retrier:
            if step == "fail":
                raise DatabaseError("away")
    levels = [record.levelname for record in caplog.records]
    assert levels == ["WARNING", "DEBUG", "INFO", "WARNING", "WARNING"]
    assert caplog.messages[2] == 'recovered from "cannot poll" after 2 failures'
