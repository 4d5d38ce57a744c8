"""Remove one safeguard from alkstore in this process, to show that the checks notice."""

import contextlib
from collections.abc import Callable
from typing import NamedTuple
from unittest import mock

from sqlalchemy import delete

from alkstore_core._store.streams import StreamHandle
from alkstore_core.sql.expressions import argument, of_queue, unlapsed
from alkstore_core.sql.ops import queues as shared_queues
from alkstore_core.sql.tables import jobs
from alkstore_postgres._consuming import ConsumingSession
from alkstore_postgres._ops import queues, streams

UNFENCED_ACK = delete(jobs).where(jobs.c.id == argument("id"), of_queue, unlapsed)
"""Deletes a job under any live claim, whatever its attempt and its time."""


class Bug(NamedTuple):
    """A change to the source of a function, and the violation that it must cause on an engine."""

    engine: str
    violation: str
    function: Callable
    old: str
    new: str


_UNFENCED = "yield ACK,", "yield UNFENCED_ACK,"
BUGS = {
    # A read passes over the offsets of open transactions.
    "watermark": Bug(
        "postgres",
        "event skipped, repeated or out of order",
        streams._read,
        "horizon is not None and horizon < tail",
        "False",
    ),
    # Two transactions read the same events for one consumer.
    "consumer-lock": Bug(
        "postgres",
        "event applied twice",
        ConsumingSession.read_from,
        "await self._lock_consumer(stream, consumer)",
        "pass",
    ),
    # The handle of an expired claim acknowledges the job's next claim.
    "postgres-fence": Bug("postgres", "replaced job handle accepted", queues.ack, *_UNFENCED),
    "sqlite-fence": Bug("sqlite", "replaced job handle accepted", shared_queues.ack, *_UNFENCED),
    # `end()` returns the last stored offset, although a lower one can still commit.
    "end": Bug(
        "postgres",
        "event committed behind the end",
        StreamHandle.end,
        "await last_offset(session, self._name, 0, ",
        "(",
    ),
}


@contextlib.contextmanager
def planted(name):
    """Plant a bug for the duration of the block. Fail if the source no longer has its text."""
    # Collecting the tests need not import the simulator.
    from simulator.conversations.planted import _changed  # noqa: PLC0415

    *_, function, old, new = BUGS[name]
    with (
        mock.patch.dict(function.__globals__, UNFENCED_ACK=UNFENCED_ACK),
        _changed(function, old, new),
    ):
        yield
