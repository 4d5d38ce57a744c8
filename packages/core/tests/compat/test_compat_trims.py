"""The events that an earlier release trimmed before a consumer read them are still reported."""

import pytest
from releases import each_recording
from sample_flows import MIDNIGHT
from sample_trims import STREAM

from alkstore_core import ManualClock, open_store
from alkstore_core.fleet import Fleet

pytestmark = each_recording("trims")


@pytest.fixture
async def store(restored):
    """Return an open copy of the recorded database."""
    async with open_store(restored("trims"), clock=ManualClock(MIDNIGHT)) as opened:
        yield opened


async def test_a_consumer_behind_an_old_trim_warns(release, engine, store, caplog):
    """Each consumer goes on with the first event that is left. Those that miss events log it."""
    last = release.recorded(f"{engine}_trims")["refs"]["last trimmed"]
    for consumer in ("behind", "level", "new"):
        async with store.stream(STREAM).subscribe(consumer) as events:
            assert 3 == (await events.recv()).payload_as(int)
    logged = [r for r in caplog.records if getattr(r, "event_name", "").endswith("stream.trimmed")]
    assert [("behind", last), ("new", last)] == [(r.consumer, r.offset) for r in logged]


async def test_the_doctor_reports_old_trims(store):
    """A consumer that has skipped events gets a warning, and one that is going to gets a note."""
    found = await Fleet(store).findings(max_lag=100)
    severities = {each.text.split("'")[1]: each.severity for each in found}
    assert {"behind": "info", "new": "info", "skipped": "warning"} == severities
