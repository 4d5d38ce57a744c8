"""Set up a worker's logging without overriding or duplicating the application's handlers."""

from __future__ import annotations

import logging
import sys
from typing import TYPE_CHECKING

from alkstore_core.cli._render.escaping import EscapingFormatter
from alkstore_core.support.log_handlers import handlers_of

if TYPE_CHECKING:
    from collections.abc import Iterable


def configure_logging(level: str, *, supervised: bool) -> None:
    """Log to stderr unless the root logger has a handler. Call it after importing the App."""
    # By default, `dictConfig` and Django's LOGGING disable all existing loggers. That includes the
    # worker's, which are created before the application is imported, so enable them again.
    for name, logger in list(logging.root.manager.loggerDict.items()):
        if name.startswith("alkstore_") and isinstance(logger, logging.Logger):
            logger.disabled = False
    console = logging.StreamHandler()
    console.addFilter(lambda record: not _prints(record, set(handlers_of(record.name)) - {console}))
    process = "[%(process)d] " if supervised else ""
    layout = f"%(asctime)s {process}%(levelname)s %(name)s: %(message)s"
    console.setFormatter(EscapingFormatter(layout))
    logging.basicConfig(level=level.upper(), handlers=[console])
    for noisy in ("alembic.runtime.plugins", "watchfiles.main"):
        logging.getLogger(noisy).setLevel(logging.WARNING)


def _prints(record: logging.LogRecord, handlers: Iterable[logging.Handler]) -> bool:
    """Return whether one of the application's handlers writes a record to the console."""
    for handler in handlers:
        # Rich's handler writes to `console.file`, not `stream`. A `QueueHandler` passes records on
        # to the handlers of its listener.
        stream = getattr(getattr(handler, "console", None), "file", None)
        stream = stream or getattr(handler, "stream", None)
        behind = getattr(getattr(handler, "listener", None), "handlers", ())
        if (
            (stream in (sys.stdout, sys.stderr) or _prints(record, behind))
            and record.levelno >= handler.level
            and handler.filter(record)
        ):
            return True
    return False
