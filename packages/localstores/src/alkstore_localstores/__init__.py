"""Local stores: a key-value store and a queue in SQLite-compatible files."""

import sys as _sys
from importlib.util import find_spec as _find_spec
from typing import TYPE_CHECKING as _CHECKED

from alkstore_core.support.versions import package_version as _version
from alkstore_localstores._kv.store import KvEntry, KvPage, LocalKv
from alkstore_localstores._queue.interface import Queue
from alkstore_localstores._queue.local import LocalQueue
from alkstore_localstores._queue.messages import AckOutcome, QueueMessage, QueueStats, SendOutcome
from alkstore_localstores.errors import LocalStoreError

if _CHECKED:
    from alkstore_localstores.client import LocalHttpQueue

__all__ = [
    "AckOutcome",
    "KvEntry",
    "KvPage",
    "LocalHttpQueue",
    "LocalKv",
    "LocalQueue",
    "LocalStoreError",
    "Queue",
    "QueueMessage",
    "QueueStats",
    "SendOutcome",
]
# `import *` loads each of these names. `find_spec` would raise for a mock in `sys.modules`.
if not (_sys.modules.get("aiohttp") or _find_spec("aiohttp")):
    __all__.remove("LocalHttpQueue")  # noqa: PYI056 - type checkers should keep the name
__version__ = _version("alkstore-localstores")


def __getattr__(name: str) -> type:
    # Import the HTTP client lazily, so that the package works without the `http` extra.
    if name == "LocalHttpQueue":
        try:
            from alkstore_localstores.client import LocalHttpQueue  # noqa: PLC0415
        except ModuleNotFoundError as error:
            advice = "install alkstore-localstores[http] from the same source as alkstore-core"
            message = f"{name} needs the extra: {advice}; {error}"
            raise ModuleNotFoundError(message, name=error.name) from error
        return LocalHttpQueue
    message = f"module {__name__!r} has no attribute {name!r}"
    raise AttributeError(message)
