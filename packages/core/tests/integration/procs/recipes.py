# ruff: noqa: T201 - the test reads what this prints.
"""Run the functions of the documented recipes, read from the pages: `recipes.py URL`."""

import ast
import asyncio
import json
import os
import re
import sys
from pathlib import Path
from types import SimpleNamespace

import asyncpg

from alkstore_postgres import PostgresStore

DOCS = Path(__file__).parents[5] / "docs"
PAGES = ("messaging/streams.md", "messaging/locks.md", "messaging/recipes.md")
WANTED = re.compile(r"from |import |def |async def |@|[A-Z_]+ = |\w+ = App\(")


def definitions(**names):
    """Execute the imports, functions and constants of the pages' examples."""
    for page in PAGES:
        source = (DOCS / page).read_text(encoding="utf-8")
        for block in re.findall(r"```python\n(.*?)```", source, re.DOTALL):
            for statement in map(ast.unparse, ast.parse(block).body):
                if WANTED.match(statement) and not re.search("sqlite|alkstore_mem", statement):
                    exec(statement, names)
    return SimpleNamespace(**names)


async def main(url):
    """Start each recipe together with the other process."""
    sql = await asyncpg.connect(url)

    async def until(query, *args):
        while not await sql.fetchval(query, *args):  # noqa: ASYNC110 - another process
            await asyncio.sleep(0.002)

    async def meet(name):
        await sql.execute("INSERT INTO arrived VALUES ($1)", name)
        await until("SELECT count(*) = 2 FROM arrived WHERE name = $1", name)

    async with PostgresStore(url) as store:
        recipes = definitions(store=store)
        print("ready", flush=True)
        await meet("exactly once")
        while await recipes.project(5):
            pass
        await meet("redrive")
        await recipes.redrive_all(store.queue("dead"), "outage")
        await meet("fencing")
        async with await recipes.lock_within(30, "report", str(os.getpid()), 30) as lock:
            token = lock.token
        await meet("late writes")
        await recipes.write_report(lock, str(token))
        await meet("retention")
        await recipes.clean_up()
    await sql.close()
    print(json.dumps({"token": token}))


asyncio.run(main(sys.argv[1]))
