"""The digests of arguments, receipts of unread messages and saved time zones keep working.

`write_receipts.py` has the calls that the recorded release made.
"""

import dataclasses
from unittest import mock

import pytest
from releases import each_recording
from sample_data import known_fields
from sample_flows import MIDNIGHT, outcomes
from sample_receipts import TOPIC, Receipts, basket
from write_receipts import read

from alkstore_core import IdempotencyConflict, ManualClock, open_store
from alkstore_core.worker import App, ResultUnavailable

pytestmark = each_recording("receipts")


@dataclasses.dataclass
class Order:
    """A sender's own class, with the same JSON as the recorded dict."""

    sizes: list[float]


@pytest.fixture
def clock():
    """Return a clock at the time of the recording."""
    return ManualClock(MIDNIGHT)


@pytest.fixture
async def flows(clock, restored):
    """Return the sample App on an open copy of the recorded database."""
    async with open_store(restored("receipts"), clock=clock) as store:
        yield Receipts(store)


@pytest.fixture
def refs(release, engine):
    """Return the ref of each job by label."""
    return release.recorded(f"{engine}_receipts")["refs"]


@pytest.fixture
def warnings_of(refs, caplog):
    """Return a function that awaits a repeat of a job's call, and returns its warnings or error."""

    async def repeat(label, call):
        caplog.clear()
        # A process warns only once for each line that makes such a call.
        with mock.patch("alkstore_core.support.frames._reported", set()):
            try:
                ref = await call
            except IdempotencyConflict as error:
                return ["conflict"] if error.ref.id == refs[label] else [error]
        assert (refs[label], True) == (ref.id, ref.duplicate)
        return [each.event_name.removeprefix("alkstore.enqueue.") for each in caplog.records]

    return repeat


async def test_old_unread_messages_read_the_same(release, engine, flows):
    """The current code shows the same statuses and timelines, with the messages set aside."""
    expected = release.recorded(f"{engine}_receipts")
    found = await read(flows, expected.pop("refs"))
    assert expected == known_fields(found, expected)


async def test_old_digests_match_only_the_same_arguments(flows, warnings_of):
    """A repeat raises only if its arguments differ. A generated default matches by the digest of
    the given values, and a class in place of a dict by that of the JSON.
    """
    for total, expected in (("9.9", []), ("9.91", ["conflict"])):
        assert expected == await warnings_of("basket", flows.buy("basket").enqueue(basket(total)))
    sender = App(flows.store)
    for size, expected in ((1.0, []), (3, ["conflict"])):
        arguments = {"note": "", "what": Order([size, 2.5])}
        call = sender.send("buy", arguments, idempotency_key="json")
        assert expected == await warnings_of("json", call)


async def test_old_digests_match_only_the_same_message(flows, warnings_of):
    """A repeat of a message that an earlier release has sent raises only if its value differs."""
    for value, expected in (("read", []), ("another", ["conflict"])):
        assert expected == await warnings_of("sent", flows.call("sent", "read").send(TOPIC, value))


async def test_a_repeat_of_an_old_unread_message_warns(flows, warnings_of):
    """A repeated `send` finds the receipt of a message that was left unread or discarded."""
    for label, key in (("sent", "unread"), ("discarded", "text")):
        assert ["unread_repeat"] == await warnings_of(
            label, flows.call(label, key).send(TOPIC, key)
        )


async def test_a_repeat_of_an_old_request_says_whether_it_was_read(flows):
    """An old job has ended without replying to two requests. Only the second was left unread."""
    for key in ("read", "unread"):
        with pytest.raises(ResultUnavailable) as raised:
            await flows.call("asked", key).ask(TOPIC, key, str, timeout=10)
        assert (key == "unread") == raised.value.unread


@pytest.mark.slow
async def test_old_defaults_keep_their_time_zones(flows, refs, clock):
    """A replay gets the times and zones that an old worker added to a signal and to a message."""
    waiting = {label: refs[label] for label in ("signal", "message")}
    for ref in waiting.values():
        await flows.app.ref(ref).signal("end")
    async with flows.working():
        results = await outcomes(flows, clock, waiting)
    for label, (first, last) in results.items():
        assert first == last, label
        assert ["Europe/Berlin", "IST"] == [each.split()[1] for each in last]
