"""Write every kind of row in every state, and read it back through the 0.1 public API."""

import dataclasses
import enum

import attrs

from alkstore_core import EnqueueOpts, QueueOpts, ScheduleOpts

START = 1_700_000_000
NOW = START + 100
# Long enough that commands, which use the real clock, see the same states.
DECADES = 50 * 365 * 86_400
HEADERS = {"trace": "größe"}
PAYLOAD = {"text": "naïve ☃ \0 '\"\\", "numbers": [2**63 - 1, -0.5], "nothing": None}


async def write_store(store, clock):
    """Fill a store whose clock is at START, and advance the clock to NOW."""
    opts = QueueOpts(visibility_timeout_s=10, backoff_base_s=7, dead_letter_retention_s=DECADES)
    queue, outbox = store.queue("emails", opts), store.outbox("hooks")
    await _write_jobs(queue.enqueue, queue, clock)
    await _write_jobs(outbox.enqueue, outbox.backing, clock)
    stream = store.stream("orders")
    await stream.trim_to(await stream.publish("trimmed"))
    await stream.save_offset("behind", await stream.publish(PAYLOAD))
    await stream.save_offset("current", await stream.publish_with_key("ключ", 2, HEADERS))
    emptied = store.stream("emptied")
    await emptied.trim_to(await emptied.publish("trimmed"))
    await store.try_lock("held", "owner", DECADES)
    await store.try_lock("expired", "owner", 1)
    await (await store.try_lock("released", "owner", 60)).release()
    await store.schedule("due", "@every 1m", "reports", None)
    options = ScheduleOpts(priority=2, max_attempts=9, expires=600, headers=HEADERS)
    await store.schedule("later", "@every 24h", "reports", PAYLOAD, options)
    await store.notify("news", 1)
    await clock.advance(NOW - clock.now())


async def _write_jobs(enqueue, source, clock):
    async def claimed(payload, **options):
        await enqueue(payload, EnqueueOpts(**options))
        return await source.claim_one("worker")

    await enqueue("dead: expired", EnqueueOpts(expires=1))
    await clock.advance(2)
    await source.sweep_expired()
    await (await claimed("dead: failed", headers=HEADERS)).fail("déclined")
    await (await claimed("dead: out of attempts", max_attempts=1)).retry("timed out")
    await (await claimed("retrying")).retry("try later", delay=DECADES)
    await (await claimed("processing")).heartbeat(DECADES)
    await claimed("lease expired")
    await claimed("lease expired on the last attempt", max_attempts=1)
    await enqueue("delayed", EnqueueOpts(delay=DECADES))
    await enqueue("expired", EnqueueOpts(expires=20))
    await enqueue(PAYLOAD, EnqueueOpts(priority=5, expires=DECADES, headers=HEADERS))
    await (await claimed("acknowledged", priority=9)).ack()


async def read_store(store):
    """Return everything in a store."""
    found = {"locks": await store.locks(), "schedules": await store.schedules()}
    sources = {name: store.queue(name) for name in await store.queues()}
    sources |= {name: store.outbox(name).backing for name in await store.outboxes()}
    for name, source in sources.items():
        found[f"{name} jobs"] = await source.jobs()
        found[f"{name} dead"] = await source.dead_jobs()
        found[f"{name} stats"] = await source.stats()
    for name in await store.streams():
        stream = store.stream(name)
        found[f"{name} events"] = await stream.read_since(0, 100)
        found[f"{name} consumers"] = await stream.consumers()
        found[f"{name} bounds"] = await stream.bounds()
    return as_json(found)


async def next_numbers(store):
    """Allocate a job id, a stream offset and a fencing token."""
    return [
        await store.queue("emails").enqueue("new"),
        await store.stream("emptied").publish("new"),
        (await store.try_lock("released", "new", 60)).token,
    ]


async def write_local(kv, queue):
    """Fill the local stores; return the version and the receipt that a client would hold."""
    await kv.put("permanent", bytes(range(256)))
    await kv.put("empty", b"")
    await kv.put("expiring", b"later", ttl=DECADES)
    await kv.put("expired", b"gone", ttl=1)
    await queue.send_batch(["acknowledged", "in flight", "lease expired", "returned"])
    done, held, _, returned = (message.receipt_handle for message in await queue.receive(4))
    await queue.ack(done)
    await queue.renew(held, 600)
    await queue.nack(returned)
    await queue.send(PAYLOAD)
    await queue.send_text("plain ☃")
    return {"version": (await kv.get("permanent")).version, "receipt": held}


def as_json(value):
    """Convert API results to JSON values."""
    if attrs.has(type(value)):
        value = attrs.asdict(value, recurse=False)
    elif dataclasses.is_dataclass(value):
        value = dataclasses.asdict(value)
    match value:
        case dict():
            return {key: as_json(item) for key, item in value.items()}
        case list() | tuple():
            return [as_json(item) for item in value]
        case bytes():
            return value.decode()
        case enum.Enum():
            return value.value
    return value


def known_fields(new, old):
    """Drop the fields that a later release has added to what was recorded."""
    if isinstance(old, list):
        return [known_fields(*pair) for pair in zip(new, old, strict=True)]
    if isinstance(old, dict) and isinstance(new, dict):
        return {key: known_fields(new[key], value) for key, value in old.items()}
    return new
