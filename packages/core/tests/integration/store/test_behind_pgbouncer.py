"""Tasks and their tools with nothing but the address of a PgBouncer in transaction mode."""

import asyncio
import itertools
import json
import os
import subprocess
import sys
import threading
from pathlib import Path
from urllib.parse import urlsplit

import httpx
import psycopg
import pytest
from click.testing import CliRunner
from pgbouncer import SERVER_CONNECTIONS, PgBouncer
from task_rig import reaches, running
from waiting import until

from alkstore_core import open_store
from alkstore_core.cli._root import root
from alkstore_core.fleet import Fleet
from alkstore_core.web import status_app
from alkstore_core.worker import App, TaskCancelled, current_job

pytestmark = [pytest.mark.slow, pytest.mark.drivers, pytest.mark.preloaded("django")]

TOKEN = "a-token-of-sixteen-characters"


@pytest.fixture
def pooled(postgres_url):
    """The pooler's URL, without any option."""
    with PgBouncer(postgres_url) as pooler:
        yield pooler.url


async def _work(seconds: int) -> int:
    await current_job().progress(0.5)
    await asyncio.sleep(seconds)
    return seconds


@pytest.mark.parametrize("query", ["", "?pgbouncer=true&poll_interval=0.1"])
async def test_worker_with_a_hundred_tasks_runs_through_the_pooler(pooled, query, caplog):
    """A worker with 100 tasks, and an App that enqueues jobs for it, both reach Postgres only
    through PgBouncer. Jobs run and return their results, and can be cancelled or paused. No warning
    is logged.
    """
    url = pooled + query

    async def alkstore(*arguments):
        done = await asyncio.to_thread(CliRunner().invoke, root, [*arguments, "--url", url])
        assert done.exit_code == 0, done.output
        return done.output

    async with open_store(url) as there, open_store(url) as here:
        worker, web, fleet, ticks = App(there, grace=0), App(here), Fleet(here), []
        for app in (worker, web):
            tasks = [app.task(_work, name=f"t{n}", keep_result=60) for n in range(100)]
            options = {"global_concurrency": 1, "rate_limit": "9/s", "keep_result": 60}
            limited = app.task(_work, name="limited", **options)
        worker.task(lambda: ticks.append(1), name="tick", every=1)
        events = []
        worker.consumer("events", "reader")(lambda: events.append(1))
        await alkstore("doctor", "--strict")
        await fleet.pause("t1")
        async with running(worker):
            await until(fleet.workers)
            waiting = await tasks[1].enqueue(0)
            refs = [await task.using(lock="a").enqueue(0) for task in (tasks[99], limited) * 2]
            assert await asyncio.gather(*(ref.result() for ref in refs)) == [0] * 4

            long = await tasks[0].enqueue(600)
            await reaches(long, state="running", progress=0.5)
            await alkstore("cancel", "t0", long.id)
            with pytest.raises(TaskCancelled):
                await long.result()

            assert (await waiting.status()).state == "pending"
            await alkstore("resume", "t1")
            assert await waiting.result() == 0
            await here.stream("events").publish(None)
            await until(lambda: ticks and events)

            transport = httpx.ASGITransport(status_app(here, token=TOKEN))
            headers = {"Authorization": f"Bearer {TOKEN}"}
            async with httpx.AsyncClient(transport=transport, headers=headers) as client:
                assert str(os.getpid()) in (await client.get("http://localhost/workers")).text
    assert caplog.messages == []


@pytest.mark.parametrize("level", ["REPEATABLE READ", "SERIALIZABLE"])
@pytest.mark.parametrize("plain", [True, False])
async def test_once_while_handlers_hold_every_server_connection(pooled, level, plain):
    """Running jobs hold all of PgBouncer's server connections, each in its own transaction. Each
    job then calls `once`, which guards its writes against being repeated. Every call returns true
    instead of hanging, because it uses only the connection that the job already holds.
    """
    barrier = (threading if plain else asyncio).Barrier(SERVER_CONNECTIONS)
    isolate = f"SET TRANSACTION ISOLATION LEVEL {level}"

    def credit_sync():
        with psycopg.connect(pooled, prepare_threshold=None) as tx:
            tx.execute(isolate)
            barrier.wait(20)
            return current_job().once_sync(tx)

    async def credit():
        async with await psycopg.AsyncConnection.connect(pooled, prepare_threshold=None) as tx:
            await tx.execute(isolate)
            await barrier.wait()
            return await current_job().once(tx)

    async with open_store(pooled) as store:
        app = App(store)
        task = app.task(credit_sync if plain else credit, keep_result=60, max_attempts=1)
        refs = [await task.enqueue() for _ in range(SERVER_CONNECTIONS)]
        async with running(app), asyncio.timeout(20):
            assert all(await asyncio.gather(*(ref.result() for ref in refs)))


def test_django_with_a_supervised_worker(pooled, tmp_path):
    """A Django project's only database setting is a `DATABASES` entry that points to PgBouncer. It
    can migrate, enqueue jobs, run them in a supervised worker and read their results.
    """
    address = urlsplit(pooled)
    database = {
        "ENGINE": "django.db.backends.postgresql",
        "NAME": address.path[1:],
        "USER": address.username,
        "HOST": address.hostname,
        "PORT": address.port,
    }
    environment = os.environ | {
        "SHOP_DATABASE": json.dumps(database),
        "DJANGO_SETTINGS_MODULE": "shop.settings",
        "PYTHONPATH": str(Path(__file__).parents[1] / "frameworks/django_project"),
    }
    command = [sys.executable, "-m", "shop.scenario", "--concurrency=1", "--processes=1"]
    done = subprocess.run(
        command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    # One of the project's tasks asks for a retry.
    # The lines before the log are the system check of the project's cron task without a zone.
    log = list(itertools.dropwhile(lambda line: not line[:4].isdigit(), done.stderr.splitlines()))
    assert [line for line in log if " INFO " not in line] == [
        line for line in log if " WARNING " in line and "0 s: again" in line
    ]


async def test_concurrent_enqueues_create_one_job_for_each_unique_key(pooled):
    """Through PgBouncer, two batches and several single enqueues use the same six unique keys at
    the same time. Each key ends up with one job, and every caller gets that job's id.
    """
    async with open_store(pooled) as store:
        task = (app := App(store)).task(_work, name="work")
        modes = enumerate(["finished", "started"] * 3)
        calls = [task.using(unique_key=key, unique_until=mode).bind(0) for key, mode in modes]
        for ref in (await app.enqueue_many(calls[:4]))[2:]:
            await ref.cancel()
        forward, backward, *single = await asyncio.gather(
            app.enqueue_many(calls), app.enqueue_many(calls[::-1]), *(c.enqueue() for c in calls)
        )
        assert len({tuple(r.id for r in refs) for refs in (forward, backward[::-1], single)}) == 1
        assert (await store.queue("work").stats()).ready == len(calls)
