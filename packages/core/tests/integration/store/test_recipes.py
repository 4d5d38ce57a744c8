"""The documented recipes keep their guarantees when two processes run them at once."""

import asyncio
import json

import pytest

from alkstore_core import QueueOpts

pytestmark = [pytest.mark.slow, pytest.mark.preloaded]

TABLES = """
CREATE TABLE arrived (name TEXT);
CREATE TABLE placed (event TEXT PRIMARY KEY, n INTEGER);
CREATE TABLE report (id INTEGER PRIMARY KEY, token BIGINT, body TEXT);
"""


@pytest.mark.slow
async def test_two_processes_can_run_the_manuals_recipes_at_once(
    postgres_store, postgres_url, sql, spawn
):
    """Two processes run the manual's example code for streams, redriving and locks on one Postgres
    database at the same time. Between them, they count each of 100 stream events exactly once, and
    redrive each of 10 dead jobs exactly once. They trim only the events that are over a week old.
    """
    await sql.execute(TABLES)
    await postgres_store.stream("orders").publish_many([{"event": "placed"}] * 100)
    await sql.execute(
        "UPDATE alkstore.__alkstore_events SET created_at = created_at - 8 * 86400 "
        'WHERE "offset" <= 60'
    )
    dead = postgres_store.queue("dead", QueueOpts(max_attempts=1))
    for _ in await dead.enqueue_many(range(10)):
        await (await dead.claim_one("worker")).retry("outage")

    children = await asyncio.gather(*(spawn("recipes.py", postgres_url) for _ in range(2)))
    async with asyncio.timeout(60):
        results = [json.loads(await child.stdout.read()) for child in children]

    assert await sql.fetchval("SELECT n FROM placed") == 100
    assert (await dead.stats()).ready == 10
    assert await sql.fetchval("SELECT body::int FROM report") == max(r["token"] for r in results)
    assert (await postgres_store.stream("orders").bounds()).count == 40
