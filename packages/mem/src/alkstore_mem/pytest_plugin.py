"""Fixtures for pytest: a store in memory, and its time. They do nothing until asked for.

Loaded with every run of pytest, so nothing is imported before a fixture is used. The fixtures
are plain ones: they serve async tests of whichever plugin runs them, and tests that block.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_core import ManualClock
    from alkstore_core.sync import SyncStore
    from alkstore_mem import MemStore


@pytest.fixture
def alk_clock() -> ManualClock:
    """Return the store's clock, which moves only with `await alk_clock.advance(seconds)`."""
    from alkstore_core import ManualClock  # noqa: PLC0415 - see above

    return ManualClock()


@pytest.fixture
def alk_store(request: pytest.FixtureRequest, alk_clock: ManualClock) -> Iterator[MemStore]:
    """Provide an empty store on `alk_clock`, which opens on first use."""
    from alkstore_mem.testing._stores import SelfOpeningStore  # noqa: PLC0415

    for name in request.fixturenames:
        # The loop of pytest-asyncio: what is set up before this is there until this is closed.
        if name.endswith("_scoped_runner"):
            request.getfixturevalue(name)
    store = SelfOpeningStore(alk_clock)
    yield store
    store.finish()


@pytest.fixture
def alk_sync_store(alk_store: MemStore) -> Iterator[SyncStore[MemStore]]:
    """Provide `alk_store` as an open `SyncStore`, for synchronous tests."""
    from alkstore_core.sync import SyncStore  # noqa: PLC0415

    with SyncStore(alk_store) as store:
        yield store
