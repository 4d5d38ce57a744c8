"""A pytest plugin that forks the Python processes of tests marked `preloaded`.

Importing an engine and the worker takes most of a second, which is most of what many tests cost.
In a marked test, `subprocess.Popen` asks `fork_server.py`, which has imported them already, for
the process instead. The test's process adopts it, so signals and exit statuses work as usual.

The marker's arguments name the `FRAMEWORKS` of `fork_server.py` to import too. Do not mark a test
of imports, signals or exits. A command that a fork could not reproduce gets a real start, and so
does any command outside Linux.
"""

import contextlib
import ctypes
import inspect
import json
import os
import socket
import subprocess
import sys
import threading
from collections.abc import Generator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

import pytest

PR_SET_CHILD_SUBREAPER = 36
SCRIPT = str(Path(sys.executable).with_name("alkstore"))
# The interpreter reads these variables only when it starts.
START_VARIABLES = ("PYTHON", "LANG", "LC_", "TZ", "TESTS_LAZY_GC")
# Only a real start applies other values of these options of `Popen`.
DEFAULTS = {"pass_fds": (), "shell": False, "umask": -1, "process_group": -1} | dict.fromkeys(
    ("executable", "preexec_fn", "uid", "gid", "gids")
)

# `Popen` has no public hook between creating its pipes and starting the process.
_execute_child = subprocess.Popen._execute_child  # noqa: SLF001


class Start(NamedTuple):
    """What a fork cannot change. Commands that agree in this share a server."""

    flags: tuple[str, ...]
    variables: tuple[tuple[str, str], ...]
    frameworks: tuple[str, ...]


class Server:
    """A running `fork_server.py`."""

    def __init__(self, start: Start) -> None:
        self._channel, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
        inherited = {k: v for k, v in os.environ.items() if not k.startswith(START_VARIABLES)}
        script = Path(__file__).with_name("fork_server.py")
        with theirs:
            self._process = subprocess.Popen(
                [sys.executable, *start.flags, script, str(theirs.fileno()), *start.frameworks],
                env=inherited | dict(start.variables),
                cwd=script.parent,
                pass_fds=[theirs.fileno()],
                # Python sets up its streams for pipes, and the forked processes keep those objects.
                **dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE),
            )

    def fork(self, request: dict[str, Any], streams: list[int]) -> int:
        """Start a process as a child of this one, and return its id."""
        prctl = ctypes.CDLL(None).prctl
        # Adopt orphans only for this moment: any others would stay here as zombies.
        prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        try:
            socket.send_fds(self._channel, [json.dumps(request, default=str).encode()], streams)
            return int(self._channel.recv(16))
        except (OSError, ValueError):
            raise RuntimeError(f"The fork server has failed: {self.stop()}") from None
        finally:
            prctl(PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)

    def stop(self) -> str:
        """End the server, and return what it has written to standard error."""
        self._channel.close()
        return self._process.communicate()[1].decode()


_servers: dict[Start, Server] = {}
_lock = threading.Lock()


def split(command: list[str]) -> tuple[list[str], list[str]] | None:
    """Split a Python command into the interpreter's flags and the rest, if a fork can run it."""
    if "gevent" in command:  # As in `celery -P gevent`. It must patch before the other imports.
        return None
    if command[0] == SCRIPT:
        return [], command
    rest = command[1:]
    while rest[:1] in (["-W"], ["-X"]):
        rest = rest[2:]
    if command[0] != sys.executable or not rest:
        return None
    is_program = rest[0] in {"-c", "-m"} or rest[0].endswith(".py")
    return (command[1 : -len(rest)], rest) if is_program else None


def replaces_modules(folders: list[Path]) -> bool:
    """Return whether a search path has another copy of our packages, or code for the start."""
    return any(any(f.glob(name)) for f in folders for name in ("alkstore_*", "sitecustomize.py"))


def fork(options: Mapping[str, Any], frameworks: tuple[str, ...]) -> int | None:
    """Fork the process that `Popen` is about to start, or return `None` if it must start anew."""
    has_defaults = all(options[name] == value for name, value in DEFAULTS.items())
    if not has_defaults or not isinstance(options["args"], list | tuple):
        return None
    command = [os.fsdecode(word) for word in options["args"]]
    environment = dict(os.environ if options["env"] is None else options["env"])
    if "worker" in command:  # As in `lazy_gc.py`, which sees only the server's command.
        environment.pop("TESTS_LAZY_GC", None)
    directory = Path(options["cwd"] or ".").absolute()
    folders = [directory / p for p in str(environment.get("PYTHONPATH", "")).split(":") if p]
    given = options["p2cread"], options["c2pwrite"], options["errwrite"]
    streams = [inherited if each == -1 else each for inherited, each in enumerate(given)]
    parts = split(command)
    if parts is None or replaces_modules([directory, *folders]) or any(map(os.isatty, streams)):
        return None
    flags, arguments = parts
    names = sorted(n for n in environment if n.startswith(START_VARIABLES) and n != "PYTHONPATH")
    start = Start(tuple(flags), tuple((name, environment[name]) for name in names), frameworks)
    request = {
        "command": command if command[0] == sys.executable else [sys.executable, *command],
        "arguments": arguments,
        "directory": directory,
        "environment": environment,
        "python_path": folders,
        "new_session": options["start_new_session"],
    }
    with _lock:
        if start not in _servers:
            _servers[start] = Server(start)
        return _servers[start].fork(request, streams)


@contextlib.contextmanager
def forking(frameworks: tuple[str, ...]) -> Generator[None]:
    """Make `Popen` fork its processes from a server that has also imported `frameworks`."""

    def execute_child(process: Any, *arguments: Any) -> None:
        options = inspect.signature(_execute_child).bind(process, *arguments).arguments
        if (pid := fork(options, frameworks)) is None:
            _execute_child(process, *arguments)
            return
        process.pid, process._child_created = pid, True  # noqa: SLF001
        pipes = ("p2cread", "p2cwrite", "c2pread", "c2pwrite", "errread", "errwrite")
        process._close_pipe_fds(*(options[name] for name in pipes))  # noqa: SLF001

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(subprocess.Popen, "_execute_child", execute_child)
        yield


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    """Fork during a marked test and its fixtures."""
    marker = item.get_closest_marker("preloaded")
    with forking(marker.args) if marker and sys.platform == "linux" else contextlib.nullcontext():
        return (yield)


def pytest_unconfigure() -> None:
    """End the servers."""
    while _servers:
        _servers.popitem()[1].stop()
