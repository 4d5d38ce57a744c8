"""Workflows across real worker processes. ALKSTORE_TEST_FULL=1 runs them at full size."""

import asyncio
import contextlib
import signal
import statistics
from collections import defaultdict
from functools import partial
from random import Random

import pytest
from process_fleet import FULL, fleet, pooled_at_full_size, url  # noqa: F401 - fixtures
from sqlalchemy import text

from alkstore_core import DatabaseError

pytestmark = [
    pytest.mark.slow,
    pytest.mark.timeout(1800 if FULL else 180),
    pytest.mark.pooler,
    pytest.mark.preloaded,
]


@pytest.mark.repeat_on("postgres")
async def test_workflows_finish_when_workers_are_killed_or_frozen(fleet, monkeypatch):  # noqa: F811
    """While worker processes are killed and frozen, every workflow finishes, and each of its
    `job.transaction` calls takes effect exactly once.
    """
    orders, faults, lease = (1000, 8, 3) if FULL else (30, 1, 1)
    random = Random(30)
    monkeypatch.setenv("FLOW_LEASE", str(lease))
    async with fleet.store.transaction() as tx:
        await tx.connection.execute(text("CREATE TABLE ledger (number INTEGER, entry TEXT)"))
    tasks = [fleet.task(name, lambda number: number) for name in ("order", "plain_order")]
    await fleet.grow(3)
    refs = await fleet.app.enqueue_many(tasks[n % 2].bind(n) for n in range(orders))

    async def approve():
        for number in random.sample(range(orders), orders):
            await asyncio.sleep(random.uniform(0, 0.06))
            while True:
                # A frozen worker may hold SQLite's write lock.
                with contextlib.suppress(DatabaseError):
                    async with fleet.store.transaction() as tx:
                        assert await refs[number].signal("approval", -number, tx=tx)
                    break

    async def disturb():
        for fault in range(faults):
            # An order writes six notes.
            await fleet.progress(6 * orders * fault // faults + random.randrange(10, 50))
            random.shuffle(fleet.workers)
            fleet.workers.pop().kill()
            fleet.workers[0].send_signal(signal.SIGSTOP)
            await asyncio.sleep(lease + 1.2)
            fleet.workers[0].send_signal(signal.SIGCONT)
            await fleet.grow(int(FULL))

    await asyncio.gather(approve(), disturb())
    await fleet.finish()
    async with fleet.store.transaction() as tx:
        rows = sorted(map(tuple, await tx.connection.execute(text("SELECT * FROM ledger"))))
    charges = {number: entry.split()[1] for number, entry in rows}
    assert rows == [
        (n, entry)
        for n in range(orders)
        for entry in (f"close {charges[n]} {-n} {[n, n + 1, n + 2]}", f"open {charges[n]}")
    ]


async def _kill_busy_workers(fleet, messages, random):  # noqa: F811
    """Kill and replace a worker once in every 250 messages."""
    for handled in range(125, messages, 250):
        await fleet.progress(handled + random.randrange(50))
        # The worker that handled the latest message is probably handling another.
        pid = int(fleet.notes()[-1][1])
        fleet.workers.sort(key=lambda worker: worker.pid == pid)
        fleet.workers.pop().kill()
        await fleet.grow(1)


class _RollbackError(Exception):
    pass


@pytest.mark.parametrize("url", ["postgres"], indirect=True)
@pytest.mark.timeout(1500)
@pytest.mark.parametrize("messages", [500, pytest.param(5000, marks=pytest.mark.repeat)])
async def test_messages_are_handled_once_and_in_order_under_kills(fleet, monkeypatch, messages):  # noqa: F811
    """Ten senders make every request twice, to workflows that the first message starts and that
    continue in a new job after every 50. They `ask`, or `send` in their own transactions and roll
    some back. While worker processes are killed, every request is handled exactly once, in its
    sender's order.
    """
    random, accepted = Random(50), defaultdict(list)
    monkeypatch.setenv("FLOW_LEASE", "2")
    async with fleet.store.transaction() as tx:
        await tx.connection.execute(text("CREATE TABLE ledger (number INT, entry TEXT, id SERIAL)"))
    declare = partial(fleet.app.workflow, max_attempts=999, backoff=0, visibility_timeout=2)
    tasks = [declare(lambda number: number, name=name) for name in ("collect", "plain_collect")] * 2
    await fleet.grow(2)

    def call(number, entry, tx=None):
        return tasks[number].using(unique_key=number, idempotency_key=entry, tx=tx).bind(number)

    async def send(number, entry, *, commits=True):
        with contextlib.suppress(_RollbackError):
            async with fleet.store.transaction() as tx:
                value = entry if commits else f"{entry} rolled back"
                await call(number, entry, tx).send("entries", ("latest", value))
                if not commits:
                    raise _RollbackError

    async def ask(number, entry):
        assert await call(number, entry).ask("entries", entry, str, timeout=120) == entry

    async def send_all(sender):
        for n in range(messages // 10):
            number, entry = random.randrange(len(tasks)), f"{sender} {n}"
            if n % 10 == sender:
                await send(number, entry, commits=False)
            request = ask if n % 25 == 2 * sender else send
            await asyncio.gather(request(number, entry), request(number, entry))
            accepted[number, sender].append(entry)

    async def is_idle():
        return not await fleet.store.queues()

    await asyncio.gather(_kill_busy_workers(fleet, messages, random), *map(send_all, range(10)))
    await asyncio.gather(*(send(number, "end") for number in range(len(tasks))))
    await fleet.wait(is_idle)
    await asyncio.gather(*(send(number, "end") for number in range(len(tasks))))
    assert await is_idle()
    handled = defaultdict(list)
    async with fleet.store.transaction() as tx:
        rows = await tx.connection.execute(text("SELECT number, entry FROM ledger ORDER BY id"))
        for number, entry in rows:
            handled[number, int(entry.split()[0])].append(entry)
    assert handled == accepted


@pooled_at_full_size
@(pytest.mark.alone if FULL else pytest.mark.slow)  # At full size, it checks the delays too.
@pytest.mark.repeat_on("sqlite")
async def test_signals_and_children_resume_a_job_that_is_suspending(fleet):  # noqa: F811
    """Several worker processes run jobs that each wait for a signal and a child. The signal may
    arrive, or the child may end, just as the job is being suspended, yet every job resumes. A
    parent whose child crashes its worker process resumes too.
    """
    jobs, together = (1000, 10) if FULL else (30, 15)
    race = fleet.task("race")
    await fleet.grow(3 if FULL else 2)
    for start in range(0, jobs, together):
        await fleet.app.enqueue_many([race.bind()] * together)
        await fleet.progress(2 * (start + together), "resumed")
    if FULL:
        delays = [float(seconds) for (seconds,) in fleet.notes("resumed")]
        assert (statistics.median(delays) < 1, max(delays) < 10) == (True, True)

    async def is_idle():
        return not await fleet.store.queues()

    await fleet.wait(is_idle)
    await fleet.task("survive", visibility_timeout=2).enqueue()
    await fleet.progress(1, "survived")
    await fleet.finish(dead=["crash"])
