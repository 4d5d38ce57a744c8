"""Run a function in a child process and exchange JSON messages with it."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import sys
from typing import TYPE_CHECKING, Any, TextIO

from alkstore_contract._time_limits import scaled
from alkstore_contract.expect import UnmetError

if TYPE_CHECKING:
    from collections.abc import Sequence


LIMIT = 16 * 1024 * 1024
GRACE_SECONDS = 30.0


class Line:
    """A child process's message channel to its parent."""

    def __init__(self, reader: asyncio.StreamReader, writer: TextIO) -> None:
        self._reader = reader
        self._writer = writer

    def say(self, value: Any) -> None:
        """Send a JSON value to the parent."""
        self._writer.write(json.dumps(value) + "\n")
        self._writer.flush()

    async def hear(self) -> Any:
        """Return the parent's next value, or `None` if the parent has exited."""
        line = await self._reader.readline()
        return json.loads(line) if line else None


class Process:
    """The parent's handle to a child process that runs a test function."""

    def __init__(self, process: asyncio.subprocess.Process) -> None:
        self._process = process

    @classmethod
    async def start(cls, harness: str, address: str, function: str, args: Sequence[Any]) -> Process:
        """Start `function` with a store that `harness` opens at `address`."""
        process = await asyncio.create_subprocess_exec(
            # -P keeps the working directory from shadowing installed packages. -W hides runpy's
            # harmless warning about a module that is already imported.
            *(sys.executable, "-P", "-W", "ignore::RuntimeWarning:runpy"),
            *("-m", "alkstore_contract._runner.peer"),
            harness,
            address,
            function,
            json.dumps(args),
            stdin=asyncio.subprocess.PIPE,
            stdout=asyncio.subprocess.PIPE,
            limit=LIMIT,
            env={**os.environ, "PYTHONPATH": os.pathsep.join(filter(None, sys.path))},
        )
        return cls(process)

    async def hear(self) -> Any:
        """Return the child's next value.

        Raises:
            UnmetError: The child exited first. Its output is on standard error.

        """
        assert self._process.stdout is not None  # noqa: S101 - piped above
        line = await self._process.stdout.readline()
        if not line:
            code = await self._process.wait()
            raise UnmetError(f"the other process ended (status {code}) before it answered")
        return json.loads(line)

    async def say(self, value: Any) -> None:
        """Send a JSON value to the child."""
        assert self._process.stdin is not None  # noqa: S101 - piped above
        self._process.stdin.write(json.dumps(value).encode() + b"\n")
        await self._process.stdin.drain()

    async def kill(self) -> None:
        """Kill the child with SIGKILL."""
        with contextlib.suppress(ProcessLookupError):
            self._process.kill()
        await self._process.wait()

    async def end(self) -> None:
        """Wait for the child to exit.

        Raises:
            UnmetError: It failed, or was killed after 30 seconds.

        """
        try:
            code = await asyncio.wait_for(self._process.wait(), scaled(GRACE_SECONDS))
        except TimeoutError:
            await self.kill()
            raise UnmetError("the other process did not end") from None
        if code:
            raise UnmetError(f"the other process ended with status {code}")
