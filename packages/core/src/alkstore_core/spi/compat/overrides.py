"""Keep an engine's overrides in effect when `Session` gains a method that is built on them."""

from typing import Final

from alkstore_core.spi import Session

_BUILT_ON: Final = {
    "settle": (
        *("ack", "requeue", "bury", "release", "snooze"),
        *("insert_jobs", "put_records", "delete_record"),
    ),
    "insert_many": ("insert_jobs",),
    "try_insert_unique": ("insert_jobs", "add_records", "swap_record", "lock_record"),
    "try_insert_once": ("insert_jobs", "add_records"),
    "replace_jobs": ("insert_jobs",),
    "try_replace_unique": ("insert_jobs", "add_records", "lock_record", "replace_jobs"),
    "try_insert_in_line": ("insert_jobs", "insert_many", "put_records", "signal"),
    "extend_many": ("extend",),
    "promote_to": ("promote",),
    "promote_many": ("promote",),
    "end_waits": ("promote", "promote_to", "promote_many"),
    "locate_waits": ("find_jobs", "locate_jobs"),
    "swap_records": ("swap_record",),
    "add_or_lock_records": ("add_records", "lock_record", "swap_record"),
    "locate_latest_many": ("locate_latest",),
    "scan_prefixes": ("scan_records",),
    "sweep_unclaimed": ("sweep",),
    "ended_refs": ("find_jobs", "locate_jobs"),
    "claimed_refs": ("find_jobs", "locate_jobs"),
    "locate_jobs": ("find_jobs",),
    "search_jobs": ("list_jobs", "list_dead"),
    "list_deaths": ("list_dead",),
    "list_unreported": ("list_dead", "list_deaths"),
    "mark_reported": ("list_dead", "list_deaths"),
    "list_last_deaths": ("list_dead", "list_deaths"),
    "stats_many": ("stats",),
    "locate_samples": ("list_jobs", "list_dead"),
    "get_previews": ("get_records",),
    "scan_previews": ("scan_records",),
    "count_events": ("bounds",),
    "first_offset_since": ("bounds",),
    "last_issued_offset": ("bounds",),
    "set_offset": ("save_offset",),
    "delete_consumer": ("save_offset",),
}
"""Maps each newer `Session` method to the older ones that its shared SQL would bypass."""


def respect_overrides(cls: type[Session]) -> None:
    """Make newer methods use their `Session` defaults if `cls` overrides the older methods.

    The shared SQL of a newer method, such as `settle`, would bypass an override of an older one,
    such as `ack`. An engine that predates the newer method would then lose its own locking and
    wakes.
    """
    own = vars(cls)
    for name, older in _BUILT_ON.items():
        if name not in own and not own.keys().isdisjoint(older):
            setattr(cls, name, getattr(Session, name))
            if name == "settle":
                cls.settles_atomically = False
