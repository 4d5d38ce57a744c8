"""The `serve`, `create-queue`, `delete-queue` and `stats` commands.

The last three send their request to the running queue server. If no server is running, they lock
the state directory and work on its files directly.
"""

from __future__ import annotations

import logging
import sys
from typing import TYPE_CHECKING

from alkstore_localstores._commands.output import show_fields, show_json, show_table
from alkstore_localstores.errors import BINDING_SETUP_FAILED, LocalStoreError
from alkstore_localstores.owner._admin import ask

if TYPE_CHECKING:
    import argparse

_COUNTS = ("resource", "total", "visible", "in_flight", "delayed")


def add_commands(
    commands: argparse._SubParsersAction[argparse.ArgumentParser], common: argparse.ArgumentParser
) -> None:
    """Add the parsers of the four queue commands."""
    serve = commands.add_parser(
        "serve",
        parents=[common],
        help=(
            "run the queue server (the owner), which serves a state directory's queues over HTTP"
        ),
    )
    serve.add_argument(
        "--host", default="127.0.0.1", help="address to listen on (default: %(default)s)"
    )
    serve.add_argument(
        "--port",
        type=int,
        required=True,
        help="port to listen on; 0 picks a free port and prints it",
    )
    serve.add_argument(
        "--url",
        help=(
            "URL for clients, if it differs from the listen address, such as "
            "http://host.docker.internal:8071"
        ),
    )
    serve.add_argument(
        "--driver",
        choices=("sqlite3", "turso"),
        default="sqlite3",
        help="database driver (default: %(default)s); turso requires the [turso] extra",
    )
    serve.set_defaults(run=_serve)
    create = commands.add_parser(
        "create-queue",
        parents=[common],
        help="create a queue if it is missing, and print its endpoint and token",
    )
    create.add_argument("resource", help="the queue's name: 1 to 64 letters, digits, '_' and '-'")
    create.set_defaults(run=_create)
    delete = commands.add_parser(
        "delete-queue", parents=[common], help="delete a queue and all its messages"
    )
    delete.add_argument("resource", help="the queue's name")
    delete.set_defaults(run=_delete)
    stats = commands.add_parser(
        "stats", parents=[common], help="show message counts for each queue"
    )
    stats.add_argument("resource", nargs="?", help="the queue's name (default: all queues)")
    stats.set_defaults(run=_stats)
    for command in (serve, create, delete, stats):
        command.add_argument(
            "--state-dir",
            required=True,
            help="the directory where the queue server stores its queues",
        )


async def _serve(options: argparse.Namespace) -> None:
    try:
        from alkstore_localstores.owner.server import serve  # noqa: PLC0415 - an extra
    except ImportError as error:
        raise LocalStoreError(
            BINDING_SETUP_FAILED,
            f"queues cannot be served: {error}",
            hint="install alkstore-localstores[http] from the same source as alkstore-core",
        ) from error
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")

    def started(address: str) -> None:
        # Scripts wait for this output to learn that the server is ready, so flush it at once.
        show_fields({"address": address, "state": options.state_dir}, as_json=options.json)
        sys.stdout.flush()

    await serve(
        options.state_dir,
        host=options.host,
        port=options.port,
        url=options.url,
        driver=options.driver,
        started=started,
    )


def _create(options: argparse.Namespace) -> None:
    made = ask(options.state_dir, {"command": "create", "resource": options.resource})
    show_fields(made, as_json=options.json)


def _delete(options: argparse.Namespace) -> None:
    gone = ask(options.state_dir, {"command": "delete", "resource": options.resource})
    if options.json:
        show_json(gone)
    else:
        sys.stdout.write(f"deleted {gone['resource']}\n")


def _stats(options: argparse.Namespace) -> int:
    request = {"command": "stats"}
    if options.resource is not None:
        request["resource"] = options.resource
    found = ask(options.state_dir, request)
    if options.json:
        show_json(found)
    else:
        readable = [row for row in found if "error" not in row]
        show_table(_COUNTS, [[row[name] for name in _COUNTS] for row in readable])
        for row in found:
            if "error" in row:
                sys.stderr.write(f"{row['resource']}: {row['error']}\n")
    return int(any("error" in row for row in found))
