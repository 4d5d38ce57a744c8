"""Keep huge values and exceptions out of alkstore's log records."""

from __future__ import annotations

import logging
from typing import Any, Final

from alkstore_core.support.quoting import TEXT_LENGTH, shortened

LOGGERS: Final = (
    "alkstore_core",
    *(
        f"alkstore_core.{name}"
        for name in (
            *("cli", "django", "django.status_page", "otel", "payload", "prometheus", "queues"),
            *("scheduler", "sql", "streams", "web", "worker"),
            *("worker.fleet", "worker.jobs", "worker.streams", "worker.supervisor", "worker.tasks"),
        )
    ),
)
"""All of core's loggers, because a logger's filter does not apply to its children."""


def limit_loggers() -> None:
    """Make core's loggers shorten their records before any handler gets them."""
    for name in LOGGERS:
        logging.getLogger(name).addFilter(_shorten_record)


def _shorten_record(record: logging.LogRecord) -> bool:
    for name, value in vars(record).items():
        if type(value) is str:  # The fields, and a message without arguments.
            setattr(record, name, shortened(value))
    if isinstance(record.args, tuple):
        record.args = tuple(
            shortened(text) if len(text := _text(each)) > TEXT_LENGTH else each
            for each in record.args
        )
    if record.exc_info and (error := record.exc_info[1]) is not None:
        linked = _linked(error)
        if any(len(_text(each)) + len(_notes(each)) > TEXT_LENGTH for each in linked):
            # Keep the original class in first place, where Sentry's `ignore_errors` looks for it.
            record.exc_info = type(error), _copy_all(linked), record.exc_info[2]
    return True


def _text(value: object) -> str:
    try:
        return str(value)
    except BaseException:  # noqa: BLE001 - it runs the application's code.
        return ""


def _notes(error: BaseException) -> str:
    notes = vars(error).get("__notes__")
    return "\n".join(map(_text, notes)) if isinstance(notes, list) else ""


def _members(error: BaseException) -> tuple[BaseException, ...]:
    return error.exceptions if isinstance(error, BaseExceptionGroup) else ()


def _linked(error: BaseException) -> list[BaseException]:
    """Return an exception, followed by all that its traceback can show."""
    found, seen = [error], {id(error)}
    for each in found:
        for other in (each.__cause__, each.__context__, *_members(each)):
            if other is not None and id(other) not in seen:
                seen.add(id(other))
                found.append(other)
    return found


def _copy_all(errors: list[BaseException]) -> BaseException:
    """Copy linked exceptions with shortened texts, and return the copy of the first.

    Formatters and error trackers read `exc_info` themselves, so a shorter `exc_text` would not do.
    The originals stay unchanged, because the application may still hold them.
    """
    copies: dict[int, BaseException] = {}

    def copy_of(error: BaseException) -> BaseException:
        if id(error) not in copies:
            copies[id(error)] = _copy(error, [*map(copy_of, _members(error))])
        return copies[id(error)]

    for error in errors:
        copy, cause, context = copy_of(error), error.__cause__, error.__context__
        copy.__cause__ = None if cause is None else copy_of(cause)
        copy.__context__ = None if context is None else copy_of(context)
        copy.__suppress_context__ = error.__suppress_context__
    return copy_of(errors[0])


def _copy(error: BaseException, members: list[BaseException]) -> BaseException:
    """Return an exception of a new class with the same name, since any class can have any text."""
    original, text = type(error), shortened(_text(error))
    attributes: dict[str, Any] = {
        "__module__": original.__module__,
        "__qualname__": original.__qualname__,
        "__str__": lambda _: text,
    }
    kind = type(original.__name__, (BaseExceptionGroup if members else Exception,), attributes)
    copy: BaseException = kind(text, members) if members else kind(text)
    if notes := _notes(error):
        copy.add_note(shortened(notes))
    return copy.with_traceback(error.__traceback__)
