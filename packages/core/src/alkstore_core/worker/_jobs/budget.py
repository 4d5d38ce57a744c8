"""Limit the number of jobs that a process starts."""

from __future__ import annotations

import sys


class JobBudget:
    """The job starts that are left to the workers that share this object."""

    def __init__(self, limit: int | None = None) -> None:
        self.left = sys.maxsize if limit is None else limit

    def take(self, wanted: int) -> int:
        """Use up to `wanted` starts and return how many were granted."""
        granted = min(wanted, self.left)
        self.left -= granted
        return granted
