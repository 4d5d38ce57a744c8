"""Delete a stream's oldest events, in one transaction at a time.

If trims overlapped, one would skip the rows that the other has locked. It could then stop early, or
leave older events before a gap, which a subscriber takes for commits that a failover has lost.
"""

from __future__ import annotations

from hashlib import blake2b
from typing import TYPE_CHECKING, Final

from sqlalchemy import BigInteger, bindparam, delete, func, select

from alkstore_core.sql.tables import events
from alkstore_postgres._ops.expressions import among, locked, materialized
from alkstore_postgres._ops.streams import lowest

if TYPE_CHECKING:
    from alkstore_core.sql.op import Op

WAIT_S: Final = 10
"""How long a trim waits for its turn, before it gives up and deletes nothing."""
POLL_S: Final = 0.02

_key = bindparam("lock", type_=BigInteger)
_has_work = lowest.scalar_subquery().is_not(None)
TRY_LOCK = select(func.pg_try_advisory_xact_lock(_key)).where(_has_work)

_gone = locked(events, among(events.c.offset, materialized(lowest, "chosen")), skip=True)
TRIM = delete(events).where(among(events.c.offset, _gone))


def trim_events(schema: str, stream: str, horizon: int, limit: int) -> Op[int | None]:
    """Delete the lowest `limit` events up to `horizon`. During another trim, return `None`."""
    digest = blake2b(f"trim\0{schema}\0{stream}".encode(), digest_size=8).digest()
    row = {"stream": stream, "horizon": horizon, "lock": int.from_bytes(digest, "big", signed=True)}
    answer = yield TRY_LOCK, {**row, "limit": 1}
    if not answer.rows:
        return 0
    return (yield TRIM, {**row, "limit": limit}).count if answer.rows[0][0] else None
