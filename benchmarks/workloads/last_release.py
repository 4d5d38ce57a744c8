"""Start-up, Django's enqueue and workflow steps, which must keep up with the last release."""

import itertools
import os
import subprocess
import sys
import tempfile
from collections.abc import AsyncIterator
from pathlib import Path
from statistics import median

from benchmarks.everyday_calls import django_database
from benchmarks.harness import Bench, Sample, workload
from benchmarks.releases import ROOT, baseline, environment, run_module

TASKS = "".join(f"@app.task(name='t{n}')\ndef t{n}(at: float) -> None: ...\n" for n in range(100))
COMMANDS = {
    "alkstore --help": ["-c", "from alkstore_core.cli import main; main()", "--help"],
    "a script that enqueues one job": ["-c", "import jobs; jobs.t0.enqueue_sync(1.0)"],
    "manage.py check": ["-m", "django", "check", "--settings", "settings"],
}

_orders = itertools.cycle([1, -1])
"""The two releases take turns at going first, because the machine's speed drifts."""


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


def measure(bench: Bench, source: Path, kind: str, count: int) -> float:
    """Run a function of `everyday_calls` on an empty database."""
    with bench.database() as url:
        return float(run_module(source, "everyday_calls", kind, url, bench.count(count)))


@workload("last-release", engines=["postgres"], default=False)
async def last_release(bench: Bench) -> AsyncIterator[Sample]:
    """Compare start-up, an enqueue in Django and workflows of five steps with the last release."""
    with baseline() as old, bench.database() as url, tempfile.TemporaryDirectory() as at:
        write_project(Path(at), url)
        sources = [old, ROOT][:: next(_orders)]
        for name, arguments in COMMANDS.items():
            turns = [
                {each: cpu_ms(each, at, arguments) for each in sources}
                for _ in range(bench.count(4, minimum=2))
            ]
            # The first turn writes the bytecode and creates the tables.
            value, reference = (median(turn[each] for turn in turns[1:]) for each in (ROOT, old))
            yield Sample(f"{name} / 1.0", "ms of CPU", value, reference, at_most=1.05)
        cpu = {each: measure(bench, each, "django_enqueue", 1500) for each in sources}
        yield Sample("enqueue outside atomic / 1.0", "µs of CPU", cpu[ROOT], cpu[old], at_most=1.05)
        rates = {each: measure(bench, each, "steps", 600) for each in sources}
    yield Sample("workflows of five steps / 1.0", "jobs/s", rates[ROOT], rates[old], at_least=0.95)
