"""The internals that the test helpers of `alkstore_mem` are built on."""

from alkstore_core._codec.structuring import has_fields, unstructure
from alkstore_core._runtime.lifecycle import Runtime
from alkstore_core.worker._handlers import Callee
from alkstore_core.worker._jobs.execution import Run
from alkstore_core.worker._threads import Threads

__all__ = ["Callee", "Run", "Runtime", "Threads", "has_fields", "unstructure"]
