"""The libraries and the rows of the comparison."""

from collections.abc import Sequence
from dataclasses import dataclass

OURS = ("alkstore", "baseline")
REQUIREMENTS = {
    "pgmq": "pgmq[async]==1.1.4",
    "oban": "oban==0.7.0",
    "pgqueuer": "pgqueuer[asyncpg]==1.6.0",
    "honker": "honker==0.5.0",
    "litequeue": "litequeue==0.14",
    "huey": "huey==3.5.5",
}


@dataclass(frozen=True)
class Row:
    """A comparison. `measure` names an entry of `measurements.MEASUREMENTS`."""

    engine: str
    measure: str
    title: str
    peers: Sequence[str] = ()
    unit: str = "jobs/s"
    synchronous: str = "FULL"

    @property
    def name(self) -> str:
        """The name that `--only` selects."""
        return f"{self.engine}-{self.measure}"

    def durability(self, library: str) -> str | None:
        """Return a library's `PRAGMA synchronous`, or None on Postgres."""
        if self.engine == "postgres":
            return None
        return "NORMAL" if library == "honker" else self.synchronous


_POSTGRES = ("pgmq", "oban", "pgqueuer")
_SQLITE = ("litequeue", "huey")
ROWS = [
    Row("postgres", "producers", "Postgres enqueue, 50 tasks", _POSTGRES),
    Row("postgres", "bulk", "Postgres bulk enqueue, 1,000 per call", _POSTGRES),
    Row("postgres", "drain-1", "Postgres drain, one worker", _POSTGRES),
    Row("postgres", "drain-4", "Postgres drain, four workers", _POSTGRES),
    Row("postgres", "p99", "Postgres enqueue to handler, p99", ("oban", "pgqueuer"), "ms"),
    Row("sqlite", "producers", "SQLite enqueue, 50 tasks", _SQLITE),
    Row("sqlite", "sync-enqueue", "SQLite single enqueue, sync API", _SQLITE),
    Row("sqlite", "drain-1", "SQLite drain, one worker", ["honker"]),
    Row("sqlite", "p50", "SQLite enqueue to handler, p50", ["honker"], "ms", "NORMAL"),
    Row("sqlite", "idle", "SQLite idle worker", ["honker"], "% of a core"),
    Row("sqlite", "waiting-handlers", "SQLite handlers that wait 0 to 20 ms", (), "x capacity"),
    Row("sqlite", "sync-handlers", "SQLite def handlers", (), "x async"),
]
LOWER_IS_BETTER = {"ms", "% of a core"}
