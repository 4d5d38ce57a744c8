"""The marker, a row in the target that records the source and progress of an unfinished copy."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Final

from attrs import asdict, evolve, frozen

from alkstore_core._store.runtime.transaction import atomically
from alkstore_core.errors import CodecError, CopyRefused
from alkstore_core.integers import I64_MAX
from alkstore_core.payload import structure
from alkstore_core.spi import Record
from alkstore_core.support.names import RESERVED_PREFIX

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._store.runtime.lifecycle import Runtime
    from alkstore_core.spi import Session

MARKER_NAME: Final = RESERVED_PREFIX + "copy"
"""The name of the row that marks an unfinished copy. The row is a schedule that never fires.

Every engine supports schedules, and a schedule's payload can hold any JSON. Engines also update
`next_fire_at` by compare-and-set, which stops two copies from writing to one target.
"""


@frozen(kw_only=True)
class CopyMarker:
    """The progress of an unfinished copy, as stored in the target's marker row.

    `source` is the source's digest. For each kind of row, `last` has the last source id that was
    copied, and `counts` the number of rows copied.
    """

    source: str
    step: int = 0
    last: dict[str, int]
    counts: dict[str, int]

    @property
    def next_fire_at(self) -> int:
        """A time that is never reached. It changes with each step, so it serves as a version."""
        return I64_MAX - self.step

    def record(self) -> Record:
        """Return the marker as a schedule row."""
        return Record(
            (MARKER_NAME,),
            {
                "name": MARKER_NAME,
                "spec": "@every 1d",
                "queue": MARKER_NAME,
                "payload": json.dumps(asdict(self), separators=(",", ":")).encode(),
                "priority": 0,
                "max_attempts": None,
                "expires": None,
                "headers": None,
                "next_fire_at": self.next_fire_at,
            },
        )


async def read_marker(session: Session) -> CopyMarker | None:
    """Return a database's marker, or `None` if it has none.

    Raises:
        CopyRefused: The marker was written by an incompatible release.

    """
    for schedule in await session.list_schedules():
        if schedule.name == MARKER_NAME:
            try:
                return structure(schedule.payload, CopyMarker)
            except CodecError as error:
                raise CopyRefused(
                    f"the mark {MARKER_NAME!r} of an unfinished copy is from an incompatible "
                    "release; start with an empty target"
                ) from error
    return None


class TargetWriter:
    """Writes to a copy's target, and updates the copy's progress marker in the same transaction."""

    def __init__(self, runtime: Runtime, marker: CopyMarker) -> None:
        self._runtime = runtime
        self.marker: CopyMarker = marker

    async def begin(self, check: Callable[[Session], Awaitable[None]]) -> None:
        """Create the progress marker, after `check` has confirmed that the target is empty."""

        async def put(session: Session) -> None:
            if await read_marker(session) is not None:
                raise CopyRefused(_ANOTHER)
            await check(session)
            await session.load("schedules", [self.marker.record()])

        await atomically(self._runtime, put)

    async def advance(
        self,
        work: Callable[[Session], Awaitable[None]],
        last: dict[str, int],
        count: dict[str, int],
    ) -> None:
        """Run `work` and merge `last` and `count` into the marker, in one transaction.

        Raises:
            CopyRefused: Another copy has changed the marker.

        """
        following = evolve(
            self.marker,
            step=self.marker.step + 1,
            last={**self.marker.last, **last},
            counts={**self.marker.counts, **count},
        )

        async def step(session: Session) -> None:
            await self._hold(session, following.next_fire_at)
            await work(session)
            await session.load("schedules", [following.record()])

        await atomically(self._runtime, step)
        self.marker = following

    async def end(self) -> None:
        """Delete the progress marker, which declares the copy complete."""

        async def remove(session: Session) -> None:
            await self._hold(session, I64_MAX - self.marker.step - 1)
            await session.delete_schedule(MARKER_NAME)

        await atomically(self._runtime, remove)

    async def _hold(self, session: Session, next_fire_at: int) -> None:
        if not await session.advance(MARKER_NAME, self.marker.next_fire_at, next_fire_at):
            raise CopyRefused(_ANOTHER)


_ANOTHER = (
    "another copy into this target is running; wait for it and try again: "
    "a complete copy is only verified"
)
