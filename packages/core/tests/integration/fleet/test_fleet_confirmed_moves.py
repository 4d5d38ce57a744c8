"""A move of a consumer applies only to the offset for which it was confirmed."""

import asyncio

import pytest
from click.testing import CliRunner

from alkstore_core import open_store
from alkstore_core.cli._root import root
from alkstore_core.fleet._actions import consumers as actions
from alkstore_core.fleet._actions import stream_plans


@pytest.mark.parametrize("when", ["question", "write"])
async def test_a_consumer_that_has_advanced_is_not_moved(tmp_path, monkeypatch, when):
    """It advances while the command asks its question, or just before the command writes."""
    plan_move, set_offset = stream_plans.plan_move, actions.set_offset

    async def plan_and_advance(store, *args):
        plan = await plan_move(store, *args)
        await store.stream("orders").save_offset("ledger", 2)
        return plan

    async def advance_and_write(records, *args):
        await records.store.stream("orders").save_offset("ledger", 2)
        await set_offset(records, *args)

    if when == "question":
        monkeypatch.setattr(stream_plans, "plan_move", plan_and_advance)
    else:
        monkeypatch.setattr(actions, "set_offset", advance_and_write)
    async with open_store(url := f"sqlite:///{tmp_path}/app.db") as store:
        stream = store.stream("orders")
        for number in range(2):
            await stream.publish(number)
        await stream.save_offset("ledger", 1)
        line = "stream move orders ledger --start"
        result = await asyncio.to_thread(CliRunner().invoke, root, line, "y", {"ALKSTORE_URL": url})
        assert "offset 2, not 1; it was not moved" in result.output
        assert await stream.read_from_consumer("ledger", 9) == []
