"""A trim can wait for a new consumer, and the loss of unread events is reported."""

import asyncio
import uuid

import asyncpg
import pytest
from task_rig import running
from waiting import until

from alkstore_core import App
from alkstore_core._store.joined import JoinedStore
from alkstore_core.cli._commands.doctor_checks import _check_work


async def publish_with_gaps(store):
    """Publish three orders between the events of another stream, and return their offsets."""
    offsets = []
    for order in range(3):
        await store.stream("other").publish(order)
        offsets.append(await store.stream("orders").publish(order))
    return offsets


async def findings(store):
    """Return what `doctor` says about trimmed events."""
    results = await _check_work(store, max_age=300, max_lag=1000)
    return [each.message for each in results if each.code == "stream.trimmed"]


def warnings(caplog):
    """Return the consumer and offset of each warning about trimmed events."""
    found = [r for r in caplog.records if vars(r).get("event_name") == "alkstore.stream.trimmed"]
    return [(each.consumer, each.offset) for each in found]


@pytest.mark.parametrize("url", ["mem"], indirect=True)
@pytest.mark.parametrize("stands_by", [False, True])
async def test_a_consumer_is_listed_before_it_has_handled_an_event(store, stands_by):
    """A new consumer that fails on its first event, or waits for its lock, has the offset 0."""
    app = App(store, grace=0)
    app.consumer("orders", "billing")(lambda order: order / 0)
    await publish_with_gaps(store)
    if stands_by:
        await store.try_lock("consumer/orders/billing", "killed", 30)
    async with running(app):
        (position,) = await until(store.stream("orders").consumers)
    assert (position.consumer, position.offset) == ("billing", 0)


@pytest.mark.parametrize("everything", [False, True])
async def test_a_consumer_that_misses_events_is_reported(store, caplog, everything):
    """A stopped consumer loses events. It warns once, and `doctor` reports it before and after."""
    app, orders, seen = App(store), store.stream("orders"), asyncio.Queue()

    @app.consumer("orders", "billing")
    async def bill(order: int) -> None:
        seen.put_nowait(order)

    first, second, third = await publish_with_gaps(store)
    await orders.save_offset("billing", first)
    await orders.trim_to(2**63 - 1 if everything else third - 1)
    last = third if everything else second
    (before,) = await findings(store)
    async with running(app):
        await until(lambda: warnings(caplog))
        await orders.publish(3)
        while await seen.get() != 3:
            pass
    (after,) = await findings(store)
    assert f"events up to {last} were trimmed" in before
    assert f"has skipped events up to offset {last}," in after
    assert warnings(caplog) == [("billing", last)]


async def test_a_gap_without_a_loss_is_not_reported(store, caplog):
    """No warning names a consumer that had saved or fetched the trimmed events, or began later."""
    orders, (_, second, third) = store.stream("orders"), await publish_with_gaps(store)
    await orders.save_offset("saved", second)
    await orders.save_offset("fetched", 0)
    async with orders.subscribe("fetched") as events:
        await events.recv()
        await orders.trim_to(third - 1)
        await publish_with_gaps(store)
        assert [(await events.recv()).payload for _ in range(3)] == [b"1", b"2", b"0"]
        await events.save_offset()
    for name in "saved", "later":
        async with orders.subscribe(name) as events:
            assert (await events.recv()).offset == third
    assert warnings(caplog) == await findings(store) == []


@pytest.mark.slow
async def test_a_joined_trim_needs_privileges_only_on_events(postgres_store, postgres_url, caplog):
    """A role that lacks other privileges trims unread events in its own transaction. The loss is
    recorded if it may write records, and otherwise logged if it may read the offsets.
    """
    role = f"trims_{uuid.uuid4().hex}"
    *_, last = await publish_with_gaps(postgres_store)
    await postgres_store.stream("orders").save_offset("billing", 0)
    own = await asyncpg.connect(postgres_url)
    try:
        for privilege, table, expected in [
            ("DELETE", "records", (1, 0)),
            *((each, "records", (0, 1)) for each in ("SELECT", "INSERT", "UPDATE")),
            *(("SELECT", each, (0, 0)) for each in ("consumers", "events_offset_seq")),
        ]:
            caplog.clear()
            await own.execute(
                f"BEGIN; CREATE ROLE {role}; GRANT {role} TO CURRENT_USER;"
                f"GRANT USAGE ON SCHEMA alkstore TO {role};"
                f"GRANT ALL ON ALL TABLES IN SCHEMA alkstore TO {role};"
                f"GRANT ALL ON ALL SEQUENCES IN SCHEMA alkstore TO {role};"
                f"REVOKE {privilege} ON alkstore.__alkstore_{table} FROM {role}; SET ROLE {role}"
            )
            assert await JoinedStore(postgres_store.join(own)).stream("orders").trim_to(last) == 3
            await own.execute("RESET ROLE")
            count = await own.fetchval("SELECT count(*) FROM alkstore.__alkstore_records")
            assert (count, len(warnings(caplog))) == expected, (privilege, table)
            await own.execute("ROLLBACK")
    finally:
        await own.close()
