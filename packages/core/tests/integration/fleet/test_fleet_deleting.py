"""Delete chosen dead jobs with `Fleet`, `SyncFleet` and the command line."""

import asyncio
import json
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from alkstore_core import InvalidArgument, open_store
from alkstore_core._state import frameworks
from alkstore_core._store.records import Records
from alkstore_core.cli._root import root
from alkstore_core.fleet import BulkResult, JobFilter
from alkstore_core.fleet._bulk import Plan
from alkstore_core.sync import SyncFleet, SyncStore
from alkstore_core.worker import App, ExternalWorker, Fail, current_job
from alkstore_mem.testing import drain


async def bury(queue, count):
    """Add dead jobs, and return their ids."""
    ids = await queue.enqueue_many(range(count))
    for job in await queue.claim_batch("w", count):
        await job.fail("boom")
    return ids


async def test_only_the_chosen_dead_jobs_are_deleted(store, fleet):
    """Deleting spares pending jobs, other queues, and a job that was redriven and died again."""
    first, second, _ = await bury(queue := store.queue("q"), 3)
    with pytest.raises(InvalidArgument, match="all=True"):
        await fleet.delete_dead_matching(state=[])
    assert [await fleet.delete_dead(name, first) for name in "xqq"] == [False, True, False]
    plan = await Plan.read(fleet, "delete_dead", JobFilter(text="boom"))
    again = await queue.redrive(second)
    assert not await fleet.delete_dead("q", again)
    await (await queue.claim_one("w")).fail("boom")
    assert await plan.apply() == BulkResult(1, 1)
    assert [(job.id, job.state) for job in await fleet.search()] == [(again, "failed")]


async def test_a_deletion_and_a_redrive_never_both_succeed(store, fleet):
    """Each dead job is deleted and redriven at once, beside a claim. Exactly one of them wins."""
    queue = store.queue("q")
    for job_id in await bury(queue, 10):
        plan = await Plan.read(fleet, "delete_dead", JobFilter(text=str(job_id - 1)))
        result, new, claimed = await asyncio.gather(
            plan.apply(), queue.redrive(job_id), queue.claim_one("w")
        )
        claimed = claimed or await queue.claim_one("w")
        assert (result.done, claimed and claimed.job.id) == (int(new is None), new)


@pytest.mark.parametrize("how", ["delete", "purge"])
async def test_deleting_a_workflow_has_the_effects_of_a_purge(store, fleet, how):
    """A child workflow with a step, a group and an unread message dies, and so does one with a
    unique key. Neither way of removing them touches a record. The parent then fails, and a new job
    gets the key and the group.
    """
    app, children, ran = App(store), App(store), []

    async def charge(order: int) -> None:
        await current_job().step("charge", lambda: ran.append(order))
        await current_job().wait_for("go")
        raise Fail("declined")

    pay, _ = (each.workflow(name="pay")(charge) for each in (app, children))

    @app.workflow(name="parent")
    async def parent() -> None:
        await current_job().gather("all", [pay.using(group="g").bind(1)])

    async def records():
        return {each.key: each.version async for each in Records(store).scan("")}

    waiting, keyed = await parent.enqueue(), await pay.using(unique_key="k").enqueue(2)
    await drain(app, replay=False)
    await keyed.send("notes", "unread")
    for job in await fleet.search(task=pay):
        await fleet.signal(job.ref, "go", None)
    await drain(children, collect_errors=True, replay=False)
    before = await records()
    assert (len(before) > 5, (await waiting.status()).state) == (True, "pending")
    if how == "delete":
        assert await fleet.delete_dead_matching(task=pay) == BulkResult(2, 0)
    else:
        assert await store.queue("pay").purge_dead() == 2
    assert (await records(), await fleet.search(task=pay)) == (before, [])
    await pay.using(unique_key="k", group="g").enqueue(3)
    await drain(app, collect_errors=True, replay=False)
    states = [(await ref.status()).state for ref in (waiting, keyed)]
    assert (sorted(ran), states) == ([1, 2, 3], ["failed", "unknown"])


async def test_kept_celery_failures_are_deleted_like_dead_jobs(store, fleet, monkeypatch):
    """Celery tasks raise or succeed. Deleting spares a success, and a failure that was redriven."""
    call = frameworks.TaskCall("pay", "id", {})
    framework = SimpleNamespace(read=lambda _: call, rewrite=lambda job, _: job.payload)
    monkeypatch.setattr(frameworks, "_load", lambda _: framework)
    worker = ExternalWorker(
        store, "w", status=tuple, describe=lambda job: (job, "pay", {}), keep_finished="1h"
    )
    queue = store.queue("celery")

    async def end(ref, state):
        await queue.enqueue({"body": "", "properties": {"delivery_info": {}}})
        await (handle := await queue.claim_one("w")).ack()
        worker.ended(handle.job, state, ref=f"{ref:032}", error="boom")
        await worker._write()

    for ref, state in enumerate(("failed", "failed", "failed", "succeeded"), 1):
        await end(ref, state)
    assert [await fleet.delete_dead("celery", n) for n in (1, 4)] == [True, False]
    plan = await Plan.read(fleet, "delete_dead", JobFilter())
    await end(2, "failed")
    assert await plan.apply() == BulkResult(1, 1)
    assert [job.id for job in await fleet.search()] == [5, 4]


@pytest.mark.usefixtures("blocking_calls")
def test_commands_delete_only_after_a_confirmation(path):
    """`dead delete` needs ids that are all dead, and a yes. `search` and `SyncFleet` delete too."""
    url = f"sqlite:///{path}"

    def cli(line, answer="y"):
        return CliRunner().invoke(root, line, input=answer, env={"ALKSTORE_URL": url})

    with SyncStore(open_store(url)) as store:
        (queue := store.queue("q")).enqueue_many(range(1, 7))
        for job in queue.claim_batch("w", 6):
            job.fail("boom")
        assert cli("dead delete q").exit_code == cli("search --delete-dead").exit_code == 2
        assert "no dead job 9, so nothing" in cli("dead delete q 1 9").output
        assert "Permanently delete 1 dead job of 'q'?" in cli("dead delete q 1", "n").output
        assert json.loads(cli("dead delete q 1 2 2 --yes --json").stdout) == {"deleted": 2}
        assert "1 job deleted" in cli("search --text 3 --delete-dead").output
        assert SyncFleet(store).delete_dead(queue, 4)
        assert SyncFleet(store).delete_dead_matching(text="5") == BulkResult(1, 0)
        assert [job.id for job in queue.dead_jobs()] == [6]
