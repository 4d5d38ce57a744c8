"""The signing key that all server processes share when the status page has no access token."""

from __future__ import annotations

import secrets
from typing import TYPE_CHECKING, Final

from alkstore_core._store.records import Records, record

if TYPE_CHECKING:
    from alkstore_core.store import Store

_KEY: Final = "web/secret"


async def shared_secret(store: Store) -> bytes:
    """Read the secret from the store. The first process to ask creates it.

    Raises:
        DatabaseError: The database call failed, or the store has no records.

    """
    records = Records(store)
    while (stored := await records.get(_KEY)) is None:
        await records.replace(None, record(_KEY, secrets.token_hex()))
    return stored.value.encode()
