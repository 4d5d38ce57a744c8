"""The codes of the findings, with the words that the status page has for them."""

from __future__ import annotations

from typing import Final

FINDING_LABELS: Final = {
    "branch.failed": "branch failed",
    "consumer.ahead": "past the end",
    "consumer.failing": "failing",
    "consumer.offline": "not running",
    "consumer.paused": "paused",
    "consumer.stopped": "stopped",
    "consumer.stuck": "may hang",
    "diagnose": "check failed",
    "job.orphaned": "worker lost",
    "job.slow": "may hang",
    "job.snoozing": "snoozing",
    "job.unread": "unread messages",
    "job.unsaved": "not saved",
    "overview": "check failed",
    "queue.blocked": "blocked",
    "queue.dead": "dead",
    "queue.dying": "jobs keep dying",
    "queue.expired": "expired",
    "queue.failing": "failed attempts",
    "queue.held": "held",
    "queue.lapsed": "claim expired",
    "queue.paused": "paused",
    "queue.retrying": "retrying",
    "queue.unserved": "no worker",
    "queue.waiting": "not starting",
    "schedule.blocked": "skipping runs",
    "schedule.failing": "runs die",
    "schedule.late": "overdue",
    "schedule.paused": "paused",
    "schedule.undeclared": "unknown task",
    "stream.lag": "behind",
    "stream.trimmed": "events trimmed",
    "worker.failing": "failing",
}
"""An engine adds its own codes, which have no label."""
