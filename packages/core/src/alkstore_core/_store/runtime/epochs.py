"""Follow the epochs of a store's database, and report the work that runs across a change."""

from __future__ import annotations

import contextlib
import logging
from typing import TYPE_CHECKING

from alkstore_core.support.logs import LOOP_LOGGER, event
from alkstore_core.support.shards import labelled

if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Iterable


class Epochs:
    """The epochs that a store's workers have seen; see `Session.read_epoch`."""

    def __init__(self) -> None:
        self.latest: str | None = None
        self._seen: set[str] = set()
        self._workers: list[Callable[[], Iterable[str]]] = []

    @contextlib.contextmanager
    def reporting(self, unsaved: Callable[[], Iterable[str]]) -> Generator[None]:
        """During the block, let `unsaved` name the work whose end has not been saved yet."""
        self._workers.append(unsaved)
        try:
            yield
        finally:
            self._workers.remove(unsaved)

    def note(self, epoch: str | None) -> None:
        """Note an answer of the database. Warn once, even if two servers answer in turn."""
        self.latest = epoch
        if epoch is None or epoch in self._seen:
            return
        self._seen.add(epoch)
        if len(self._seen) > 1:
            _warn([name for unsaved in self._workers for name in unsaved()])


def _warn(names: list[str]) -> None:
    text = "%s has restarted or failed over while no job or consumer was running here%s"
    if names:
        text = (
            "%s has restarted or failed over; if it has lost commits, these may lack the writes "
            "that they made without once, job.transaction or a consumer's transaction: %s"
        )
    extra = event("epoch.changed", count=len(names))
    log = logging.getLogger(LOOP_LOGGER)
    log.warning(text, labelled("the database"), ", ".join(names), extra=extra)
