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
    return Snapshot(seen=seen, began_at=mark, took=0.0)


def rates(**after):
    """Return the rates between two snapshots taken two seconds apart."""
    return Rates(looked(5.0), looked(7.0, **after))


def test_the_backlog_rate_counts_all_jobs_that_are_not_dead():
    """The command line computes rates of change from two snapshots of a queue, taken two seconds
    apart. The second has one more dead job, and one job fewer in all other states together. The
    backlog's rate is therefore -0.5 jobs per second, and the rate of dead jobs is +0.5.
    """
    stats = evolve(STATS, ready=4, delayed=7, processing=1, dead=6)
    queue = evolve(QUEUE, stats=stats)

    assert (-0.5, 0.5) == (rates().backlog(queue), rates().dead(queue))


def test_a_new_queue_has_no_rate():
    """The command line computes how fast a queue's job counts change by comparing two snapshots of
    a store. For a queue that is missing from the earlier snapshot, the rate is `None`.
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
    """The command line computes a stream's events per second from two snapshots, taken two seconds
    apart. Four new events give a rate of two, even though gaps made the last offset grow by 310. If
    old events were deleted between the snapshots, the rate is `None`.
    """
    assert per_s == rates().events(evolve(STREAM, bounds=bounds))


def test_the_lag_rate_is_computed_per_consumer():
    """The command line computes how fast a stream consumer's lag changes per second, from two
    snapshots of a store. The rate is `None` if the consumer or its stream is missing from the
    earlier snapshot.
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
    """The command line shows an age in at most two adjacent units, so 3725 seconds become `1h2m`.
    The smaller unit is left out if it is zero, as in `5m`.
    """
    assert text == age(seconds)


@pytest.mark.parametrize(
    ("per_second", "text"),
    [(None, "-"), (0.01, "0"), (1.26, "+1.3"), (-2.0, "-2.0"), (-1234.5, "-1,234")],
)
def test_rates_are_formatted_with_a_sign(per_second, text):
    """The command line shows a rate of change per second with its sign, such as `+1.3` or `-2.0`. A
    rate close to zero is shown as `0`, and an unknown rate as a dash.
    """
    assert text == rate(per_second).plain
