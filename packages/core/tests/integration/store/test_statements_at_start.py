"""A producer builds few SQL statements, and a worker imports all its modules when it starts."""

import os
import subprocess
import sys

import pytest

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("url", ["sqlite", "postgres"], indirect=True),
]

SHOP = """
import os, sys
from alkstore_core import App

app = App(os.environ["SHOP_URL"])
at_start = []

def modules():
    return {name for name in list(sys.modules) if name.startswith("alkstore")}

@app.task(name="first", keep_result=60)
async def first() -> None:
    at_start.append(modules())
    await (await first.using(unique_key=1, delay=60).enqueue()).cancel()
    await app.async_store.call(lambda store: store.stream("events").publish(1))
    await last.using(group="ada").enqueue()

@app.task(name="last")
async def last() -> None:
    ref = await first.using(idempotency_key=1, delay=60).enqueue()
    await ref.status()
    await app.async_store.call(lambda store: store.queue("other").stats())
    print("imported late:", sorted(modules() - at_start[0]), flush=True)
    os._exit(0)
"""
COUNT = """
import sys, shop
from sqlalchemy import CompoundSelect, Delete, Insert, Select, Update

shop.first.enqueue_sync()
values = [value for name in shop.modules() for value in vars(sys.modules[name]).values()]
kinds = (CompoundSelect, Delete, Insert, Select, Update)
print(len({id(value) for value in values if issubclass(type(value), kinds)}))
shop.app.close_sync()
"""
STARTS = {
    "run": "asyncio.run(shop.app.run())",
    "command": "from alkstore_core.cli import main; "
    "sys.argv[1:] = ['worker', 'shop:app', '--processes=0']; main()",
}


@pytest.fixture
def run(url, tmp_path):
    """Run Python beside the module `shop`, and return what it prints."""
    (tmp_path / "shop.py").write_text(SHOP)

    def run(code):
        command, env = [sys.executable, "-c", code], os.environ | {"SHOP_URL": url}
        return subprocess.check_output(command, cwd=tmp_path, env=env, text=True, timeout=30)

    return run


def test_one_enqueue_builds_few_statements(run):
    """A process that enqueues one job does not import most modules of operations.

    If this fails, replace a new `from ...ops.module import name` with `from ...ops import module`.
    """
    assert int(run(COUNT)) <= 125


@pytest.mark.parametrize("start", STARTS.values(), ids=STARTS.keys())
def test_a_started_worker_imports_nothing(run, start):
    """Once a worker runs jobs, it imports no module of alkstore, which an upgrade may replace."""
    enqueue = "import asyncio, sys, shop; shop.first.enqueue_sync(); "
    assert run(enqueue + start) == "imported late: []\n"
