"""Import our packages once, and then fork a process for each command that `preloaded.py` sends.

    python .ci/fork_server.py SOCKET_DESCRIPTOR [FRAMEWORK...]

A forked process runs its script, module or code as `__main__`, and exits as any interpreter does.
"""

import contextlib
import gc
import importlib.util
import itertools
import json
import os
import pkgutil
import runpy
import socket
import sys
import types
from pathlib import Path
from typing import Any

PACKAGES = (
    "alkstore_core.worker",
    "alkstore_core.sync",
    "alkstore_core.fleet",
    "alkstore_mem",
    "alkstore_postgres",
    "alkstore_sqlite",
)
# These modules act when they are imported, or need libraries that a worker never loads.
LEFT_OUT = {"__main__", "cli", "contract", "env", "pytest_plugin", "testing"}
MODULES = ("alembic.command", "alkstore_core._app.app", "alkstore_core.cli._root")
# Only modules that need no settings.
FRAMEWORKS = {
    "celery": ("alkstore_celery", "celery.apps.worker", "celery.bin.celery"),
    "django": ("django.core.management", "django.db.migrations", "django.forms", "django.urls"),
    "localstores": ("alkstore_localstores", "turso"),
}
MOST_BYTES = 1 << 20


def preload(frameworks: list[str]) -> None:
    """Import the installed `PACKAGES` with their submodules, `MODULES` and these frameworks."""
    for name in filter(importlib.util.find_spec, PACKAGES):
        path = getattr(importlib.import_module(name), "__path__", [])
        for module in pkgutil.walk_packages(path, f"{name}."):
            if not LEFT_OUT.intersection(module.name.split(".")):
                importlib.import_module(module.name)
    for name in itertools.chain(MODULES, *(FRAMEWORKS[each] for each in frameworks)):
        with contextlib.suppress(ModuleNotFoundError):  # Not every environment has them all.
            importlib.import_module(name)
    gc.freeze()  # A collection in a child would write to all these objects, and so copy them.


def serve(channel: socket.socket) -> dict[str, Any]:
    """Fork for each request. Only the new process returns, with its request."""
    while True:
        message, streams, _, _ = socket.recv_fds(channel, MOST_BYTES, 3)
        if not message:
            os._exit(0)
        request: dict[str, Any] = json.loads(message)
        until_adopted, adopted = os.pipe()
        if not os.fork():
            # This second fork orphans the new process, so that the test's process adopts it.
            if os.fork():
                os._exit(0)
            os.close(adopted)
            os.read(until_adopted, 1)
            os.close(until_adopted)
            if request["new_session"]:
                os.setsid()
            for target, stream in enumerate(streams):
                os.dup2(stream, target)
                os.close(stream)
            channel.send(b"%d" % os.getpid())
            channel.close()
            return request
        os.wait()
        for descriptor in (adopted, until_adopted, *streams):
            os.close(descriptor)


def run(request: dict[str, Any]) -> None:
    """Do what the interpreter does with a command line."""
    os.chdir(request["directory"])
    os.environ.clear()
    os.environ.update(request["environment"])
    sys.orig_argv, (target, *arguments) = request["command"], request["arguments"]
    main = sys.modules["__main__"] = types.ModuleType("__main__")
    first = {"-c": "", "-m": str(Path.cwd())}.get(target, str(Path(target).resolve().parent))
    sys.path[:1] = [first, *request["python_path"]]
    if target == "-m":
        sys.argv = arguments
        runpy.run_module(arguments[0], run_name="__main__", alter_sys=True)
    elif target == "-c":
        sys.argv = [target, *arguments[1:]]
        exec(arguments[0], vars(main))  # noqa: S102 - the test's own program
    else:
        sys.argv, main.__file__ = [target, *arguments], str(Path(target).absolute())
        exec(compile(Path(target).read_bytes(), main.__file__, "exec"), vars(main))  # noqa: S102


if __name__ == "__main__":
    preload(sys.argv[2:])
    run(serve(socket.socket(fileno=int(sys.argv[1]))))
