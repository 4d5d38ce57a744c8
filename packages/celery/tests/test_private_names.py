"""The private and undocumented names of other libraries that have no public alternative."""

import inspect
from pkgutil import resolve_name

from celery import version_info
from celery.backends.base import Backend
from celery.concurrency.base import BasePool
from celery.worker import WorkController
from django.db import ConnectionHandler

NAMES = {
    "billiard.pool": ["SIG_SOFT_TIMEOUT", "soft_timeout_sighandler"],
    "celery.app.trace": ["fast_trace_task", "trace_task_ret"],
    "celery.backends.base:KeyValueStoreBackend": [
        "_call_task_errbacks",
        "_ensure_not_eager",
        "_get_result_meta",
        "_store_result",
    ],
    "celery.concurrency.base:BasePool": ["is_green", "num_processes"],
    "celery.concurrency.gevent": ["Timeout"],
    "celery.result:AsyncResult": ["_maybe_set_cache"],
    "celery.utils.functional": ["_regen"],
    "celery.worker:WorkController": ["wait_for_soft_shutdown"] if version_info >= (5, 5) else [],
    "celery.worker.worker:WorkController": ["_process_task_sem"],
    "celery.worker.consumer:Consumer": ["update_strategies"],
    "celery.worker.consumer:Gossip": ["compatible_transports"],
    "celery.worker.consumer:Mingle": ["compatible_transports"],
    "celery.worker.request:Request": ["_apply_result", "acknowledged", "revoked", "send_event"],
    "celery.worker.state": [
        "requests",
        "reserved_requests",
        "revoked",
        "revoked_stamps",
        "should_stop",
        "should_terminate",
    ],
    "kombu.transport.virtual:Channel": ["_get_message_priority", "_inplace_augment_message"],
}


def test_private_names_of_other_libraries_still_exist():
    """The alkstore-celery package relies on some private names of other libraries, such as Celery
    and Django. Each of those names exists in the installed versions, and Celery still calls the
    methods that alkstore-celery overrides.
    """
    owners = [(resolve_name(path), names) for path, names in NAMES.items()]
    connection = ConnectionHandler({"default": {"ENGINE": "django.db.backends.sqlite3"}})["default"]
    owners.append((connection, ["in_atomic_block", "is_in_memory_db", "needs_rollback"]))
    assert [] == [name for owner, names in owners for name in names if not hasattr(owner, name)]
    assert "self._store_result" in inspect.getsource(Backend.store_result)
    assert "self._quick_release()" in inspect.getsource(WorkController._process_task)
    assert "self.on_apply" in inspect.getsource(BasePool.apply_async)
