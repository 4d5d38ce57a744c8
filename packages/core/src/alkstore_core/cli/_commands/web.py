"""`web`: the status page, served by itself."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

import click

from alkstore_core import DatabaseError
from alkstore_core.cli._errors import NotInstalled, Refused
from alkstore_core.cli._input import encoding_of
from alkstore_core.cli._open_store import name_of, opened
from alkstore_core.cli._params import Integer, url_option
from alkstore_core.cli._shutdown import run_until_told

TOKEN: Final = "ALKSTORE_WEB_TOKEN"  # noqa: S105 - the variable's name.


@click.command(
    epilog=f"The token is read from {TOKEN} or a file, because other users of a host can see "
    "command-line arguments."
)
@click.option("--host", default="127.0.0.1", show_default=True, help="Address to listen on.")
@click.option(
    "--port",
    type=Integer(0, 65_535),
    default=8484,
    show_default=True,
    help="Port to listen on; 0 picks a free one.",
)
@click.option(
    "--token-file",
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="Read the access token from this file.",
)
@click.option(
    "--actions", is_flag=True, help="Enable actions such as redrive, delete, pause and cancel."
)
@click.option(
    "--insecure",
    is_flag=True,
    help="Disable authentication. Use only behind an authenticating proxy.",
)
@click.option("--title", metavar="TEXT", help="Page title. Default: the database name.")
@url_option
def web(
    url: str | None,
    host: str,
    port: int,
    token_file: Path | None,
    title: str | None,
    *,
    actions: bool,
    insecure: bool,
) -> None:
    """Serve the status page until Ctrl-C or SIGTERM.

    Without a token, the page is read-only and available only on this host. The first signal waits
    for open requests; a second one exits immediately.
    """
    try:
        from alkstore_core.web._server import check_access, serve  # noqa: PLC0415 - an extra's.
    except ModuleNotFoundError:
        raise NotInstalled(
            "alkstore web needs the extra `web`: pip install 'alkstore-core[cli,web]'"
        ) from None
    token = os.environ.get(TOKEN) or None
    if token_file is not None:
        try:
            data = token_file.read_bytes()
            token = data.decode(encoding_of(data)).strip()
        except (OSError, UnicodeDecodeError) as error:
            raise click.UsageError(f"cannot read a token from {token_file}: {error}") from None
    try:
        check_access(host, token, actions=actions, insecure_without_token=insecure)
    except DatabaseError as error:
        raise click.UsageError(str(error)) from None

    async def work() -> None:
        async with opened(url) as store:
            try:
                await serve(
                    store,
                    host,
                    port,
                    token=token,
                    actions=actions,
                    insecure_without_token=insecure,
                    title=title or name_of(url or ""),
                    started=_started,
                )
            except BrokenPipeError:
                raise
            except OSError as error:
                raise Refused(str(error)) from None

    run_until_told(lambda _: work())


def _started(address: str) -> None:
    click.echo(f"The status page is at {address}")
