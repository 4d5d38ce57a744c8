"""The differences between Windows and POSIX systems, for core and the engines."""

from __future__ import annotations

import asyncio
import contextlib
import errno
import faulthandler
import importlib.util
import io
import os
import re
import signal
import socket
import subprocess
import sys
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote, unquote, urlsplit

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable, Generator, Sequence

WINDOWS: Final[bool] = sys.platform == "win32"
LINUX: Final[bool] = sys.platform == "linux"


def _signals(*names: str) -> tuple[signal.Signals, ...]:
    return tuple(getattr(signal, name) for name in names if hasattr(signal, name))


ENDS: Final = _signals("SIGTERM", "SIGINT", "SIGBREAK")
"""The signals with which a service manager or a terminal asks a process to stop."""

HANGUPS: Final = _signals("SIGHUP")
FORWARDED: Final = _signals("SIGHUP", "SIGUSR1", "SIGUSR2")
KILL: Final[int] = getattr(signal, "SIGKILL", 9)

DUMP_STACKS: Final[int] = getattr(signal, "SIGWINCH", 28)
"""Makes a child print the stack of each thread. On POSIX, it need not be able to run Python."""

DONT_WAIT: Final[int] = getattr(socket, "MSG_DONTWAIT", 0)

REUSE_ADDRESS: Final = not WINDOWS
"""On Windows, `SO_REUSEADDR` would let a server bind a port on which another one listens."""

EXAMPLE_PATH: Final = "C:/data/app.db" if WINDOWS else "/var/lib/app.db"
EXAMPLE_JSON: Final = (
    r'"{\"to\": \"ada\"}" in cmd.exe; in PowerShell, pipe it in and pass -'
    if WINDOWS
    else """'{"to": "ada"}', or '"ada"' for a string"""
)

register_at_fork: Callable[..., None] = getattr(os, "register_at_fork", lambda **_: None)


def is_broken_pipe(error: OSError) -> bool:
    """Return whether the error is what Windows raises in place of `BrokenPipeError`."""
    return WINDOWS and error.errno == errno.EINVAL and error.filename is None


def sqlite_uri(path: str | os.PathLike[str], mode: str) -> str:
    """Return SQLite's URI for a file. `Path.as_uri` gives a UNC path a host, which it rejects."""
    return f"file:{quote(os.fsencode(path), safe='')}?mode={mode}"


def path_of_uri(uri: str) -> str:
    """Return the path that SQLite opens for a `file:` URI."""
    path = unquote(urlsplit(uri).path)
    return path[1:] if WINDOWS and re.match(r"/[A-Za-z]:", path) else path


def is_escaped(path: str) -> bool:
    """Return whether a Windows path is percent-encoded, as in SQLAlchemy 2.1's `str(url)`."""
    return WINDOWS and re.search(r"^[A-Za-z]%3A|%5C", path) is not None


_POLL_S: Final = 0.1


class _Process:
    """Replaces asyncio's `Process`, which Windows' selector loop lacks and uvloop cannot group."""

    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        self.pid, self._poll = process.pid, process.poll

    @property
    def returncode(self) -> int | None:
        return self._poll()

    async def wait(self) -> None:
        pause = _POLL_S / 100
        while self.returncode is None:  # noqa: ASYNC110 - there is no event to await.
            await asyncio.sleep(pause := min(2 * pause, _POLL_S))


if sys.platform == "win32":
    import ctypes
    import msvcrt

    class SelectorLoop(asyncio.SelectorEventLoop):
        """Explains why it cannot start a subprocess. asyncio's own error has no message."""

        async def _make_subprocess_transport(self, *_: object, **__: object) -> None:
            raise NotImplementedError(
                "on Windows, the event loop that alkstore uses if psycopg or gevent is installed "
                "cannot start subprocesses: use `await asyncio.to_thread(subprocess.run, ...)`, or "
                "call `asyncio.run` in a plain `def` task"
            )

    def _job_loop() -> asyncio.AbstractEventLoop:
        # psycopg rejects the default loop, but only that one can start subprocesses. Give those up
        # only if jobs can use psycopg.
        loop = asyncio.new_event_loop()
        if isinstance(loop, asyncio.ProactorEventLoop) and importlib.util.find_spec("psycopg"):
            loop.close()
            return SelectorLoop()
        return loop

    def loop_factory(*, supervisor: bool = False) -> Callable[[], asyncio.AbstractEventLoop] | None:
        """Return the factory of a loop that runs jobs, or of one that has `add_reader`."""
        return SelectorLoop if supervisor else _job_loop

    @contextlib.contextmanager
    def _polling(poll: Callable[[], object]) -> Generator[None]:
        timer: asyncio.TimerHandle

        def tick() -> None:
            nonlocal timer
            timer = loop.call_later(_POLL_S, tick)
            poll()

        loop = asyncio.get_running_loop()
        timer = loop.call_later(_POLL_S, tick)
        try:
            yield
        finally:
            timer.cancel()

    def woken_by_signals() -> contextlib.AbstractContextManager[None]:
        """Keep waking this thread's loop, if any, because Ctrl+C does not interrupt `select`."""
        has_loop = asyncio._get_running_loop() is not None  # noqa: SLF001 - documented.
        return _polling(lambda: None) if has_loop else contextlib.nullcontext()

    def on_keys(pressed: Callable[[bytes], None]) -> contextlib.AbstractContextManager[None]:
        """Pass the console's keys to `pressed` during the block."""
        return _polling(lambda: pressed(msvcrt.getch()) if msvcrt.kbhit() else None)

    def signal_main_thread(number: int) -> None:
        """Run a signal's handler. `os.kill` would terminate the process instead."""
        if number == DUMP_STACKS:
            faulthandler.dump_traceback()
        else:
            signal.raise_signal(number)

    def signal_child(pid: int, channel: socket.socket, number: int) -> None:
        """Kill a child, or send it the number of a signal, which it then raises itself."""
        with contextlib.suppress(OSError):
            if number == KILL:
                os.kill(pid, number)
            else:
                channel.send(bytes([number]))

    def prepare_child() -> None:
        """Do nothing. Here, `faulthandler` would also report exceptions that libraries handle."""

    def passed_socket(_descriptor: int, /) -> socket.socket:
        """In a child, return the next of the sockets that `process_tree` passed."""
        return socket.fromshare(bytes.fromhex(sys.stdin.buffer.readline().decode()))

    def is_detached(_pid: int, /) -> bool:
        """Return false, because a job object also ends the processes that have detached."""
        return False

    def _kernel(function: str, *arguments: object) -> ctypes.c_void_p:
        # Only the lower 32 bits of a handle are significant, so the default result type fits.
        if result := ctypes.WinDLL("kernel32", use_last_error=True)[function](*arguments):
            return ctypes.c_void_p(result)
        raise ctypes.WinError(ctypes.get_last_error())

    @contextlib.asynccontextmanager
    async def process_tree(
        command: Sequence[str], sockets: Sequence[int], _orphan_s: float, /
    ) -> AsyncGenerator[Any]:
        """Start Python in a job object, which Windows kills when the block or this process ends."""
        async with contextlib.AsyncExitStack() as stack:
            # In a virtual environment, python.exe only launches the interpreter as another process.
            # Bypass it, as `multiprocessing` does.
            python = getattr(sys, "_base_executable", command[0])
            launcher = {} if python == command[0] else {"__PYVENV_LAUNCHER__": command[0]}
            child: Any = subprocess.Popen(  # noqa: ASYNC220, S603 - it does not wait.
                [python, *command[1:]],
                stdin=subprocess.PIPE,
                env=os.environ | launcher,
                creationflags=subprocess.CREATE_NEW_PROCESS_GROUP,
            )
            stack.push_async_callback((process := _Process(child)).wait)
            stack.callback(child.kill)
            stack.callback(_kernel, "CloseHandle", job := _kernel("CreateJobObjectW", None, None))
            # JOBOBJECT_EXTENDED_LIMIT_INFORMATION (class 9), with the flag KILL_ON_JOB_CLOSE.
            limits = (ctypes.c_uint32 * (36 if sys.maxsize > 2**32 else 28))(0, 0, 0, 0, 0x2000)
            _kernel("SetInformationJobObject", job, 9, limits, ctypes.sizeof(limits))
            _kernel("AssignProcessToJobObject", job, ctypes.c_void_p(child._handle))  # noqa: SLF001
            with child.stdin:
                for handle in sockets:
                    # Keep the child's end open. Otherwise its exit would reset the connection,
                    # which discards the last reports.
                    end = stack.enter_context(socket.socket(fileno=socket.dup(handle)))
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    child.stdin.write(end.share(child.pid).hex().encode() + b"\n")
            yield process

else:
    # The source code of a watchdog process that kills a worker whose supervisor has died. A worker
    # that is frozen or holds the GIL cannot notice this itself. The watchdog leads the worker's
    # process group, and kills the group some seconds after its pipe from the supervisor closes.
    _GUARD: Final = (
        "import os, signal as s, time; "
        "[s.signal(n, s.SIG_IGN) for n in (s.SIGTERM, s.SIGINT, s.SIGHUP, s.SIGUSR1, s.SIGUSR2)]; "
        "os.read(0, 1); time.sleep({}); os.killpg(0, s.SIGKILL)"
    )

    SelectorLoop = asyncio.SelectorEventLoop
    woken_by_signals = contextlib.nullcontext

    def loop_factory(*, supervisor: bool = False) -> Callable[[], asyncio.AbstractEventLoop] | None:  # noqa: ARG001
        """Return `None`, because asyncio's default loop can do everything."""
        return None

    @contextlib.contextmanager
    def on_keys(pressed: Callable[[bytes], None]) -> Generator[None]:
        """Pass the terminal's keys to `pressed` without echo, and `b""` if it is closed."""
        import termios  # noqa: PLC0415 - only one command needs these.
        import tty  # noqa: PLC0415

        def read() -> None:
            # Bypass `sys.stdin`, which would buffer keys. The event loop watches only the file
            # descriptor, so it would not notice buffered input.
            try:
                pressed(os.read(number, 64))
            except OSError:
                pressed(b"")

        number, loop = sys.stdin.fileno(), asyncio.get_running_loop()
        before = termios.tcgetattr(number)
        tty.setcbreak(number)
        loop.add_reader(number, read)
        try:
            yield
        finally:
            loop.remove_reader(number)
            # The terminal may have been closed.
            with contextlib.suppress(termios.error):
                termios.tcsetattr(number, termios.TCSADRAIN, before)

    def signal_main_thread(number: int) -> None:
        """Interrupt the main thread with a signal."""
        # The kernel prefers the main thread. `pthread_kill` could crash under gevent, where that
        # thread's `ident` is the address of a greenlet.
        os.kill(os.getpid(), number)

    def signal_child(pid: int, _channel: socket.socket, number: int) -> None:
        """Signal a child, unless it has exited."""
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)

    def prepare_child() -> None:
        """Install the signal handlers of a supervised process."""
        if sys.stderr is not None:
            faulthandler.enable()
            faulthandler.register(DUMP_STACKS)
        for number in FORWARDED:
            signal.signal(number, lambda *_: None)
        # This process group runs in the background, so using the terminal could stop it.
        for number in (signal.SIGTTOU, signal.SIGTTIN):
            signal.signal(number, signal.SIG_IGN)
        if os.isatty(0):
            import fcntl  # noqa: PLC0415 - only a child needs these.
            import termios  # noqa: PLC0415

            # Job control covers only the controlling terminal. Give that up, so that pdb can read.
            with contextlib.suppress(OSError), io.FileIO("/dev/tty") as terminal:
                fcntl.ioctl(terminal, termios.TIOCNOTTY)

    def is_detached(pid: int, /) -> bool:
        """Return whether a subprocess has left this process group, as a daemon does."""
        return os.getpgid(pid) != os.getpgrp()

    def passed_socket(descriptor: int, /) -> socket.socket:
        """In a child, return one of the sockets that `process_tree` passed."""
        return socket.socket(fileno=descriptor)

    @contextlib.asynccontextmanager
    async def process_tree(
        command: Sequence[str], sockets: Sequence[int], orphan_s: float, /
    ) -> AsyncGenerator[Any]:
        """Start a process group. Kill it after the block, or `orphan_s` after this process dies."""
        guard = subprocess.Popen(  # noqa: ASYNC220, S603 - it does not wait.
            (sys.executable, "-ISc", _GUARD.format(orphan_s)),
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            process_group=0,
        )
        started = [_Process(guard)]
        with guard.stdin or contextlib.nullcontext():
            try:
                child = subprocess.Popen(command, pass_fds=sockets, process_group=guard.pid)  # noqa: ASYNC220, S603
                started.append(_Process(child))
                yield started[-1]
            finally:
                with contextlib.suppress(ProcessLookupError, PermissionError):
                    os.killpg(guard.pid, signal.SIGKILL)
                for process in started:
                    await process.wait()
