"""Earlier releases and the current code run each other's jobs that have pydantic values."""

import json
import os
import subprocess
import sys

import pytest
from releases import RELEASES

PROGRAM = """
import asyncio, json, sys
from pydantic import BaseModel, dataclasses
from alkstore_core import App, current_job

app = App(sys.argv[1])

class Change(BaseModel, extra="forbid"):
    name: str | None = None
    active: bool = True

@dataclasses.dataclass
class Upload:
    data: bytes

@app.task(name="child")
def child(change: Change) -> Change:
    return change

@app.task(name="parent")
async def parent(changes: list[Change], upload: Upload) -> None:
    result = await current_job().call("child", child.bind(changes[-1]))
    print(json.dumps([len(changes), result.model_dump(), upload.data.hex()]))

if sys.argv[2] == "enqueue":
    changes = [Change(name="a") if n % 2 else Change(active=False) for n in range(500)]
    parent.enqueue_sync(changes, Upload(b"\\xff"))
else:
    asyncio.run(app.run(burst=True, signals=False, queues=[sys.argv[2]]))
app.close_sync()
"""


@pytest.mark.repeat
@pytest.mark.parametrize("old", ["producer", "parent"])
def test_pydantic_values_arrive_intact_across_versions(old, environment_of, tmp_path):
    """Release 0.5 enqueues a job whose arguments are Pydantic models, and the current code runs it.
    The job passes one model to a child job, which returns it. All values arrive intact. In a second
    case, the current code enqueues the job and 0.5 runs it.
    """

    def run(role, command):
        environment = environment_of(RELEASES["0.5"]) if role == old else os.environ
        arguments = [sys.executable, "-c", PROGRAM, f"sqlite:///{tmp_path}/a.db", command]
        return subprocess.check_output(arguments, env=environment, timeout=60)

    run("producer", "enqueue")
    run("parent", "parent")
    run("child", "child")
    assert json.loads(run("parent", "parent")) == [500, {"name": "a", "active": True}, "ff"]


ALIASES = """
import asyncio, functools, sys
from pydantic import BaseModel, Field
from alkstore_core import App, current_job

url, kind, command, today = sys.argv[1:]
app = App(url)

class Charge(BaseModel, frozen=True):
    day: str = Field(default_factory=lambda: today, serialization_alias="Day")
    note: str = ""

@app.task(name="child")
def child(charge: Charge, fee: float, parts: dict[int, list]) -> str:
    return charge.day

async def book(charge):
    return await current_job().gather("book", [child.bind(charge, 1, {1: []})])

@getattr(app, kind)(name="parent")
async def parent(charges: frozenset[Charge]) -> None:
    job, charge = current_job(), Charge(day="Mon")
    mapped = await job.map("map", book, [charge])
    forked = await job.parallel("parallel", functools.partial(book, charge))
    print(*mapped, *forked, *("note" in each.model_fields_set for each in charges))

if command == "start":
    parent.enqueue_sync(frozenset({Charge(day="Mon")}))
for queue in ("parent", "child", "parent") if command == "start" else ("child", "parent"):
    asyncio.run(app.run(burst=True, signals=False, queues=[queue]))
app.close_sync()
"""


@pytest.mark.slow
@pytest.mark.repeat_on("start|finish")  # Release 0.6 runs that half.
@pytest.mark.parametrize(
    ("kind", "old"),
    [(kind, old) for kind in ("workflow", "task") for old in ("start", "finish")]
    + [("workflow", None)],
)
def test_a_workflow_goes_on_when_a_model_has_another_form(kind, old, environment_of, tmp_path):
    """A workflow gives its branches and children a model that 0.6 stores in another form. It
    finishes after an upgrade, after a rollback, and after the model's default has changed.
    """

    def run(command, today):
        environment = environment_of(RELEASES["0.6"]) if command == old else os.environ
        arguments = [sys.executable, "-c", ALIASES, f"sqlite:///{tmp_path}/a.db", kind, command]
        return subprocess.check_output([*arguments, today], env=environment, timeout=60, text=True)

    assert not run("start", "Mon")
    assert run("finish", "Mon" if old else "Tue") == "['Mon'] ['Mon'] False\n"
