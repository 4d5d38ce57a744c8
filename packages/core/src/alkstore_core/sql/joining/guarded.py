"""Give an engine's own joined session the protection that the shared SQL gets from its driver."""

from __future__ import annotations

import functools
from typing import TYPE_CHECKING, Any

from alkstore_core.spi.compat.adapter import unadapted

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable

    from alkstore_core._runtime.lifecycle import Runtime
    from alkstore_core.spi import Session


class _Guarded:
    def __init__(self, session: Session, run: Callable[..., Awaitable[Any]]) -> None:
        self._session = session
        self._run = run

    def __getattr__(self, name: str) -> Any:
        found = getattr(self._session, name)
        return functools.partial(self._run, found) if callable(found) else found

    async def purge_plain(self, *_: object) -> int:
        """Leave the jobs to `delete_job`. A `JoinedStore` offers this method on every engine."""
        return 0


def guarded(runtime: Runtime, session: Session, run: Callable[..., Awaitable[Any]]) -> Session:
    """Return a prepared session that makes each call as `run(method, *args, **options)`."""
    # Tracing needs the engine's own class, and core looks for the adapter on the outside.
    inner: Any = _Guarded(unadapted(runtime.prepare(session)), run)
    outer: Session = inner if runtime.adapter is None else runtime.adapter(inner)
    return outer
