"""The probes that stand for each row of the table."""

import enum
from dataclasses import dataclass


class Measure(enum.Enum):
    """What the cells of a row describe. The value is the words that they may use."""

    CALLS = ("dead", "not again", "again", "overlap")
    WRITES = ("once",)
    EXCLUSION = ("apart", "overlap")
    FOLLOW_UPS = ("once", "again")


@dataclass(frozen=True)
class Row:
    """The mechanisms of one row, each of which has a probe in each style."""

    measure: Measure
    mechanisms: tuple[str, ...]
    styles: tuple[str, ...] = ("async", "def")


@dataclass(frozen=True)
class Probe:
    """One mechanism, used by one style of function."""

    row: str
    measure: Measure
    mechanism: str
    style: str

    @property
    def name(self):
        """The name of its task, outbox or consumer, and of its entries in the journal."""
        return f"{self.mechanism}.{self.style}"

    @property
    def delays_exit(self):
        """Whether it holds in a way that Python waits for before it exits.

        That applies to an executor's threads, in which `django.tasks` runs async functions too,
        and to a coroutine that ignores its cancellation.
        """
        if self.style == "async":
            return self.mechanism.endswith(("backend", "on_cancel"))
        return self.style in THREAD_STYLES

    @property
    def is_cancellable(self):
        """Whether a worker can stop it."""
        return self.style == "async" and not self.delays_exit

    @property
    def returns_late(self):
        """Whether its function, or its step's, runs in a thread and so can return at any time."""
        return self.style in {"def", "step"} or self.mechanism.endswith("backend")


LIMITS = ("lock", "group", "global_concurrency")
THREAD_STYLES = ("to_thread", "sync_to_async")
"""Async functions that hold in a call of that name."""
TASK_STYLES = ("async", "def", *THREAD_STYLES)
LIMIT_STYLES = (*TASK_STYLES, "step")
"""The last is an async workflow that holds in a `def` step."""

ROWS = {
    "Task": Row(Measure.CALLS, ("task",), TASK_STYLES),
    "Task with a unique or idempotency key": Row(Measure.CALLS, ("unique_key", "idempotency_key")),
    "Task or workflow with `max_attempts=1`": Row(
        Measure.CALLS, ("one_attempt", "at_most_once", "one_attempt_workflow")
    ),
    "Step": Row(Measure.CALLS, ("step",)),
    "Step with `max_attempts=1`": Row(Measure.CALLS, ("one_attempt_step",)),
    "`django.tasks`": Row(Measure.CALLS, ("backend",)),
    "`django.tasks` with `max_attempts=1`": Row(
        Measure.CALLS, ("one_attempt_backend", "at_most_once_backend")
    ),
    "Celery task without `acks_late`": Row(Measure.CALLS, ("celery",), ("def",)),
    "Queue or outbox handler": Row(Measure.CALLS, ("handler", "outbox")),
    "Consumer": Row(Measure.CALLS, ("consumer",)),
    "Consumer, after its own `save_offset`": Row(Measure.CALLS, ("save_offset",)),
    "Write with `once` or `job.transaction`": Row(Measure.WRITES, ("once", "transaction")),
    "Write in a consumer's `tx`": Row(Measure.WRITES, ("committed_tx", "open_tx"), ("async",)),
    "Write with `save_offset_tx`": Row(Measure.WRITES, ("save_offset_tx",)),
    "`lock`, `group`, `global_concurrency`": Row(Measure.EXCLUSION, LIMITS, LIMIT_STYLES),
    "Schedule without `overlap=True`": Row(Measure.EXCLUSION, ("schedule",)),
    "`on_dead`": Row(Measure.FOLLOW_UPS, ("on_dead", "one_attempt_on_dead")),
    "`on_cancel`": Row(Measure.FOLLOW_UPS, ("on_cancel", "one_attempt_on_cancel")),
}
CONSUMERS = ("consumer", "save_offset", "committed_tx", "open_tx", "save_offset_tx")


def probes_on(engine):
    """Return the probes that run on an engine.

    SQLite has one writer, so a consumer that held its transaction open would stop all other probes.
    There, `committed_tx` alone stands for that row.
    """
    return [
        Probe(label, row.measure, mechanism, style)
        for label, row in ROWS.items()
        for mechanism in row.mechanisms
        for style in row.styles
        if (engine, mechanism) != ("sqlite", "open_tx")
    ]
