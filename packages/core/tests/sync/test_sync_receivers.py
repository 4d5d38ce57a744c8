"""Synchronous receivers of wakes and events: timeouts, offsets, threads and closing."""

import gc
import threading

import pytest

from alkstore_core import DatabaseError, StopToken


def test_a_notification_wakes_a_sync_listener(blocking):
    """`SyncStore.listen` returns a receiver for a channel. After `notify` is called on that
    channel, the receiver's `recv` returns a notice with the channel's name.
    """
    with blocking.listen("c") as wakes:
        blocking.notify("c", {"any": "thing"})
        assert "c" == wakes.recv(timeout=10).channel


def test_recv_raises_timeout_error_and_stays_usable(blocking):
    """A receiver from `SyncStore.listen` gets no notification in time, so `recv(timeout=...)`
    raises `TimeoutError`. A later `recv` on the same receiver still gets the next notification.
    """
    with blocking.listen("c") as wakes:
        with pytest.raises(TimeoutError, match=r"within 0\.01 s"):
            wakes.recv(timeout=0.01)
        blocking.notify("c")
        assert "c" == wakes.recv(timeout=10).channel


def test_an_enqueue_wakes_a_sync_queue_receiver(blocking):
    """`SyncQueue.wakes` returns a receiver for changes to a queue. After a job is enqueued there,
    the receiver's `recv` returns a notice with the queue's name.
    """
    queue = blocking.queue("q")
    with queue.wakes() as wakes:
        queue.enqueue("tea")
        assert "q" == wakes.recv(timeout=10).channel


def test_until_idle_yields_events_until_none_arrives(blocking):
    """Three events are published to a stream. `until_idle(timeout)` on a synchronous subscription
    yields them in order, and stops once no further event arrives within the timeout.
    """
    stream = blocking.stream("s")
    stream.publish_many([1, 2, 3])
    seen = []
    with stream.subscribe("me") as events:
        while len(seen) < 3:
            seen += [event.payload_as(int) for event in events.until_idle(0.05)]
        assert [] == list(events.until_idle(0.01))

    assert [1, 2, 3] == seen


def test_until_idle_with_a_zero_timeout_loses_no_event(blocking):
    """On a synchronous stream subscription, `until_idle(timeout)` yields events until none arrives
    within the timeout. A stream has two events, and `until_idle(0)` is called repeatedly, so it may
    give up in the middle of a read. Both events still arrive, once each and in order.
    """
    stream = blocking.stream("s")
    stream.publish_many([1, 2])
    seen = []
    with stream.subscribe("me") as events:
        while len(seen) < 2:
            seen += [event.payload_as(int) for event in events.until_idle(0)]

    assert [1, 2] == seen


def test_save_offset_saves_the_last_event_received(blocking):
    """`save_offset` on a synchronous stream subscription saves the offset of the last event
    received, and a new subscription continues after that event. Before any event is received, it
    saves nothing.
    """
    stream = blocking.stream("s")
    stream.publish_many([1, 2])
    with stream.subscribe("me") as events:
        events.save_offset()
        assert 0 == stream.get_offset("me")
        first = events.recv(timeout=10)
        events.save_offset()

    assert first.offset == stream.get_offset("me")
    with stream.subscribe("me") as events:
        assert 2 == events.recv(timeout=10).payload_as(int)


def test_a_stop_token_ends_iteration_over_a_listener(blocking):
    """A `for` loop waits for notifications from `SyncStore.listen`. It ends when another thread
    stops the `StopToken` that was passed to `listen`.
    """
    stop = StopToken()
    threading.Timer(0.02, stop.stop).start()

    assert [] == list(blocking.listen("c", stop))


def test_closing_the_store_ends_the_wait(blocking):
    """One thread waits in `recv` on a receiver from `SyncStore.listen`. When another thread closes
    the store, that `recv` returns `None`.
    """
    wakes = blocking.listen("c")
    got = []
    thread = threading.Thread(target=lambda: got.append(wakes.recv()))
    thread.start()
    with pytest.raises(TimeoutError):
        wakes.recv(timeout=0.02)

    blocking.close()

    thread.join(10)
    assert [None] == got


def test_two_threads_never_get_the_same_event(blocking):
    """Three threads read 50 events from one shared stream subscription. Each event is delivered to
    exactly one of the threads.
    """
    stream = blocking.stream("s")
    stream.publish_many(list(range(50)))
    seen = []

    def read():
        while len(seen) < 50:
            seen.extend(events.until_idle(0.01))

    with stream.subscribe("me") as events:
        threads = [threading.Thread(target=read) for _ in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(10)

    assert list(range(50)) == sorted(event.payload_as(int) for event in seen)


def test_a_failed_read_raises_and_loses_no_event(engine, blocking):
    """A stream has one event, and a subscription's first attempt to read it fails in the database.
    That `recv` raises `DatabaseError`, and the next `recv` returns the event.
    """
    stream = blocking.stream("s")
    stream.publish("tea")
    with stream.subscribe("me") as events:
        engine.faults["read"].append(DatabaseError("away"))
        with pytest.raises(DatabaseError, match="away"):
            events.recv(timeout=10)

        assert "tea" == events.recv(timeout=10).payload_as(str)


def test_a_garbage_collected_receiver_unsubscribes(engine, blocking):
    """A receiver from `SyncStore.listen` times out in `recv`, and is then garbage-collected without
    having been closed. Its subscription to the channel is removed.
    """
    wakes = blocking.listen("c")
    with pytest.raises(TimeoutError):
        wakes.recv(timeout=0)
    del wakes
    gc.collect()

    for _ in range(100):
        if not list(engine.signals.topics):
            break
        blocking.queues()
    assert [] == list(engine.signals.topics)


def test_a_closed_receiver_gives_none(blocking):
    """A receiver from `SyncStore.listen` is closed twice, which raises no error. Its `recv` then
    returns `None` instead of waiting for a notification.
    """
    wakes = blocking.listen("c")
    wakes.close()
    wakes.close()

    assert [None, None] == [wakes.recv(), wakes.recv()]
