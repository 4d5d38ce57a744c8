"""A Celery broker and result backend in the application's database.

Importing this package registers the URL schemes `alkstore+postgresql://`, `alkstore+sqlite://` and
`alkstore+django://`.
"""

from importlib.metadata import version as _version

from celery import signals as _signals
from kombu.transport import TRANSPORT_ALIASES as _TRANSPORTS

from alkstore_celery._backend import Backend
from alkstore_celery._deaths import DeadMessageError
from alkstore_celery._startup import add_worker_step as _add_worker_step
from alkstore_celery._startup import prepare_worker as _prepare_worker
from alkstore_celery._transactions import using
from alkstore_celery._transport import Transport
from alkstore_celery._uncommitted import UncommittedTaskError
from alkstore_celery._uncommitted import note_task_ids as _note_task_ids

__version__: str = _version("alkstore-celery")
__all__ = [
    "Backend",
    "DeadMessageError",
    "Transport",
    "UncommittedTaskError",
    "__version__",
    "using",
]

# Register the transport directly, because kombu has no entry point for transports.
_TRANSPORTS["alkstore"] = "alkstore_celery:Transport"
_signals.worker_init.connect(_add_worker_step)  # First, so that its imports are frozen too.
_signals.worker_init.connect(_prepare_worker)
_signals.before_task_publish.connect(_note_task_ids)
