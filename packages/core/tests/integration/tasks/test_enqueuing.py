"""`Task.enqueue` and `Task.using`: default options, overrides, priority and the App's store."""

import pytest
from task_probes import echo as _echo
from task_rig import OnEveryEngine, running
from waiting import until

from alkstore_core import DatabaseError
from alkstore_core.worker import App


async def echo(value: int = 0) -> int:
    """Return the value. The default name of its task includes the name of this module."""
    return value


class TestEnqueuing(OnEveryEngine):
    """The options that an enqueued job gets."""

    async def test_default_options(self, app, store, clock):
        """A job is enqueued for a task that sets no options. The job goes to a queue named
        `module.function`. It has priority 0, at most 3 attempts and a visibility timeout of 60
        seconds.
        """
        await app.task(echo).enqueue()
        job = (await store.queue(f"{__name__}.echo").claim_one("other")).job
        assert (job.max_attempts, job.priority, job.claim_expires_at) == (3, 0, clock.now() + 60)

    async def test_using_overrides_one_call(self, app, store):
        """A task is enqueued with `using(priority=..., max_attempts=..., headers=...)`, and then
        again without `using`. Only the first job has those options. The second has the options that
        the task was declared with.
        """
        task = app.task(echo, name="t", priority=1, max_attempts=2)
        await task.using(priority=-4, max_attempts=9, headers={"tenant": "é"}).enqueue()
        await task.enqueue()
        jobs = sorted(await store.queue("t").jobs(), key=lambda job: job.id)
        stored = [(job.priority, job.max_attempts, job.headers.get("tenant")) for job in jobs]
        assert stored == [(-4, 9, "é"), (1, 2, None)]

    async def test_higher_priority_runs_first(self, app):
        """Jobs run in descending priority, and those of equal priority in the order in which they
        were enqueued.
        """
        order = []

        @app.task
        async def note(name: str):
            order.append(name)

        for name, priority in (("c", 0), ("a", 5), ("d", -1), ("b", 5)):
            await note.using(priority=priority).enqueue(name)
        async with running(app, concurrency=1):
            await until(lambda: len(order) == 4)
        assert order == list("abcd")

    @pytest.mark.parametrize("url", ["mem", "sqlite"], indirect=True)
    async def test_enqueue_without_tx_inside_a_transaction_raises(self, app, store):
        """A caller has a transaction open on SQLite or in memory, and enqueues a task without
        passing that transaction. The enqueue would wait for the caller's own write lock, so it
        raises a `DatabaseError` that advises `using(tx=...)`.
        """
        echo = app.task(_echo)
        async with store.transaction():
            for task in (echo, echo.using(unique_key=1)):
                with pytest.raises(DatabaseError, match=r"using\(tx="):
                    await task.enqueue()


async def test_app_without_a_store_uses_alkstore_url(url, monkeypatch):
    """An App that is given no store enqueues into the database in the
    environment variable `ALKSTORE_URL`.
    """
    monkeypatch.setenv("ALKSTORE_URL", url)
    app = App()
    ref = await app.task(echo).enqueue()
    assert (await ref.status()).state == "pending"
    await app.close()
