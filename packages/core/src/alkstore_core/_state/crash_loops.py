"""Store that a supervisor's processes keep dying. They may not live long enough to report."""

from __future__ import annotations

import json
import platform
from typing import TYPE_CHECKING, Final, NamedTuple

from alkstore_core._store.records import OptionalRecords, record
from alkstore_core.support.stored_names import CRASH_LOOP_KEY

if TYPE_CHECKING:
    from alkstore_core._store.records import Records
    from alkstore_core._store.store import Store

LOOP_S: Final = 120
"""A crash loop goes on while a process dies within this time of the one that it has replaced."""


class CrashLoop(NamedTuple):
    """Where processes keep dying, and how the last one ended."""

    host: str
    cause: str


async def save_crash_loop(store: Store, cause: str) -> None:
    """Store that another process has died on this host."""
    write = record(CRASH_LOOP_KEY, {"host": platform.node(), "cause": cause}, LOOP_S)
    await (await OptionalRecords(store).writer()).put_records((write,))


async def read_crash_loop(records: Records) -> CrashLoop | None:
    """Return the crash loop that has had the latest death, if any still goes on."""
    if (stored := await records.get(CRASH_LOOP_KEY)) is None:
        return None
    value = json.loads(stored.value)
    return CrashLoop(value["host"], value["cause"])
