"""`assert_enqueued` and `assert_published`: matching and failure messages."""

import datetime as dt
import enum
import uuid
from dataclasses import dataclass, field, replace
from pathlib import Path

import attrs
import pytest

from alkstore_core import CodecError, EnqueueOpts
from alkstore_core.sync import SyncStore
from alkstore_mem import MemStore
from alkstore_mem.testing import ANYTHING, assert_enqueued, assert_published


class Kind(enum.Enum):
    """An enum, which is stored as its value."""

    SMALL = "small"


class Level(enum.IntEnum):
    """A named priority."""

    LOW = 0


@dataclass
class Mail:
    """A typed payload."""

    to: str


async def failure(work):
    """Return the lines of the `AssertionError` that an awaitable must raise."""
    with pytest.raises(AssertionError) as caught:
        await work
    return str(caught.value).splitlines()


async def test_assert_enqueued_returns_the_matching_jobs(store):
    """`assert_enqueued` returns, in order, the jobs that have the given payload and options."""
    queue = store.queue("mails")
    first = await queue.enqueue({"to": "ada"}, EnqueueOpts(priority=5, headers={"h": "1"}))
    await queue.enqueue({"to": "bob"})
    last = await queue.enqueue({"to": "ada"}, EnqueueOpts(delay=60, max_attempts=7, expires=90))

    assert 3 == len(await assert_enqueued(store, "mails"))
    assert [first, last] == [j.id for j in await assert_enqueued(store, "mails", {"to": "ada"})]
    for job_id, wanted in [
        (first, {"priority": 5}),
        (first, {"headers": {"h": "1"}, "expires": None, "delay": 0}),
        (last, {"delay": 60}),
        (last, {"run_at": 1_060, "max_attempts": 7, "expires": 90}),
    ]:
        [job] = await assert_enqueued(store, "mails", {"to": "ada"}, **wanted)
        assert job_id == job.id


async def test_payloads_are_compared_as_json(store):
    """`assert_enqueued` compares payloads as JSON. A job that was enqueued with a dataclass
    therefore matches an equal dataclass, and also a dict with the same fields. A job whose payload
    is null matches `None`.
    """
    await store.queue("mails").enqueue(Mail("ada"))

    await assert_enqueued(store, "mails", Mail("ada"))
    await assert_enqueued(store, "mails", {"to": ANYTHING})
    await assert_enqueued(store, "mails", Mail("bob"), count=0)
    await store.queue("none").enqueue(None)
    await assert_enqueued(store, "none", None, count=1)


@dataclass
class Parcel:
    """A typed payload whose fields are converted."""

    id: uuid.UUID | None
    sent: dt.datetime
    label: Path
    sizes: tuple[int, ...]
    to: list[Mail]
    kind: Kind = Kind.SMALL
    made: int = field(default=0, init=False)


PARCEL = Parcel(None, dt.datetime(2026, 1, 2, tzinfo=dt.UTC), Path("a/b"), (1, 2), [Mail("ada")])


@attrs.frozen
class Letter:
    """A typed payload that is an attrs class."""

    to: Mail
    lines: list[str]
    _stamp: int = 1


@pytest.mark.parametrize("part", ["id", "sent", "label", "sizes", "to", "kind"])
async def test_anything_matches_a_field_of_any_type(store, part):
    """`assert_enqueued` is given a dataclass with the wildcard `ANYTHING` in one field. That field
    matches the job's value whatever its type, and the other fields must still be equal.
    """
    await store.queue("parcels").enqueue(PARCEL)

    await assert_enqueued(store, "parcels", replace(PARCEL, **{part: ANYTHING}), count=1)
    await assert_enqueued(store, "parcels", {"a": ANYTHING}, count=0)
    other = {"label": Path("c")} if part != "label" else {"sizes": (1, 3)}
    await assert_enqueued(store, "parcels", replace(PARCEL, **{part: ANYTHING}, **other), count=0)


async def test_anything_matches_nested_values(store):
    """In the payload that `assert_enqueued` expects, the wildcard `ANYTHING` may be nested inside
    lists, dicts, dataclasses and attrs classes. It matches the value at that place, and the rest of
    the payload must still be equal.
    """
    await store.queue("q").enqueue([Letter(Mail("ada"), ["dear"]), {"m": Mail("bob")}, PARCEL])

    for letter in (Letter(Mail(ANYTHING), ["dear"]), Letter(Mail("ada"), [ANYTHING]), ANYTHING):
        parcel = replace(PARCEL, to=[Mail(ANYTHING)], sent=ANYTHING)
        await assert_enqueued(store, "q", [letter, {"m": Mail(ANYTHING)}, parcel], count=1)
        await assert_enqueued(store, "q", [letter, {"m": Mail("eve")}, parcel], count=0)
    open_stamp = Letter(Mail("ada"), ["dear"], ANYTHING)
    await assert_enqueued(store, "q", [open_stamp, ANYTHING, ANYTHING], count=1)


@pytest.mark.parametrize(
    "other", [{"paid": 1}, {"paid": 1.0}, {"paid": True, "x": 1}, {"paid": "true"}, [True], {}]
)
async def test_payloads_with_different_json_do_not_match(store, other):
    """A job has the payload `{"paid": True}`. `assert_enqueued` does not match it with an expected
    payload whose JSON differs. That includes `{"paid": 1}` and `{"paid": 1.0}`, which Python
    considers equal to it.
    """
    await store.queue("q").enqueue({"paid": True})

    await assert_enqueued(store, "q", {"paid": True}, count=1)
    await assert_enqueued(store, "q", other, count=0)


async def test_numbers_match_only_if_their_json_is_equal(store):
    """When `assert_enqueued` compares a job's payload with the expected one, 1 does not match 1.0,
    and 0.0 does not match -0.0. The order of a dict's keys makes no difference.
    """
    await store.queue("q").enqueue({"a": 1, "b": [1.0, -0.0]})

    await assert_enqueued(store, "q", {"b": [1.0, -0.0], "a": 1}, count=1)
    for other in (
        {"a": 1.0, "b": [1.0, -0.0]},
        {"a": 1, "b": [1, -0.0]},
        {"a": 1, "b": [1.0, 0.0]},
    ):
        await assert_enqueued(store, "q", other, count=0)


async def test_options_are_compared_strictly(store):
    """A job has priority 0. `assert_enqueued(priority=False)` does not match it, although `False ==
    0` in Python. An `IntEnum` member whose value is 0 does match.
    """
    await store.queue("q").enqueue(1, EnqueueOpts(headers={"tenant": "17", "at": "now"}))

    await assert_enqueued(store, "q", priority=False, count=0)
    await assert_enqueued(store, "q", priority=Level.LOW, count=1)
    await assert_enqueued(store, "q", headers={"tenant": "17", "at": ANYTHING}, count=1)


async def test_a_deep_payload_is_compared(store):
    """`assert_enqueued` tells a payload of 500 nested lists from one that is a level shallower."""
    deep = []
    for _ in range(499):
        deep = [deep]
    await store.queue("q").enqueue(deep)

    await assert_enqueued(store, "q", deep, count=1)
    await assert_enqueued(store, "q", deep[0], count=0)


def cyclic():
    """Return a list that contains itself."""
    found = [ANYTHING]
    found.append(found)
    return found


@pytest.mark.parametrize(
    ("payload", "what"),
    [
        ({"a": {1}}, r"type set, found at \$\.a"),
        ({"b": ANYTHING, "a": {1}}, r"type set, found at \$\.a"),
        ((1, ANYTHING), "type tuple"),
        (cyclic(), "cycle|nested|type Anything"),
    ],
)
async def test_an_unencodable_expected_payload_is_rejected(store, payload, what):
    """`assert_enqueued` or `assert_published` is told to expect a payload that JSON cannot hold,
    such as a set. It raises `CodecError`. Otherwise an assertion with `count=0` would always pass,
    because such a payload matches nothing.
    """
    with pytest.raises(CodecError, match=what):
        await assert_enqueued(store, "q", payload, count=0)
    with pytest.raises(CodecError, match=what):
        await assert_published(store, "s", payload, count=0)


async def test_delay_still_matches_after_a_claim_or_release(store, clock):
    """A job is enqueued with `delay=60`, claimed once it is due, and then released. After the claim
    and after the release, `assert_enqueued` still matches the job's original `delay` and `run_at`.
    """
    queue = store.queue("q")
    await queue.enqueue("tea", EnqueueOpts(delay=60))
    await clock.advance(60)

    handle = await queue.claim_one("w")
    await assert_enqueued(store, "q", "tea", delay=60, run_at=1_060, count=1)
    await handle.release()
    await assert_enqueued(store, "q", "tea", delay=60, run_at=1_060, count=1)


@pytest.mark.parametrize("delay", [60, 160, 100])
async def test_the_delay_of_a_retried_job_cannot_be_checked(store, clock, delay):
    """A retry overwrites a job's original delay. `assert_enqueued(delay=...)` on such a job fails,
    even with `count=0`, and explains that the delay could not be checked.
    """
    queue = store.queue("q")
    await queue.enqueue("tea", EnqueueOpts(delay=60))
    await clock.advance(60)
    await (await queue.claim_one("w")).retry("busy", 100)

    doubt = "1 could not be checked: a retry overwrites delay and run_at"
    there = (
        "  payload 'tea', priority 0, delay unknown since it was tried, run_at unknown since it "
        "was tried, max_attempts 3, expires None, headers None"
    )
    asked = f"in queue 'q' with payload 'tea', delay {delay}"
    assert [f"no job {asked}", doubt, "there is:", there] == await failure(
        assert_enqueued(store, "q", "tea", delay=delay)
    )
    assert [f"no job {asked}, expected 0", doubt, "there is:", there] == await failure(
        assert_enqueued(store, "q", "tea", delay=delay, count=0)
    )
    await assert_enqueued(store, "q", "milk", delay=delay, count=0)
    await assert_enqueued(store, "q", "tea", count=1)
    await queue.enqueue("tea", EnqueueOpts(delay=delay))
    assert [2] == [job.id for job in await assert_enqueued(store, "q", "tea", delay=delay)]
    assert [f"1 job {asked}, expected 1", doubt] == (
        await failure(assert_enqueued(store, "q", "tea", delay=delay, count=1))
    )[:2]


async def test_a_failure_lists_the_jobs_in_the_queue(store):
    """`assert_enqueued` fails because the only job in a queue has a different payload than
    expected. The failure message gives the expected payload and options, followed by those of the
    job that is there.
    """
    await store.queue("mails").enqueue({"to": "ada"})

    assert [
        "no job in queue 'mails' with payload {'to': 'bob'}, priority 5",
        "there is:",
        (
            "  payload {'to': 'ada'}, priority 0, delay 0, run_at 1000, max_attempts 3, "
            "expires None, headers None"
        ),
    ] == await failure(assert_enqueued(store, "mails", {"to": "bob"}, priority=5))


async def test_a_failure_on_an_empty_queue_names_nonempty_ones(store):
    """When `assert_enqueued` fails on an empty queue or outbox, its message names the queues or
    outboxes that do have jobs, so that a misspelt name is easy to see.
    """
    await store.queue("mails").enqueue(1)
    await store.outbox("hooks").enqueue(1)

    assert [
        "no job in queue 'mail'",
        "it is empty; not empty: queue 'mails'",
    ] == await failure(assert_enqueued(store, "mail"))
    assert [
        "no job in outbox 'hook'",
        "it is empty; not empty: outbox 'hooks'",
    ] == await failure(assert_enqueued(store, outbox="hook"))


async def test_a_wrong_count_fails(store):
    """A queue has 25 matching jobs, and `assert_enqueued` is called with `count=2`. It fails with a
    message that gives both numbers, lists 20 of the jobs, and ends with "and 5 more".
    """
    await store.queue("mails").enqueue_many([1] * 25)

    lines = await failure(assert_enqueued(store, "mails", 1, count=2))
    assert "25 jobs in queue 'mails' with payload 1, expected 2" == lines[0]
    assert "  and 5 more" == lines[-1]
    assert 23 == len(lines)
    lines = await failure(assert_enqueued(store, "mails", count=0))
    assert "25 jobs in queue 'mails', expected 0" == lines[0]


async def test_assertions_find_the_last_of_1001_items(store):
    """A queue has 1,001 jobs, and a stream has 1,001 events. `assert_enqueued` finds the last job,
    and `assert_published` finds the last event.
    """
    await store.queue("q").enqueue_many(range(1_001))
    await store.stream("s").publish_many(range(1_001))

    assert 1 == len(await assert_enqueued(store, "q", 1_000))
    assert 1 == len(await assert_published(store, "s", 1_000))


async def test_dead_jobs_do_not_count(store):
    """`assert_enqueued` ignores dead jobs."""
    await store.queue("q").enqueue(1)
    await (await store.queue("q").claim_one("w")).fail()

    await assert_enqueued(store, "q", count=0)


async def test_assert_enqueued_searches_an_outbox(store):
    """`assert_enqueued(outbox=...)` finds a message in the outbox of that name."""
    await store.outbox("hooks").enqueue({"url": "/"})

    assert 1 == len(await assert_enqueued(store, outbox="hooks", payload={"url": "/"}))


@pytest.mark.parametrize("how", [{}, {"queue": "q", "outbox": "o"}, {"queue": "q", "prio": 1}])
def test_invalid_arguments_raise_type_error(store, how):
    """`assert_enqueued` raises `TypeError` if it is given an unknown option. It also does so if it
    is given both a queue and an outbox, or neither.
    """
    with pytest.raises(TypeError, match=r"takes the name of a queue or outbox=.*priority, delay"):
        assert_enqueued(store, **how)


@pytest.mark.parametrize("look", [assert_enqueued, assert_published])
@pytest.mark.parametrize(
    ("count", "error"), [(True, TypeError), ("1", TypeError), (1.0, TypeError), (-1, ValueError)]
)
def test_an_invalid_count_is_rejected(store, look, count, error):
    """`assert_enqueued` and `assert_published` raise if `count` is negative or is not an int."""
    with pytest.raises(error, match=f"count takes an int, 0 or more, not {count!r}"):
        look(store, "q", count=count)


async def test_assert_published_returns_the_matching_events(store):
    """`assert_published` returns the events in a stream that have the given payload, key or
    headers. If no event matches, it fails with a message that lists the stream's events.
    """
    stream = store.stream("orders")
    await stream.publish({"placed": "tea"}, {"h": "1"})
    await stream.publish_with_key("k", {"placed": "milk"})

    assert [1, 2] == [event.offset for event in await assert_published(store, "orders")]
    [event] = await assert_published(store, "orders", key="k")
    assert {"placed": "milk"} == event.payload_as(dict)
    await assert_published(store, "orders", {"placed": "tea"}, headers={"h": "1"}, count=1)
    assert [
        "no event in stream 'orders' with payload {'placed': 'salt'}, key 'k'",
        "there are:",
        "  payload {'placed': 'tea'}, key None, headers {'h': '1'}",
        "  payload {'placed': 'milk'}, key 'k', headers None",
    ] == await failure(assert_published(store, "orders", {"placed": "salt"}, key="k"))
    assert "it is empty; not empty: stream 'orders'" in await failure(
        assert_published(store, "order")
    )


def test_assertions_are_synchronous_on_a_sync_store():
    """Given a `SyncStore`, `assert_enqueued` and `assert_published` are called without `await`, and
    return the matching jobs or events directly. An `assert_enqueued` that finds no match raises
    `AssertionError` at once.
    """
    with SyncStore(MemStore()) as store:
        store.queue("q").enqueue(1)
        store.stream("s").publish(2)

        assert [1] == [job.payload_as(int) for job in assert_enqueued(store, "q")]
        assert [2] == [event.payload_as(int) for event in assert_published(store, "s")]
        with pytest.raises(AssertionError, match="no job in queue 'q' with payload 3"):
            assert_enqueued(store, "q", 3)


@pytest.mark.parametrize("is_empty", [True, False])
async def test_a_failure_names_an_outbox_with_the_queues_name(store, is_empty):
    """The job is in an outbox, but the test names a queue. The message says how to look there."""
    await store.outbox("mail").enqueue(1)
    if not is_empty:
        await store.queue("mail").enqueue(2)

    lines = await failure(assert_enqueued(store, "mail", 1))

    assert "outbox 'mail' has jobs; to look there, pass outbox='mail'" == lines[-1]


async def test_a_failure_names_a_queue_with_the_outboxs_name(store):
    """The job is in a queue, but the test names an outbox. The message says how to look there."""
    await store.queue("mail").enqueue(1)

    lines = await failure(assert_enqueued(store, outbox="mail"))

    assert "queue 'mail' has jobs; to look there, pass queue='mail'" == lines[-1]
