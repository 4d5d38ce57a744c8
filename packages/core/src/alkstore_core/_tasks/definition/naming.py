"""Name a task after its function, the same whether its module is imported or run as a script."""

from __future__ import annotations

import inspect
import linecache
import os
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from alkstore_core._tasks.definition.callables import named_part
from alkstore_core.support.names import is_queue_of, split_task_queue

if TYPE_CHECKING:
    from collections.abc import Callable

_SCRIPTS: Final = frozenset({"__main__", "__mp_main__"})


def default_name(function: Callable[..., Any]) -> str:
    """Return `module.function`. For a script, use the module name that a worker would import."""
    module, name, namespace = _origin(function)
    if module in _SCRIPTS:
        spec, file = namespace.get("__spec__"), namespace.get("__file__")
        if spec is not None and spec.name not in _SCRIPTS:
            module = spec.name
        elif file is not None:
            module = _import_name(file)
    return f"{module}.{name}"


def other_names(task: str, function: Callable[..., Any]) -> set[str]:
    """Return the other names that the task may have had when its module ran as a script.

    A script in a namespace package names its tasks after the file alone, because without an
    `__init__.py` it cannot tell that it is in a package. Old jobs of any script have such names.
    """
    _, name, namespace = _origin(function)
    file = namespace.get("__file__")
    if file is None or task != default_name(function):
        return set()
    path = Path(file)
    # Give other names only to a module that can run as a script. Otherwise the `tasks.py` modules
    # of different packages would all claim the name `tasks.FUNCTION`, and one package's jobs could
    # run another package's task.
    has_main = path.stem == "__main__" or any("__main__" in s for s in linecache.getlines(file))
    if not has_main and not is_in_script(function):
        return set()
    modules = {path.stem, _import_name(file)}
    return {f"{each}.{name}" for each in modules if not _is_other_module(each, path)} - {task}


def is_in_script(function: Callable[..., Any]) -> bool:
    """Return whether this process was started from the function's module."""
    return _origin(function)[0] in _SCRIPTS


def enqueued_as(task: str, queue: str) -> str:
    """Return the task name that the producer of a job in `queue` used.

    That is `task`, unless the producer ran as a script and used one of the `other_names`.
    """
    return task if is_queue_of(task, queue) else split_task_queue(queue)[0]


def _origin(function: Any) -> tuple[str, str, dict[str, Any]]:
    """Return the module's name, the function's name and the module's globals."""
    named = named_part(function)
    module = getattr(named, "__module__", None) or type(getattr(named, "__self__", 0)).__module__
    # Prefer the function's own globals to `sys.modules`: under a profiler or debugger,
    # `sys.modules["__main__"]` is that tool.
    namespace = getattr(inspect.unwrap(named), "__globals__", {})
    if namespace.get("__name__") != module:
        namespace = getattr(sys.modules.get(module), "__dict__", {})
    return module, named.__name__, namespace


def _import_name(file: str) -> str:
    path = Path(os.path.abspath(file))  # noqa: PTH100 - a symbolic link keeps its own name.
    roots = {Path(entry) for entry in sys.path if entry}
    folders = [path.parent]
    while folders[-1].name.isidentifier():
        folders.append(folders[-1].parent)
    depth = 0
    # Ignore the script's own folder, which Python always puts on `sys.path`.
    for index, folder in enumerate(folders):
        if index and folder in roots:
            depth = index
            break
        if folder.name.isidentifier() and (folder / "__init__.py").is_file():
            depth = index + 1
        elif depth:
            break
    parts = [folder.name for folder in reversed(folders[:depth])]
    return ".".join(parts if parts and path.stem == "__init__" else [*parts, path.stem])


def _is_other_module(name: str, path: Path) -> bool:
    """Check whether a module of that name exists in another file, without importing it."""
    relative = Path(*name.split("."))
    files = (
        Path(entry, each)
        for entry in sys.path
        for each in (relative.with_suffix(".py"), relative / "__init__.py")
    )
    return any(each.is_file() and each.resolve() != path.resolve() for each in files)
