"""Copy a store to another database, on the same engine or a different one."""

from alkstore_core.copying._copier import copy_store
from alkstore_core.copying._report import CopyProgress, CopyReport, Moved

__all__ = ["CopyProgress", "CopyReport", "Moved", "copy_store"]
