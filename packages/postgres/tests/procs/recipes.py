# ruff: noqa: T201 - the test reads what this prints.
"""Run the functions of the documented recipes, read from the pages: `recipes.py URL`."""

import ast
import asyncio
import json
import os
import re
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import asyncpg

from alkstore_core import StopToken
from alkstore_postgres import PostgresStore

DOCS = Path(__file__).parents[4] / "docs"
PAGES = ("guides/streams.md", "guides/locks.md", "recipes.md")
WANTED = re.compile(r"from |import |def |async def |@|[A-Z]+ = |\w+ = App\(")


def definitions(**names):
    """Execute the imports, functions and constants of the pages' examples."""
    for page in PAGES:
        source = (DOCS / page).read_text(encoding="utf-8")
        for block in re.findall(r"```python\n(.*?)```", source, re.DOTALL):
            for statement in map(ast.unparse, ast.parse(block).body):
                if WANTED.match(statement) and not re.search("sqlite|alkstore_mem", statement):
                    exec(statement, names)
    return SimpleNamespace(**names)


class Timed(list):
    """Records when each step was done."""

    def append(self, step):
        """Add a step behind the time."""
        super().append((time.time_ns(), *step))


async def main(url):
    """Start each recipe together with the other process."""
    sql, done = await asyncpg.connect(url), Timed()

    async def until(query, *args):
        while not await sql.fetchval(query, *args):  # noqa: ASYNC110 - another process
            await asyncio.sleep(0.002)

    async def meet(name):
        await sql.execute("INSERT INTO arrived VALUES ($1)", name)
        await until("SELECT count(*) = 2 FROM arrived WHERE name = $1", name)

    async with PostgresStore(url) as store:
        recipes = definitions(store=store, done=done)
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
        await meet("in order")
        for step in range(10):
            await recipes.add(str(os.getpid()), str(step))
        await meet("steps added")
        stop = StopToken()
        working = asyncio.create_task(recipes.app.run(stop=stop, signals=False))
        await until("SELECT count(*) = 0 FROM steps")
        stop.stop()
        await working
        await meet("retention")
        await recipes.clean_up()
    await sql.close()
    print(json.dumps({"token": token, "steps": done}))


asyncio.run(main(sys.argv[1]))
