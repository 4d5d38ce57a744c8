"""Call the engine interface in the application's transaction."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from alkstore_contract.harness import Caller
    from alkstore_core.spi import Session

METHODS: Final = (
    *("get_records", "scan_records", "scan_prefixes", "get_previews", "scan_previews"),
    *("put_records", "add_records", "swap_record", "delete_record", "add_or_lock_records"),
    *("lock_record", "peek_records", "discard_records"),
    *("find_jobs", "locate_jobs", "locate_latest", "locate_latest_many", "has_job"),
    *("insert_many", "delete_unclaimed", "reserve_jobs", "keep_finished"),
    *("try_insert_unique", "try_replace_unique", "try_insert_in_line", "try_insert_once"),
    *("read_epoch", "add_records_in", "swap_records_in", "put_records_in", "discard_records_in"),
)
"""The methods that task features call in a joined transaction, with their own `spi` property."""


class JoinedPerCall:
    """Stands in for a `Session`, running each of `METHODS` in a transaction of `caller`."""

    def __init__(self, store: Any, caller: Caller, others: Session) -> None:
        self._store, self._caller, self._others = store, caller, others

    def __getattr__(self, name: str) -> Any:
        async def call(*args: Any, **kwargs: Any) -> Any:
            await self._caller.write("row")
            joined = self._store.join(self._caller.subject)
            async with joined._use_session() as session:  # noqa: SLF001 - not part of the user's API
                result = await getattr(session, name)(*args, **kwargs)
            await self._caller.commit()
            return result

        return call if name in METHODS else getattr(self._others, name)
