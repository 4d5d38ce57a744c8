"""Test several processes on one database. For an in-process engine, tasks stand in for them."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

from alkstore_contract._time_limits import within
from alkstore_contract._tx_effects import expect_nothing, write_everything
from alkstore_contract.expect import expect, expect_equal
from alkstore_contract.properties import prop
from alkstore_contract.suite._elsewhere import client, elsewhere, time_passes
from alkstore_core import QueueOpts, StopToken

if TYPE_CHECKING:
    from alkstore_contract.case import Case
    from alkstore_contract.suite._elsewhere import Talk
    from alkstore_core import Store

JOBS = 30


async def produce(store: Store, line: Talk, who: int) -> None:
    """Enqueue jobs, both with single calls and in transactions."""
    for number in range(0, JOBS, 2):
        await store.queue("work").enqueue([who, number])
        async with store.transaction() as tx:
            await tx.enqueue_tx("work", [who, number + 1])
    line.say("over")


async def work(store: Store, line: Talk, who: int) -> None:
    """Ack jobs and send their payloads to the test, until a job has the payload `"over"`."""
    queue = store.queue("work")
    async with queue.wakes() as wakes:
        while True:
            handle = await queue.claim_one(f"worker {who}")
            if handle is None:
                await wakes.recv()
                continue
            payload = handle.job.payload.decode()
            expect(await handle.ack(), f"the ack of {payload} returned False")
            line.say(payload)
            if payload == '"over"':
                return


@prop("processes.once", decided="Queues/Claim", group="process", seconds=60)
async def once(case: Case) -> None:
    """With producers and workers in several processes, each job is processed once."""
    store = await client(case)
    workers = [await elsewhere(case, work, who) for who in range(3)]
    producers = [await elsewhere(case, produce, who) for who in range(2)]
    for producer in producers:
        await producer.hear()
    await store.queue("work").enqueue_many(["over"] * len(workers))
    done: list[str] = []

    async def listen(worker: Any) -> None:
        while (payload := await worker.hear()) != '"over"':
            done.append(payload)
        await worker.end()

    await asyncio.gather(*(listen(worker) for worker in workers))
    expected = sorted(f"[{who},{number}]" for who in range(2) for number in range(JOBS))
    expect_equal(sorted(done), expected, "the jobs that were done")


async def claim_and_hang(store: Store, line: Talk) -> None:
    """Claim a job, send its attempt number to the test, and wait to be killed."""
    handle = await store.queue("work").claim_one("doomed")
    line.say(None if handle is None else handle.job.attempts)
    await line.hear()


@prop("processes.killed.worker", decided="Queues/Claim", group="process")
async def killed_worker(case: Case) -> None:
    """A killed worker's job becomes claimable and wakes the queue when its claim expires."""
    store = await client(case)
    await store.queue("work", QueueOpts(visibility_timeout_s=1)).enqueue("job")
    worker = await elsewhere(case, claim_and_hang)
    expect_equal(await worker.hear(), 1, "the attempt of the worker to be killed")
    await worker.kill()
    async with store.queue("work").wakes() as wakes:
        await time_passes(case, 2)
        while (handle := await store.queue("work").claim_one("heir")) is None:
            await wakes.recv()
    expect_equal((handle.job.payload, handle.job.attempts), (b'"job"', 2), "the job")


async def begin_and_hang(store: Store, line: Talk) -> None:
    """Write in a transaction, and wait to be killed before the commit."""
    tx = await store.begin_tx()
    await write_everything(tx)
    line.say("written")
    await line.hear()
    await tx.commit()


@prop("processes.killed.transaction", decided="Transactions/One transaction", group="process")
async def killed_transaction(case: Case) -> None:
    """A transaction whose process is killed leaves no data and blocks no other client."""
    store = await client(case)
    other = await elsewhere(case, begin_and_hang)
    await other.hear()
    await expect_nothing(store, "while the transaction is open")
    await other.kill()
    async with within(5, "a write after the other process was killed"):
        await store.queue("after").enqueue("a write")
    await expect_nothing(store, "after the process was killed")


async def listen_to_all(store: Store, line: Talk) -> None:
    """Wait for new data on a channel, a queue and a stream in turn, and report each arrival."""
    async with (
        store.listen("news") as channel,
        store.queue("work").wakes() as queue,
        store.stream("log").subscribe("reader") as events,
    ):
        line.say("attached")
        for number in range(1, 6):
            # Notifications may be duplicated, so check for the new data after each one. If a
            # notification arrived before its data was committed, these loops would wait until the
            # test times out.
            while len(await store.stream("note").read_since(0, 100)) < number:
                await channel.recv()
            line.say("channel")
            while len(await store.queue("work").jobs()) < number:
                await queue.recv()
            line.say("queue")
            event = await events.recv()
            line.say(None if event is None else int(event.payload))


@prop("processes.wakes.outward", decided="Notify", group="process")
async def wakes_outward(case: Case) -> None:
    """A commit in this process wakes receivers in another, which can then read the data."""
    store = await client(case)
    other = await elsewhere(case, listen_to_all)
    await other.hear()
    for number in range(1, 6):
        async with store.transaction() as tx:
            await tx.notify_tx("news", number)
            await tx.publish_tx("note", number)
        expect_equal(await other.hear(), "channel", "what woke the other process")
        await store.queue("work").enqueue(number)
        expect_equal(await other.hear(), "queue", "what woke the other process")
        await store.stream("log").publish(number)
        expect_equal(await other.hear(), number, "the event that it was given")
    await other.end()


async def commit_on_demand(store: Store, line: Talk) -> None:
    """For each number that the test sends, commit an event, a job and a notification."""
    line.say("ready")
    while (number := await line.hear()) is not None:
        async with store.transaction() as tx:
            await tx.publish_tx("log", number)
            await tx.enqueue_tx("work", number)
            await tx.notify_tx("news", number)


@prop("processes.wakes.inward", decided="Notify", group="process")
async def wakes_inward(case: Case) -> None:
    """A commit in another process wakes receivers in this one, which can then read the data."""
    store = await client(case)
    other = await elsewhere(case, commit_on_demand)
    await other.hear()
    async with (
        store.listen("news") as channel,
        store.queue("work").wakes() as queue,
        store.stream("log").subscribe("reader") as events,
    ):
        for number in range(1, 6):
            await other.say(number)
            while len(await store.stream("log").read_since(0, 100)) < number:
                await channel.recv()
            while len(await store.queue("work").jobs()) < number:
                await queue.recv()
            event = await events.recv()
            expect_equal(event and int(event.payload), number, "the event")
    await other.say(None)
    await other.end()


async def lock_on_demand(store: Store, line: Talk) -> None:
    """Acquire a lock, send its token to the test, and release the lock when the test replies."""
    lock = await store.try_lock("door", "there", 300)
    line.say(None if lock is None else lock.token)
    await line.hear()
    line.say(lock is not None and await lock.release())


@prop("processes.locks", decided="Locks", group="process")
async def locks(case: Case) -> None:
    """A lock that one process holds cannot be taken in another, until it is released there."""
    store = await client(case)
    other = await elsewhere(case, lock_on_demand)
    token = await other.hear()
    expect(token is not None, "the free lock was not given")
    expect_equal(await store.try_lock("door", "here", 300), None, "while it is held elsewhere")
    await other.say("release")
    expect(await other.hear(), "the holder's release returned False")
    await other.end()
    lock: Any = await store.try_lock("door", "here", 300)
    expect(lock is not None, "the released lock was not given")
    expect(lock.token > token, f"token {lock.token} came after {token}")


async def lock_and_hang(store: Store, line: Talk) -> None:
    """Acquire a lock with a one-second lease, and wait to be killed."""
    lock = await store.try_lock("door", "doomed", 1)
    line.say(lock is not None)
    await line.hear()


@prop("processes.killed.lock", decided="Locks", group="process")
async def killed_lock(case: Case) -> None:
    """The lock of a process that was killed can be taken when its lease has expired."""
    store = await client(case)
    other = await elsewhere(case, lock_and_hang)
    expect(await other.hear(), "the free lock was not given")
    await other.kill()
    await time_passes(case, 2)
    # Poll, because no notification is sent when a lease expires.
    while await store.try_lock("door", "heir", 300) is None:  # noqa: ASYNC110
        await asyncio.sleep(0.05)


async def run_schedules(store: Store, line: Talk) -> None:
    """Run schedules until told to stop."""
    stop = StopToken()
    running = asyncio.ensure_future(store.run_schedules(stop))
    try:
        line.say("running")
        await line.hear()
    finally:
        stop.stop()
        await running
    line.say("over")


@prop("processes.scheduler", decided="Scheduler/Running", group="process")
async def scheduler(case: Case) -> None:
    """Runners in several processes fire each scheduled run once between them."""
    store = await client(case)
    runners = [await elsewhere(case, run_schedules) for _ in range(2)]
    for runner in runners:
        await runner.hear()
    schedule = await store.schedule("tick", "@every 1s", "work", 1)
    async with store.queue("work").wakes() as wakes:
        for count in (1, 2):
            await time_passes(case, 1)
            while len(await store.queue("work").jobs(limit=1_000)) < count:
                await wakes.recv()
    for runner in runners:
        await runner.say("stop")
        await runner.hear()
    (after,) = await store.schedules()
    boundaries = after.next_fire_at - schedule.next_fire_at
    jobs = await store.queue("work").jobs(limit=1_000)
    expect_equal(len(jobs), boundaries, "jobs, one for each run time")


@prop("processes.killed.leader", decided="Scheduler/Running", group="process")
async def killed_leader(case: Case) -> None:
    """If the leader's process is killed, another takes over once the lease expires."""
    store = await client(case)
    leader = await elsewhere(case, run_schedules)
    await leader.hear()
    await store.schedule("tick", "@every 1s", "work", 1)
    async with store.queue("work").wakes() as wakes:
        await time_passes(case, 1)
        while not (before := await store.queue("work").jobs(limit=1_000)):
            await wakes.recv()
    lease = [lock.expires_at for lock in await store.locks()]
    await leader.kill()
    # Move the test clock past the end of the killed scheduler's lease. The new scheduler uses that
    # clock, so it can take over without waiting in real time.
    await case.advance(max(lease[0] + 1 - case.clock.now(), 0))
    heir = await case.store()
    stop = StopToken()
    running = asyncio.ensure_future(heir.run_schedules(stop))
    async with heir.queue("work").wakes() as wakes:
        while len(await heir.queue("work").jobs(limit=1_000)) <= len(before):
            await wakes.recv()
    stop.stop()
    await running


async def open_and_enqueue(store: Store, line: Talk, who: int) -> None:
    """Enqueue one job to show that the store opened."""
    await store.queue("work").enqueue(who)
    line.say(who)


@prop("processes.first_open", decided="Store/Lifecycle", group="process")
async def first_open(case: Case) -> None:
    """Several processes can open a new database for the first time concurrently."""
    others = [await elsewhere(case, open_and_enqueue, who) for who in range(3)]
    for other in others:
        await other.hear()
        await other.end()
    store = await client(case)
    payloads = sorted(job.payload for job in await store.queue("work").jobs())
    expect_equal(payloads, [b"0", b"1", b"2"], "what they left")


PUBLISHED = 12
UNDONE = 4
"""`publish` rolls back one in every `UNDONE` transactions."""


async def publish(store: Store, line: Talk, who: int) -> None:
    """Publish with single calls and in transactions, some of which are rolled back."""
    line.say("ready")
    await line.hear()
    for number in range(PUBLISHED):
        async with store.begin_tx() as tx:
            await tx.publish_tx("log", [who, number])
            if number % UNDONE:
                await tx.commit()
        await store.stream("log").publish([who, number + 100])
    line.say("over")


@prop("processes.stream", decided="Streams/Subscribe", group="process")
async def stream(case: Case) -> None:
    """A subscriber gets every event that other processes publish at the same time, in order."""
    store = await client(case)
    others = [await elsewhere(case, publish, who) for who in range(2)]
    wanted = {
        f"[{who},{number}]"
        for who in range(2)
        for number in (*range(PUBLISHED), *range(100, 100 + PUBLISHED))
        if number % UNDONE or number >= 100  # noqa: PLR2004 - 100 and above are auto-committed
    }
    for other in others:
        await other.hear()
    seen: list[str] = []
    offsets: list[int] = []
    async with store.stream("log").subscribe("reader") as events:
        for other in others:
            await other.say("go")
        async for event in events:
            seen.append(event.payload.decode())
            offsets.append(event.offset)
            if len(seen) == len(wanted):
                break
    expect_equal(sorted(seen), sorted(wanted), "the events")
    expect_equal(offsets, sorted(set(offsets)), "their offsets")
    for other in others:
        await other.end()
