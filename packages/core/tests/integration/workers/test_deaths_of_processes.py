"""A job that dies with its process is reported by the process that replaces it."""

import asyncio
import os
import sys
from pathlib import Path

import pytest

from alkstore_core import App, open_store
from alkstore_core.fleet import Fleet


@pytest.mark.slow
@pytest.mark.parametrize(
    ("url", "name", "timeout", "error"),
    [
        ("postgres", "crash", None, "worker process died: killed by SIGKILL"),
        ("sqlite", "hang", 0.2, "timed out after 0.2 s"),
    ],
    indirect=["url"],
)
async def test_one_error_and_one_alert(url, name, timeout, error):  # noqa: ASYNC109
    """That holds for a crash, and for a job that outlives its own timeout and an interruption."""
    async with open_store(url) as store:
        task = App(store).task(lambda: None, name=name, max_attempts=1)
        ref = await task.using(timeout=timeout).enqueue()
    main = "from alkstore_core.cli._entry import main; main()"
    worker = await asyncio.create_subprocess_exec(
        *(sys.executable, "-c", main, "worker", "dying_app:app", "--processes", "1", "--burst"),
        cwd=Path(__file__).parents[1] / "procs",
        env={**os.environ, "ALKSTORE_URL": url},
        stdout=asyncio.subprocess.PIPE,
    )
    try:
        output, _ = await asyncio.wait_for(worker.communicate(), 120)
    finally:
        if worker.returncode is None:
            worker.kill()
            await worker.wait()
    assert sorted(output.decode().splitlines()) == [f"alert {name}: {error}", f"error {name}"]
    async with open_store(url) as store:
        (attempt,) = await Fleet(store).timeline(ref.id)
    assert (attempt.state, attempt.error) == ("failed" if timeout else "crashed", error)
    assert attempt.worker
    assert attempt.started_at <= attempt.finished_at
