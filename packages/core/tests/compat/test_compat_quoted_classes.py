"""A waiting workflow whose steps get a class that quotes another goes on after an upgrade."""

import os
import subprocess
import sys

import pytest
from releases import RELEASES

PROGRAM = """
import asyncio, sys
from dataclasses import dataclass
from functools import partial
from typing import Optional
from alkstore_core import App, current_job

url, command, trace = sys.argv[1:]
app = App(url)

@dataclass
class Context:
    traces: set[str]
    parents: list["Context"]

@dataclass
class Request:
    context: Context

@dataclass
class Link:
    rest: Optional["Link"]

async def book(*arguments): ...

@app.task(name="child")
async def child(number: int, context: Context | None = None): ...

async def trip() -> None:
    job, context = current_job(), Context({trace}, [])
    arguments = book, context, [Request(context)], Link(None)
    await job.parallel("book", *(partial(job.step, name, *arguments) for name in "ab"))
    await job.gather("children", [child.bind(1)])
    print(job.job.queue)

tasks = app.task(trip, name="task"), app.workflow(trip, name="workflow")
for task in tasks if command == "start" else ():
    task.enqueue_sync()
queues = ["task", "workflow"] if command == "start" else None
asyncio.run(app.run(burst=True, signals=False, queues=queues))
app.close_sync()
"""


@pytest.mark.slow
@pytest.mark.parametrize(("version", "trace"), [("0.6", "a"), ("0.7", "a"), ("0.7", "b")])
def test_an_upgrade_holds_no_workflow(version, trace, environment_of, tmp_path):
    """Release 0.6 has saved only the name of such a class, and 0.7 its fields. The jobs of both
    finish without a warning, but other values than those that 0.7 has saved still stop them.
    """

    def run(environment, *arguments):
        command = [sys.executable, "-c", PROGRAM, f"sqlite:///{tmp_path}/a.db", *arguments]
        return subprocess.run(command, env=environment, capture_output=True, text=True, check=True)

    assert not run(environment_of(RELEASES[version]), "start", "a").stdout
    result = run(os.environ, "finish", trace)
    assert sorted(result.stdout.split()) == (["task", "workflow"] if trace == "a" else [])
    assert ("arguments" in result.stderr) == (trace == "b")
