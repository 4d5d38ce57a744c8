"""The documented recipes keep their guarantees when two processes run them at once."""

import asyncio
import json
from itertools import pairwise

from alkstore_core import QueueOpts

TABLES = """
CREATE TABLE arrived (name TEXT);
CREATE TABLE placed (event TEXT PRIMARY KEY, n INTEGER);
CREATE TABLE asked (key TEXT PRIMARY KEY);
CREATE TABLE days (name TEXT, day TEXT, PRIMARY KEY (name, day));
CREATE TABLE report (id INTEGER PRIMARY KEY, token BIGINT, body TEXT);
CREATE TABLE steps (id BIGSERIAL PRIMARY KEY, key TEXT, what TEXT);
CREATE TABLE slots (name TEXT PRIMARY KEY, free_at FLOAT);
CREATE TABLE taken (free_at FLOAT);
CREATE FUNCTION record() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO taken VALUES (NEW.free_at); RETURN NEW; END';
CREATE TRIGGER record AFTER INSERT OR UPDATE ON slots FOR EACH ROW EXECUTE FUNCTION record();
"""


async def test_two_processes_run_every_recipe(store, postgres_url, sql, spawn):
    """Nothing is doubled, lost or reordered."""
    await sql.execute(TABLES)
    await store.stream("orders").publish_many([{"event": "placed"}] * 100)
    dead = store.queue("dead", QueueOpts(max_attempts=1))
    for _ in await dead.enqueue_many(range(10)):
        await (await dead.claim_one("worker")).retry("outage")

    children = await asyncio.gather(*(spawn("recipes.py", postgres_url) for _ in range(2)))
    async with asyncio.timeout(60):
        results = [json.loads(await child.stdout.read()) for child in children]

    assert await sql.fetchval("SELECT n FROM placed") == 100
    for queue in ("unique", "daily", "dead"):
        assert (await store.queue(queue).stats()).ready == 10, queue
    slots = await sql.fetchval("SELECT array_agg(free_at ORDER BY free_at) FROM taken")
    assert [later - earlier > 0.0199 for earlier, later in pairwise(slots)] == [True] * 9
    assert await sql.fetchval("SELECT body::int FROM report") == max(r["token"] for r in results)
    steps = sorted(step for result in results for step in result["steps"])
    for child in children:
        assert [int(what) for _, key, what in steps if key == str(child.pid)] == list(range(10))
    assert (await store.stream("orders").bounds()).count == 0
