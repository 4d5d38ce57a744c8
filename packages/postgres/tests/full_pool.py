"""Leave a store without any free connection."""

import contextlib

from alkstore_core.support.transaction_hints import SHORT_TRANSACTION


@contextlib.asynccontextmanager
async def without_spare(store):
    """Hold the connection that calls share while transactions hold the pool."""
    token = SHORT_TRANSACTION.set(True)
    async with store.begin_tx():
        SHORT_TRANSACTION.reset(token)
        yield
