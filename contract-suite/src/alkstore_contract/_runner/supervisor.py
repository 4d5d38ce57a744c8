"""Distribute properties to child processes and collect their results."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import signal
import sys
import tempfile
from collections import deque
from typing import IO, TYPE_CHECKING, Any, Self

from attrs import Factory, define

from alkstore_contract._report.digests import contract_of
from alkstore_contract._runner.execute import Outcome
from alkstore_contract._runner.groups import lacking
from alkstore_contract._time_limits import scaled
from alkstore_contract.properties import quickest_first, required_by

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Sequence

    from alkstore_contract.properties import Property

LIMIT = 64 * 1024 * 1024
START_SECONDS = 60.0
GRACE_SECONDS = 30.0
# Multiplies the time limit of the randomized properties (group `model`). These run their own event
# loops, so the child process cannot time them out and only this process's timeout applies.
MODEL_FACTOR = 10


class UnknownHarnessError(Exception):
    """The harness that was named does not exist."""


@define
class Gathered:
    """The results collected from the child processes."""

    outcomes: list[Outcome] = Factory(list)

    lost: dict[str, str] = Factory(dict)
    """For each property whose process died or was killed, a description of what happened."""

    reasons: dict[str, None] = Factory(dict)
    """Reasons why the run is incomplete, besides those in `lost`. Used as an ordered set."""

    distribution: str | None = None
    facts: dict[str, Any] | None = None
    groups: dict[str, Any] = Factory(dict)

    without: list[str] = Factory(list)
    """The optional groups whose properties do not apply to the engine."""

    engine: set[tuple[str | None, str | None]] = Factory(set)
    """The hash of the engine's code according to each child process.

    Each item is `(digest, None)`, or `(None, reason)` if the code could not be hashed.
    """

    suite: set[tuple[str | None, str | None]] = Factory(set)
    """Like `engine`, for the suite's code."""

    core: set[tuple[str | None, str | None]] = Factory(set)
    """Like `engine`, for the code of alkstore-core."""


async def gather(
    harness: str,
    properties: Sequence[Property],
    jobs: int,
    tell: Callable[[str, Outcome | str | None], None],
    gathered: Gathered,
) -> None:
    """Run the properties in `jobs` child processes, replacing any process that crashes.

    `tell` is called with each property's id and one of: its outcome, a description of its crash, or
    `None` if the property is newer than the engine's contract or needs a group that it lacks.
    Results are added to `gathered` as they arrive, so they survive cancellation. Raises
    `UnknownHarnessError` if there is no such harness.
    """
    waiting = deque(quickest_first(properties))
    unknown = None
    try:
        async with asyncio.TaskGroup() as workers:
            for _ in range(min(jobs, len(waiting))):
                workers.create_task(_work_if_it_can(harness, waiting, gathered, tell))
    except* UnknownHarnessError as group:
        unknown = group.exceptions[0]
    if unknown is not None:
        raise unknown


async def _work_if_it_can(
    harness: str,
    waiting: deque[Property],
    gathered: Gathered,
    tell: Callable[[str, Outcome | str | None], None],
) -> None:
    try:
        await _work(harness, waiting, gathered, tell)
    except _SilentError as silent:  # The process could not be started.
        gathered.reasons[str(silent)] = None


async def _work(
    harness: str,
    waiting: deque[Property],
    gathered: Gathered,
    tell: Callable[[str, Outcome | str | None], None],
) -> None:
    while waiting:
        async with _Child.started(harness) as child:
            if not await _greet(child, gathered):
                waiting.clear()
                return
            required = required_by(contract_of(gathered.distribution))
            for prop in list(waiting):
                if prop.id not in required or prop.needs in gathered.without:
                    waiting.remove(prop)
                    tell(prop.id, None)
            counted = 0
            while waiting:
                prop = waiting.popleft()
                outcome = await _try(child, prop)
                if isinstance(outcome, str):
                    gathered.lost[prop.id] = outcome
                    tell(prop.id, outcome)
                    break
                gathered.outcomes.append(outcome)
                tell(prop.id, outcome)
                counted += 1
            else:
                await _part(child, counted, gathered)


async def _greet(child: _Child, gathered: Gathered) -> bool:
    """Record the engine's name and capabilities, which a child process sends first.

    Return false if the child did not answer or could not use the harness.
    """
    try:
        hello = await child.hear(scaled(START_SECONDS))
    except _SilentError as silent:
        gathered.reasons[f"before the first property, {silent}"] = None
        return False
    if "unknown" in hello:
        raise UnknownHarnessError(hello["unknown"])
    if "unusable" in hello:
        gathered.reasons[f"the harness cannot be used: {hello['unusable']}"] = None
        return False
    said = hello["distribution"], hello["facts"], lacking(hello["distribution"], hello["groups"])
    known = gathered.distribution, gathered.facts, gathered.without
    if gathered.facts is not None and said != known:
        gathered.reasons["the harness did not give the same facts in all processes"] = None
    gathered.distribution, gathered.facts, gathered.without = said
    gathered.groups |= hello["groups"]
    return True


async def _try(child: _Child, prop: Property) -> Outcome | str:
    bound = prop.seconds * (MODEL_FACTOR if prop.group == "model" else 1) + GRACE_SECONDS
    try:
        await child.say(prop.id)
        while True:
            message = await child.hear(scaled(bound))
            if "outcome" in message:
                return Outcome(**message["outcome"])
    except _SilentError as silent:
        return str(silent)


async def _part(child: _Child, counted: int, gathered: Gathered) -> None:
    """Shut down an idle child process, and check that it sent exactly `counted` outcomes."""
    try:
        await child.say(None)
        final = await child.hear(scaled(GRACE_SECONDS))
        await child.end(scaled(GRACE_SECONDS))
    except _SilentError as silent:
        gathered.reasons[f"after its last property, {silent}"] = None
        return
    if final.get("final") != counted:
        detail = f"a process reported {final.get('final')} properties instead of {counted}"
        gathered.reasons[detail] = None
    gathered.reasons.update(dict.fromkeys(final["doubts"]))
    gathered.engine.add(tuple(final["engine"]))
    gathered.suite.add(tuple(final["suite"]))
    gathered.core.add(tuple(final["core"]))


class _SilentError(Exception):
    """The child exited or stopped responding."""


class _Child:
    def __init__(self, process: asyncio.subprocess.Process, printed: IO[bytes]) -> None:
        self._process = process
        self._printed = printed

    @classmethod
    @contextlib.asynccontextmanager
    async def started(cls, harness: str) -> AsyncIterator[Self]:
        """Start a child, and kill its whole process group when the block ends."""
        with tempfile.TemporaryFile() as printed:
            try:
                process = await asyncio.create_subprocess_exec(
                    *(sys.executable, "-P", "-m", "alkstore_contract._runner.child", harness),
                    stdin=asyncio.subprocess.PIPE,
                    stdout=asyncio.subprocess.PIPE,
                    stderr=printed,
                    limit=LIMIT,
                    start_new_session=True,
                )
            except OSError as error:
                raise _SilentError(f"a process could not be started: {error}") from error
            child = cls(process, printed)
            try:
                yield child
            finally:
                await child.kill()

    async def say(self, id_: str | None) -> None:
        """Send a property id, or `None` to make the child exit."""
        assert self._process.stdin is not None  # noqa: S101 - piped above
        self._process.stdin.write(json.dumps(id_).encode() + b"\n")
        with contextlib.suppress(OSError):  # The child has exited, which `hear` will report.
            await self._process.stdin.drain()

    async def hear(self, seconds: float) -> dict[str, Any]:
        """Wait for the child's next message."""
        assert self._process.stdout is not None  # noqa: S101 - piped above
        try:
            line = await asyncio.wait_for(self._process.stdout.readline(), seconds)
        except TimeoutError:
            await self.kill()
            raise _SilentError(
                f"its process was unresponsive for {seconds:g} s and was killed{self._last_words()}"
            ) from None
        try:
            message = json.loads(line)
        except ValueError:  # End of file, possibly in the middle of a line.
            code = await self._process.wait()
            raise _SilentError(f"its process ended: {_told(code)}{self._last_words()}") from None
        assert isinstance(message, dict)  # noqa: S101 - written by our own child
        return message

    async def end(self, seconds: float) -> None:
        """Wait for the child to exit. Raise `_SilentError` on a timeout or a nonzero status."""
        try:
            code = await asyncio.wait_for(self._process.wait(), seconds)
        except TimeoutError:
            await self.kill()
            raise _SilentError(f"its process did not end within {seconds:g} s") from None
        if code:
            raise _SilentError(f"its process ended: {_told(code)}{self._last_words()}")

    async def kill(self) -> None:
        """Kill the child and its process group."""
        with contextlib.suppress(ProcessLookupError, PermissionError):
            if sys.platform == "win32":
                self._process.kill()
            else:
                os.killpg(self._process.pid, signal.SIGKILL)
        await self._process.wait()

    def _last_words(self) -> str:
        self._printed.seek(0)
        lines = self._printed.read().decode(errors="replace").strip().splitlines()
        return f" ({lines[-1].strip()})" if lines else ""


def _told(code: int) -> str:
    try:
        return f"killed by {signal.Signals(-code).name}" if code < 0 else f"status {code}"
    except ValueError:
        return f"status {code}"
