"""The saved defaults of signals and messages keep their time zones."""

import dataclasses
import itertools
import uuid
import warnings
from collections import deque
from datetime import UTC, datetime, timedelta, timezone, tzinfo
from typing import NamedTuple
from zoneinfo import ZoneInfo

import attrs
import pydantic
import pytest
from deployment_rig import assert_held
from flow_rig import on_memory

from alkstore_core._codec.zones import describe_zones, restore_zones
from alkstore_core._store.job_records import layout
from alkstore_core._workflows.engine import signal_defaults

BERLIN = ZoneInfo("Europe/Berlin")
WINTER = datetime(2027, 1, 15, 12, tzinfo=BERLIN)
TICKS = itertools.count(1)

both_ways = pytest.mark.parametrize("how", ["signal", "send"])


def now(start=WINTER):
    """Return another time in each call."""
    return start.replace(microsecond=next(TICKS))


def reminder(at):
    """Return nine o'clock in half a year."""
    return (at + timedelta(180)).replace(hour=9)


@dataclasses.dataclass(frozen=True)
class Approval:
    """Computes another time from its default."""

    at: datetime = dataclasses.field(default_factory=now)

    def __post_init__(self):
        object.__setattr__(self, "_due", reminder(self.at))


class ApprovalModel(pydantic.BaseModel, frozen=True):
    """The same as a model."""

    at: datetime = pydantic.Field(default_factory=now)
    _due: datetime

    def model_post_init(self, _):
        self._due = reminder(self.at)


class OtherZone(tzinfo):
    """The zone of another library."""

    def utcoffset(self, moment):
        return BERLIN.utcoffset(moment)

    def dst(self, moment):
        return BERLIN.dst(moment)


async def received(site, how, kind, sent, between=lambda: None):
    """Return what a workflow gets in its first run and in a replay."""
    values = []

    async def body(job):
        values.append(await (job.wait_for if how == "signal" else job.receive)("in", kind))
        await job.wait_for("go")

    await site.start(body)
    assert await getattr(site.ref, how)("in", sent)
    await site.run()
    between()
    assert (await site.go()).state == "succeeded"
    assert len(values) == 2
    assert values[0] == values[1]
    return values


@on_memory
@both_ways
@pytest.mark.parametrize("kind", [Approval, ApprovalModel])
async def test_nine_o_clock_stays_nine(site, how, kind):
    """A time that the sender has given keeps its offset."""
    for default, given in await received(site, how, list[kind], [{}, {"at": WINTER.isoformat()}]):
        assert reminder(default.at).astimezone(BERLIN).hour == 9
        assert default._due == reminder(default.at)
        assert given.at.tzinfo is not BERLIN
        assert not getattr(default, "model_fields_set", None)


@on_memory
@pytest.mark.parametrize("zone", [BERLIN, OtherZone(), timezone(timedelta(hours=1), "CET")])
async def test_each_kind_of_zone_is_kept(site, zone):
    """The time is in the second of two repeated hours, if its zone supports that."""
    start = datetime(2027, 10, 31, 2, 30, tzinfo=zone, fold=zone is BERLIN)

    class Stamp(pydantic.BaseModel):
        at: datetime = pydantic.Field(default_factory=lambda: now(start))

    for each in await received(site, "signal", Stamp, {}):
        assert repr(each.at.replace(microsecond=0)) == repr(start)


@on_memory
async def test_a_default_that_was_saved_without_its_zone_stays_so(site, monkeypatch):
    """A job that release 0.8 has begun must compute the same times in its replays."""
    with monkeypatch.context() as patch:
        patch.setattr(signal_defaults, "describe_zones", lambda _: {})
        values = await received(site, "signal", Approval, {}, patch.undo)
    assert all(each.at.tzinfo is not BERLIN for each in values)


def test_zones_are_restored_in_every_container():
    """The containers keep their classes."""

    class Span(NamedTuple):
        start: datetime

    def containers(at):
        return [(at,), Span(at), {at}, frozenset({at}), {at: [at]}, deque([at], 2)]

    zoned, fixed = containers(WINTER), containers(datetime.fromisoformat(WINTER.isoformat()))
    assert repr(restore_zones(fixed, describe_zones(zoned))) == repr(zoned)


@pytest.mark.parametrize("key", ["No/Where", "Asia/Tokyo", None])
def test_a_zone_that_is_unknown_or_has_changed_leaves_the_time_alone(key):
    """This worker has other time zone data."""
    zones = {place: [text, key, None] for place, (text, *_) in describe_zones(WINTER).items()}
    fixed = datetime.fromisoformat(WINTER.isoformat())
    assert restore_zones(fixed, zones) is fixed
    assert not describe_zones([fixed, WINTER.astimezone(UTC)])


@on_memory
@both_ways
async def test_saving_defaults_emits_no_deprecation_warning(site, how):
    """The workflow itself does not read the deprecated fields."""

    class Order(ApprovalModel):
        id: uuid.UUID = pydantic.Field(default_factory=uuid.uuid4, deprecated=True)
        note: str | None = pydantic.Field(None, deprecated="use id")

    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        await received(site, how, list[Order], [{}, {"note": None}])
    assert not [str(each) for each in caught if issubclass(each.category, DeprecationWarning)]


@on_memory
@both_ways
async def test_zones_that_do_not_fit_do_not_fail_the_job(site, how, monkeypatch):
    """The defaults are still saved, with their offsets."""
    monkeypatch.setattr(layout, "MAX_JOB_BYTES", 20_000)
    await received(site, how, list[Approval], [{}] * 150)


@on_memory
@both_ways
async def test_a_constructor_that_needs_the_zone_holds_the_job(site, how):
    """The remedy gives nine o'clock, and an attribute that is new each time does not count."""

    @dataclasses.dataclass
    class InUtc:
        at: datetime = dataclasses.field(default_factory=now)

        def __post_init__(self):
            at = self.at.astimezone(BERLIN) if converts else self.at
            self.token, self.due = uuid.uuid4(), reminder(at).astimezone(UTC)

    async def body(job):
        value = await (job.wait_for if how == "signal" else job.receive)("in", InUtc)
        return value.due.astimezone(BERLIN).hour

    converts = False
    await site.start(body)
    assert await getattr(site.ref, how)("in", {})
    assert_held(await site.run(), "'due' would change", "sees only the offset")
    converts = True
    await site.redeploy(body)
    assert await site.result() == 9


@on_memory
@both_ways
async def test_a_time_in_a_read_only_container_keeps_its_offset(site, how):
    """The value is still delivered, and its other times keep their zones."""

    class ReadOnly(dict):
        def clear(self):
            raise TypeError("read-only")

    @attrs.define
    class Stamps:
        at: dict[str, datetime] = attrs.field(factory=lambda: {"sent": WINTER}, converter=ReadOnly)
        later: datetime = attrs.field(factory=now)

    for each in await received(site, how, Stamps, {}):
        assert each.at["sent"].isoformat() == WINTER.isoformat()
        assert each.later.tzinfo is BERLIN


@on_memory
@both_ways
async def test_a_time_that_cannot_be_set_leaves_the_other_defaults_alone(site, how):
    """The value is still delivered, and the replay gets the same one."""

    @dataclasses.dataclass
    class Order:
        due: datetime = dataclasses.field(
            init=False, default=property(lambda order: order.at + timedelta(1))
        )
        at: datetime = dataclasses.field(default_factory=now)
        id: uuid.UUID = dataclasses.field(default_factory=uuid.uuid4)

    first, replayed = await received(site, how, Order, {})
    assert replayed == first
    assert first.at.tzinfo is replayed.at.tzinfo is BERLIN


class Spread(tuple):
    """Takes each item as an argument."""

    __slots__ = ()

    def __new__(cls, *items):
        return super().__new__(cls, items)


class Picky(Spread):
    """Takes only times."""

    __slots__ = ()

    def __new__(cls, *items):
        if not all(isinstance(each, datetime) for each in items):
            raise ValueError("not a time")
        return super().__new__(cls, *items)


@pytest.mark.parametrize("kind", [Spread, Picky])
def test_a_container_with_another_constructor_keeps_its_items(kind):
    """Its times keep their offsets, and those outside it get their zones."""
    fixed = datetime.fromisoformat(WINTER.isoformat())
    zones = describe_zones([kind(WINTER), WINTER])

    container, other = restore_zones([kind(fixed), fixed], zones)

    assert container == (fixed,)
    assert other.tzinfo is BERLIN


def test_a_zone_that_cannot_be_read_leaves_the_offset():
    """The file system refuses a name of this length."""
    fixed = datetime.fromisoformat(WINTER.isoformat())
    zones = {place: [text, "x" * 300, None] for place, (text, *_) in describe_zones(WINTER).items()}

    assert restore_zones(fixed, zones) is fixed


def test_a_dictionary_is_copied_before_it_gets_its_zones():
    """The application may share it between values, as it does a constant."""
    fixed = datetime.fromisoformat(WINTER.isoformat())
    shared = {"at": fixed}

    assert restore_zones(shared, describe_zones({"at": WINTER}))["at"].tzinfo is BERLIN
    assert shared["at"] is fixed
