"""alkstore in memory: an engine for tests, within one process.

Names are imported lazily, because pytest loads this package's plugin on every run.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from alkstore_mem._database import MemDatabase
    from alkstore_mem.store import MemStore, engine_from_url

    __version__: str

__all__ = ["MemDatabase", "MemStore", "engine_from_url"]


def __getattr__(name: str) -> Any:
    if name == "__version__":
        from alkstore_core.support.versions import package_version  # noqa: PLC0415 - as below

        value: Any = package_version("alkstore-mem")
    elif name in __all__:
        from alkstore_mem import _database, store  # noqa: PLC0415 - see above

        value = getattr(_database if name == "MemDatabase" else store, name)
    else:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    globals()[name] = value
    return value


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__, "__version__"})
