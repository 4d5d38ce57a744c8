"""The order of a set in a job whose `once` markers come from a release that saved no order."""

from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta

import pytest
from flow_rig import on_memory

from alkstore_core import App
from alkstore_core._state import keys
from alkstore_core._store.records import Records, record
from alkstore_core._tasks.definition import hashes
from alkstore_mem.testing import drain


@dataclass(frozen=True)
class User:
    """Has the same hash in every process, although it contains text."""

    id: int
    name: str = "u"

    def __hash__(self):
        return hash(self.id)


@dataclass(frozen=True, order=True)
class Account:
    """Has another hash in every process."""

    name: str


@on_memory
@pytest.mark.parametrize(
    ("kind", "make", "seed", "is_sorted"),
    [
        (User, User, "random", False),
        (timedelta, timedelta, "random", False),
        (datetime, lambda n: datetime.fromtimestamp(n, UTC), "random", False),
        (date, date.fromordinal, "random", True),
        (datetime, datetime.fromordinal, "random", True),
        (datetime, datetime.fromordinal, "7", False),
        (Account, lambda n: Account(str(n)), "random", True),
        (tuple[int, str], lambda n: (n, ""), "random", False),
        (str, str, "7", False),
        (str, str, "random", True),
        (tuple[int, str], lambda n: (1, str(n)), "random", True),
    ],
)
async def test_a_set_is_sorted_only_if_its_order_is_lost(
    store, monkeypatch, caplog, kind, make, seed, is_sorted
):
    """A job with a bare marker gets the order of 0.7 if that may recur, and else that of 0.6."""
    monkeypatch.setattr(hashes, "SEED_IS_FIXED", seed != "random")
    app, runs, given = App(store), [], set(map(make, range(25, 40)))

    @app.task
    async def credit(items: set[kind]) -> None:
        runs.append(list(items))

    await credit.enqueue(given)
    await drain(app)
    ref = await credit.enqueue(given)
    marker = record(keys.once(ref.id, "0"), None, 60, ref.id)
    await (await Records(store).writer()).put_records([marker])
    await drain(app)
    assert runs[1] == (sorted(given) if is_sorted else runs[0])
    assert "without the order of its set" in caplog.text
