"""The command's exit statuses and error messages."""

from __future__ import annotations

import contextlib
import io
import os
import re
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from alkstore_core import (
    AlkstoreError,
    Closed,
    CodecError,
    DatabaseError,
    InvalidArgument,
    InvalidName,
    InvalidSpec,
    PayloadTooLarge,
    ReservedName,
)
from alkstore_core.cli._render.escaping import safe

if TYPE_CHECKING:
    from collections.abc import Callable, Generator
    from typing import TextIO

OK: Final = 0
REFUSED: Final = 1
USAGE: Final = 2
DATABASE: Final = 3
NOT_WRITTEN: Final = 74
"""The exit status for a failed write, `EX_IOERR` in sysexits.h."""
INTERRUPTED: Final = 130
BROKEN_PIPE: Final = 141

INPUT_ERRORS: Final = (CodecError, InvalidName, InvalidSpec, PayloadTooLarge, ReservedName)
"""Errors that mean the input was invalid and nothing was changed."""


class Refused(click.ClickException):
    """The operation was rejected, or its target was not found."""

    exit_code = REFUSED


class NoDatabase(click.ClickException):
    """The URL does not point to an accessible alkstore database."""

    exit_code = DATABASE


class NotWritten(click.ClickException):
    """Standard output or an output file could not be written."""

    exit_code = NOT_WRITTEN


class NotInstalled(click.ClickException):
    """An optional dependency is missing. The message says how to install it."""

    exit_code = USAGE


@contextlib.contextmanager
def invalid_argument_as(kind: type[click.ClickException]) -> Generator[None]:
    """Convert `InvalidArgument`, which would exit with the status of a database failure."""
    try:
        yield
    except InvalidArgument as error:
        raise kind(str(error)) from None


def say(text: str) -> None:
    """Print a message to stderr with passwords masked. Write errors are ignored."""
    try:
        click.echo(safe(text), err=True)
    except OSError:
        silence(sys.stderr)


def status_of(call: Callable[[], object]) -> int:
    """Call a function and return the exit status, printing its error if it fails."""
    try:
        result = call()
    except click.ClickException as error:
        message = io.StringIO()
        error.show(message)
        _report(message.getvalue().rstrip("\n"))
        return error.exit_code
    except (click.Abort, KeyboardInterrupt):
        return INTERRUPTED
    except AlkstoreError as error:
        _report(f"Error: {error}")
        if isinstance(error, (DatabaseError, Closed)):
            return DATABASE
        return USAGE if isinstance(error, INPUT_ERRORS) else REFUSED
    # Click returns the status after `ctx.exit()`, and otherwise the command's return value.
    return result if isinstance(result, int) else OK


def silence(stream: TextIO) -> None:
    """Redirect a broken stream to the null device, so that the flush at exit cannot fail."""
    with contextlib.suppress(OSError, ValueError), Path(os.devnull).open("wb") as nothing:
        os.dup2(nothing.fileno(), stream.fileno())


def _report(error: str) -> None:
    """Print an error without the middle of a very long line, such as one that quotes a document."""
    # Mask first: a URL that has lost its `@` would show its password.
    say(re.sub(r"(?m)^(.{300}).{1400,}(.{300})$", r"\1 ... \2", safe(error)))
