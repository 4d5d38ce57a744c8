"""SQL operations on streams: appending, reading, saved offsets and trimming."""

import pytest

from alkstore_core import ConsumerPosition, StreamBounds, StreamEvent
from alkstore_core.spi import Entry
from alkstore_core.sql.ops import streams

FOREVER = 2**63 - 1


@pytest.fixture
def publish(db):
    """Append payloads to stream `s`."""

    def append(*payloads, stream="s"):
        return db(streams.append, stream, [Entry(payload) for payload in payloads])

    return append


def offsets(events):
    """The offsets of events, in order."""
    return [event.offset for event in events]


@pytest.mark.parametrize("others", [0, 1], ids=["one", "many"])
def test_an_event_is_read_back_unchanged(db, others):
    """An event appended alone or in a batch is read back with its exact key, payload, headers and
    creation time.
    """
    payload = '"\\u0000 😀 \\" ü"'.encode()
    entry = Entry(payload, "k ü", '{"a":"b"}')
    db(streams.append, "s", [entry, *[Entry(b"1")] * others])
    event, *rest = db(streams.read, "s", 0, 10)
    expected = StreamEvent(
        offset=1,
        stream="s",
        key="k ü",
        payload=payload,
        headers={"a": "b"},
        created_at=1_000,
    )
    assert expected == event
    assert [(None, None)] * others == [(other.key, other.headers) for other in rest]


def test_offsets_ascend_in_input_order_and_are_never_given_twice(db, publish):
    """A batch of 500 events is appended to a stream, and they get ascending offsets in input order.
    After all of them have been deleted, a new event still gets a higher offset than any of the 500.
    """
    payloads = [b"%d" % number for number in range(500)]
    given = publish(*payloads)
    assert given == sorted(given)
    assert payloads == [event.payload for event in db(streams.read, "s", 0, 1_000)]
    assert 500 == db(streams.trim, "s", FOREVER, 1_000)
    assert publish(b"1")[0] > given[-1]
    assert [] == publish()


def test_read_returns_later_events_in_order_up_to_the_limit(db, publish):
    """`read` returns at most `limit` events of one stream, strictly after the given offset and in
    ascending order.
    """
    a1, a2 = publish(b"1"), publish(b"2")
    publish(b"3", stream="other")
    a3 = publish(b"4")
    assert [*a1, *a2, *a3] == offsets(db(streams.read, "s", -(2**63), 10))
    assert [*a2, *a3] == offsets(db(streams.read, "s", a1[0], 10))
    assert a2 == offsets(db(streams.read, "s", a1[0], 1))
    assert [] == db(streams.read, "s", FOREVER, 10)


def test_read_from_starts_after_the_saved_offset(db, publish):
    """`read_from` returns the events after a consumer's saved offset, or from the start for an
    unknown consumer.
    """
    given = publish(b"1", b"2", b"3")
    assert given == offsets(db(streams.read_from, "s", "c", 10))
    db(streams.save_offset, "s", "c", given[0])
    assert given[1:] == offsets(db(streams.read_from, "s", "c", 10))
    assert given[1:2] == offsets(db(streams.read_from, "s", "c", 1))
    assert given == offsets(db(streams.read_from, "s", "another", 10))


def test_saved_offsets_never_go_back(db):
    """A stream's consumer saves offset 5 and then offset 3, and its saved offset stays 5. Offsets
    that are saved for another consumer or another stream do not affect it.
    """
    assert 0 == db(streams.get_offset, "s", "c")
    db(streams.save_offset, "s", "c", 5)
    db(streams.save_offset, "s", "c", 3)
    db(streams.save_offset, "s", "d", 4)
    db(streams.save_offset, "t", "c", 9)
    assert [5, 4, 9] == [
        db(streams.get_offset, stream, consumer)
        for stream, consumer in (("s", "c"), ("s", "d"), ("t", "c"))
    ]
    db(streams.save_offset, "s", "c", FOREVER)
    assert FOREVER == db(streams.get_offset, "s", "c")


def test_a_save_that_is_not_ahead_changes_no_row(db):
    """A stream's consumer has saved offset 5. When it then saves 5 again, or 4, no row in the
    database is modified.
    """
    db(streams.save_offset, "s", "c", 5)
    db.connection.commit()
    ((before,),) = db.rows("SELECT total_changes()")
    db(streams.save_offset, "s", "c", 5)
    db(streams.save_offset, "s", "c", 4)
    assert [(before,)] == db.rows("SELECT total_changes()")


def test_a_negative_offset_is_saved_as_zero(db):
    """After a consumer saves a negative offset, `get_offset` returns 0."""
    db(streams.save_offset, "s", "c", -7)
    assert 0 == db(streams.get_offset, "s", "c")


def test_trim_deletes_the_oldest_events_up_to_an_offset(db, publish):
    """`trim` deletes a stream's events up to and including a given offset. If more than `limit`
    events qualify, it deletes only the oldest `limit` of them. Later events and other streams are
    unaffected.
    """
    given = publish(b"1", b"2", b"3", b"4")
    publish(b"5", stream="other")
    assert 0 == db(streams.trim, "s", -1, 10)
    assert 2 == db(streams.trim, "s", given[2], 2)
    assert given[2:] == offsets(db(streams.read, "s", 0, 10))
    assert 1 == db(streams.trim, "s", given[2], 10)
    assert 0 == db(streams.trim, "s", given[2], 10)
    assert given[3:] == offsets(db(streams.read, "s", 0, 10))
    assert 1 == len(db(streams.read, "other", 0, 10))


def test_list_consumers_returns_offsets_by_name(db):
    """`list_consumers` returns the consumers of one stream in name order, with their
    saved offsets.
    """
    db(streams.save_offset, "s", "b", 5)
    db(streams.save_offset, "s", "a", 6)
    db(streams.save_offset, "t", "c", 7)
    expected = [
        ConsumerPosition(stream="s", consumer="a", offset=6),
        ConsumerPosition(stream="s", consumer="b", offset=5),
    ]
    assert expected == db(streams.list_consumers, "s")


def test_bounds_returns_the_first_and_last_offset_and_the_count(db, publish):
    """`bounds` returns a stream's first offset, last offset and event count, or zeros if it is
    empty.
    """
    assert StreamBounds(first=0, last=0, count=0) == db(streams.bounds, "s")
    publish(b"1", b"2", b"3")
    publish(b"4", stream="other")
    db(streams.trim, "s", 1, 1)
    assert StreamBounds(first=2, last=3, count=2) == db(streams.bounds, "s")
