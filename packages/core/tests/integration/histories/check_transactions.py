"""Events and jobs commit together with the application's rows, and stay committed."""

from .history import Violation


def check_transactions(history):
    """Yield the writes that were seen without a commit, or lost after one."""
    for id_ in sorted({*history.seen, *history.final.applied} - history.committed.keys()):
        yield Violation("rolled-back write seen", id_)
    for commit in history.answered("commit"):
        if not all(id_ in history.committed for id_ in commit.ids):
            yield Violation("confirmed commit lost", commit)
