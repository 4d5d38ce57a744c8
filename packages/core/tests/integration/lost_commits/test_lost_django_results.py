"""The result of a Django task across a new epoch."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.slow

SCRIPT = Path(__file__).parent.parent / "procs" / "django_bank.py"


@pytest.mark.parametrize("points", [("debit", "credit"), ("credit", "result"), ("result", "ack")])
def test_django_task_succeeds_with_all_its_writes(bank, points):
    """A success is saved only with its `once` writes, is itself relied on, and shows no error."""
    command = [sys.executable, SCRIPT, bank.url, *points]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True, "bufsize": 1}
    with subprocess.Popen(command, **pipes) as worker:
        for line in worker.stdout:
            if line in {"lag\n", "fail_over\n"}:
                getattr(bank, line.strip())()
                worker.stdin.write("\n")
    assert bank.has_failed_over
    assert (json.loads(line), bank.ledger()) == (["SUCCESSFUL", 0], ["debit", "credit"])
