"""Pytest fixtures for an in-memory store and its clock.

Pytest loads this module on every run, so alkstore is imported only when a fixture is used. The
fixtures are synchronous, so they work with any async plugin and with synchronous tests.
"""

from __future__ import annotations

import contextvars
from typing import TYPE_CHECKING

import pytest

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alkstore_core import ManualClock
    from alkstore_core.sync import SyncStore
    from alkstore_mem import MemStore

_imported: contextvars.Context | None = None


def pytest_collection_finish() -> None:
    """Save the context variables that imports have set, because a worker's jobs see those too."""
    global _imported  # noqa: PLW0603 - `imported_context` reads it.
    _imported = contextvars.copy_context()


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
        # Set up pytest-asyncio's event loop first, so that it is torn down after the store.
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
