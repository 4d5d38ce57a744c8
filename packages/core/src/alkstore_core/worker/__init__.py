"""Workers, consumers and what runs them: the loops around a store, written once."""

from alkstore_core.worker._app import App
from alkstore_core.worker._exceptions import ClaimLost, Fail, PoisonedEvent, Retry
from alkstore_core.worker._handlers import CallNext, Handler, Middleware
from alkstore_core.worker._jobs.worker import OutboxWorker, Worker
from alkstore_core.worker._outcomes import Ending, Outcome, ending
from alkstore_core.worker._runner import Runner
from alkstore_core.worker._service import run
from alkstore_core.worker._streams.consumer import Consumer

__all__ = [
    "App",
    "CallNext",
    "ClaimLost",
    "Consumer",
    "Ending",
    "Fail",
    "Handler",
    "Middleware",
    "OutboxWorker",
    "Outcome",
    "PoisonedEvent",
    "Retry",
    "Runner",
    "Worker",
    "ending",
    "run",
]
