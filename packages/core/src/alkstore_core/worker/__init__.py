"""Tasks, workers and stream consumers, and the `App` that runs them."""

from alkstore_core._app.app import App
from alkstore_core._app.app_store import AppLock, AsyncAppStore
from alkstore_core._state.status import AttemptError, TaskStatus
from alkstore_core.support.exceptions import (
    ClaimLost,
    Fail,
    JobInterrupted,
    PoisonedEvent,
    Retry,
    Snooze,
)
from alkstore_core.support.outcomes import Ending, Outcome, ending
from alkstore_core.tasks._api.calls import Call
from alkstore_core.tasks._api.task import Task
from alkstore_core.tasks._definition.definition import TaskOptions
from alkstore_core.tasks._definition.hooks import DeadJob
from alkstore_core.tasks._enqueuing.producer import CallOptions
from alkstore_core.tasks._refs.refs import ResultUnavailable, TaskCancelled, TaskFailed, TaskRef
from alkstore_core.tasks._running.context import CurrentJob, current_job
from alkstore_core.tasks._schedules.schedules import TaskSchedule
from alkstore_core.worker._loop.handlers import CallNext, Handler, Middleware
from alkstore_core.worker._loop.jobs.worker import OutboxWorker, Worker
from alkstore_core.worker._loop.runner import Runner
from alkstore_core.worker._loop.service import run
from alkstore_core.worker._loop.streams.consumer import Consumer

__all__ = [
    "App",
    "AppLock",
    "AsyncAppStore",
    "AttemptError",
    "Call",
    "CallNext",
    "CallOptions",
    "ClaimLost",
    "Consumer",
    "CurrentJob",
    "DeadJob",
    "Ending",
    "Fail",
    "Handler",
    "JobInterrupted",
    "Middleware",
    "OutboxWorker",
    "Outcome",
    "PoisonedEvent",
    "ResultUnavailable",
    "Retry",
    "Runner",
    "Snooze",
    "Task",
    "TaskCancelled",
    "TaskFailed",
    "TaskOptions",
    "TaskRef",
    "TaskSchedule",
    "TaskStatus",
    "Worker",
    "current_job",
    "ending",
    "run",
]
