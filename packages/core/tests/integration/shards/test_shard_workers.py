"""Shards share a worker's slots, and one that fails does not hold up the others."""

import asyncio
import contextlib
import random
import signal
import subprocess
import sys
from collections import Counter

import psutil
import psycopg
import pytest
from task_rig import running
from waiting import until

from alkstore_core import DatabaseError
from alkstore_core._worker.jobs import pool
from alkstore_core.worker import App, current_job

pytestmark = [pytest.mark.slow, pytest.mark.preloaded]

NAMES = (None, "eu", "us")


def in_memory(**options):
    """Return an App with two shards."""
    return App("mem:", shards={"eu": "mem:", "us": "mem:"}, grace=0, **options)


@pytest.mark.parametrize("concurrency", [1, 2, 7])
async def test_limits_of_a_process_hold_across_shards(concurrency):
    """One worker runs 90 jobs that are spread over the main store and two shards. The concurrency
    limits of the worker, of each task and of a named queue hold for all three databases together.
    Every job runs exactly once.
    """
    app, rng = in_memory(concurrency=concurrency, queues={"few": 2}), random.Random(concurrency)
    now, peak, done = Counter(), Counter(), []

    def define(name, counted, **options):
        async def work() -> None:
            now.update(counted)
            for key in counted:
                peak[key] = max(peak[key], now[key])
            await asyncio.sleep(rng.random() / 200)
            now.subtract(counted)
            done.append(current_job().id)

        return app.task(work, name=name, **options)

    tasks = [
        define("free", ["all"]),
        define("single", ["all", "single"], concurrency=1),
        define("queued", ["all", "few"], queue="few"),
        define("both", ["all", "few", "both"], queue="few", concurrency=1),
    ]
    refs = [await rng.choice(tasks).using(shard=rng.choice(NAMES)).enqueue() for _ in range(90)]
    async with running(app):
        await until(lambda: len(done) >= len(refs))
    assert sorted(done) == sorted(ref.id for ref in refs)
    limits = {"all": concurrency, "few": 2, "single": 1, "both": 1}
    assert {key: count for key, count in peak.items() if count > limits[key]} == {}
    await app.close()


@pytest.mark.parametrize(("slots", "limit"), [(1, None), (10, 1)])
async def test_shards_take_turns(slots, limit, monkeypatch):
    """When all shards have backlogs and only one job can run at a time, the worker alternates
    between the shards.
    """
    monkeypatch.setattr(pool, "SHORTEST_S", 60)
    monkeypatch.setattr(pool, "LONGEST_S", 60)
    app, order, gate = in_memory(concurrency=slots), [], asyncio.Event()

    @app.task(concurrency=limit, keep_result=60)
    async def work() -> None:
        order.append(current_job().shard)
        await gate.wait()

    async with running(app):
        gate.set()
        for name in NAMES:
            await (await work.using(shard=name).enqueue()).result()
        gate.clear()
        for name in NAMES:
            await app.enqueue_many(work.using(shard=name).bind() for _ in range(20))
        gate.set()
        await until(lambda: len(order) == 63)
    assert set(order[12:18]) == set(NAMES)
    await app.close()


async def test_one_shard_can_use_every_slot():
    """Four jobs of one shard fill all four slots of a worker. Each enqueues a job in another shard
    and awaits its result. A job gives up its slot while it awaits a result, so all eight jobs
    finish.
    """
    app, barrier = in_memory(concurrency=4), asyncio.Barrier(4)

    @app.task(keep_result=60)
    async def meet(nested: bool) -> None:
        await barrier.wait()
        if nested:
            await (await meet.using(shard="us").enqueue(nested=False)).result()

    refs = [await meet.using(shard="eu").enqueue(nested=True) for _ in range(4)]
    async with running(app):
        await asyncio.gather(*(ref.result() for ref in refs))
    await app.close()


@pytest.mark.parametrize("frozen", [None, "eu"])
async def test_a_frozen_store_holds_up_no_other(frozen, databases, proxy_to, monkeypatch):
    """A worker serves two Postgres databases. One stops responding while its jobs fill all of the
    worker's slots. The jobs of the other database still run. The stuck jobs finish once their
    database responds again.
    """
    monkeypatch.setattr(pool, "STALLED_S", 0.2)
    healthy = "eu" if frozen is None else None
    with databases.empty() as first, databases.empty() as second:
        proxy = await proxy_to(first)
        urls = {frozen: proxy.url, healthy: second}
        app, started = App(urls[None], shards={"eu": urls["eu"]}, concurrency=2), []
        proceed = asyncio.Event()

        @app.task(keep_result=60)
        async def work(blocks: bool) -> None:
            started.append(current_job().shard)
            if blocks:
                await proceed.wait()
                # Resuming the proxy cuts this call's connection.
                with contextlib.suppress(DatabaseError):
                    await current_job().store.now()

        async def run_on(shard):
            await (await work.using(shard=shard).enqueue(blocks=False)).result()

        proxy.stall()
        async with running(app):
            await run_on(healthy)
            proxy.resume()
            refs = [await work.using(shard=frozen).enqueue(blocks=True) for _ in range(3)]
            await until(lambda: started.count(frozen) == 2)
            proxy.stall()
            proceed.set()
            for _ in range(5):
                await run_on(healthy)
            proxy.resume()
            await asyncio.gather(*(ref.result() for ref in refs))
        assert started.count(frozen) == 3
        await app.close()


APP = """
import os, sys, time
import psycopg
from alkstore_core.worker import App, current_job

URLS = {None: os.environ["MAIN_URL"], "eu": os.environ["EU_URL"]}
app = App(URLS[None], shards={"eu": URLS["eu"]}, concurrency=4, grace=1)

@app.task(name="pay", max_attempts=20, visibility_timeout=3, backoff=0)
def pay(n: int) -> None:
    with psycopg.connect(URLS[current_job().shard]) as connection:
        if current_job().once_sync(connection):
            connection.execute("INSERT INTO paid VALUES (%s)", (n,))
"""


@pytest.mark.slow
async def test_killing_a_server_loses_nothing(cluster, tmp_path):
    """A worker runs jobs that each insert one row, in the main store and in a shard. Midway, the
    shard's Postgres server and the worker's child process are killed. After both have restarted,
    each database has exactly one row for each of its jobs.
    """

    def paid(server):
        with psycopg.connect(server.url) as connection:
            return sorted(n for (n,) in connection.execute("SELECT n FROM paid"))

    with contextlib.ExitStack() as stack:
        main, eu = cluster.server(), cluster.server()
        for server in (main, eu):
            stack.callback(server.stop, signal.SIGQUIT)
            with psycopg.connect(server.url) as connection:
                connection.execute("CREATE TABLE paid (n int)")
        app = App(main.url, shards={"eu": eu.url})

        @app.task(name="pay", max_attempts=20, visibility_timeout=3, backoff=0)
        def pay(n: int) -> None: ...

        async def enqueue(shard, numbers):
            await app.enqueue_many(pay.using(shard=shard).bind(n) for n in numbers)

        await enqueue("eu", range(60))
        eu.stop(signal.SIGQUIT)
        (tmp_path / "jobs.py").write_text(APP)
        command = [sys.executable, "-c", "from alkstore_core.cli._entry import main; main()"]
        worker = psutil.Popen(
            [*command, "worker", "jobs:app", "--processes", "1"],
            cwd=tmp_path,
            env={"MAIN_URL": main.url, "EU_URL": eu.url},
            stderr=stack.enter_context((tmp_path / "log").open("w")),
            stdout=subprocess.DEVNULL,
        )
        stack.callback(worker.wait)
        stack.callback(lambda: worker.poll() is None and worker.kill())
        async with asyncio.timeout(120):
            await enqueue(None, range(10))
            await until(lambda: len(paid(main)) == 10)
            eu.start()
            await until(lambda: paid(eu))
            eu.stop(signal.SIGQUIT)
            for child in worker.children():
                child.kill()
            await enqueue(None, range(10, 20))
            await until(lambda: len(paid(main)) == 20)
            eu.start()
            await until(lambda: len(paid(eu)) >= 60)
        eu_paid = paid(eu)
        eu.stop(signal.SIGQUIT)
        worker.terminate()
        assert worker.wait(30) == 0
        assert (paid(main), eu_paid) == ([*range(20)], [*range(60)])
        assert "cannot open shard 'eu'" in (tmp_path / "log").read_text()
        await app.close()
