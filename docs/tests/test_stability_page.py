"""The stability page's check with a fixed list of findings works."""

import asyncio
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from test_examples import fences

from alkstore_core import ManualClock
from alkstore_sqlite import SqliteStore
from wheelhouse import ROOT

PAGE = ROOT / "docs/reference/stability.md"
((_, _, CHECK),) = fences(PAGE, "bash")


def run(command, url):
    """Run a command in a strict shell, on the store at `url`."""
    path = os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]])
    return subprocess.run(
        ["bash", "-o", "pipefail", "-ec", command],
        check=False,
        env=os.environ | {"ALKSTORE_URL": url, "PATH": path},
        capture_output=True,
        text=True,
    )


async def leave_a_job_waiting(path):
    """Enqueue a job that has been ready for years."""
    async with SqliteStore(path, clock=ManualClock()) as store:
        await store.queue("mail").enqueue("hello")


@pytest.mark.slow
def test_only_the_listed_findings_fail_the_check(tmp_path):
    """A listed finding fails the check, and an unlisted one fails only `doctor --strict`."""
    asyncio.run(leave_a_job_waiting(tmp_path / "app.db"))
    url = f"sqlite:///{tmp_path}/app.db"

    listed = run(CHECK, url)
    assert (1, True) == (listed.returncode, "mail" in listed.stderr)
    assert run(CHECK.replace('"queue.waiting", ', ""), url).returncode == 0
    assert run("alkstore doctor --strict", url).returncode == 1


@pytest.mark.slow
@pytest.mark.parametrize("url", ["sqlite:////missing/app.db", "no URL"])
def test_the_check_fails_if_doctor_cannot_check(url):
    """Neither an unreachable database nor a usage error passes."""
    assert run(CHECK, url).returncode == 1


def test_the_listed_codes_exist():
    """Each code in the check is that of a documented finding."""
    findings = (ROOT / "docs/reference/findings.md").read_text(encoding="utf-8")
    codes = re.findall(r'"([\w.]+)"', re.search(r"codes = \{(.+)\}", CHECK)[1])
    assert codes
    assert [] == [code for code in codes if f"`{code}`" not in findings]
