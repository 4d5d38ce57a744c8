"""Sample data and terminal output for the tests of the `alkstore` command."""

import asyncio
import os
import select

import pytest
from click.testing import CliRunner

from alkstore_core import EnqueueOpts, QueueOpts, ScheduleOpts
from alkstore_core.cli._root import root
from alkstore_postgres import PostgresStore

EVIL = "\x1b[2J\x9b31m[bold]no[/bold]"


async def fill(store):
    """Add jobs in each state, an outbox message, a stream, a schedule and a lock."""
    mail = store.queue("mail", QueueOpts(max_attempts=1))
    await mail.enqueue_many([{"to": n} for n in range(6)])
    for handle in await mail.claim_batch("w-1", 2):
        await handle.fail(f"no such address {EVIL}")
    await mail.claim_batch("w-2", 1)
    await store.queue("later").enqueue("x", EnqueueOpts(delay=500, headers={"trace": EVIL}))
    await store.outbox("hooks").enqueue({"url": "https://example.org"})
    await store.stream("orders").publish_many(range(5))
    await store.stream("orders").save_offset("billing", 3)
    await store.schedule("tidy", "@every 24h", "nightly", None, ScheduleOpts(priority=2))
    await store.try_lock("reindex", "host-1", 600)


def rest_of(process, ours):
    """Return what a process writes to its terminal from now until it exits."""
    seen = b""
    while process.poll() is None or select.select([ours], [], [], 0)[0]:
        if select.select([ours], [], [], 0.1)[0]:
            seen += os.read(ours, 65_536)
    return seen


class OnPostgres:
    """Points the fixtures `do` and `alkstore` at a Postgres database."""

    @pytest.fixture
    def do(self, postgres_url):
        """Return a function that runs `work(store)` on the open store and returns its result."""

        def do(work):
            async def within():
                async with PostgresStore(postgres_url) as store:
                    return await work(store)

            return asyncio.run(within())

        return do

    @pytest.fixture
    def alkstore(self, postgres_url):
        """Return a function that runs the command in this process."""

        def run(*arguments):
            environment = {"ALKSTORE_URL": postgres_url, "COLUMNS": "80"}
            return CliRunner().invoke(root, arguments, env=environment, prog_name="alkstore")

        return run


# Import every subcommand now. One that is first imported during a test would keep its patches.
list(root.commands.values())
