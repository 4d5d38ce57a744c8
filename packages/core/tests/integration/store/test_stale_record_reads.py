"""The default `add_or_lock_records` on an engine that reads from an old snapshot."""

import pytest

from alkstore_core import DatabaseError
from alkstore_core._store.records import Records, record
from alkstore_core.spi import Session


@pytest.mark.parametrize("url", ["mem"], indirect=True)
@pytest.mark.parametrize("existed", [False, True])
async def test_stale_read_raises_instead_of_looping(store, monkeypatch, existed):
    """The record was added or replaced after the snapshot, so no retry could lock it."""
    session = Records(store).reader()
    await session.put_records([record("key" if existed else "other", 1)])
    snapshot = await session.get_records(["key"])
    await session.put_records([record("key", 2)])

    async def get_records(*_):
        return snapshot

    monkeypatch.setattr(type(session), "get_records", get_records)
    with pytest.raises(DatabaseError, match="old snapshot"):
        await Session.add_or_lock_records(session, [record("key", 3)])
