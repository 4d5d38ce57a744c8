"""An engine's answer to whether a transaction can read records."""

import enum


class RecordsAccess(enum.Enum):
    """Whether a transaction can read alkstore's records before it writes."""

    FREE = enum.auto()
    CONFLICTING = enum.auto()
    """It can, but the read may cause a serialization failure."""
    DENIED = enum.auto()
    """Its role lacks the privilege."""
    UNSUPPORTED = enum.auto()
    """The engine does not say. On SQLite, a write fails if another has committed since the read."""
