"""Keep an application's Alembic migrations away from alkstore's tables."""

from __future__ import annotations

from typing import TYPE_CHECKING

from alkstore_core.sql.tables import PREFIX

if TYPE_CHECKING:
    from collections.abc import Callable

__all__ = ["leave_out"]


def leave_out() -> Callable[..., bool]:
    """Return an `include_name` filter that hides alkstore's tables from Alembic.

    Pass it as `context.configure(..., include_name=leave_out())` in `env.py`. Alembic before
    1.18 needs it, or `alembic revision --autogenerate` proposes to drop the tables with every job.
    """

    def include_name(name: str | None, kind: str, _: object) -> bool:
        return kind != "table" or not (name or "").startswith(PREFIX)

    return include_name
