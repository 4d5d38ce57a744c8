"""Published values: `job.publish` and `ref.get`."""

import asyncio

import pydantic
import pytest
from flow_rig import on_memory
from task_rig import running

from alkstore_core import App, CodecError, ResultUnavailable, current_job
from alkstore_core._store.records import Records
from alkstore_core._tasks.refs import waiters
from alkstore_core._workflows.engine import conversation
from alkstore_mem.testing import drain


async def stages(job):
    """Publish a value before a step, and another before a wait."""
    job.publish("stage", "packing")
    await job.step("pack", int)
    job.publish("stage", "packed")
    await job.wait_for("go")


@pytest.mark.pooler
async def test_get_is_woken_by_a_step_a_wait_and_the_end(site, monkeypatch):
    """Callers wait for values without the periodic check. One that never comes raises."""
    monkeypatch.setattr(waiters, "RECHECK_S", 1000)
    may_end = asyncio.Event()

    async def work():
        await may_end.wait()

    async def body(job):
        job.publish("step", 1)
        await job.step("work", work)
        job.publish("wait", 2)
        await job.wait_for("go")
        job.publish("end", None)

    site.deploy(body)
    ref = await site.flow.enqueue()
    names = "step", "wait", "end", "never"
    step, wait, end, never = [asyncio.create_task(ref.get(n, timeout=None)) for n in names]
    with pytest.raises(TimeoutError):
        await ref.get("step", timeout=0.01)
    async with running(site.app):
        assert await step == 1
        may_end.set()
        assert await wait == 2
        await ref.signal("go")
        assert await end is None
        with pytest.raises(ResultUnavailable):
            await never


@on_memory
async def test_get_checks_the_type_and_the_task(site):
    """A value of another type raises, and the ref of another task finds nothing."""
    await site.start(stages)
    with pytest.raises(CodecError):
        await site.ref.get("stage", int)
    with pytest.raises(ResultUnavailable):
        await site.child.ref(site.ref.id).get("stage")
    assert await site.app.ref(site.ref.id).get("stage", str) == "packed"


@on_memory
@pytest.mark.parametrize("change", ["raises", "inserts a step"])
async def test_a_replay_shows_no_older_value(site, change):
    """New code stops or works in the middle of its replay. Clients keep the latest value."""

    async def look():
        site.do(await site.ref.get("stage"))

    async def changed(job):
        job.changed("look")
        job.publish("stage", "packing")
        if change == "raises":
            raise KeyError
        await job.step("look", look)
        await stages(job)

    await site.start(stages)
    await site.ref.signal("go")
    await site.redeploy(changed)
    await look()
    assert set(site.effects) == {"packed"}


@on_memory
async def test_a_deploy_can_remove_a_publish(site):
    """New code publishes less often than the old had. Its next value is still shown."""

    async def changed(job):
        await job.step("pack", int)
        await job.wait_for("go")
        job.publish("stage", "shipped")
        await job.wait_for("delivered")

    await site.start(stages)
    await site.redeploy(changed)
    await site.go()
    assert await site.ref.get("stage") == "shipped"


@on_memory
async def test_finally_publishes_only_when_it_is_reached(site):
    """A wait unwinds the function through `finally`, which shows nothing. A failure does."""

    async def body(job):
        try:
            await stages(job)
            raise KeyError
        finally:
            job.publish("stage", "over")

    await site.start(body)
    assert await site.ref.get("stage") == "packed"
    assert (await site.go()).state == "failed"
    assert await site.ref.get("stage") == "over"


@pytest.mark.parametrize("ending", ["success", "cancel"])
async def test_values_last_as_long_as_the_status(site, store, clock, ending):
    """A value is older than `keep_result` when its job ends. It expires with the job's status."""

    async def pass_days(days):
        await clock.advance(days * 86_400)
        await Records(store).prune()

    await site.start(stages)
    await pass_days(1000)
    await (site.go() if ending == "success" else site.ref.cancel())
    await pass_days(998)
    assert await site.ref.get("stage") == "packed"
    await clock.advance(2 * 86_400)
    assert (await site.ref.status()).state == "unknown"
    with pytest.raises(ResultUnavailable):
        await site.ref.get("stage")


@on_memory
@pytest.mark.parametrize("limit", ["MAX_NAMES", "MAX_BYTES"])
async def test_published_values_have_limits(site, monkeypatch, limit):
    """Replacing a value takes no room, but a name beyond the limit raises."""
    monkeypatch.setattr(conversation, limit, 2)
    status = await site.start(lambda job: [job.publish(name, 1) for name in "abbac"])
    assert "cannot publish 'c'" in status.last_error


@on_memory
@pytest.mark.parametrize(
    ("decorator", "body", "error"),
    [
        ("workflow", lambda job: job.step_sync("s", lambda: job.publish("a", 1)), "inside step"),
        ("workflow", lambda job: job.step_sync("s", lambda: job.on_cancel(None)), "inside step"),
        ("task", lambda job: job.step_sync("s", lambda: job.continue_with(0)), "inside step"),
        ("task", lambda job: job.publish("a", 1), "@app.workflow"),
        ("task", lambda job: job.receive_sync("in"), "@app.workflow"),
        ("workflow", lambda job: job.on_cancel(print), "task.bind(...)"),
    ],
)
async def test_misplaced_calls_fail_at_once(site, decorator, body, error):
    """A call that a replay could skip makes the job dead in its first attempt."""
    status = await site.start(body, decorator)
    assert (status.state, status.attempts) == ("failed", 1)
    assert error in status.last_error


@on_memory
async def test_get_restores_the_unset_fields_of_a_model(site):
    """A partial update must not look as if its defaults were given, also through the chain."""

    class Patch(pydantic.BaseModel):
        name: str = ""
        email: str | None = None

    def body(job):
        job.publish("patch", Patch(name="new"))
        job.continue_with(site.child.bind("next"))

    await site.start(body)
    for ref in (site.ref, site.ref.chain):
        assert (await ref.get("patch", Patch)).model_dump(exclude_unset=True) == {"name": "new"}


@on_memory
async def test_a_retry_that_fails_sooner_shows_no_older_value(site):
    """The first attempt has published twice before its error, and the second only once."""

    def body(job):
        for number in range(3 - job.attempt):
            job.publish("number", number)
        raise ConnectionError

    assert (await site.start(body, max_attempts=2)).state == "failed"
    assert await site.ref.get("number") == 1


@on_memory
async def test_get_does_not_wait_for_an_expired_job(store, clock):
    """It raises although no worker has swept the job yet."""
    ref = await App(store).workflow(name="late")(lambda: None).using(expires=10).enqueue()
    await clock.advance(11)
    with pytest.raises(ResultUnavailable, match="is expired"):
        await ref.get("stage")


@on_memory
async def test_get_follows_a_successor_of_another_task(store):
    """The ref's task applies only to its own job."""
    app = App(store)
    ship = app.workflow(name="ship")(lambda: current_job().publish("stage", "shipped"))
    pack = app.workflow(name="pack")(lambda: current_job().continue_with(ship.bind()))
    ref = await pack.enqueue()
    await drain(app)
    assert await ref.get("stage") == "shipped"
