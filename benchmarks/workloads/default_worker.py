"""The memory of `alkstore worker` with its supervisor, against the last release's one process."""

import compileall
import subprocess
import sys
import tempfile
from collections.abc import AsyncIterator
from pathlib import Path

import psutil

from benchmarks.everyday_calls import django_database
from benchmarks.harness import Bench, Sample, workload
from benchmarks.releases import ROOT, baseline, environment

TASK = """
@app.task(name="count")
def count(left: int) -> None:
    count.enqueue_sync(left - 1) if left else print("done", flush=True)
"""
ALKSTORE = ("-c", "from alkstore_core.cli import main; main()")
PROJECTS = {
    "a small App": (
        "from jobs import count",
        (*ALKSTORE, "worker", "jobs:app"),
    ),
    "a Django site": (
        "import django; django.setup(); from shop.models import count",
        ("-m", "django", "alkstore", "worker"),
    ),
}
"""The code that imports the task, and the arguments of Python that start the worker."""


def write_project(folder: Path, url: str) -> None:
    """Write an App and a Django site, each with one task."""
    database = django_database(url)
    if url.startswith("sqlite"):
        database |= {"ENGINE": "django.db.backends.sqlite3"}
        database |= {"OPTIONS": {"transaction_mode": "IMMEDIATE"}}
    (folder / "shop").mkdir()
    for name, text in {
        "jobs.py": f"from alkstore_core import App\napp = App({url!r})\n{TASK}",
        "shop/models.py": f"from alkstore_core.django import app\n{TASK}",
        "settings.py": f"DATABASES = {{'default': {database}}}\n"
        "INSTALLED_APPS = ['alkstore_core.django', 'shop']",
    }.items():
        (folder / name).write_text(text)


def private_mib(pid: int) -> float:
    """Return the unique set size of a process and its descendants.

    None of them is forked from another. This sum would miss the pages that such processes share.
    """
    process = psutil.Process(pid)
    tree = (process, *process.children(recursive=True))
    return sum(each.memory_full_info().uss for each in tree) / 2**20


def measure(bench: Bench, source: Path, project: str, *options: str) -> float:
    """Return a worker's private memory after it has run some jobs."""
    imports, worker = PROJECTS[project]
    enqueue = f"{imports}; count.enqueue_sync({bench.count(100)})"
    env = environment(source) | {"DJANGO_SETTINGS_MODULE": "settings"}
    with bench.database() as url, tempfile.TemporaryDirectory() as at:
        write_project(Path(at), url)
        subprocess.run([sys.executable, "-c", enqueue], cwd=at, env=env, check=True)
        command = [sys.executable, *worker, "--log-level=error", *options]
        with subprocess.Popen(command, cwd=at, env=env, stdout=subprocess.PIPE) as process:
            try:
                assert process.stdout is not None
                assert process.stdout.readline() == b"done\n"
                return private_mib(process.pid)
            finally:
                process.terminate()


@workload("default-worker", default=False, repeat=False)
async def default_worker(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the private memory of the default worker with that of the last release."""
    with baseline() as old:
        compileall.compile_dir(old, quiet=1)  # Compiling would add to a worker's memory.
        for project in list(PROJECTS)[: bench.count(len(PROJECTS))]:
            reference = measure(bench, old, project)
            for options in ([], ["--processes=0"]):
                name = " ".join([f"worker of {project}", *options, "/ 1.0"])
                value = measure(bench, ROOT, project, *options)
                yield Sample(name, "MiB", value, reference, at_most=1.15)
