"""The signing key that all server processes share when the status page has no access token."""

from __future__ import annotations

import secrets
from typing import TYPE_CHECKING

from alkstore_core._store.records import Records, record
from alkstore_core.support.stored_names import WEB_SECRET_KEY

if TYPE_CHECKING:
    from alkstore_core.store import Store


async def shared_secret(store: Store) -> bytes:
    """Read the secret from the store. The first process to ask creates it.

    Raises:
        DatabaseError: The database call failed, or the store has no records.

    """
    records = Records(store)
    while (stored := await records.get(WEB_SECRET_KEY)) is None:
        await records.replace(None, record(WEB_SECRET_KEY, secrets.token_hex()))
    return stored.value.encode()
