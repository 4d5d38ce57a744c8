"""Find the engine that supports a Django database other than SQLite and Postgres."""

from __future__ import annotations

import functools
from importlib.metadata import entry_points
from typing import TYPE_CHECKING, Any, Final, Protocol

from django.core.exceptions import ImproperlyConfigured

if TYPE_CHECKING:
    from collections.abc import Mapping

GROUP: Final = "alkstore.django_vendors"
BUNDLED: Final = ("sqlite", "postgresql")


class Vendor(Protocol):
    """The module that an entry point names. `docs/reference/api/engines.md` specifies it."""

    def store_url(self, database: Mapping[str, Any], options: Mapping[str, Any], /) -> str: ...

    def empty_tables(self, connection: Any, /) -> None: ...


@functools.cache  # Finding entry points reads the metadata of every installed package.
def registered_vendor(name: str) -> Vendor | None:
    """Return the module that an engine has registered for a connection's `vendor`, if any."""
    if name in BUNDLED:
        return None
    found = {entry.value: entry for entry in entry_points(group=GROUP, name=name)}
    if len(found) > 1:
        raise ImproperlyConfigured(
            f"several alkstore engines support the database vendor {name!r}: "
            f"{', '.join(sorted(found))}; uninstall all but one"
        )
    for entry in found.values():
        try:
            vendor: Vendor = entry.load()
            _ = vendor.store_url, vendor.empty_tables
        except (ImportError, AttributeError) as error:
            raise ImproperlyConfigured(
                f"cannot load {entry.value} for the database vendor {name!r}: {error}"
            ) from error
        return vendor
    return None
