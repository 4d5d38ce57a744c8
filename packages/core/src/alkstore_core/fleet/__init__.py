"""Watch and control the workers of a store."""

from alkstore_core.fleet._fleet import Fleet
from alkstore_core.fleet._values import (
    HistoryPoint,
    JobDetails,
    PeriodicTask,
    RunningJob,
    WorkerInfo,
    WorkerQueue,
)

__all__ = [
    "Fleet",
    "HistoryPoint",
    "JobDetails",
    "PeriodicTask",
    "RunningJob",
    "WorkerInfo",
    "WorkerQueue",
]
