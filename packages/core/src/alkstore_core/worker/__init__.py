"""Workers, consumers and what runs them: the loops around a store, written once."""

from alkstore_core.worker._app import App
from alkstore_core.worker._exceptions import ClaimLost, Fail, PoisonedEvent, Retry, Snooze
from alkstore_core.worker._handlers import CallNext, Handler, Middleware
from alkstore_core.worker._jobs.worker import OutboxWorker, Worker
from alkstore_core.worker._outcomes import Ending, Outcome, ending
from alkstore_core.worker._runner import Runner
from alkstore_core.worker._service import run
from alkstore_core.worker._streams.consumer import Consumer
from alkstore_core.worker._tasks.context import CurrentJob, current_job
from alkstore_core.worker._tasks.definition import TaskOptions
from alkstore_core.worker._tasks.producer import CallOptions
from alkstore_core.worker._tasks.refs import ResultUnavailable, TaskCancelled, TaskFailed, TaskRef
from alkstore_core.worker._tasks.status import AttemptError, TaskStatus
from alkstore_core.worker._tasks.task import Task

__all__ = [
    "App",
    "AttemptError",
    "CallNext",
    "CallOptions",
    "ClaimLost",
    "Consumer",
    "CurrentJob",
    "Ending",
    "Fail",
    "Handler",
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
    "TaskStatus",
    "Worker",
    "current_job",
    "ending",
    "run",
]
