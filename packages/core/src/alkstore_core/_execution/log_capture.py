"""Add the records that a job with `keep_logs` emits to its log."""

from __future__ import annotations

import functools
import logging
from json.encoder import encode_basestring
from typing import Any, Final

from alkstore_core._tasks.running.log_fields import logging_job
from alkstore_core.support.logs import is_own
from alkstore_core.support.tracebacks import trimmed_traceback

LINE_CHARS: Final = 2000
NAME_CHARS: Final = 300

_ERRORS: Final = Exception, SystemExit
"""The errors to suppress while formatting. Others, like `JobInterrupted`, must reach the job."""


@functools.cache
def capture_records() -> None:
    """Patch `logging` to capture each record after its filters and handlers, which may redact it.

    A root handler would miss loggers that do not propagate, make `basicConfig` do nothing, and be
    removed by `dictConfig`. A record factory would come before all filters.
    """
    original = logging.Logger.callHandlers

    def call_handlers(self: logging.Logger, record: logging.LogRecord) -> None:
        original(self, record)
        _capture(record)

    # Some handlers, such as the one that loguru recommends, take the first frame outside `logging`
    # for the caller.
    call_handlers.__code__ = call_handlers.__code__.replace(co_filename=logging.__file__)
    logging.Logger.callHandlers = call_handlers  # type: ignore[method-assign]


def _capture(record: logging.LogRecord) -> None:
    attempt: Any = logging_job()
    if attempt is None or (log := attempt.run.log) is None:
        return
    try:
        step, is_replayed = attempt.position() if attempt.workflow else (None, False)
        if not (source := _source(record.levelno, record.levelname, record.name, step)):
            return
        message = _text(_message(record), LINE_CHARS)
        line = f"[{int(record.created * 1000)},{source},{message}]".encode()
        # Keep the warnings of a replayed `@app.task`. Its code between steps may do real work, so
        # the warning may be new.
        is_warning = record.levelno >= logging.WARNING
        if is_replayed and (attempt.run.route.executor.task.is_workflow or not is_warning):
            log.replayed.append(line)
            return
        if log.replayed:
            attempt.check_replay()
        log.add(line)
    except _ERRORS:
        return  # A record that lacks the standard attributes must not fail the job.


@functools.lru_cache(maxsize=256)
def _source(level: int, level_name: str, logger: str, step: str | None) -> str | None:
    """Return the JSON items that say where a line comes from, or `None` if it is not kept."""
    if level < logging.INFO or is_own(logger):
        return None
    names = level_name, logger, step
    return ",".join("null" if each is None else _text(str(each), NAME_CHARS) for each in names)


def _message(record: logging.LogRecord) -> str:
    try:
        text = record.getMessage()
    except _ERRORS as error:
        template = record.msg if type(record.msg) is str else type(record.msg).__name__
        text = f"{template} (cannot be formatted: {type(error).__name__})"
    if record.exc_text:  # A filter may have redacted it.
        text += f"\n{record.exc_text}"
    elif isinstance(record.exc_info, tuple) and record.exc_info[1] is not None:
        text += f"\n{trimmed_traceback(record.exc_info[1]).rstrip()}"
    return f"{text}\n{record.stack_info}" if record.stack_info else text


def _text(text: str, most: int) -> str:
    """Return a JSON string of at most `most` characters, which every engine can store."""
    if len(text) > most or "\0" in text or not text.isascii():
        text = _shortened(text, most).replace("\0", "\\x00")
        text = _shortened(text.encode(errors="backslashreplace").decode(), most)
    return encode_basestring(text)


def _shortened(text: str, most: int) -> str:
    return text if len(text) <= most else f"{text[: most // 2]}…{text[1 - most // 2 :]}"
