"""What `Fleet` reports about a stream's consumers."""

import asyncio

import pytest
from consumer_desk import wait_out
from waiting import until

from alkstore_core import DatabaseError
from alkstore_core._state import lags
from alkstore_core.fleet import Fleet
from alkstore_core.fleet._checks.streams import _check_consumer
from alkstore_core.overview import overview
from alkstore_core.sql.ops import many_streams
from alkstore_core.sql.session import SqlSession
from alkstore_core.worker import Fail, PoisonedEvent, Retry

in_memory = pytest.mark.parametrize("url", ["mem"], indirect=True)


async def findings(store):
    """Return the severity of each finding about streams, by code."""
    found = await Fleet(store).findings()
    return {each.code: each.severity for each in found if each.subject.kind == "stream"}


async def test_lag_counts_only_the_streams_own_events(desk, store, clock):
    """The lag and the oldest unread event ignore the offsets that other streams have used."""
    (first,) = await desk.publish(1)
    await store.stream("other").publish_many(range(1500))
    await clock.advance(60)
    published = clock.now()
    await desk.publish(2)
    await clock.advance(60)
    await desk.publish(3)
    await desk.stream.save_offset("ledger", first)

    found = await desk.details()
    assert (2, True, published) == (found.lag, found.lag_is_exact, found.oldest_unread_at)
    assert ("unknown", None, None) == (found.state, found.worker, found.advanced_at)
    assert [2] == [c.lag for s in (await overview(store)).streams for c in s.consumers]


@in_memory
@pytest.mark.parametrize(("bound", "expected"), [(3, (3, True)), (2, (4, False))])
async def test_lag_above_the_bound_is_an_upper_estimate(desk, monkeypatch, bound, expected):
    """A lag above the bound is not cut off there, so that a higher alert threshold still works."""
    monkeypatch.setattr(lags, "COUNTED", bound)
    first, *_ = await desk.publish(1, 2, 3, 4)
    await desk.stream.save_offset("ledger", first)

    found = await desk.details()
    assert expected == (found.lag, found.lag_is_exact)


async def test_an_offset_past_the_end_is_reported(desk, store, caplog):
    """An offset that no event has had is a warning. One that another stream's event had is not."""
    (last,) = await desk.publish(1)
    await desk.stream.save_offset("ledger", last + 1)
    await desk.stream.save_offset("stopped on purpose", 2**62)
    assert {} == await findings(store)

    await desk.stream.save_offset("ledger", last + 2)
    assert {"consumer.ahead": "warning"} == await findings(store)
    async with desk.running():
        await until(lambda: f"saved offset {last + 2} is past the end" in caplog.text)


async def test_a_healthy_consumer_reports_its_worker_and_last_advance(desk, store, clock):
    """The last advance is stored within ten seconds, and survives a restart without events."""
    async with desk.running():
        await desk.reaches(state="running")
        await clock.advance(5)
        handled_at = clock.now()
        (last,) = await desk.publish(1)
        await desk.has_handled(1)
        await wait_out(clock, 10)
        found = await desk.reaches(advanced_at=handled_at)
        assert [found.worker] == [lock.owner for lock in await store.locks()]
        assert {} == await findings(store)
    await desk.reaches(state="offline", offset=last, worker=found.worker, lag=0)

    async with desk.running():
        await desk.reaches(state="running")
    assert handled_at == (await desk.reaches(state="offline")).advanced_at


@in_memory
async def test_a_healthy_consumer_stores_no_state_for_each_event(desk, monkeypatch):
    """Many events share one write of the state."""
    writes, put = [], SqlSession.put_records

    async def counting(self, records):
        writes.extend(each for each in records if not each.key.startswith("worker/"))
        await put(self, records)

    monkeypatch.setattr(SqlSession, "put_records", counting)
    await desk.stream.publish_many(range(250))
    async with desk.running(desk.handle_in_tx):
        await desk.has_handled(*range(250))
    assert 1 <= len(writes) <= 2


async def test_a_failure_is_stored_until_its_event_succeeds(desk, store, clock):
    """A failure keeps its start and attempts across a restart. The third attempt is a finding."""
    first, bad, _ = await desk.publish(1, 2, 3)
    desk.errors[2], began = KeyError("total"), clock.now()
    async with desk.running():
        await desk.reaches(state="failing", attempts=1, offset=first, lag=2)
        await wait_out(clock, 1)
        await desk.reaches(attempts=2)
        assert {} == await findings(store)
    await desk.reaches(state="offline", attempts=2)

    async with desk.running():
        failure = (await desk.reaches(state="failing", attempts=3)).failure
        assert (bad, began, "KeyError: 'total'") == (failure.offset, failure.since, failure.error)
        assert "raise self.errors[number]" in failure.traceback
        assert {"consumer.failing": "warning"} == await findings(store)
        desk.errors.clear()
        await wait_out(clock, 1)
        await desk.reaches(state="running", failure=None)
        assert {} == await findings(store)


@in_memory
async def test_a_requested_retry_is_only_information(desk, store):
    """A function that raises `Retry` may be waiting on purpose, so it causes no warning."""
    await desk.publish(1)
    desk.errors[1] = Retry("not yet", 0)
    async with desk.running():
        await until(lambda: findings(store))
        assert {"consumer.failing": "info"} == await findings(store)


async def test_a_stopped_consumer_stays_visible_after_its_process_ends(desk, store, caplog):
    """The poisoned event's error is in the log, the stored state and a warning."""
    await desk.publish(1, 2)
    desk.errors[2] = Fail("no total")
    with pytest.raises(PoisonedEvent):
        async with desk.running() as task:
            await asyncio.wait([task])

    assert "Fail: no total" in (await desk.reaches(state="stopped", attempts=1)).failure.error
    assert {"consumer.stopped": "warning"} == await findings(store)
    (logged,) = (r for r in caplog.records if r.levelname == "ERROR")
    assert ("alkstore.consumer.stopped", desk.errors[2]) == (logged.event_name, logged.exc_info[1])


@in_memory
async def test_a_consumer_works_without_access_to_records(desk, monkeypatch, caplog):
    """A role that may use streams but not records still consumes, with a warning."""

    async def denied(*_):
        raise DatabaseError("permission denied for table records")

    monkeypatch.setattr(SqlSession, "get_records", denied)
    monkeypatch.setattr(SqlSession, "put_records", denied)
    await desk.publish(1, 2)
    async with desk.running():
        await desk.has_handled(1, 2)
    assert "permission denied" in caplog.text


@pytest.mark.slow
@in_memory
async def test_an_outage_at_the_start_does_not_end_a_pause(desk, monkeypatch):
    """A consumer that cannot read its pause while the database is down waits, and then obeys it."""
    await desk.publish(1)
    await desk.stream.save_offset("ledger", 0)
    await desk.fleet.pause_consumer("orders", "ledger")
    left = {"get_records": 3, "save_offset": 3}

    def failing(name, method):
        async def call(*args):
            if left[name]:
                left[name] -= 1
                raise DatabaseError("connection lost")
            return await method(*args)

        return call

    for name in left:
        monkeypatch.setattr(SqlSession, name, failing(name, getattr(SqlSession, name)))
    async with desk.running():
        await until(lambda: not any(left.values()))
        await desk.reaches(state="paused")
        await desk.fleet.move_consumer("orders", "ledger", "start")
    assert [] == desk.tried


async def test_consumers_share_one_counting_budget(desk, clock, monkeypatch):
    """Every lag within the bound is exact, and each consumer beyond it reads only one event."""
    monkeypatch.setattr(lags, "COUNTED", 4)
    times, counts, count_events = [], [], many_streams.EventCount
    for number in range(9):
        times.append(clock.now())
        (offset,) = await desk.publish(number)
        await desk.stream.save_offset(f"at-{number}", offset)
        await desk.stream.save_offset(f"in-gap-{number}", offset + 1)
        await clock.advance(1)
    await desk.fleet.remove_consumer("orders", "at-1")
    await desk.fleet.remove_consumer("orders", "in-gap-1")
    monkeypatch.setattr(
        many_streams, "EventCount", lambda *row: counts.append(row[0]) or count_events(*row)
    )

    for each in await desk.fleet.consumers("orders"):
        number = int(each.name[-1])
        assert each.lag_is_exact == (number >= 4)
        assert each.lag >= 8 - number
        assert each.lag == 8 - number or not each.lag_is_exact
        assert each.oldest_unread_at == [*times, None][number + 1]
    assert sum(counts) == 4 + 3


@in_memory
async def test_a_stopped_consumers_finding_explains_max_attempts(desk):
    """An outage has used up the attempts, and the worker does not exit."""
    desk.errors[1] = OSError("away")
    await desk.publish(1)
    async with desk.running(resident=True, max_attempts=1):
        await desk.reaches(state="stopped")
        (found,) = _check_consumer(await desk.details(), max_lag=10)
    assert "max_attempts, resume it (without that option it would keep trying)" in found.advice
