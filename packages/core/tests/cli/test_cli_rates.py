"""Rates of change that the command line computes from two snapshots, and their formatting."""

import pytest
from attrs import evolve

from alkstore_core import QueueStats, StreamBounds
from alkstore_core.cli._render.numbers import age, rate
from alkstore_core.cli._snapshots import Rates, Snapshot
from alkstore_core.overview import ConsumerOverview, Overview, QueueOverview, StreamOverview

STATS = QueueStats(
    ready=10, delayed=1, processing=2, lapsed=3, expired=4, dead=5, oldest_ready_age_s=None
)
QUEUE = QueueOverview(name="q", kind="queue", stats=STATS)
READER = ConsumerOverview(name="c", offset=2, lag=8)
STREAM = StreamOverview(
    name="s", bounds=StreamBounds(first=1, last=90, count=10), consumers=(READER,)
)


def looked(mark, *, queues=(QUEUE,), streams=(STREAM,)):
    """Return a snapshot taken at the time `mark`."""
    seen = Overview(at=1_000, queues=queues, streams=streams, locks=(), schedules=())
    return Snapshot(seen=seen, mark=mark, took=0.0)


def rates(**after):
    """Return the rates between two snapshots taken two seconds apart."""
    return Rates(looked(5.0), looked(7.0, **after))


def test_the_backlog_rate_counts_all_jobs_that_are_not_dead():
    """Between two snapshots taken two seconds apart, one job of a queue dies and others only change
    state. The backlog's rate of change is -0.5 per second, and that of the dead jobs is +0.5.
    """
    stats = evolve(STATS, ready=4, delayed=7, processing=1, dead=6)
    queue = evolve(QUEUE, stats=stats)

    assert (-0.5, 0.5) == (rates().backlog(queue), rates().dead(queue))


def test_a_new_queue_has_no_rate():
    """Rates of change compare two snapshots of a store. A queue or outbox that is only in the later
    one has the rate `None`, even if the outbox shares its name with an older queue.
    """
    assert rates().backlog(evolve(QUEUE, name="new")) is None
    assert rates().dead(evolve(QUEUE, kind="outbox")) is None


@pytest.mark.parametrize(
    ("bounds", "per_s"),
    [
        (StreamBounds(first=1, last=400, count=14), 2.0),
        (StreamBounds(first=1, last=90, count=10), 0.0),
        (StreamBounds(first=50, last=400, count=14), None),
        (StreamBounds(first=0, last=0, count=0), None),
    ],
)
def test_the_event_rate_counts_events_instead_of_offsets(bounds, per_s):
    """A stream's events per second are computed from its event counts in two snapshots, not from
    its offsets, which have gaps. The rate is `None` if the stream was trimmed in between.
    """
    assert per_s == rates().events(evolve(STREAM, bounds=bounds))


def test_the_lag_rate_is_computed_per_consumer():
    """A consumer's lag rate is its change in lag per second, or `None` if the earlier snapshot
    lacks the consumer or its stream.
    """
    consumer = evolve(READER, lag=2)

    assert -3.0 == rates().lag(STREAM, consumer)
    assert rates().lag(STREAM, evolve(consumer, name="new")) is None
    assert rates().lag(evolve(STREAM, name="new"), consumer) is None


@pytest.mark.parametrize(
    ("seconds", "text"),
    [(None, "-"), (0, "0s"), (59, "59s"), (300, "5m"), (3_725, "1h2m"), (2 * 86_400 + 60, "2d")],
)
def test_ages_are_formatted_with_at_most_two_units(seconds, text):
    """An age is shown in at most two adjacent units, such as `1h2m`, and the second is omitted if
    it is zero.
    """
    assert text == age(seconds)


@pytest.mark.parametrize(
    ("per_second", "text"),
    [(None, "-"), (0.01, "0"), (1.26, "+1.3"), (-2.0, "-2.0"), (-1234.5, "-1,234")],
)
def test_rates_are_formatted_with_a_sign(per_second, text):
    """A rate is shown with `+` or `-`, a negligible one as `0`, and an unknown one as a dash."""
    assert text == rate(per_second).plain
