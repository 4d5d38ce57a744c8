"""Files, clocks, processes and raw SQL for tests on a SQLite file."""

import asyncio
import contextlib
import os
import signal
import sqlite3
import subprocess
import sys
import tempfile
from pathlib import Path

import psutil
import pytest
import pytest_asyncio

from alkstore_core import ManualClock
from alkstore_sqlite import SqliteStore

# Without a bytecode cache, each child process would spend seconds on its imports.
PYCACHE = Path(tempfile.gettempdir()) / f"alkstore-pycache-{os.getuid()}"
COMPILED = (
    {"PYTHONPYCACHEPREFIX": str(PYCACHE), "PYTHONDONTWRITEBYTECODE": ""}
    if sys.dont_write_bytecode
    else {}
)

PROCS = Path(__file__).parent / "procs"
# The tests also import the modules that the child scripts share.
sys.path.append(str(PROCS))

import receivers  # noqa: E402 - found through the line above
import ways as ways_module  # noqa: E402
from blocking import blocking_calls  # noqa: E402, F401 - a fixture
from wire import Lines, SharedClock  # noqa: E402


class Child:
    """A Python process that exchanges lines with the test. A failure shows its stderr."""

    def __init__(self, script, arguments, stderr, flags=()) -> None:
        self.name = script.name
        self._stderr = stderr
        with stderr.open("wb") as file:
            self.process = subprocess.Popen(
                [
                    sys.executable,
                    "-X",
                    "faulthandler",
                    *flags,
                    script,
                    *map(str, arguments),
                ],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=file,
                env=os.environ | COMPILED | {"PYTHONPATH": str(PROCS)},
            )
        self._lines = Lines(self.process.stdout.fileno())

    @property
    def stderr(self) -> str:
        """The child's stderr output so far."""
        return self._stderr.read_text(errors="replace")

    async def line(self, within=60.0) -> str | None:
        """Return the next line, or None at the end of the output. Fail the test on a timeout."""
        try:
            async with asyncio.timeout(within):
                return await self._lines.next()
        except TimeoutError:
            self.process.send_signal(signal.SIGABRT)  # faulthandler prints the stack
            self.process.wait()
            self._disappoint(f"said nothing for {within} s")

    async def expect(self, word, within=60.0) -> str:
        """Check that the next line starts with `word`, and return the rest of the line."""
        line = await self.line(within)
        first, _, rest = (line or "").partition(" ")
        if first != word:
            self._disappoint(f"was to say {word!r} and said {line!r}")
        return rest

    def tell(self, *words) -> None:
        """Send the child a line."""
        self.process.stdin.write(f"{' '.join(map(str, words))}\n".encode())
        self.process.stdin.flush()

    def hang_up(self) -> None:
        """Close the child's stdin."""
        self.process.stdin.close()

    def kill(self) -> None:
        """Kill the child with SIGKILL, and wait for it."""
        self.process.kill()
        self.process.wait()

    async def rest(self, within=60.0) -> list[str]:
        """Wait for the child to exit with any status, and return its remaining lines."""
        lines = []
        while (line := await self.line(within)) is not None:
            lines.append(line)
        try:
            self.process.wait(within)
        except subprocess.TimeoutExpired:
            self.process.send_signal(signal.SIGABRT)
            self.process.wait()
            self._disappoint(f"did not end within {within} s")
        return lines

    async def succeed(self, within=60.0) -> list[str]:
        """Check that the child exits with status 0, and return its remaining lines."""
        lines = await self.rest(within)
        if self.process.returncode != 0:
            self._disappoint(f"ended with status {self.process.returncode} after {lines[-3:]}")
        return lines

    def discard(self) -> None:
        """Kill the child, and close its pipes."""
        self.kill()
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.close()
        self.process.stdout.close()

    def _disappoint(self, what) -> None:
        pytest.fail(f"{self.name} {what}; its stderr:\n{self.stderr}")


@contextlib.contextmanager
def _spawning(directory, module):
    children = []

    def spawn(script, *arguments, flags=()) -> Child:
        stderr = directory / f"{len(children)}-{Path(script).stem}.stderr"
        folders = [*(parent / "procs" for parent in module.parents), PROCS]
        found = next(folder / script for folder in folders if (folder / script).exists())
        children.append(Child(found, arguments, stderr, flags))
        return children[-1]

    try:
        yield spawn
    finally:
        for child in children:
            child.discard()


@pytest.fixture
def spawn(tmp_path, request):
    """Start a script from `procs/`, and kill it when the test ends."""
    with _spawning(tmp_path, request.path) as spawn:
        yield spawn


@pytest.fixture(scope="module")
def spawn_for_module(tmp_path_factory, request):
    """Like `spawn`, for children that serve every test of a module."""
    with _spawning(tmp_path_factory.mktemp("procs"), request.path) as spawn:
        yield spawn


@pytest.fixture
def compiled():
    """Environment variables that let child processes cache their bytecode."""
    return COMPILED


@pytest.fixture
def path(tmp_path):
    """A database file that does not exist yet."""
    return tmp_path / "app.db"


@pytest.fixture
def clock():
    """A clock that stands at 1,000,000 until a test moves it."""
    return ManualClock(start=1_000_000)


@pytest.fixture
def shared_clock(tmp_path):
    """A clock for several processes: children open the same file.

    It is far ahead of the wall clock, so jobs enqueued with the real time are already due.
    """
    clock = SharedClock(tmp_path / "clock", start=10_000_000_000)
    clock.path = tmp_path / "clock"
    yield clock
    clock.close()


@pytest_asyncio.fixture
async def store(path, clock):
    """An open store on a manual clock."""
    async with SqliteStore(path, clock=clock) as store:
        yield store


@pytest.fixture
def ways():
    """The ways to write in one transaction, shared with the child scripts."""
    return ways_module


@pytest.fixture
def receiver_for():
    """A function that returns the receiver which a kind of write must wake."""
    return receivers.receiver_for


@pytest.fixture
def sql(path):
    """A function that runs one statement on the test's file with sqlite3, and returns the rows."""

    def run(statement, *parameters) -> list[tuple]:
        with contextlib.closing(
            sqlite3.connect(path, timeout=10, isolation_level=None)
        ) as connection:
            return connection.execute(statement, parameters).fetchall()

    return run


@pytest.fixture
def everything(sql):
    """A function that returns every row of every alkstore table."""

    def read() -> list[tuple]:
        tables = sql(
            "SELECT name FROM sqlite_master WHERE type = 'table' "
            "AND name GLOB '__alkstore_*' ORDER BY name"
        )
        assert len(tables) >= 5
        return [(table, sql(f"SELECT * FROM {table}")) for (table,) in tables]

    return read


@pytest.fixture
def integrity(path):
    """A function that returns the result of `PRAGMA integrity_check` from a separate process."""

    def check() -> str:
        program = "import sqlite3, sys; c = sqlite3.connect(sys.argv[1]); "
        program += "print(*c.execute('PRAGMA integrity_check').fetchall()[0]); c.close()"
        return subprocess.run(
            [sys.executable, "-c", program, path], check=True, capture_output=True, text=True
        ).stdout.strip()

    return check


@pytest.fixture
def scaled():
    """Pick the size of a stress test: `ALKSTORE_TEST_FULL=1` for the long one."""
    full = bool(os.environ.get("ALKSTORE_TEST_FULL"))
    return lambda default, long: long if full else default


@pytest.fixture
def descriptors():
    """A function that returns the number of file descriptors this process has open."""
    return psutil.Process().num_fds
