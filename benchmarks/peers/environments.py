"""Install each library into its own environment, which later runs reuse, and start a process."""

import json
import os
import subprocess
import sys
import zlib
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from benchmarks.peers.catalog import OURS, REQUIREMENTS, SITE_REQUIREMENTS

ROOT = Path(__file__).parents[2]
CACHE = ROOT / ".tox/bench/environments"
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
        for name in ("python3.12", "python3.13", "python3.14", "python3.15"):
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

    def measure(self, *request: object) -> float | dict[str, float]:
        """Run one measurement and return its figure, or its figures by name."""
        print(json.dumps(request), file=self.process.stdin, flush=True)
        reply = json.loads(self.process.stdout.readline() or '"the process exited"')
        if isinstance(reply, str):
            raise CommandError(reply)
        return reply if isinstance(reply, dict) else float(reply)


def _requirements(name: str, baseline: str) -> tuple[str, list[str]]:
    if name not in OURS:
        wanted = REQUIREMENTS[name].split()
        return wanted[0].partition("==")[2], [f"--only-binary={name}", *wanted]
    source, version = ROOT, "working tree"
    if name == "baseline":
        version = run("git", "rev-parse", "--short", "--verify", baseline)
        source = CACHE / f"source-{version}"
        source.mkdir(parents=True, exist_ok=True)
        run("git", "archive", "--output", source / "source.tar", version, "packages")
        run("tar", "-xf", source / "source.tar", "-C", source)
    else:
        with suppress(CommandError, FileNotFoundError):
            version = run("git", "describe", "--always", "--dirty")
    packages = [f"--editable={source}/packages/{each}" for each in ("core", "sqlite", "postgres")]
    return version, ["--constraints=requirements.lock", *packages]


@contextmanager
def installed(name: str, interpreter: str, baseline: str, *, site: bool) -> Iterator[Library]:
    """Install a library and start its process. Raise `CommandError` if it cannot run.

    With `site`, also install what the Django site needs.
    """
    adapter = f"benchmarks.peers.adapters.{'alkstore' if name in OURS else name}"
    version, requirements = _requirements(name, baseline)
    home = CACHE / f"{name}-{zlib.crc32(repr((interpreter, requirements)).encode()):08x}"
    python = home / "bin/python"
    run(*UV, "venv", "--no-project", "--allow-existing", "--python", interpreter, home)
    run(*UV, "pip", "install", "--python", python, *requirements)
    if site:
        locked = ("--constraints=requirements.lock", *SITE_REQUIREMENTS)
        run(*UV, "pip", "install", "--python", python, *locked)
    run(python, "-c", f"import {adapter}")
    command = [str(python), "-m", "benchmarks.peers.child", adapter]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, cwd=ROOT, stdin=pipe, stdout=pipe, text=True) as process:
        yield Library(version, python, process)
