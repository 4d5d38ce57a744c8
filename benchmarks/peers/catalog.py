"""The libraries and the rows of the comparison."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

OURS = ("alkstore", "baseline")
DATABASES = {"postgres": "Postgres", "sqlite": "SQLite", "redis": "Redis"}
REQUIREMENTS = {
    "pgmq": "pgmq[async]==1.1.4",
    "oban": "oban==0.7.0",
    "pgqueuer": "pgqueuer[asyncpg]==1.6.0",
    "honker": "honker==0.5.0",
    "litequeue": "litequeue==0.14",
    "huey": "huey==3.5.5",
    "celery": "celery[redis]==5.7.0 hiredis",
    "dramatiq": "dramatiq[redis]==2.2.1 hiredis",
    "procrastinate": "procrastinate==3.10.0 psycopg[binary]",
    "dbos": "dbos==3.9.0",
    "dbos_tuned": "dbos==3.9.0",
}
"""What to install for each peer. The first requirement is the peer itself."""

SITE_REQUIREMENTS = ("django", "gunicorn", "psutil", "psycopg[binary]")
"""What the web rows add to a library's environment, at the versions in `requirements.lock`."""

TASK_PEERS = {"celery": "redis", "dramatiq": "redis", "huey": "sqlite", "procrastinate": "postgres"}
"""The database of each peer in the task and web rows."""


@dataclass(frozen=True)
class Row:
    """A comparison.

    `measure` names an entry of `measurements.MEASUREMENTS`, or a second figure of the entry that
    `part_of` names. A row's rounds alternate with those of the measure that `against` names, and
    the report gives their ratio. `--only` selects rows by name, engine or group.
    """

    engine: str
    measure: str
    title: str
    peers: Sequence[str] = ()
    unit: str = "jobs/s"
    synchronous: str | None = "FULL"
    groups: Sequence[str] = ("queues",)
    part_of: str | None = None
    against: str | None = None

    @property
    def name(self) -> str:
        """The name that `--only` selects."""
        return f"{self.engine}-{self.measure}"

    def database(self, library: str) -> str:
        """Return the kind of database on which a library is measured."""
        has_tasks = "tasks" in self.groups or "web" in self.groups
        return TASK_PEERS.get(library, self.engine) if has_tasks else self.engine

    def durability(self, library: str) -> str | None:
        """Return a library's `PRAGMA synchronous`, or None if the row does not set it."""
        if self.engine == "postgres":
            return None
        return "NORMAL" if library == "honker" else self.synchronous


_POSTGRES = ("pgmq", "oban", "pgqueuer")
_SQLITE = ("litequeue", "huey")
_ALSO_RELEASE = ("queues", "release")
ROWS = [
    Row("postgres", "producers", "Postgres enqueue, 50 tasks", _POSTGRES),
    Row("postgres", "bulk", "Postgres bulk enqueue, 1,000 per call", _POSTGRES),
    Row("postgres", "drain-1", "Postgres drain, one worker", _POSTGRES, groups=_ALSO_RELEASE),
    Row("postgres", "drain-4", "Postgres drain, four workers", _POSTGRES),
    Row("postgres", "p99", "Postgres enqueue to handler, p99", ("oban", "pgqueuer"), "ms"),
    Row("sqlite", "producers", "SQLite enqueue, 50 tasks", _SQLITE),
    Row("sqlite", "sync-enqueue", "SQLite single enqueue, sync API", _SQLITE),
    Row("sqlite", "drain-1", "SQLite drain, one worker", ["honker"], groups=_ALSO_RELEASE),
    Row("sqlite", "p50", "SQLite enqueue to handler, p50", ["honker"], "ms", "NORMAL"),
    Row("sqlite", "idle", "SQLite idle worker", ["honker"], "% of a core"),
    Row("sqlite", "waiting-handlers", "SQLite handlers that wait 0 to 20 ms", (), "x capacity"),
    Row("sqlite", "sync-handlers", "SQLite def handlers", (), "x async"),
]
_task_row = partial(Row, peers=tuple(TASK_PEERS), synchronous=None, groups=["tasks"])
_release_row = partial(Row, synchronous=None, groups=["release"])
_servers = [name for name, database in TASK_PEERS.items() if database != "sqlite"]
_hosted_row = partial(_task_row, "postgres", peers=_servers, groups=["tasks", "hosted"])
_mixed_row = partial(_task_row, peers=["dramatiq"], groups=["tasks", "mixed"])
_hosted_mix = partial(_mixed_row, "postgres", groups=["tasks", "mixed", "hosted"])
_busy_row = partial(_hosted_mix, peers=(), unit="% of slots busy")
_log_row = partial(_hosted_mix, peers=(), groups=["logs", "hosted"])
ROWS += [
    _hosted_mix("hosted-mixed", "Mixed, 0 to 20 ms, hosted Postgres"),
    _hosted_mix("hosted-options", "Every job has an option, 0 to 20 ms, hosted Postgres"),
    _mixed_row("postgres", "mixed-empty", "Mixed and empty, local Postgres"),
    _mixed_row("sqlite", "mixed-empty", "Mixed and empty, SQLite"),
    _busy_row("hosted-retries", "5 % retries, 0 to 20 ms, hosted Postgres"),
    _busy_row("hosted-slow", "One task of 0.5 s, the others 0 to 20 ms, hosted Postgres"),
    _log_row("hosted-lines", "Mixed, five log lines a job, hosted Postgres"),
    _log_row(
        "hosted-kept", "Mixed, five kept lines a job, hosted Postgres", against="hosted-lines"
    ),
    _hosted_row("hosted-sleep", "Hosted Postgres, jobs of 0 to 20 ms"),
    _hosted_row("hosted-empty", "Hosted Postgres, empty jobs"),
]
for _engine in ("postgres", "sqlite"):
    _name = DATABASES[_engine]
    ROWS += [
        _task_row(_engine, "task-enqueue", f"{_name} task enqueue, sync", part_of="task-empty"),
        _task_row(_engine, "task-sleep", f"{_name}, jobs of 0 to 20 ms"),
        _task_row(_engine, "task-empty", f"{_name}, empty jobs"),
        _release_row(_engine, "one-task", f"{_name} drain, one task with small payloads"),
        _release_row(_engine, "idle-tasks", f"{_name} idle worker, 100 tasks", unit="% of a core"),
    ]
ROWS += [
    _release_row("postgres", "snapshot-1", "Postgres drain under an old snapshot, 1 task"),
    _release_row("postgres", "snapshot-100", "Postgres drain under an old snapshot, 100 tasks"),
]
_flow_row = partial(Row, synchronous=None, groups=["workflows"])
for _engine, _peers in (("postgres", ("dbos", "dbos_tuned")), ("sqlite", ())):
    ROWS += [
        _flow_row(_engine, _measure, f"{DATABASES[_engine]} {_title}", _others, _unit)
        for _measure, _title, _others, _unit in (
            ("steps", "workflows of five steps", _peers, "workflows/s"),
            ("fan-out", "fan-out of 1,000", _peers, "children/s"),
            ("fan-out-growth", "fan-out of 10,000", (), "x time of 1,000"),
            ("groups", "drain, 1,000 groups", (), "x plain rate"),
            ("group-backlog", "longest delay behind a group of 100,000", (), "ms"),
            ("sleeping", "idle worker, 100,000 sleeping workflows", (), "x usual CPU"),
        )
    ]
_ordered_row = partial(Row, unit="x plain rate", synchronous=None, groups=["ordered"])
_hosted_order = partial(_ordered_row, "postgres", groups=["ordered", "hosted"])
_message_row = partial(_ordered_row, "postgres", peers=["dbos"], unit="ms")
ROWS += [
    _hosted_order("groups-10", "Hosted Postgres, a backlog in 10 groups"),
    _hosted_order("groups-100", "Hosted Postgres, a backlog in 100 groups"),
    _ordered_row("sqlite", "group-enqueue", "SQLite enqueue into a group, sync"),
    _message_row("message", "Postgres, from a message to its step"),
    _message_row("message-400", "Postgres, from the 400th message to its step"),
    _message_row("message-paced", "Postgres, from a message to its step after a pause"),
    _hosted_order(
        "hosted-message", "Hosted Postgres, from a message to its step", ["dbos"], unit="ms"
    ),
    _ordered_row("postgres", "replay", "CPU to replay a saved step", unit="µs"),
]
WEB_PEERS = ("celery", "procrastinate")
ROWS += [
    Row("postgres", f"web-{_measure}", _title, WEB_PEERS, _unit, groups=["web"], part_of="web")
    for _measure, _title, _unit in (
        ("first-enqueue", "Django, CPU for a server's first enqueue", "ms"),
        ("memory", "Django, private memory of a preloaded worker", "MB"),
        ("connections", "Django, the library's own connections", "connections"),
        ("start-up", "Django, CPU for manage.py check", "ms"),
        ("later-enqueue", "Django, a later enqueue in atomic", "ms"),
    )
]
LOWER_IS_BETTER = {"ms", "µs", "MB", "connections", "% of a core", "x time of 1,000", "x usual CPU"}
