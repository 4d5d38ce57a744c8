"""Release 0.5 and the current code run each other's jobs that have pydantic values."""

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


@pytest.mark.slow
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
