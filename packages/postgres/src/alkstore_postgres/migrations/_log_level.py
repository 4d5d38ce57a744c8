"""Log our own Alembic runs at DEBUG, so that they are not mistaken for the application's."""

import contextlib
import logging
from collections.abc import Generator
from contextvars import ContextVar
from typing import Final

from alkstore_core.support.context_variables import set_to

_IS_OURS: Final = ContextVar("alkstore_alembic", default=False)


@contextlib.contextmanager
def logging_at_debug() -> Generator[None]:
    """Lower Alembic's INFO records to DEBUG, but only those of this thread or asyncio task."""
    for name in ("alembic.runtime.migration", "alembic.runtime.plugins"):
        logging.getLogger(name).addFilter(_lower)
    with set_to(_IS_OURS, value=True):
        yield


def _lower(record: logging.LogRecord) -> bool:
    if not _IS_OURS.get() or record.levelno != logging.INFO:
        return True
    record.levelno, record.levelname = logging.DEBUG, "DEBUG"
    return logging.getLogger(record.name).isEnabledFor(logging.DEBUG)
