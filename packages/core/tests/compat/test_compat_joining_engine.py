"""An earlier release's example of an engine that joins transactions works on the current code."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from releases import WITH_CONVERSATIONS

pytestmark = [
    pytest.mark.slow,
    pytest.mark.parametrize("release", WITH_CONVERSATIONS, indirect=True),
]

PROJECT = """
import django
from django.conf import settings
from django.core.management import call_command
from django.db import transaction

database = {"ENGINE": "rowstore.django", "NAME": "app.db"}
settings.configure(INSTALLED_APPS=["alkstore_core.django"], DATABASES={"default": database})
django.setup()
call_command("migrate", verbosity=0)

from alkstore_core.django import app

@app.task(name="send")
def send(text: str) -> None:
    print("sent", text)

for text in "undone", "kept", "duplicate":
    with transaction.atomic():
        send.using(unique_key="key").enqueue_sync(text)
        transaction.set_rollback(text == "undone")
call_command("alkstore", "worker", "--burst")
"""


@pytest.fixture
def run(release, tmp_path):
    """Return a function that runs a command with the engine installed."""
    archives = [str(release.directory / f"{name}.zip") for name in ("rowstore", "dictstore")]
    env = os.environ | {"PYTHONPATH": os.pathsep.join(archives)}
    return lambda *command: subprocess.run(
        command, env=env, cwd=tmp_path, capture_output=True, text=True, check=False
    )


@pytest.mark.repeat_on("0.8")  # Its engine has the same source as that of 0.9.
def test_a_django_project_runs_on_an_old_engine(run):
    """Django finds the engine by its vendor, and a worker runs only the job that committed."""
    done = run(sys.executable, "-c", PROJECT)
    sent = [line for line in done.stdout.splitlines() if line.startswith("sent")]
    assert (0, ["sent kept"]) == (done.returncode, sent), done.stderr


@pytest.mark.repeat
@pytest.mark.timeout(600)
def test_an_old_engine_keeps_its_joins_properties(release, run, tmp_path):
    """The engine passes each `joins` property of its release in the current conformance suite."""
    script = Path(sys.executable).with_name("alkstore-contract")
    done = run(script, "run", "rowstore", "--select", "joins", "--report", "report.json")
    outcomes = json.loads((tmp_path / "report.json").read_bytes())["canonical"]["outcomes"]
    ids = [each for each in release.recorded("properties")["ids"] if each.startswith("joins.")]
    assert {"held"} == {outcomes[each]["state"] for each in ids}, done.stdout
