"""A task worker dead-letters expired jobs and deletes old data in the background."""

import asyncio

from task_probes import WithProbes
from task_probes import echo as _echo
from task_rig import counts, reaches, running
from waiting import until

from alkstore_core import EnqueueOpts
from alkstore_core._store.records import Records
from alkstore_core.worker import current_job


class TestMaintenance(WithProbes):
    """What the maintenance covers, and how often it runs."""

    async def test_worker_deletes_old_records_and_dead_jobs(self, app, store, clock):
        """Jobs leave data behind, such as results, unique keys and locks, and some jobs become
        dead. A running worker deletes that data and the dead jobs once their retention periods have
        passed.
        """

        @app.task(name="t", keep_result=60, keep_dead=60)
        async def everything(value: int):
            await current_job().progress(1)
            async with store.transaction() as tx:
                await current_job().once(tx)
            await _echo(value)

        async def is_clean():
            await clock.advance(40_000)
            kinds = {each.key.split("/")[0] async for each in Records(store).scan("")}
            return not kinds & {"job", "once", "unique", "lock", "waiter", "cancel"}

        await everything.using(delay=50, expires=5, unique_key="late").enqueue(0)
        refs = [await everything.using(unique_key=n, lock="a").enqueue(n) for n in (-1, 0, 1)]
        async with running(app):
            for ref in refs:
                await reaches(ref, finished=True)
            assert not await is_clean()
            await until(is_clean)
            await counts(store.queue("t"), dead=0)

    async def test_finished_jobs_do_not_trigger_extra_clean_up_checks(
        self, app, probe, monkeypatch
    ):
        """At regular intervals, a worker asks whether it is its turn to delete old data.
        The test's clock stands still while the worker runs five jobs, so the worker asks only once.
        """
        share, asked = Records.share_check, []

        async def counting(records, key, interval):
            if key.startswith("chore/clean/"):
                asked.append(key)
            await asyncio.sleep(0)
            return await share(records, key, interval)

        monkeypatch.setattr(Records, "share_check", counting)
        async with running(app):
            await until(lambda: asked)
            for _ in range(5):
                await (await probe.enqueue()).result()
        assert len(asked) == 1

    async def test_maintenance_leaves_other_queues_alone(self, app, store, clock):
        """Two jobs have passed their `expires`: one belongs to a worker's task, and one is in a
        queue that the worker does not serve. The worker marks only the first as dead.
        """
        await store.queue("other").enqueue(None, EnqueueOpts(expires=5))
        await app.task(lambda: None, name="t").using(expires=5).enqueue()
        await clock.advance(5)

        async def has_died():
            # On Postgres, the first sweep skips the job if the first claim is setting it aside.
            await clock.advance(10)
            return (await store.queue("t").stats()).dead

        async with running(app):
            await until(has_died)
        assert (await store.queue("other").stats()).dead == 0
