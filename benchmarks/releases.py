"""Run a module of the benchmarks with the packages of this checkout or of the last release."""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[1]
LAST_RELEASE = "d6f934fb"
"""Release 1.0."""


@contextmanager
def baseline() -> Iterator[Path]:
    """Yield a folder with the packages of the last release."""
    command = ["git", "archive", LAST_RELEASE, "packages/*/src/*"]
    archive = subprocess.check_output(command, cwd=ROOT)
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
        yield Path(folder)


def environment(source: Path) -> dict[str, str]:
    """Return the environment of a process that imports the packages under `source`."""
    return os.environ | {"PYTHONPATH": os.pathsep.join(map(str, source.glob("packages/*/src")))}


def run_module(source: Path, module: str, *arguments: object) -> Any:
    """Run a module in a new process with the packages under `source`. Return its JSON output."""
    command = [sys.executable, "-m", f"benchmarks.{module}", *map(str, arguments)]
    return json.loads(subprocess.check_output(command, cwd=ROOT, env=environment(source)))
