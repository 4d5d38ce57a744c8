"""A job's log is stored on its shard."""

import logging

from alkstore_core import App, job_log_fields
from alkstore_core.fleet import Fleet
from alkstore_mem import MemStore


async def test_log_is_on_the_shard_of_its_job(caplog):
    """A worker runs a job on its main store and one on a shard, which have the same row id. Each
    database has only its own job's log, and `task_id` is the id that includes the shard.
    """
    caplog.set_level(logging.INFO, "shop")
    async with MemStore() as main, MemStore() as eu:
        app = App(main, shards={"eu": eu}, keep_logs=True)

        @app.task(keep_result=60)
        def work() -> None:
            logging.getLogger("shop").info(job_log_fields()["task_id"])

        refs = [await work.enqueue(), await work.using(shard="eu").enqueue()]
        await app.run(burst=True, signals=False)

        for store, own in zip((main, eu), refs, strict=True):
            runs = [run for ref in refs for run in await Fleet(store).logs(ref.id)]
            assert [line.message for run in runs for line in run.lines] == [own.id]
