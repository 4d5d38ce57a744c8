"""Run a worker for `page.py`, which has the page's examples, and pause it at one connection.

    python -m guarantees.late_worker NUMBER

The worker gives the signal "paused" before the examples' connection of that number, and waits for
"continue". It gives "done" once the function has closed that connection. With 0, it never pauses.
"""

import asyncio
import itertools
import sys
from pathlib import Path

from page import app, engine
from sqlalchemy import event

from guarantees.journal import Journal

journal, numbers = Journal(Path.cwd()), itertools.count(1)


@event.listens_for(engine, "engine_connect")
def pause(connection):
    """Wait for the test before the chosen connection is used."""
    if next(numbers) == int(sys.argv[1]):
        connection.info["is_late"] = True
        journal.signal("paused")
        journal.wait_for_signal("continue")


@event.listens_for(engine, "checkin")
def report_done(_, record):
    """Tell the test that the late transaction has ended."""
    if record.info.get("is_late"):
        journal.signal("done")


asyncio.run(app.run())
