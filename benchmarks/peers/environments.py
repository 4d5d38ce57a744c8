"""Install each library into its own scratch environment and start a process there."""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from benchmarks.peers.catalog import OURS, REQUIREMENTS

ROOT = Path(__file__).parents[2]
UV = (sys.executable, "-m", "uv", "--quiet")


class CommandError(Exception):
    """A setup command or a measurement failed."""


def run(*command: str | Path) -> str:
    """Run a command in the repository and return its output."""
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode:
        lines = done.stderr.strip().splitlines()
        reason = lines[-1] if "Traceback" in done.stderr else done.stderr
        raise CommandError(" ".join(reason.split()))
    return done.stdout.strip()


def default_python() -> str:
    """Prefer Python 3.12 or newer, which Oban and litequeue need."""
    if sys.version_info < (3, 12):
        for name in ("python3.12", "python3.13", "python3.14"):
            for directory in os.get_exec_path():
                with suppress(CommandError, OSError):  # A pyenv shim may exist and not work.
                    return run(Path(directory, name), "-c", "import sys; print(sys.executable)")
    return sys.executable


@dataclass(frozen=True)
class Library:
    """An installed library and the process that measures it."""

    version: str
    python: Path
    process: Any

    def measure(self, *request: object) -> float:
        """Run one measurement."""
        print(json.dumps(request), file=self.process.stdin, flush=True)
        reply = json.loads(self.process.stdout.readline() or '"the process exited"')
        if isinstance(reply, str):
            raise CommandError(reply)
        return float(reply)


def _requirements(name: str, home: Path, baseline: str) -> tuple[str, list[str]]:
    if name not in OURS:
        return REQUIREMENTS[name].partition("==")[2], [f"--only-binary={name}", REQUIREMENTS[name]]
    source, version = ROOT, "working tree"
    if name == "baseline":
        source, version = home, run("git", "rev-parse", "--short", "--verify", baseline)
        run("git", "archive", "--output", home / "source.tar", version)
        run("tar", "-xf", home / "source.tar", "-C", home)
    else:
        with suppress(CommandError, FileNotFoundError):
            version = run("git", "describe", "--always", "--dirty")
    packages = [f"--editable={source}/packages/{each}" for each in ("core", "sqlite", "postgres")]
    return version, ["--constraints=requirements.lock", *packages]


@contextmanager
def installed(name: str, interpreter: str, baseline: str) -> Iterator[Library]:
    """Install a library for the duration of the block. Raise `CommandError` if it cannot run."""
    adapter = f"benchmarks.peers.adapters.{'alkstore' if name in OURS else name}"
    with tempfile.TemporaryDirectory(prefix=f"alkstore-bench-{name}-") as directory:
        home = Path(directory)
        python = home / "venv/bin/python"
        version, requirements = _requirements(name, home, baseline)
        run(*UV, "venv", "--no-project", "--python", interpreter, home / "venv")
        run(*UV, "pip", "install", "--python", python, *requirements)
        run(python, "-c", f"import {adapter}")
        command = [str(python), "-m", "benchmarks.peers.child", adapter]
        pipe = subprocess.PIPE
        with subprocess.Popen(command, cwd=ROOT, stdin=pipe, stdout=pipe, text=True) as process:
            yield Library(version, python, process)
