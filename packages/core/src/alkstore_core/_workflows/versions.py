"""Identify the version of a task's code, so that workers can tell when a deploy has changed it."""

from __future__ import annotations

import functools
import hashlib
import inspect
import os
import sys
import zipfile
from pathlib import Path
from typing import TYPE_CHECKING, Final

from alkstore_core._state.keys import digest
from alkstore_core._store.records import new_id

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from importlib.resources.abc import Traversable

_NOT_SOURCE: Final = frozenset({"__pycache__", "node_modules"})

PROCESS_PREFIX: Final = "process-"


def process_version() -> str:
    """Return a version that only this process has. It covers other packages and settings too."""
    return _process_version(os.getpid())


@functools.cache
def _process_version(_pid: int) -> str:
    return PROCESS_PREFIX + new_id()


def version_of(function: Callable[..., object]) -> str:
    """Return a digest of a function's name and line, and of its top-level package's source files.

    The files are read once per process. A worker calls this as it starts, because a deploy may
    replace them while the old code still runs.
    """
    function = inspect.unwrap(function)
    while isinstance(function, functools.partial):
        function = inspect.unwrap(function.func)
    named = function if hasattr(function, "__qualname__") else type(function)
    module = str(named.__module__)
    # A module that runs with `python -m` is called `__main__`, but its spec has the real name.
    spec = getattr(sys.modules.get(module), "__spec__", None)
    package = spec.parent.partition(".")[0] if spec is not None and spec.parent else module
    line = getattr(getattr(function, "__code__", None), "co_firstlineno", 0)
    return digest(f"{named.__qualname__} {line} {_source_digest(package)}")[:16]


@functools.cache
def _source_digest(package: str) -> str:
    module, total = sys.modules.get(package), hashlib.sha256()
    files: Iterator[tuple[str, Traversable]] = iter(())
    if module is not None and hasattr(module, "__path__"):
        files = (each for entry in module.__path__ for each in _source_files(_folder(entry), ""))
    elif file := getattr(module, "__file__", None):
        files = iter([("", Path(file))])
    for name, path in files:
        try:
            content = path.read_bytes()
        except OSError:  # Python cannot import it either.
            continue
        total.update(name.encode("utf-8", "surrogatepass") + hashlib.sha256(content).digest())
    return total.hexdigest()


def _folder(entry: str) -> Traversable:
    """Return a folder of a package's `__path__`. It may be in a zip file, or not exist at all."""
    path = Path(entry)
    for archive in path.parents:
        if os.path.isfile(archive) and zipfile.is_zipfile(archive):  # noqa: PTH113 - never raises.
            return zipfile.Path(archive, f"{path.relative_to(archive).as_posix()}/")
    return path


def _source_files(folder: Traversable, prefix: str) -> Iterator[tuple[str, Traversable]]:
    try:
        entries = sorted(folder.iterdir(), key=lambda entry: entry.name)
    except OSError:
        return
    for entry in entries:
        if entry.name.endswith((".py", ".pyc")):
            yield prefix + entry.name, entry
        elif entry.name.isidentifier() and entry.name not in _NOT_SOURCE and _is_folder(entry):
            yield from _source_files(entry, f"{prefix}{entry.name}/")


def _is_folder(entry: Traversable) -> bool:
    # A link may lead back into the package, or to a large tree of uploads.
    return entry.is_dir() and not (isinstance(entry, Path) and entry.is_symlink())
