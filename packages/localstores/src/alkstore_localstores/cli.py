"""The `alkstore-localstores` command.

A command is a parser whose default `run` is a function or a coroutine function of the parsed
options; it returns an exit status, or nothing for 0. A `LocalStoreError` is printed, status 1.
"""

from __future__ import annotations

import argparse
import asyncio
import inspect
import io
import os
import sys
from typing import TYPE_CHECKING

from alkstore_localstores._commands import files as cli_files
from alkstore_localstores._commands import kv as cli_kv
from alkstore_localstores._commands import queue as cli_queue
from alkstore_localstores._commands.output import show_error
from alkstore_localstores.errors import INVALID_INPUT, LocalStoreError

if TYPE_CHECKING:
    from collections.abc import Sequence

MODULES = (cli_queue, cli_kv, cli_files)
"""Each has `add_commands(commands, common)`; `common` is the parent parser with `--json`."""


def parser() -> argparse.ArgumentParser:
    """Everything the command line understands."""
    common = argparse.ArgumentParser(add_help=False)
    common.add_argument("--json", action="store_true", help="print JSON, for scripts")
    top = argparse.ArgumentParser(
        prog="alkstore-localstores", description="Local key-value stores and queues."
    )
    commands = top.add_subparsers(metavar="command", required=True)
    for module in MODULES:
        module.add_commands(commands, common)
    return top


def main(arguments: Sequence[str] | None = None) -> int:
    """Run a command and return its exit status."""
    options = parser().parse_args(arguments)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="backslashreplace")
    try:
        _reject_line_endings(options)
        if inspect.iscoroutinefunction(options.run):
            status = asyncio.run(options.run(options))
        else:
            status = options.run(options)
        if sys.stdout:
            sys.stdout.flush()
    except BrokenPipeError:
        # The reader, such as `head`, has left. Keep the flush at exit from failing too.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 141
    except LocalStoreError as error:
        show_error(error, as_json=options.json)
        return 1
    except KeyboardInterrupt:
        return 130
    return int(status or 0)


def _reject_line_endings(options: argparse.Namespace) -> None:
    """Catch scripts saved with CRLF, which would silently create a store in another directory."""
    for name, given in vars(options).items():
        stray = name != "value" and isinstance(given, str) and given.endswith("\r")
        if stray and not os.path.lexists(given):
            raise LocalStoreError(
                INVALID_INPUT,
                f"{name.replace('_', '-')} {given!r} ends with a carriage return",
                hint="save the script or environment file with Unix (LF) line endings",
            )


if __name__ == "__main__":
    sys.exit(main())
