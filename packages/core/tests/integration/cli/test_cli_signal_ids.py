"""The id that `alkstore signal --json` reports."""

import asyncio
import json
from uuid import UUID

from click.testing import CliRunner

from alkstore_core import App, open_store
from alkstore_core.cli._root import root


async def test_signal_repeats_an_id_with_hyphens(path):
    """A script passes an id from a UUID column, and can match the output to its row."""
    async with open_store(url := f"sqlite:///{path}") as store:
        given = str(UUID((await App(store).send("approve")).id))
    line = ["signal", given, "approval", "--json", "--url", url]
    result = await asyncio.to_thread(CliRunner().invoke, root, line, catch_exceptions=False)
    assert json.loads(result.stdout) == {"ref": given, "name": "approval"}
