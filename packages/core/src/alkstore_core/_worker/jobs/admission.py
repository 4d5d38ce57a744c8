"""The interface through which a worker asks whether claimed jobs may start."""

# ruff: noqa: ARG002 - the defaults ignore their arguments.
from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable

    from alkstore_core._worker.jobs.completer import Committed
    from alkstore_core._worker.state import Run


class Admission:
    """Decides which claimed jobs may start. This default admits all."""

    def to_check(self, runs: list[Run]) -> list[Run]:
        """Return the claimed jobs that may start only if `admit` allows them."""
        return []

    def needs_slot(self, run: Run) -> bool:
        """Return whether a job must have a slot before it is passed to `admit`."""
        return False

    def continues_series(self, run: Run) -> bool:
        """Return whether a job seems to be one of many that must run one after another."""
        return False

    async def admit(self, runs: list[Run], prefetched: Collection[Run] = ()) -> list[Run]:
        """Return the jobs that may start, and queue the others to be released or dead-lettered.

        The jobs in `prefetched` have no slot yet. Only one call may run at a time.
        """
        return runs

    def started(self, runs: Iterable[Run]) -> None:
        """Record which admitted jobs have started. Those without a `Run.task` will not start."""

    def committed(self, batch: Committed) -> None:
        """Free the locks and limits of jobs whose outcomes have been committed."""
