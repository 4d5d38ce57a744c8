"""SQL for notification channels, and the queries that a watcher polls for changes."""

import json

from alkstore_core.spi import Entry, Topic
from alkstore_core.sql.ops import signals, streams


def channel(name):
    """The topic of a channel."""
    return Topic("channel", name)


def look(statement, given=None):
    """Run a statement as an operation and return its rows."""
    return (yield statement, given or {}).rows


def test_each_notification_gets_a_higher_number_than_the_last(db):
    """Channel `a` is notified, then `b`, and then `a` again. Each notification gets a higher
    sequence number than the one before. Asked which channels were notified after `b`'s number, the
    SQL query `CHANNELS_SINCE` returns only `a`.
    """
    first = db(signals.notify, [channel("a"), channel("b")])
    second = db(signals.notify, [channel("a")])
    numbers = [first[channel("a")], first[channel("b")], second[channel("a")]]
    assert sorted(set(numbers)) == numbers
    assert [(numbers[1], "b"), (numbers[2], "a")] == db(look, signals.CHANNELS_SINCE, {"after": 0})
    assert [(numbers[2], "a")] == db(look, signals.CHANNELS_SINCE, {"after": numbers[1]})
    assert [(numbers[2],)] == db(look, signals.LAST_NOTIFY)


def test_notify_numbers_keep_rising_after_all_channels_are_deleted(db):
    """`notify` stores a rising sequence number in a table with one row for each channel. Even after
    that table has been emptied, the next `notify` gets a higher number than the previous one.
    """
    before = db(signals.notify, [channel("a")])[channel("a")]
    db.connection.exec_driver_sql("DELETE FROM __alkstore_channels")
    assert db(signals.notify, [channel("b")])[channel("b")] > before


def test_idle_channels_are_deleted(db):
    """The database keeps one row for each channel that has been notified. A `notify` on one channel
    deletes the rows of other channels that have not been notified for more than an hour.
    """
    for name in "abc":
        db(signals.notify, [channel(name)])
    db.now = 4_600
    db(signals.notify, [channel("a")])
    assert 3 == len(db(look, signals.CHANNELS_SINCE, {"after": 0}))
    db.now = 4_601
    db(signals.notify, [channel("a")])
    assert ["a"] == [name for _, name in db(look, signals.CHANNELS_SINCE, {"after": 0})]


def test_stream_tails_returns_the_last_offset_of_each_stream(db):
    """The SQL query `STREAM_TAILS` takes a list of stream names. It returns the offset of each
    stream's last event, or NULL for a stream with no events.
    """
    db(streams.append, "a", [Entry(b"1"), Entry(b"2")])
    db(streams.append, "b", [Entry(b"3")])
    found = db(look, signals.STREAM_TAILS, {"streams": json.dumps(["a", "b", "c"])})
    assert [("a", 2), ("b", 3), ("c", None)] == found


def test_ready_queues_returns_only_queues_with_a_ready_job(db, put, take):
    """The SQL query `READY_QUEUES` takes a list of queue names, and returns those that have a ready
    job. It leaves out queues that are empty, or have only delayed or claimed jobs.
    """
    put(queue="ready")
    put(queue="ready too")
    put(queue="delayed", delay=5)
    put(queue="claimed")
    take(queue="claimed")
    asked = json.dumps(["ready", "delayed", "claimed", "none", "re", "ready too"])
    found = db(look, signals.READY_QUEUES, {"queues": asked})
    assert [("ready",), ("ready too",)] == found


def test_an_operation_that_changed_nothing_notifies_no_channel(db):
    """`announced` takes a database operation and a list of channels, and runs the operation. If the
    operation returns `False`, which means that it changed nothing, no channel is notified. If it
    returns a truthy value, the channels are notified.
    """

    def nothing():
        return False
        yield

    def something():
        return 7
        yield

    assert (False, {}) == db(signals.announced, signals.notify, [channel("a")], nothing)
    value, marks = db(signals.announced, signals.notify, [channel("a")], something)
    assert (7, [channel("a")]) == (value, list(marks))
