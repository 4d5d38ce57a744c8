"""Wait for the work that remains after the faults, and read the final state."""

import contextlib
import time

from alkstore_core import DatabaseError

from .history import PROJECTOR, QUEUE, READERS, STREAMS, FinalState
from .scheduling import SCHEDULE_QUEUE

TIMEOUT_S = 150
"""The limit of each wait, which only a failing run reaches. A leader's lease alone lasts 60 s."""
ALL = 10**6


def wait_until(condition):
    """Return whether a condition has become true within `TIMEOUT_S`."""
    deadline = time.monotonic() + TIMEOUT_S
    while time.monotonic() < deadline:
        # The store may still have a connection to the server that has crashed.
        with contextlib.suppress(DatabaseError):
            if condition():
                return True
        time.sleep(0.25)
    return False


def stop(processes, database, role):
    """Kill the processes of a role, and wait until none of their calls can take effect."""
    processes.kill_all(role)
    assert wait_until(lambda: not database.is_serving(role)), f"a {role} has left a backend"


def has_caught_up(store, history, awaited_run):
    """Return whether every event has been read, every job has ended and the schedule has fired."""
    for name in STREAMS:
        stream = store.stream(name)
        positions = [history.position(name, reader) for reader in READERS]
        if min(*positions, stream.get_offset(PROJECTOR)) < stream.bounds().last:
            return False
    return not store.queue(QUEUE).jobs(limit=1) and store.schedules()[0].next_fire_at > awaited_run


def final_state(store, database, first_run, awaited_run):
    """Read the database, which no process may change any more."""
    queue = store.queue(QUEUE)
    return FinalState(
        ledger=database.execute("SELECT id FROM ledger"),
        applied=database.execute("SELECT id FROM applied"),
        jobs_left=[job.payload_as(str) for job in queue.jobs(limit=ALL) + queue.dead_jobs(ALL)],
        first_run=first_run,
        next_run=store.schedules()[0].next_fire_at,
        fired_at=[job.created_at for job in store.queue(SCHEDULE_QUEUE).jobs(limit=ALL)],
        awaited_run=awaited_run,
    )
