"""Fixtures for the local stores: both drivers, a manual clock, stores and child processes."""

import asyncio
import io
import json
import os
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

import aiohttp
import pytest
import pytest_asyncio

from alkstore_localstores import LocalKv, LocalStoreError
from alkstore_localstores._queue.local import LocalQueue
from alkstore_localstores.owner.owner import QueueOwner
from alkstore_localstores.owner.server import serving

PROCS = Path(__file__).parent / "procs"

# Without a bytecode cache, each child process would spend seconds on its imports.
PYCACHE = Path(tempfile.gettempdir()) / f"alkstore-pycache-{os.getuid()}"
COMPILED = (
    {"PYTHONPYCACHEPREFIX": str(PYCACHE), "PYTHONDONTWRITEBYTECODE": ""}
    if sys.dont_write_bytecode
    else {}
)


class Refused(Exception):  # noqa: N818 - a child's reply, not a failure of the test
    """The error that a child process reported instead of a result."""


class Actor:
    """A child process that runs commands. Each command and each reply is one line of JSON."""

    def __init__(self, stderr, script, arguments) -> None:
        self._stderr = stderr
        with stderr.open("wb") as file:
            self.process = subprocess.Popen(
                [sys.executable, "-X", "faulthandler", PROCS / script, *map(str, arguments)],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=file,
                env=os.environ | COMPILED,
                text=True,
            )

    def order(self, *order) -> None:
        """Send a command without waiting for its reply."""
        self.process.stdin.write(f"{json.dumps(order)}\n")
        self.process.stdin.flush()

    def answer(self):
        """Return the next reply, or raise `Refused` if the reply is an error."""
        line = self.process.stdout.readline()
        assert line, f"it ended; its stderr:\n{self._stderr.read_text(errors='replace')}"
        kind, value = json.loads(line)
        if kind == "error":
            raise Refused(value)
        return value

    def do(self, *order):
        """Send a command and return its reply."""
        self.order(*order)
        return self.answer()

    def kill(self) -> None:
        """Kill the process with SIGKILL."""
        self.process.kill()
        self.process.wait()

    def stop(self) -> None:
        """Close the process's input, and wait for a clean exit."""
        self.process.stdin.close()
        assert self.process.wait(60) == 0, self._stderr.read_text(errors="replace")

    def discard(self) -> None:
        """Kill the process and close its pipes."""
        self.kill()
        if not self.process.stdin.closed:
            self.process.stdin.close()
        self.process.stdout.close()


@pytest.fixture
def spawn(tmp_path_factory):
    """A function that starts a script of `procs/`. The processes are killed after the test."""
    actors = []
    home = tmp_path_factory.mktemp("actors")

    def start(script, *arguments) -> Actor:
        actors.append(Actor(home / f"{len(actors)}.stderr", script, arguments))
        return actors[-1]

    yield start
    for actor in actors:
        actor.discard()


def runners() -> set[int | None]:
    """The threads of the stores that are open in this process."""
    return {thread.ident for thread in threading.enumerate() if "alkstore" in thread.name}


@pytest.fixture(params=["sqlite3", "turso"])
def driver(request):
    """The name of each database driver in turn."""
    return request.param


class Milliseconds:
    """A clock in milliseconds that moves only when a test sets `now`."""

    def __init__(self) -> None:
        self.now = 1_000_000

    def __call__(self) -> int:
        return self.now


@pytest.fixture
def clock():
    """A manual clock that starts at 1,000,000 Unix milliseconds."""
    return Milliseconds()


@pytest_asyncio.fixture
async def kv(tmp_path, driver, clock):
    """An open key-value store on the manual clock."""
    async with LocalKv(tmp_path / "kv", driver=driver, clock=clock) as store:
        yield store


@pytest_asyncio.fixture
async def owner(tmp_path, driver, clock):
    """A started `QueueOwner` on the manual clock."""
    async with QueueOwner(tmp_path / "state", driver=driver, clock=clock) as owner:
        yield owner


class Served:
    """A queue that is served over HTTP."""

    def __init__(self, owner, address, token, resource="jobs") -> None:
        self.owner = owner
        self.address = address
        self.host, port = address.removeprefix("http://").split(":")
        self.port = int(port)
        self.path = f"/queues/{resource}"
        self.endpoint = address + self.path
        self.token = token

    def head(self, length, *lines, method="POST", path=None) -> bytes:
        """Return the request line and headers of a request that has the queue's token."""
        lines = (f"Authorization: Bearer {self.token}", f"Content-Length: {length}", *lines)
        start = f"{method} {path or self.path} HTTP/1.1"
        return "\r\n".join([start, "Host: queues", *lines, "", ""]).encode()

    async def ask(self, operation, *, token=None, **fields):
        """Send one operation on a new connection, and return the status and the JSON body."""
        headers = {"Authorization": f"Bearer {token or self.token}"}
        body = io.BytesIO(json.dumps({"operation": operation, **fields}).encode())
        async with (
            aiohttp.ClientSession() as session,
            session.post(self.endpoint, data=body, headers=headers) as answer,
        ):
            return answer.status, await answer.json()

    async def talk(self, *parts: bytes, end=False) -> bytes:
        """Send raw bytes, and return all that the server sends until it closes the connection. With
        `end`, close the sending side first.
        """
        reader, writer = await asyncio.open_connection(self.host, self.port)
        try:
            for part in parts:
                writer.write(part)
                await writer.drain()
            if end:
                writer.write_eof()
            return await reader.read()
        finally:
            writer.close()
            await writer.wait_closed()


@pytest_asyncio.fixture
async def served(owner):
    """The queue `jobs` of an owner, over HTTP."""
    async with serving(owner, request_seconds=1) as address:
        yield Served(owner, address, await owner.create("jobs"))


@pytest.fixture
def snapshot():
    """A function that returns the name and content of every file below a directory."""

    def take(directory) -> dict[str, bytes]:
        found = sorted(Path(directory).rglob("*"))
        return {
            str(path.relative_to(directory)): path.read_bytes() for path in found if path.is_file()
        }

    return take


@pytest.fixture
def synced(monkeypatch):
    """The paths on which `os.fsync` was called, in order."""
    found = []
    fsync = os.fsync

    def noting(descriptor) -> None:
        fsync(descriptor)
        found.append(Path(f"/proc/self/fd/{descriptor}").readlink())

    monkeypatch.setattr(os, "fsync", noting)
    return found


async def code_of(awaitable):
    """Return the code of the `LocalStoreError` that an awaitable must raise."""
    with pytest.raises(LocalStoreError) as caught:
        await awaitable
    return caught.value.code


async def turns() -> None:
    """Let every task come as far as it can."""
    for _ in range(10):
        await asyncio.sleep(0)


@pytest_asyncio.fixture
async def queue(tmp_path, driver, clock):
    """An open queue on the manual clock."""
    async with LocalQueue(tmp_path / "queue", driver=driver, clock=clock) as queue:
        yield queue
