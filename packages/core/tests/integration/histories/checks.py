"""Check a whole history against the core contract."""

from .check_jobs import check_jobs
from .check_locks import check_locks
from .check_schedules import check_schedules
from .check_streams import check_streams
from .check_transactions import check_transactions
from .history import Violation


def check(history):
    """Yield every `Violation` in a history."""
    for subject in (check_transactions, check_streams, check_jobs, check_locks, check_schedules):
        yield from subject(history)
    for call in history.calls("unexpected"):
        yield Violation("unexpected exception", call.text)
