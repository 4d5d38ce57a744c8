"""Count each kind of work and each kind of fault in a history."""

from .history import READERS
from .transactions import modes


def _successes(history, op, **arguments):
    calls = history.answered(op)
    return sum(bool(call.result) and arguments.items() <= vars(call).items() for call in calls)


def _refusals(history, *ops):
    return sum(call.result is False for call in history.answered(*ops))


def count_work(history, is_postgres):
    """Return how often each kind of work has succeeded. A run needs some of each."""
    commits = [call for call in history.answered("commit") if call.ids]
    counts = {"auto-commit writes": _successes(history, "write", mode="auto")}
    for mode in modes(is_postgres):
        counts[f"{mode} commits"] = sum(call.mode == mode for call in commits)
        counts[f"{mode} projections"] = _successes(history, "project", mode=mode)
    if is_postgres:
        sharing = {call.process for call in history.calls("open") if call.shares_engine}
        counts["joins of the store's engine"] = sum(
            call.mode == "sqlalchemy" and call.id.split("/")[0] in sharing for call in commits
        )
    for op in ("rollback", "savepoint_rollback", "claim_cancelled"):
        counts[op] = len(history.calls(op))
    for reader in READERS:
        counts[f"reads of {reader}"] = _successes(history, "read", reader=reader)
    for op in ("end", "trim", "claim", "heartbeat", "ack", "retry", "release", "cancel"):
        counts[op] = _successes(history, op)
    for op in ("lock", "renew", "unlock", "depose"):
        counts[op] = _successes(history, op)
    counts["refused calls of jobs"] = _refusals(history, "heartbeat", "ack", "retry", "release")
    counts["refused calls of locks"] = _refusals(history, "renew", "unlock")
    return counts


def count_faults(history, has_crashes):
    """Return how often each kind of fault has hit a working process or the server."""
    kinds = ("kill", "freeze", *(("crash",) if has_crashes else ()))
    return {kind: len(history.answered(kind)) for kind in kinds}
