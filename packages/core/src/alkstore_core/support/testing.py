"""The internals that the test helpers of `alkstore_mem` are built on."""

from alkstore_core._codec.structuring import has_fields, unstructure
from alkstore_core._joined_store import JoinedStore, is_joined, loop_is_running
from alkstore_core._records import Records, ref_of
from alkstore_core._runtime.lifecycle import Runtime
from alkstore_core.worker._handlers import Callee, wrapped
from alkstore_core.worker._jobs.execution import Run
from alkstore_core.worker._tasks.executor import Executor
from alkstore_core.worker._tasks.periodic import enqueue_due
from alkstore_core.worker._tasks.stores import call, call_sync
from alkstore_core.worker._threads import Threads

__all__ = [
    "Callee",
    "Executor",
    "JoinedStore",
    "Records",
    "Run",
    "Runtime",
    "Threads",
    "call",
    "call_sync",
    "enqueue_due",
    "has_fields",
    "is_joined",
    "loop_is_running",
    "ref_of",
    "unstructure",
    "wrapped",
]
