"""Play one role until killed, and print every write that was acknowledged."""

import asyncio
import sys

import asyncpg
from sqlalchemy import text

from alkstore_core import AlkstoreError, QueueOpts, StopToken
from alkstore_postgres import PostgresOpts, PostgresStore

# The claims of a killed worker expire while the other workers are still running.
WORK = QueueOpts(visibility_timeout_s=2, max_attempts=1000)

OURS = text("SELECT pg_advisory_xact_lock(hashtext(:who))")
REACHED = text('SELECT coalesce(max("offset"), 0) FROM followed WHERE who = :who')
NOTE = text("INSERT INTO followed VALUES (:who, :offset)")


def say(kind, *numbers):
    """Print complete lines, so that the test can ignore one that a kill cut off."""
    sys.stdout.write("".join(f"{kind} {number}\n" for number in numbers))
    sys.stdout.flush()


async def publish(store):
    """Enqueue and publish, with and without a transaction, and print the ids and offsets."""
    queue = store.queue("work", WORK)
    while True:
        ids = await asyncio.gather(*(queue.enqueue(n) for n in range(3)))
        offsets = await asyncio.gather(*(store.stream("news").publish(n) for n in range(3)))
        async with store.transaction() as tx:
            job = await tx.enqueue_tx("work", "tx")
            offset = await tx.publish_tx("news", "tx")
        say("job", *ids, job)
        say("event", *offsets, offset)


async def work(store, url):
    """Record each job before acknowledging it, so that a crash repeats the job and loses none."""
    notes = await asyncpg.connect(url)
    while True:
        for handle in await store.queue("work", WORK).claim_batch("worker", 5):
            await notes.execute("INSERT INTO done VALUES ($1)", handle.job.id)
            if await handle.ack():
                say("acked", handle.job.id)
        await asyncio.sleep(0.002)


async def follow(store, who):
    """Record events and save the consumer's offset in the same transaction."""
    while True:
        async with store.transaction() as tx:
            # The commit of a killed predecessor may still be in progress.
            await tx.connection.execute(OURS, {"who": who})
            reached = (await tx.connection.execute(REACHED, {"who": who})).scalar_one()
            events = await tx.read_since_tx("news", reached, 50)
            if events:
                notes = [{"who": who, "offset": event.offset} for event in events]
                await tx.connection.execute(NOTE, notes)
                await tx.save_offset_tx("news", who, events[-1].offset)
        if events:
            say(who, events[-1].offset)
        await asyncio.sleep(0.01)


async def lead(store):
    """Run the scheduler, and start it again after an error."""
    while True:
        try:
            await store.run_schedules(StopToken())
        except AlkstoreError:
            await asyncio.sleep(0.05)


async def main(url, role):
    """Run the tasks of a role. An unknown role is the name of a stream consumer."""
    async with PostgresStore(url, opts=PostgresOpts(pool_size=5)) as store:
        tasks = {
            "publish": [publish],
            "work": [lambda store: work(store, url)] * 2,
            "lead": [lead],
        }.get(role, [lambda store: follow(store, role)])
        say("started", 0)
        async with asyncio.TaskGroup() as group:
            for task in tasks:
                group.create_task(task(store))


asyncio.run(main(*sys.argv[1:]))
