"""A burst does not end between the claim of a job and its start."""

import asyncio

import pytest

from alkstore_core import StopToken
from alkstore_core._supervisor.activity import Activity
from alkstore_core.worker import App, run
from alkstore_core.worker._jobs.isolation import Isolation
from alkstore_core.worker._tasks.limits import Limiter
from alkstore_sqlite import SqliteStore


@pytest.mark.parametrize(("owner", "step"), [(Limiter, "admit"), (Isolation, "before_start")])
async def test_burst_waits_for_a_claimed_job(owner, step, tmp_path, monkeypatch):
    """The job runs even if a step before its start is slow."""
    original, done, stop = getattr(owner, step), [], StopToken()

    async def slow(self, jobs):
        await asyncio.sleep(0.6 if jobs else 0)
        return await original(self, jobs)

    monkeypatch.setattr(owner, step, slow)
    async with SqliteStore(tmp_path / "app.db") as store:
        app = App(store)

        @app.task(name="mail", rate_limit="10/s")
        async def mail(item: str) -> None:
            done.append(item)

        await mail.enqueue("tea")
        runners = app.runners(store)
        activity = Activity(store, runners, None)
        working = asyncio.create_task(run(*runners, stop=stop, signals=False))
        await activity.until_idle()
        stop.stop()
        await working
    assert done == ["tea"]
