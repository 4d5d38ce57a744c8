"""Limit the number of jobs that a process starts."""

from __future__ import annotations

import sys


class JobBudget:
    """Counts how many more jobs the workers that share this object may start."""

    def __init__(self, limit: int | None = None) -> None:
        self.left: int = sys.maxsize if limit is None else limit
