"""An Alembic plugin that keeps autogenerate from changing or dropping alkstore's tables.

Alembic 1.18 and later load this module in every program that imports them, and any error here would
break that import. So it stays outside alkstore's packages, and imports none of them.
"""

from __future__ import annotations

import logging
from types import ModuleType
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

    from alembic.operations.ops import UpgradeOps
    from alembic.runtime.plugins import Plugin
    from alembic.util import PriorityDispatchResult

_PREFIX: Final = "__alkstore_"


class _PluginModule(ModuleType):
    """Early releases of Alembic expect a collection of modules, and later ones a single module."""

    def __iter__(self) -> Iterator[ModuleType]:
        yield self

    def setup(self, plugin: Plugin) -> None:
        """Run `_keep_tables` after Alembic's own comparisons."""
        try:
            from alembic.util import DispatchPriority  # noqa: PLC0415 - it may fail too

            plugin.add_autogenerate_comparator(
                _keep_tables, "schema", priority=DispatchPriority.LAST
            )
        except Exception:
            logging.getLogger("alkstore.alembic").exception(
                "alkstore's plugin does not work with this Alembic, so autogenerate may propose to "
                "drop alkstore's tables; pass include_name=leave_out() to context.configure"
            )


def _keep_tables(_context: object, upgrade: UpgradeOps, _schemas: object) -> PriorityDispatchResult:
    from alembic.util import PriorityDispatchResult  # noqa: PLC0415 - see the module's docstring

    upgrade.ops[:] = [
        operation
        for operation in upgrade.ops
        if not str(getattr(operation, "table_name", "")).startswith(_PREFIX)
    ]
    return PriorityDispatchResult.CONTINUE


plugin: Final = _PluginModule(__name__)
