"""Find out whether a synchronous caller may write in its own thread, without the event loop."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from alkstore_core.support.capabilities import writes_directly
from alkstore_core.support.native_threads import is_patched

if TYPE_CHECKING:
    from alkstore_core._runtime.lifecycle import Runtime
    from alkstore_core.support.capabilities import DirectWriter


def direct_writer(runtime: Runtime) -> DirectWriter | None:
    """Return the engine's direct writer if it has one that this thread may use now."""
    engine = runtime.engine
    writer = engine.direct_writer if writes_directly(engine) else None
    if (
        writer is not None
        and runtime.allows_direct_writes
        # A direct write does disk I/O in this thread. That must not block the store's event loop
        # or, under gevent, all greenlets.
        and asyncio._get_running_loop() is not runtime._home  # noqa: SLF001
        and not is_patched()
        and writer.available()
    ):
        return writer
    return None
