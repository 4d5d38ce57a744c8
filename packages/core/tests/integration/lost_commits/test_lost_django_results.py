"""The result of a Django task across a new epoch."""

import json
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.preloaded("django")]

SCRIPT = Path(__file__).parent.parent / "procs" / "django_bank.py"


def run_task(bank, *arguments):
    """Run the script, and return the status of its task and the number of errors."""
    command = [sys.executable, SCRIPT, bank.url, *arguments]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True, "bufsize": 1}
    with subprocess.Popen(command, **pipes) as worker:
        for line in worker.stdout:
            if line in {"lag\n", "fail_over\n"}:
                getattr(bank, line.strip())()
                worker.stdin.write("\n")
    assert bank.has_failed_over
    return json.loads(line)


@pytest.mark.parametrize("points", [("debit", "credit"), ("credit", "result"), ("result", "ack")])
def test_django_task_succeeds_with_all_its_writes(bank, points):
    """A success is saved only with its `once` writes, is itself relied on, and shows no error."""
    assert run_task(bank, *points, "debit", "credit") == ["SUCCESSFUL", 0]
    assert bank.ledger() == ["debit", "credit"]


def test_plain_django_task_succeeds_after_its_claim_has_ended(bank):
    """A long restart must not make a later attempt repeat the task."""
    bank.fail_over = partial(bank.fail_over, "UPDATE alkstore.__alkstore_jobs SET worker_id = 'b'")
    assert run_task(bank, "never", "result") == ["SUCCESSFUL", 0]
