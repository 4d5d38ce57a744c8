"""Abort the transactions that the holder of an expired lease has left open.

A frozen process keeps its connections, and so its row locks. Each transaction that begins under a
lease takes a shared advisory lock as a marker, and the lease's next holder terminates the backends
that hold the marker. An idle timeout cannot do this job: a healthy handler may idle for longer than
its lease, and a client that froze in the middle of a statement is not idle.
"""

from __future__ import annotations

import logging
from hashlib import blake2b
from typing import TYPE_CHECKING

from sqlalchemy import (
    BigInteger,
    Boolean,
    and_,
    bindparam,
    cast,
    column,
    func,
    literal_column,
    or_,
    select,
    table,
)

from alkstore_postgres._ops.streams import advisory_locks, pg_locks

if TYPE_CHECKING:
    from alkstore_core.sql.op import Op
    from alkstore_core.support.transaction_hints import LeaseId

_log = logging.getLogger("alkstore_postgres")

_is_marker_lock = (
    *advisory_locks,
    pg_locks.c.objsubid == literal_column("1"),
    cast(pg_locks.c.classid, BigInteger) == bindparam("high", type_=BigInteger),
    cast(pg_locks.c.objid, BigInteger) == bindparam("low", type_=BigInteger),
)

_sessions = table("pg_stat_activity", column("pid"), column("usesysid"), column("wait_event"))

# Terminating a backend that waits for a synchronous standby would reveal a commit that the standby
# lacks. That backend needs no help: it frees its locks when the standby answers.
_is_not_replicating = pg_locks.c.pid.not_in(
    select(_sessions.c.pid).where(_sessions.c.wait_event == literal_column("'SyncRep'"))
)

# Mirrors the server's permission checks for pg_terminate_backend. Calling it without permission
# raises an error, which would prevent the new holder from taking the lease.
_roles = table("pg_roles", column("oid"), column("rolsuper", Boolean))
_permitted = and_(
    func.has_function_privilege(
        literal_column("'pg_terminate_backend(integer, bigint)'"), literal_column("'EXECUTE'")
    ),
    or_(
        func.pg_has_role(_roles.c.oid, literal_column("'USAGE'")),
        func.pg_has_role(literal_column("'pg_signal_backend'"), literal_column("'USAGE'")),
    ),
    or_(
        ~_roles.c.rolsuper,
        func.current_setting(literal_column("'is_superuser'")) == literal_column("'on'"),
    ),
)
_may_terminate = (
    select(_permitted)
    .join_from(_sessions, _roles, _roles.c.oid == _sessions.c.usesysid)
    .where(_sessions.c.pid == pg_locks.c.pid)
)

LEFT_OPEN = select(pg_locks.c.pid, _may_terminate.scalar_subquery()).where(
    *_is_marker_lock, _is_not_replicating
)

# Checks both again, because the backend may have begun to commit, or another transaction, by now.
TERMINATE = select(func.pg_terminate_backend(pg_locks.c.pid)).where(
    *_is_marker_lock, _is_not_replicating, pg_locks.c.pid == bindparam("pid", type_=BigInteger)
)


def marker_lock_sql(lease: LeaseId) -> str:
    """Return SQL that takes a shared advisory lock whose key is derived from `lease`.

    It is sent along with BEGIN, so that `evict` can find the transaction if the lease expires.
    """
    return f"SELECT pg_advisory_xact_lock_shared({_key(lease)})"


def evict(lease: LeaseId) -> Op[None]:
    """Terminate the backends that have a transaction open under an expired lease."""
    high, low = divmod(_key(lease), 2**32)
    marker_key = {"high": high, "low": low}
    for pid, permitted in (yield LEFT_OPEN, marker_key).rows:
        if permitted:
            yield TERMINATE, {**marker_key, "pid": pid}
        _log.warning(
            "the lease of %r on lock %r expired with a transaction open in backend %s: %s",
            *(lease.owner, lease.name, pid),
            "terminated it"
            if permitted
            else "this role cannot terminate it; grant pg_signal_backend and pg_read_all_stats, or "
            "terminate it by hand",
        )


def _key(lease: LeaseId) -> int:
    text = f"lease\0{lease.name}\0{lease.owner}\0{lease.token}"
    return int.from_bytes(blake2b(text.encode(), digest_size=8).digest(), "big") >> 1
