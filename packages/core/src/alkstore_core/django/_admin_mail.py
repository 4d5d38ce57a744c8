"""Send Django's admin mail for a worker's errors without blocking its event loop."""

from __future__ import annotations

import asyncio
import contextlib
import functools
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any

from django.db import connections
from django.utils.log import AdminEmailHandler

from alkstore_core.support.logs import LOOP_LOGGER, handlers_of

if TYPE_CHECKING:
    import logging
    from collections.abc import AsyncGenerator


@contextlib.asynccontextmanager
async def mailing_in_thread() -> AsyncGenerator[None]:
    """Send admin mail from a thread, because it can be slow or use the synchronous ORM."""
    thread = ThreadPoolExecutor(1, "alkstore-admin-mail")
    submit: Any = thread.submit
    found: set[Any] = set(handlers_of(LOOP_LOGGER))
    mailers = [h for h in found if isinstance(h, AdminEmailHandler) and "emit" not in vars(h)]
    for handler in mailers:
        handler.emit = functools.partial(submit, _emit, handler)
    try:
        yield
    finally:
        for handler in mailers:
            del handler.emit
        if mailers:
            await asyncio.to_thread(thread.shutdown)


def _emit(handler: logging.Handler, record: logging.LogRecord) -> None:
    try:
        type(handler).emit(handler, record)
    except Exception:  # noqa: BLE001 - `handleError` prints it.
        handler.handleError(record)
    finally:
        connections.close_all()
