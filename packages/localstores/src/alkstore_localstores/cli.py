"""The `alkstore-localstores` command.

Each subcommand's parser sets `run` to a function or coroutine function. It takes the parsed options
and returns an exit status, or `None` for 0. If it raises `LocalStoreError`, the error is printed
and the exit status is 1.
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
from alkstore_localstores._storage.process_locks import check_platform
from alkstore_localstores.errors import INVALID_INPUT, LocalStoreError

if TYPE_CHECKING:
    from collections.abc import Sequence

MODULES = (cli_queue, cli_kv, cli_files)
"""The command modules. Each has `add_commands(commands, common)`, where `common` adds `--json`."""


def parser() -> argparse.ArgumentParser:
    """Build the argument parser."""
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
        check_platform()
        _reject_line_endings(options)
        if inspect.iscoroutinefunction(options.run):
            status = asyncio.run(options.run(options))
        else:
            status = options.run(options)
        if sys.stdout:
            sys.stdout.flush()
    except BrokenPipeError:
        # The program reading our output, such as `head`, has exited. Redirect standard output to
        # the null device, or Python's flush at exit would fail too.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return 141
    except LocalStoreError as error:
        show_error(error, as_json=options.json)
        return 1
    except KeyboardInterrupt:
        return 130
    return int(status or 0)


def _reject_line_endings(options: argparse.Namespace) -> None:
    """Reject an argument that ends with a carriage return, as in a script saved with CRLF.

    Such a path would silently create a store in a different directory.
    """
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
