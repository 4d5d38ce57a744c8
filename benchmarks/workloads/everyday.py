"""Start-up, enqueues and workflow steps. Each round measures release 0.8 and this checkout."""

import os
import subprocess
import sys
import tempfile
from collections.abc import AsyncIterator
from pathlib import Path
from statistics import median

from benchmarks.everyday_calls import django_database
from benchmarks.harness import Bench, Sample, workload
from benchmarks.releases import RELEASE_0_8, ROOT, baseline, environment, run_module

TASKS = "".join(f"@app.task(name='t{n}')\ndef t{n}(at: float) -> None: ...\n" for n in range(100))
COMMANDS = {
    "alkstore --help": (["-c", "from alkstore_core.cli import main; main()", "--help"], 0.65),
    "a script that enqueues one job": (["-c", "import jobs; jobs.t0.enqueue_sync(1.0)"], 0.95),
    "manage.py check": (["-m", "django", "check", "--settings", "settings"], None),
}


def write_project(folder: Path, url: str) -> None:
    """Write an App and a Django site, each with 100 tasks."""
    (folder / "shop").mkdir()
    for name, text in {
        "jobs.py": f"from alkstore_core import App\napp = App({url!r})\n{TASKS}",
        "shop/models.py": f"from alkstore_core.django import app\n{TASKS}",
        "settings.py": f"DATABASES = {{'default': {django_database(url)}}}\n"
        "INSTALLED_APPS = ['alkstore_core.django', 'shop']",
    }.items():
        (folder / name).write_text(text)


def cpu_ms(source: Path, folder: str, arguments: list[str]) -> float:
    """Return the CPU time of a new interpreter."""
    env = environment(source) | {"PYTHONDONTWRITEBYTECODE": ""}
    command = [sys.executable, *arguments]
    with subprocess.Popen(command, cwd=folder, env=env, stdout=subprocess.DEVNULL) as child:
        _, status, usage = os.wait4(child.pid, 0)
    if status:
        raise subprocess.CalledProcessError(os.waitstatus_to_exitcode(status), command)
    return 1000 * (usage.ru_utime + usage.ru_stime)


@workload("start-up", engines=["postgres"], default=False)
async def start_up(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the CPU time of short commands with that of release 0.8."""
    turns = bench.count(6)
    with baseline(RELEASE_0_8) as old, bench.database() as url, tempfile.TemporaryDirectory() as at:
        write_project(Path(at), url)
        for name, (arguments, target) in COMMANDS.items():
            pairs = [[cpu_ms(each, at, arguments) for each in (old, ROOT)] for _ in range(turns)]
            # The first turn writes the bytecode and creates the tables.
            reference, value = map(median, zip(*(pairs[1:] or pairs), strict=True))
            yield Sample(f"{name} / 0.8", "ms of CPU", value, reference, at_most=target)


def measure(bench: Bench, source: Path, kind: str, count: int) -> float:
    """Run a function of `everyday_calls` on an empty database."""
    with bench.database() as url:
        return float(run_module(source, "everyday_calls", kind, url, bench.count(count)))


@workload("django-enqueue", engines=["postgres"], default=False)
async def django_enqueue(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the CPU time of an enqueue outside `atomic` with that of release 0.8."""
    with baseline(RELEASE_0_8) as old:
        reference, value = (measure(bench, each, "django_enqueue", 1500) for each in (old, ROOT))
    yield Sample("enqueue outside atomic / 0.8", "µs of CPU", value, reference, at_most=0.8)


@workload("steps", engines=["postgres"], default=False)
async def steps(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the rate of workflows of five steps with that of release 0.8."""
    with baseline(RELEASE_0_8) as old:
        reference, value = (measure(bench, each, "steps", 600) for each in (old, ROOT))
    yield Sample("workflows of five steps / 0.8", "jobs/s", value, reference, at_least=1.25)


@workload("async-enqueue", engines=["postgres"], default=False)
async def async_enqueue(bench: Bench) -> AsyncIterator[Sample]:
    """Compare the enqueue rate of `App(open_store(url))` with that of `App(url)`."""
    with bench.database() as url:
        rates = run_module(ROOT, "everyday_calls", "async_enqueues", url, bench.count(100))
    yield Sample("App(open_store(url)) / App(url)", "jobs/s", *rates)
