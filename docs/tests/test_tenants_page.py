"""The code of the page on tenants, in a project with the real django-tenants."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from walks import blocks

from wheelhouse import ROOT

PAGE = ROOT / "docs/frameworks/django-tenants.md"


def test_jobs_run_as_their_tenant(postgres_url, tmp_path):
    """In a django-tenants project built from the tenants guide's code, two tenants enqueue jobs.
    Every job runs, and does so in its own tenant's database schema.
    """
    shutil.copytree(Path(__file__).with_name("tenants_project"), tmp_path, dirs_exist_ok=True)
    for _, _, mark, body in blocks(PAGE):
        if mark.startswith("file: "):
            (tmp_path / mark.removeprefix("file: ")).write_text(body)
    done = subprocess.run(
        [sys.executable, "scenario.py"],
        check=False,
        cwd=tmp_path,
        env={**os.environ, "DATABASE_URL": postgres_url},
        capture_output=True,
        text=True,
        timeout=90,
    )
    assert 0 == done.returncode, done.stderr
