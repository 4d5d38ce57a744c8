"""A tenant never gets, replaces or messages another tenant's job through a key."""

import asyncio

import pytest
from task_rig import OnEveryEngine

from alkstore_core import InvalidArgument, current_job
from alkstore_core._tasks.definition.hooks import Hooks
from alkstore_mem.testing import drain

CALLS = {
    "unique": lambda _, task: task.using(unique_key=7).enqueue(),
    "sync": lambda _, task: asyncio.to_thread(task.using(unique_key=7).enqueue_sync),
    "replace": lambda _, task: task.using(unique_key=7, replace=True).enqueue(),
    "idempotent": lambda _, task: task.using(idempotency_key=7).enqueue(),
    "by name": lambda app, _: app.send("t", unique_key=7),
    "message": lambda _, task: task.using(unique_key=7).bind().send("in"),
}


class TestTenants(OnEveryEngine):
    """The page on django-tenants is tested with real tenants. Here the test names them."""

    @pytest.fixture
    def act_as(self, monkeypatch):
        return lambda tenant: monkeypatch.setattr(Hooks, "tenant", lambda _: tenant)

    async def test_only_another_tenant_is_refused(self, app, store, act_as):
        """Only attributes that both calls have count, and a call without a tenant is as before."""
        for name, call in CALLS.items():
            task = app.workflow(name=name if name != "by name" else "t")(lambda: None)
            act_as("schema=a id=1")
            first = await call(app, task)
            act_as("schema=b")
            with pytest.raises(InvalidArgument, match="another tenant") as caught:
                await call(app, task)
            assert first.id not in str(caught.value)
            for same in "schema=a", "other=b", "":
                act_as(same)
                assert (await call(app, task)).id == first.id
            assert len(await store.queue(task.name).jobs()) == 1

    async def test_a_refused_batch_writes_nothing(self, app, store, act_as):
        """Its other keys stay free, and its transaction usable."""
        task = app.task(name="t")(lambda: None)
        act_as("schema=a")
        await task.using(unique_key=7).enqueue()
        act_as("schema=b")
        calls = [task.using(unique_key=key, idempotency_key=key).bind() for key in (6, 7)]
        async with store.transaction() as tx:
            with pytest.raises(InvalidArgument, match="another tenant"):
                await app.enqueue_many(calls, tx=tx)
            assert not (await app.enqueue_many(calls[:1], tx=tx))[0].duplicate
        assert len(await store.queue("t").jobs()) == 2

    async def test_find_is_refused_for_a_successor_too(self, app, act_as):
        """The successor is enqueued by a worker, and keeps its predecessor's tenant."""

        @app.task
        async def poll() -> None:
            current_job().continue_with(poll.using(delay=60).bind())

        act_as("schema=a")
        await poll.using(unique_key=7).enqueue()
        act_as("")
        await drain(app)
        act_as("schema=b")
        with pytest.raises(InvalidArgument, match="another tenant"):
            await poll.find(7)
        with pytest.raises(InvalidArgument, match="another tenant"):
            await asyncio.to_thread(poll.find_sync, 7)
        act_as("schema=a")
        assert await poll.find(7)
