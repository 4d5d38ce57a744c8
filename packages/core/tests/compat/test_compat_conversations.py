"""The inboxes, published values, clean-ups and successors of a killed worker keep working.

`sample_conversations.py` has each job's plan and the messages that the recorded release sent.
"""

import pytest
from releases import each_recording
from sample_conversations import CONTINUED, MANY, TOPIC, Conversations, is_intact
from sample_data import HEADERS, known_fields
from sample_flows import MIDNIGHT, WAIT, eventually, outcomes
from sample_strict import Order
from write_conversations import read

from alkstore_core import ManualClock, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("conversations")

PUBLISHED = {
    "waiting": "a b",
    "dead": "a",
    "left unread": "a",
    "cancelled": "first:old",
    "waiting successor": "a",
    "continued": "a b c",  # By its successor's successor.
}
# The current code sends the message "nëw".
RESULTS = {
    "waiting": "a b nëw",
    "wrong type": "a b",
    "partly read": " ".join([*MANY[:2], "sleep", *MANY[2:], "nëw"]),
    "typed": "order:True sleep order:True",
    "in a step": "a hang:new b",
    "dead": "a fail:new b",
    "sent unnoticed": "a b",
    "at a race": "usual:nëw",
    "after a race": "usual:a sleep b",
    "closed": "a closed sleep",
    "before a deadline": "nëw",
    "past a deadline": "closed",
    "discarded": "a sleep",
    "after continued": "a b c sleep d nëw",
    "after waiting successor": "a nëw",
    "after new successor": "a b nëw",
    "to continue": "a sleep",
}
UNDONE = ("cancelled", "cancelled in a step", "clean-up", "inherited clean-up")


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def flows(clock, restored):
    """Return the sample workflows on an open copy of the recorded database."""
    async with open_store(restored("conversations"), clock=clock) as store:
        yield Conversations(store)


@pytest.fixture
def refs(release, engine, flows):
    """Return the `TaskRef` of each job by label."""
    recorded = release.recorded(f"{engine}_conversations")["refs"]
    return {label: flows.talk.ref(ref) for label, ref in recorded.items()}


async def test_old_conversations_read_the_same(release, engine, flows):
    """An earlier release left received, unread and discarded messages, published values and
    successors. The current code shows the same checkpoints, waits and timelines for their jobs.
    """
    expected = release.recorded(f"{engine}_conversations")
    found = await read(flows, expected.pop("refs"))
    assert expected == known_fields(found, expected)
    for label, state in (("left unread", "unread"), ("discarded", "discarded")):
        assert [state] == [e["state"] for e in found[label]["timeline"] if e["kind"] == "message"]


async def test_old_published_values_are_read(refs):
    """`get` returns the last value that a job of an earlier release or its successor published."""
    for label, values in PUBLISHED.items():
        assert values == await refs[label].get("values", str), label
        assert is_intact(await refs[label].get("örder", Order)), label


async def test_an_old_successor_has_taken_over(flows, refs):
    """A job of an earlier release has continued. It refuses messages, and its key finds the
    latest successor.
    """
    for label in CONTINUED:
        assert not await refs[label].send(TOPIC, "nëw"), label
        assert refs[f"after {label}"].id == (await flows.talk.find(label)).id


async def test_an_old_closed_topic_refuses_messages(refs, clock):
    """A topic refuses messages if an earlier release has closed it, or set a deadline that has
    passed. The job's other topics stay open.
    """
    await clock.advance(2 * WAIT)
    for label in ("closed", "past a deadline"):
        assert not await refs[label].send(TOPIC, "nëw"), label
        assert await refs[label].send("other", "nëw"), label


@pytest.mark.slow
async def test_old_conversations_are_finished(flows, refs, clock):
    """A current worker finishes the conversations of a killed worker. Each job gets every message
    once, the old ones first. A cancelled job's latest clean-up runs once, with the job's headers,
    whichever version has cancelled it.
    """
    fleet = Fleet(flows.store)

    async def unfinished():
        return await fleet.search(state=["pending", "running"])

    for label, result in RESULTS.items():
        if "nëw" in result:
            assert await refs[label].send(TOPIC, "nëw"), label
    # Cancel before a replay can save these clean-ups again.
    for label in ("clean-up", "removed clean-up", "after inherited clean-up"):
        assert await refs[label].cancel(), label
    assert await fleet.discard_message(refs["wrong type"].id)
    assert 1 == (await fleet.redrive_matching(task="talk")).done
    await clock.advance(2 * WAIT)
    async with flows.working():
        assert RESULTS == await outcomes(flows, clock, {k: refs[k].id for k in RESULTS})
        await eventually(clock, unfinished, [])
    assert "a b nëw" == await refs["waiting"].get("values", str)
    assert "a sleep b" == await refs["to continue"].get("values", str)
    assert [(label, "first:old", HEADERS["trace"]) for label in UNDONE] == sorted(flows.undone)
    assert [("dead", "fail"), ("in a step", "hang")] == sorted(flows.effects)
