"""The latest release reads the report of a current worker that has stacks in it."""

import asyncio
import subprocess
import sys

import pytest
from releases import LATEST

from alkstore_core import App, open_store
from alkstore_core.fleet import Fleet

pytestmark = pytest.mark.slow

READER = """
import asyncio, os, sys

import alkstore_core
from alkstore_core.fleet import Fleet

assert alkstore_core.__file__.startswith(os.environ["COMPAT_RELEASE"])


async def main(url, ref):
    async with alkstore_core.open_store(url) as store:
        print(*(job.queue for worker in await Fleet(store).workers() for job in worker.jobs))
        print((await alkstore_core.App(store).ref(ref).status()).state)


asyncio.run(main(*sys.argv[1:]))
"""


@pytest.mark.repeat
async def test_the_latest_release_lists_a_job_whose_stack_is_reported(environment_of, tmp_path):
    """A job with `keep_logs` hangs in a current worker, until the worker's report has its stack.
    The latest release lists that worker's job, and reads its status.
    """
    url, environment = f"sqlite:///{tmp_path}/jobs.db", environment_of(LATEST)
    async with open_store(url) as store:
        app, fleet = App(store, keep_logs=True), Fleet(store)

        @app.task(name="hangs")
        async def hangs() -> None:
            await released.wait()

        released, ref = asyncio.Event(), await hangs.enqueue()
        worker = asyncio.create_task(app.run(burst=True, signals=False))
        try:
            async with asyncio.timeout(60):
                while not any(j.stacks for each in await fleet.workers() for j in each.jobs):  # noqa: ASYNC110 - polls the database.
                    await asyncio.sleep(0.05)
            command = [sys.executable, "-c", READER, url, ref.id]
            read = await asyncio.to_thread(subprocess.check_output, command, env=environment)
        finally:
            released.set()
            await worker
    assert read.split() == [b"hangs", b"running"]
