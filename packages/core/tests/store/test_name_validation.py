"""Every public method validates the names that it is given before it calls the engine."""

import pytest

from alkstore_core import InvalidName, ReservedName, Store

BAD = ["", " \t", "a\0b", "\ud800", "ä" * 128, 7, None]
RESERVED = ["__alkstore_", "__alkstore_outbox:o", "__alkstore_listener_reconnected__"]


def named_calls(store, tx):
    """Return each call that takes a queue, stream, outbox, channel, lock or schedule name."""
    return [
        store.queue,
        store.stream,
        store.outbox,
        store.listen,
        lambda name: store.notify(name, 1),
        lambda name: store.try_lock(name, "o", 1),
        lambda name: store.schedule(name, "@every 1s", "q", 1),
        lambda name: store.schedule("s", "@every 1s", name, 1),
        store.unschedule,
        lambda name: tx.enqueue_tx(name, 1),
        lambda name: tx.enqueue_many_tx(name, [1]),
        lambda name: tx.outbox_enqueue_tx(name, 1),
        lambda name: tx.publish_tx(name, 1),
        lambda name: tx.publish_with_key_tx(name, "k", 1),
        lambda name: tx.publish_many_tx(name, [1]),
        lambda name: tx.notify_tx(name, 1),
        lambda name: tx.save_offset_tx(name, "c", 1),
        lambda name: tx.get_job_tx(name, 1),
        lambda name: tx.get_offset_tx(name, "c"),
        lambda name: tx.read_since_tx(name, 0, 1),
        lambda name: tx.read_from_consumer_tx(name, "c", 1),
    ]


def labelled_calls(store, tx):
    """Return each call that takes a worker id, an owner, a consumer or an event key."""

    async def deliver(_):
        return None

    return [
        lambda label: store.queue("q").claim_one(label),
        lambda label: store.queue("q").claim_batch(label, 0),
        lambda label: store.queue("q").ack_batch([], label),
        lambda label: store.outbox("o").run_once(label, deliver),
        lambda label: store.try_lock("l", label, 1),
        lambda label: store.stream("s").publish_with_key(label or "", 1),
        lambda label: store.stream("s").read_from_consumer(label, 0),
        lambda label: store.stream("s").save_offset(label, 1),
        lambda label: store.stream("s").get_offset(label),
        store.stream("s").subscribe,
        lambda label: tx.publish_with_key_tx("s", label or "", 1),
        lambda label: tx.save_offset_tx("s", label, 1),
        lambda label: tx.get_offset_tx("s", label),
        lambda label: tx.read_from_consumer_tx("s", label, 1),
    ]


async def refused(call, name, error):
    """Assert that calling and awaiting `call(name)` raises `error`."""
    with pytest.raises(error):
        await call(name)


@pytest.mark.parametrize("name", BAD)
async def test_every_method_rejects_an_invalid_name(engine, store, name):
    """Every method that takes a name, such as a queue's, raises `InvalidName` for a bad one without
    calling the engine. The bad names tried include blank and overlong strings, a string with a NUL,
    and an integer.
    """
    tx = await store.begin_tx()
    engine.calls.clear()
    for call in named_calls(store, tx) + labelled_calls(store, tx):
        await refused(call, name, InvalidName)

    assert [] == engine.calls


@pytest.mark.parametrize("name", RESERVED)
async def test_every_method_rejects_a_reserved_name(engine, store, name):
    """Every method that takes the name of a queue, stream, outbox, channel, lock or schedule raises
    `ReservedName` if the name starts with `__alkstore_`. The engine is not called.
    """
    tx = await store.begin_tx()
    engine.calls.clear()
    for call in named_calls(store, tx):
        await refused(call, name, ReservedName)

    assert [] == engine.calls


async def test_worker_ids_owners_and_keys_may_use_the_reserved_prefix(store):
    """The prefix `__alkstore_` is forbidden in names such as a queue's. A store still accepts that
    prefix in a worker id when claiming a job, in an owner's name when taking a lock, and in a key
    when publishing an event.
    """
    await store.queue("q").enqueue(1)

    assert await store.queue("q").claim_one("__alkstore_w")
    assert await store.try_lock("l", "__alkstore_o", 1)
    assert 1 == await store.stream("s").publish_with_key("__alkstore_k", 1)


def test_an_empty_name_is_rejected_before_the_store_is_opened(engine):
    """`Store.queue`, `Store.stream` and `Store.outbox` raise `InvalidName` for an empty name as
    soon as they are called, even on a store that is not open.
    """
    store = Store(engine)
    for make in (store.queue, store.stream, store.outbox):
        with pytest.raises(InvalidName):
            make("")


@pytest.mark.parametrize("name", [" a ", "A", "ä/b:c%\n", "x" * 255, "$[0]", "'; DROP TABLE"])
async def test_unusual_names_are_stored_unchanged(store, name):
    """A queue, a stream and an outbox are written to under an unusual name, such as one with spaces
    or SQL syntax. The store's `queues()`, `streams()` and `outboxes()` return that name exactly as
    it was given.
    """
    await store.queue(name).enqueue(1)
    await store.stream(name).publish(1)
    await store.outbox(name).enqueue(1)

    assert [[name]] * 3 == [await store.queues(), await store.streams(), await store.outboxes()]
