"""After a deploy, workers replay suspended jobs so that none is left at a removed wait."""

import asyncio
import contextlib
import importlib
import json
import sys
import zipfile
from unittest.mock import AsyncMock

import pytest
from flow_rig import engine_independent, on_memory, stored_job
from task_rig import OnEveryEngine, counts, reaches, running
from waiting import until

from alkstore_core import App, DatabaseError, current_job
from alkstore_core._store.records import Records, record
from alkstore_core._workflows import deploys, listings, versions
from alkstore_core.fleet import Fleet
from alkstore_core.support.stored_names import WAITS_LISTED_KEY
from alkstore_core.worker import WorkflowHeld
from alkstore_mem.testing import drain


@pytest.fixture(autouse=True)
def quick(monkeypatch):
    """Shorten the pauses, which are in real time."""
    for name in ("GRACE_S", "PAUSE_S", "POLL_S"):
        monkeypatch.setattr(deploys, name, 0.01)


class TestChangedCode(OnEveryEngine):
    """Suspended jobs whose code or settings change."""

    @engine_independent
    async def test_deploy_may_add_remove_and_reorder_steps(self, store):
        """An `@app.task` job has saved the steps a, b and c, and is asleep. A deploy changes the
        steps to c, x, a and e, and declares that. The job succeeds, and runs only x and e.
        """
        calls = []

        def version(before, after):
            app = App(store)

            @app.task(name="order", keep_result=600)
            async def order() -> None:
                current_job().changed(*"abx")
                for name in before:
                    await current_job().step(name, calls.append, name)
                await current_job().sleep("pause", 10)
                for name in after:
                    await current_job().step(name, calls.append, name)

            return app, order

        old, order = version("abc", "d")
        ref = await order.enqueue()
        await drain(old)
        await drain(version("cx", "ae")[0], advance=True)
        assert ("".join(calls), (await ref.status()).state) == ("abcxe", "succeeded")

    @on_memory
    async def test_jobs_continue_after_each_deploy_that_removes_a_wait(self, store):
        """Twelve jobs are suspended, and need a "check" and then a "pay" signal. One deploy
        replaces the "check" wait with a step, and a second deploy removes the "pay" wait. After
        each deploy, every job resumes and runs the new code, although no signal is ever sent.
        """
        apps, calls = [App(store) for _ in range(3)], []

        @apps[0].task(name="order")
        async def first(number: int) -> None:
            await current_job().wait_for("check")
            await current_job().wait_for("pay")

        @apps[1].task(name="order")
        async def second(number: int) -> None:
            current_job().changed("check")
            await current_job().step("added", calls.append, number)
            await current_job().wait_for("pay")

        @apps[2].task(name="order")
        async def third(number: int) -> None:
            current_job().changed("check", "pay")
            await current_job().step("added", calls.append, number)
            calls.append(number + 12)

        await apps[0].enqueue_many(map(first.bind, range(12)))
        for app, total in zip(apps, (0, 12, 24), strict=True):
            await drain(app)
            assert sorted(calls) == list(range(total))

    @on_memory
    async def test_run_now_finishes_a_job_whose_wait_is_no_longer_needed(self, store):
        """A task waits for an approval signal only if a setting requires it, and a job is suspended
        at that wait. The setting is then turned off. `Fleet.run_now` makes the job run again, and
        it succeeds without the signal.
        """
        app, settings = App(store), {"approval": True}

        @app.task(name="order", keep_result=60)
        async def order() -> None:
            current_job().changed("approval")
            if settings["approval"]:
                await current_job().wait_for("approval")

        ref = await order.enqueue()
        await drain(app)
        settings["approval"] = False
        assert await Fleet(store).run_now("order", (await stored_job(store, ref)).id)
        await drain(app)
        assert (await ref.status()).state == "succeeded"


async def waits() -> None:
    """Wait for a signal, as the code before the deploy does."""
    await current_job().wait_for("approval")


async def skips() -> None:
    """Return at once, as the code after the deploy does."""
    current_job().changed("approval")


def release(store, function):
    """Return an App that runs `function` as the task `order`, and that task."""
    app = App(store, grace=0, queues=["mail"])
    return app, app.task(function, name="order", keep_result=600)


async def resumed(store, function):
    """Check once as a worker with this code would, and return the number of ready jobs."""
    tasks = release(store, function)[0].runners(store)[0].tasks
    await deploys.Deploys(Records(store), tasks).resume_all()
    return (await store.queue("order").stats()).ready


async def listed(store):
    """Return the record of a running worker, or `None` if no worker has registered."""
    return await anext(Records(store).scan("worker/"), None)


@pytest.mark.slow
async def test_job_resumes_after_the_last_old_worker_stops(store):
    """A job is suspended at a wait, and a rolling deploy removes that wait from the code. The job
    stays suspended as long as a worker with the old code is running. Once that worker stops, a
    worker with the new code finishes the job.
    """
    old, order = release(store, waits)
    ref = await order.enqueue()
    async with contextlib.AsyncExitStack() as new:
        async with running(old):
            await counts(store.queue("order"), delayed=1)
            await until(lambda: listed(store))
            assert await resumed(store, skips) == 0
            await new.enter_async_context(running(release(store, skips)[0]))
        await reaches(ref, state="succeeded")


@engine_independent
async def test_job_resumes_after_an_old_worker_is_killed(store, clock, monkeypatch):
    """A rolling deploy removes a wait from a task. A worker with the old code still suspends a job
    at that wait, and is then killed. Once the killed worker's registration in the database expires,
    a worker with the new code makes the job ready to run.
    """
    monkeypatch.setattr(deploys, "ROLLING_RECHECK_S", 0.01)
    old, order = release(store, waits)
    entry = {"queues": [["order"]], "versions": [versions.version_of(waits)]}
    await Records(store).reader().put_records([record("worker/old", entry, 45)])
    new = deploys.Deploys(Records(store), release(store, skips)[0].runners(store)[0].tasks)
    checking = asyncio.create_task(new.run())
    try:
        await until(lambda: Records(store).get(WAITS_LISTED_KEY))
        await order.enqueue()
        await drain(old)
        await clock.advance(46)
        await counts(store.queue("order"), ready=1)
    finally:
        checking.cancel()
        await asyncio.wait([checking])


@engine_independent
async def test_worker_of_another_queue_does_not_prevent_resuming(store):
    """A job is suspended at a wait, which a deploy then removes from the code. The first worker
    with the new code serves only the "mail" queue, which is not the job's queue. A second new
    worker, which does serve the job's queue, then starts and finishes the job.
    """
    old, order = release(store, waits)
    ref = await order.enqueue()
    await drain(old)
    async with running(release(store, skips)[0], queues=["mail"]):
        await until(lambda: listed(store))
        async with running(release(store, skips)[0], exclude_queues=["mail"]):
            await reaches(ref, state="succeeded")


@engine_independent
async def test_deploy_resumes_jobs_one_batch_at_a_time(store, monkeypatch):
    """Five jobs are suspended, and a deploy changes their code, so each needs a replay. With a
    batch size of two, only two jobs are made ready at first, even though two workers look for them.
    In the end, every job has been replayed exactly once.
    """
    monkeypatch.setattr(deploys, "BATCH", 2)
    monkeypatch.setattr(deploys, "GRACE_S", 0)
    runs = []

    async def same_wait() -> None:
        runs.append(current_job().id)
        await waits()

    old, order = release(store, waits)
    refs = [await order.enqueue() for _ in range(5)]
    await drain(old)
    assert await resumed(store, waits) == 0
    new = release(store, same_wait)[0]
    for _ in range(2):
        worker = deploys.Deploys(Records(store), new.runners(store)[0].tasks)
        await worker._search()
        await worker._resume_batches()
    await counts(store.queue("order"), ready=2, delayed=3)
    async with running(new):
        await until(lambda: len(runs) == 5)
        await counts(store.queue("order"), delayed=5)
    assert await drain(new) == []
    assert sorted(runs) == sorted(ref.id for ref in refs)


async def suspend_without_version(store, count):
    """Leave suspended jobs as release 0.3 did: without a version, a listing or the marker."""
    old, order = release(store, waits)
    refs = [await order.enqueue() for _ in range(count)]
    await drain(old)
    records = Records(store)
    session = records.reader()
    await records.discard([(r.key, r.version) async for r in records.scan("code/")])
    await session.delete_record(WAITS_LISTED_KEY, None)
    for ref in refs:
        wait = await records.get(f"step/{ref.id}/wait")
        value = {k: v for k, v in json.loads(wait.value).items() if k != "version"}
        await session.put_records([record(wait.key, value, 60, ref.id)])


async def test_jobs_suspended_without_a_version_are_resumed(store, monkeypatch):
    """The first worker lists them, a page at a time."""
    monkeypatch.setattr(listings, "PAGE", 2)
    await suspend_without_version(store, 3)
    assert await resumed(store, skips) == 3


@engine_independent
async def test_the_migration_lists_only_waits_without_a_version(store):
    """A job that the current code has suspended is not replayed because of it."""
    old, order = release(store, waits)
    await order.enqueue()
    await drain(old)
    await Records(store).reader().delete_record(WAITS_LISTED_KEY, None)
    await listings.list_unversioned_waits(Records(store))
    assert len(await Records(store).read_all("code/")) == 1


@engine_independent
async def test_a_migrated_store_is_not_scanned_again(store):
    """A scan reads the key of every step, so the marker spares later workers that cost."""
    await suspend_without_version(store, 1)
    await Records(store).reader().put_records([record(WAITS_LISTED_KEY, None)])
    assert await resumed(store, skips) == 0


@engine_independent
async def test_an_interrupted_migration_is_repeated(store, monkeypatch):
    """The database fails while the first worker lists the jobs. The next one resumes them."""
    await suspend_without_version(store, 1)
    with monkeypatch.context() as patch:
        patch.setattr(listings, "locate_waits", AsyncMock(side_effect=DatabaseError("down")))
        with pytest.raises(DatabaseError):
            await resumed(store, skips)
    assert await resumed(store, skips) == 1
    assert (await Records(store).get(WAITS_LISTED_KEY)).expires_at is None


async def test_message_holds_a_workflow_whose_topic_a_setting_has_renamed(store):
    """The job waits for the old topic, so it would otherwise never notice the message."""
    app, topics = App(store), ["old"]

    @app.workflow(name="order")
    async def order() -> int:
        return await current_job().receive(topics[0], int)

    ref = await order.enqueue()
    await drain(app)
    topics[0] = "new"
    await ref.send("new", 5)
    with pytest.raises(WorkflowHeld, match="old #1"):
        await drain(app)


async def test_signal_name_may_change_without_a_deploy(store):
    """A job waits for a signal whose name comes from a setting. While the job is suspended, the
    setting changes from "approval" to "consent", without a deploy. Sending "consent" lets the job
    finish, whereas a signal with an unrelated name leaves such a job pending.
    """
    names = ["approval"]

    async def order() -> str:
        current_job().changed("approval")
        return await current_job().wait_for(names[0], str)

    app, task = release(store, order)
    ref = await task.enqueue()
    await drain(app)
    names[0] = "consent"
    await ref.signal("consent", "yes")
    await drain(app)
    assert await ref.result() == "yes"
    other = await task.enqueue()
    await drain(app)
    await other.signal("unknown", "yes")
    await drain(app)
    assert (await other.status()).state == "pending"


def test_code_version_changes_with_the_python_files_of_the_package(tmp_path, monkeypatch):
    """Workers detect a deploy by a version that is computed from a workflow's source code. That
    version changes with any Python file in the workflow's package, even one in a zip archive. Text
    files in the package, and modules outside it, do not affect the version.
    """
    monkeypatch.syspath_prepend(tmp_path)
    for name in ("shop/__init__.py", "shop/rules/names.py", "other.py"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text("")
    (tmp_path / "shop/tasks.py").write_text("def order(): ...")
    function = importlib.import_module("shop.tasks").order

    def after_writing(name):
        (tmp_path / name).write_text("NAME = 'consent'")
        versions._source_digest.cache_clear()
        return versions.version_of(function)

    try:
        first = after_writing("other.py")
        assert after_writing("shop/notes.txt") == after_writing("other.py") == first
        assert after_writing("shop/rules/names.py") != first
        # An editable install adds an entry that is no folder, and a package may be in a zip file.
        second = after_writing("other.py")
        sys.modules["shop"].__path__.append("__editable__.shop.finder.__path_hook__")
        assert after_writing("other.py") == second
        with zipfile.ZipFile(tmp_path / "more.zip", "w") as archive:
            archive.writestr("shop/more.py", "")
        sys.modules["shop"].__path__.append(str(tmp_path / "more.zip/shop"))
        assert after_writing("other.py") != second
    finally:
        del sys.modules["shop"], sys.modules["shop.tasks"]
