"""Everything that one database holds, moved to another one, on whatever engines they are."""

from alkstore_core.copying._copier import copy_store
from alkstore_core.copying._report import CopyProgress, CopyReport, Moved

__all__ = ["CopyProgress", "CopyReport", "Moved", "copy_store"]
