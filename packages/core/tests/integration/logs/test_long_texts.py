"""Errors and log records repeat at most a few kilobytes of an application's text."""

import logging
import re
from pathlib import Path

import pytest

import alkstore_core
from alkstore_core import AlkstoreError, App, Fail, InvalidArgument, TaskFailed
from alkstore_core.support.log_limits import LOGGERS
from alkstore_core.support.logs import LOOP_LOGGER
from alkstore_core.support.quoting import TEXT_LENGTH

HUGE = "start" + "x" * 1_000_000 + "end"


class Declined(Exception):  # noqa: N818
    """An error whose text is not among its arguments."""

    def __str__(self):
        return HUGE


def linked(attribute, other):
    """Return a short error that refers to something else."""
    setattr(error := KeyError("short"), attribute, other)
    return error


ERRORS = {
    "own text": Declined,
    "fail": lambda: Fail(HUGE),
    "cause": lambda: linked("__cause__", Declined()),
    "context": lambda: linked("__context__", Declined()),
    "note": lambda: linked("__notes__", [HUGE]),
    "group": lambda: ExceptionGroup("many", [KeyError("short"), Declined()]),
}


async def die_of(error):
    """Run a job that raises an error on each of its two attempts."""
    app = App("mem:")

    @app.task(name="charge", max_attempts=2, backoff=0)
    async def charge() -> None:
        raise error

    await charge.enqueue()
    await app.run(burst=True)
    await app.close()


@pytest.mark.parametrize("kind", ERRORS)
async def test_a_huge_exception_is_shortened_in_every_part_of_a_record(caplog, kind):
    """The message, fields and traceback are short, whichever formatter reads them. The traceback
    keeps its frames, its class names and both ends of the text.
    """
    await die_of(error := ERRORS[kind]())
    for record in caplog.records:
        assert len(record.getMessage()) < TEXT_LENGTH + 200
        assert len(record.error) <= TEXT_LENGTH
    text = logging.Formatter().formatException(caplog.records[-1].exc_info)
    assert caplog.records[-1].exc_info[0] is type(error)  # Sentry's `ignore_errors` tests it.
    assert len(text) < 3 * TEXT_LENGTH
    assert all(part in text for part in ("raise error", type(error).__name__, "startxx", "xxend"))
    assert ("direct cause" in text, "During handling" in text) == (
        kind == "cause",
        kind == "context",
    )


async def test_an_ordinary_exception_is_logged_itself(caplog):
    """Error trackers get the very exception, even if it is its own cause."""
    error = ValueError("x" * TEXT_LENGTH)
    error.__cause__ = error
    await die_of(error)
    assert caplog.records[-1].exc_info[1] is error


def test_every_logger_of_core_shortens_its_records():
    """`LOGGERS` has each logger that core's source names."""
    root, names = Path(alkstore_core.__file__).parent, {LOOP_LOGGER}
    for path in root.rglob("*.py"):
        text = path.read_text(encoding="utf-8")
        names.update(re.findall(r'getLogger\("(alkstore_core[\w.]*)"\)', text))
        if "getLogger(__name__)" in text:
            names.add(".".join(path.relative_to(root.parent).with_suffix("").parts))
    assert names == set(LOGGERS)


async def test_an_overlong_name_is_not_repeated():
    """An error that quotes a huge signal name or shard name is short, and keeps its remedy."""
    app = App("mem:")
    ref = await app.task(name="charge")(lambda: None).enqueue()
    with pytest.raises(AlkstoreError) as caught:
        await ref.signal(HUGE, 1)
    assert max(len(str(caught.value)), len(repr(caught.value))) <= TEXT_LENGTH
    with pytest.raises(ValueError, match=r"^.{,200}$"):
        await app.send("charge", shard=HUGE)
    await app.close()
    assert str(InvalidArgument(f"{HUGE!r} is wrong; do this")).endswith("is wrong; do this")


def test_a_stored_failure_keeps_its_text():
    """A workflow may have passed a failure's text to a step, so its replay needs the same text."""
    assert str(TaskFailed(text := "x" * 8192)) == text
